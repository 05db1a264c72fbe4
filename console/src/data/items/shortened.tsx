import { useMemo } from 'preact/hooks';
import { MAX_PARTITION_KEY_BYTES } from '../../../../src/state/item/index.ts';
import type { AttributeValue } from '../values/wire.ts';
import { type Differences, partsAround } from './differences.ts';
import { CELL_PADDING, textWidth } from './widths.ts';

/** The share of a column that the end of a text keeps. */
const END_SHARE = 0.5;

/** The text of a value whose end matters as much as its beginning: a key, or a string without blanks, such as an index key or a URL. */
export function identifierIn(
  value: AttributeValue | undefined,
  isKey: boolean,
): string | undefined {
  if (value?.type === 'N' && isKey) return value.value;
  if (value?.type !== 'S' || value.value.length > MAX_PARTITION_KEY_BYTES) return undefined;
  return (isKey ? /\S/ : /^\S+$/).test(value.value) ? value.value : undefined;
}

/**
 * Leaves out the middle of a text that is wider than its column, or other parts if the middle tells it from the column's other texts. The
 * whole text stays in the page, to be found and copied.
 */
export function Shortened(props: {
  text: string;
  width: number;
  differences?: (() => Differences) | undefined;
}) {
  const { text, width, differences } = props;
  const { end, parts } = useMemo(() => {
    const room = width - CELL_PADDING;
    const end = endOf(text, room);
    const positions = end ? (differences?.().positionsIn(text) ?? []) : [];
    const isHidden = (at: number) =>
      end && at < end.at && textWidth(`${text.slice(0, at + 1)}…`) > room - end.width;
    return {
      end,
      parts: positions.some(isHidden) && partsAround(text, positions, room, textWidth),
    };
  }, [text, width, differences]);
  if (!end) return <>{text}</>;
  if (parts) {
    return (
      <>
        {parts.map((part, i) =>
          part.width === undefined ? (
            <span key={i} class="ending">
              {inOneLine(part.text)}
            </span>
          ) : (
            <span key={i} class="beginning" style={{ maxWidth: `${part.width}px` }}>
              {inOneLine(part.text)}
            </span>
          ),
        )}
      </>
    );
  }
  return (
    <>
      <span class="beginning" style={{ maxWidth: `calc(100% - ${end.width}px)` }}>
        {inOneLine(text.slice(0, end.at))}
      </span>
      <span class="ending">{inOneLine(text.slice(end.at))}</span>
    </>
  );
}

/** The name of a table or a backup. Those of one stack often differ only at their ends. */
export function ShortenedName({ name, width }: { name: string; width: number }) {
  return (
    <span class="identifier" title={name}>
      <Shortened text={name} width={width} />
    </span>
  );
}

/** The position and the width of the end that stays visible. Undefined: the whole text fits. */
function endOf(text: string, room: number): { at: number; width: number } | undefined {
  if (textWidth(text) <= room) return undefined;
  let [at, width] = [text.length, 0];
  for (const character of [...text].reverse()) {
    width += textWidth(character);
    if (width > room * END_SHARE) break;
    at -= character.length;
  }
  return { at, width: Math.ceil(textWidth(text.slice(at))) + 1 };
}

function inOneLine(text: string): string {
  return text.replace(/\s/g, ' ');
}
