import { encodeBase64 } from '../../../../src/state/item/index.ts';
import type { AttributeValue } from './wire.ts';

const LENGTH_MAX = 160;

/** One short line for a cell. The work does not grow with the size of the value. */
export function previewOf(value: AttributeValue): string {
  const isBare = value.type === 'S' && value.value !== '';
  const text = isBare ? value.value : shortText(value, LENGTH_MAX);
  return text.length > LENGTH_MAX ? `${text.slice(0, LENGTH_MAX)}…` : text;
}

/** The result is either whole or longer than `room`. */
function shortText(value: AttributeValue, room: number): string {
  const string = (text: string) => JSON.stringify(text.slice(0, room + 1));
  const binary = (bytes: Uint8Array) => encodeBase64(bytes.subarray(0, room + 1)) || '""';
  switch (value.type) {
    case 'S':
      return string(value.value);
    case 'N':
    case 'BOOL':
      return String(value.value);
    case 'NULL':
      return 'null';
    case 'B':
      return binary(value.value);
    case 'SS':
      return `{${joined(value.value, room, string)}}`;
    case 'NS':
      return `{${joined(value.value, room, String)}}`;
    case 'BS':
      return `{${joined(value.value, room, binary)}}`;
    case 'L':
      return `[${joined(value.value, room, shortText)}]`;
    case 'M': {
      const member = ([name, one]: [string, AttributeValue], left: number) =>
        `${name.slice(0, left + 1)}: ${shortText(one, left)}`;
      return `{${joined(value.value, room, member)}}`;
    }
  }
}

function joined<T>(parts: Iterable<T>, room: number, write: (part: T, room: number) => string) {
  let text = '';
  for (const part of parts) {
    if (text.length > room) break;
    text += `${text === '' ? '' : ', '}${write(part, room - text.length)}`;
  }
  return text;
}
