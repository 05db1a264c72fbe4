import { concatBytes, utf8, utf8Text } from '../../base/bytes/index.ts';
import type { FileCodec } from '../../base/ports/index.ts';
import type { FileRow, ItemFormats } from '../../cluster/backups/index.ts';
import { attributeMapText, changeText, parseAttributeMap } from '../../state/item/index.ts';

/** The real formats need Node.js and its threads. In the simulator, every file has lines of DynamoDB's JSON, and is not compressed. */
export function simFormats(codec: FileCodec): ItemFormats {
  return {
    async *rows(bytes, { keys }, pace) {
      const chunks: Uint8Array[] = [];
      for await (const chunk of bytes) {
        await pace(chunk.length);
        chunks.push(chunk);
      }
      for (const [i, text] of utf8Text(concatBytes(chunks)).split('\n').entries()) {
        if (text === '') continue;
        const row = rowOf(text, i + 1);
        const lacksKey = keys.some(({ name, type, isOfIndex }) => {
          const value = row.item?.get(name);
          return value ? value.type !== type : !isOfIndex;
        });
        const problem = 'a key is missing or has another type';
        yield [row.item && lacksKey ? { line: i + 1, problem } : row];
      }
    },

    async dataFile(items, _, areChanges) {
      let text = '';
      for await (const item of items) {
        if (typeof item === 'string') text += `{"Item":${item}}\n`;
        else text += `${areChanges ? changeText(item) : `{"Item":${attributeMapText(item)}}`}\n`;
      }
      const bytes = utf8(text);
      const sum = await codec.sha256(bytes);
      return { bytes, md5Checksum: sum, etag: sum };
    },

    compressed: async (lines) => utf8(lines.join('')),

    manifests: async (files, summary) =>
      new Map([
        ['manifest-files.json', files.map((file) => `${JSON.stringify(file)}\n`).join('')],
        ['manifest-summary.json', JSON.stringify(summary)],
      ]),
  };
}

function rowOf(text: string, line: number): FileRow {
  try {
    const { Item, ...condition } = JSON.parse(text) as { Item: Record<string, unknown> };
    const parsed = parseAttributeMap(Item);
    return parsed.ok
      ? { line, item: parsed.value, condition }
      : { line, problem: parsed.problem.message };
  } catch {
    return { line, problem: 'it is no item in JSON' };
  }
}
