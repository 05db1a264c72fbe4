import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { gzip as gzipText } from 'node:zlib';
import type { ItemFormats } from '../../cluster/backups/index.ts';
import { RealDate } from '../../platform/timers/index.ts';

/** An item of 400 KB takes up to 3.7 million characters in a line of DynamoDB's JSON. */
const ROW_LENGTH_MAX = 4 * 1024 * 1024;

/** Most nodes never need them. */
const formats = () => import('../../tools/formats/index.ts');

/** The formats of exports and imports, as the jobs use them. */
export const ITEM_FORMATS: ItemFormats = {
  async *rows(bytes, { format, compression, keys, delimiter, header, hasConditions }, pace) {
    const { decompress, FormatError, readBatches } = await formats();
    const paced = async function* () {
      for await (const chunk of decompress(bytes, compression)) {
        await pace(chunk.length);
        yield chunk;
      }
    };
    try {
      yield* readBatches(paced(), {
        format,
        keys,
        delimiter,
        header,
        hasConditions,
        isStrict: true,
        rowLengthMax: ROW_LENGTH_MAX,
      });
    } catch (error) {
      if (!(error instanceof FormatError)) throw error;
      yield [{ problem: error.message }];
    }
  },

  async dataFile(items, format, areChanges) {
    const { gzip, writeItems } = await formats();
    const hash = createHash('md5');
    const chunks: Uint8Array[] = [];
    for await (const chunk of gzip(writeItems(items, { format, areChanges }))) {
      hash.update(chunk);
      chunks.push(chunk);
    }
    const md5 = hash.digest();
    return {
      bytes: Buffer.concat(chunks),
      md5Checksum: md5.toString('base64'),
      etag: md5.toString('hex'),
    };
  },

  compressed: (lines) => promisify(gzipText)(lines.join('')),

  async manifests(files, summary, times) {
    const texts = Object.entries(times).map(([name, ms]) => [name, new RealDate(ms).toISOString()]);
    return (await formats()).manifestsOf(files, { ...summary, ...Object.fromEntries(texts) });
  },
};
