import type { Caller } from '../../../base/workers/index.ts';
import { JsonBuffer } from '../../../state/item/index.ts';
import { decodeRawItems } from '../../../state/store/index.ts';
import { type FolderCalls, RemoteFolder, RunWriter, withoutTable } from '../../backups/index.ts';
import type { RoutineTools } from '../routine-kit.ts';

/** Where the files of a run go, and their size before compression. */
export interface RunTarget {
  readonly path: string;
  readonly owner: string;
  readonly fileBytes: number;
}

/** Converts the items of a shard to JSON, and writes them to compressed files. */
export function copyRoutine(
  { path, owner, fileBytes }: RunTarget,
  job: Caller<FolderCalls>,
  { codec }: RoutineTools,
) {
  const writer = new RunWriter(new RemoteFolder(job, path, codec), owner, fileBytes);
  const buffer = new JsonBuffer();
  return {
    add(slice: Uint8Array): Promise<void> {
      buffer.clear();
      return writer.add(
        decodeRawItems(slice).map(({ key, item }) => ({
          key: withoutTable(key),
          stamp: 0,
          size: item.size,
          item: buffer.add(item),
        })),
      );
    },
    /** Resolves when all items so far are in the store. */
    async files() {
      const { records: items, size: bytes } = writer.totals;
      return { files: await writer.files(), items, bytes };
    },
  };
}
