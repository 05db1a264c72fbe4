/**
 * A process that is to be killed. It commits rounds of keys, all with the number of the round as their value, and prints each round
 * when it is durable. The arguments are the directory, the number of keys per round and the bytes per value. It ends with `refused
 * CODE` if the disk refuses a commit.
 */
import { utf8 } from '../../../src/base/bytes/index.ts';
import type { DiskError } from '../../../src/base/ports/index.ts';
import { openLmdb } from '../../../src/platform/lmdb/index.ts';

const [directory = '', keys = '50', valueBytes = '20'] = process.argv.slice(2);
const engine = await openLmdb(directory, { freeBytesMin: 0 });
const found = engine.get(utf8('key 0000'));
for (
  let round = found ? new DataView(found.buffer, found.byteOffset).getUint32(0) + 1 : 1;
  ;
  round++
) {
  const value = new Uint8Array(Number(valueBytes));
  new DataView(value.buffer).setUint32(0, round);
  const writes = Array.from({ length: Number(keys) }, (_, i) => ({
    key: utf8(`key ${String(i).padStart(4, '0')}`),
    value,
  }));
  // There are also new keys, so that the tree grows.
  writes.push({ key: utf8(`round ${String(round).padStart(8, '0')}`), value });
  try {
    await engine.commit(writes).durable;
  } catch (error) {
    process.stdout.write(`refused ${(error as DiskError).code}\n`);
    // Earlier data can still be read, and the engine continues to work.
    const still = engine.get(utf8('key 0000')) as Uint8Array;
    process.stdout.write(`${new DataView(still.buffer, still.byteOffset).getUint32(0)}\n`);
    await engine.close();
    break;
  }
  process.stdout.write(`${round}\n`);
}
