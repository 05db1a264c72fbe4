import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { utf8Text } from '../../../base/bytes/index.ts';
import {
  type DrilledTable,
  isBackupFailure,
  itemsFrom,
  planDrill,
  recordedFault,
  type StoreAccess,
  type TableSnapshot,
  timeText,
} from '../../../cluster/backups/index.ts';
import { EncryptedStore, OverlayStore } from '../../../platform/object-store/index.ts';
import { prepareRuntime } from '../../../platform/system/index.ts';
import { StartError, storeInMemory } from '../../../server/startup/index.ts';
import { ALL_HASHES } from '../../../state/item/index.ts';
import { fail, orFail } from '../../output/fail.ts';
import { print } from '../../output/print.ts';
import { timeText as durationText, pluralized } from '../../output/progress.ts';
import { openForReading, type ReaderFlags } from '../store-reader.ts';
import { ItemsDigest } from './digest.ts';
import { ScratchCluster } from './scratch-cluster.ts';

interface DrillOptions extends ReaderFlags {
  readonly scratch?: string;
  readonly cluster?: string;
  readonly tables?: readonly string[];
  /** Milliseconds. */
  readonly maxAge?: number;
}

/** `flotilla backup drill`: restores the newest state of the store into a scratch cluster, which cannot change the store (P16). */
export async function drill(options: DrillOptions): Promise<void> {
  prepareRuntime();
  const { store, keys } = await openForReading(options);
  const view = new OverlayStore(new EncryptedStore(store, { keys: () => keys }), storeInMemory());
  const files = scratchDirectory(options.scratch ?? tmpdir());
  const beganAt = Date.now();
  try {
    const cluster = await ScratchCluster.start(files, view);
    // A retired key opens files, but no access keys.
    const masterKeys = keys?.all.map(({ id }) => id) ?? [];
    const { tables, problems } = await planDrill(cluster.backups, { ...options, masterKeys });
    if (options.maxAge !== undefined) problems.push(...tooOld(tables, beganAt - options.maxAge));
    for (const problem of problems) print(`FAILED: ${problem}`);
    let failures = problems.length;
    let heading = '';
    for (const table of tables) {
      const next = `${table.from} of the cluster ${table.clusterId}, as of ${timeText(table.time)}`;
      if (next !== heading) print(next);
      heading = next;
      const result = await checked(cluster, table).catch(reasonOf);
      if (typeof result === 'string') failures++;
      const verdict =
        typeof result === 'string'
          ? `FAILED: ${result}`
          : `ok, ${pluralized(result.items, 'item')}, checksum ${result.checksum}`;
      print(`  table ${table.name}: ${verdict}`);
    }
    await cluster.stop();
    if (failures > 0) fail(`the drill has found ${pluralized(failures, 'problem')}`);
    print(`the drill has passed in ${durationText(Math.round((Date.now() - beganAt) / 1000))}`);
  } catch (error) {
    fail(reasonOf(error));
  }
  // The timers of a node outlast it.
  process.exit(0);
}

/** It holds unencrypted items, so only its owner may read it, and it is deleted however the process exits, except by SIGKILL. */
function scratchDirectory(parent: string): string {
  const make = () => mkdtempSync(join(parent, 'flotilla-drill-'));
  const directory = orFail(make, 'the scratch directory cannot be made: ');
  process.on('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }));
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(signal, () => fail(`the drill was ended by ${signal}`));
  return directory;
}

function reasonOf(error: unknown): string {
  if (isBackupFailure(error) || error instanceof StartError) return error.message;
  throw error;
}

function tooOld(tables: readonly DrilledTable[], earliest: number): string[] {
  const byAge = tables.toSorted((a, b) => a.time - b.time);
  const newest = new Map(byAge.map((table) => [`${table.clusterId} ${table.name}`, table]));
  return [...newest.values()].flatMap(({ name, clusterId, time }) =>
    time < earliest
      ? `the newest state of table ${name} of the cluster ${clusterId} is of ${timeText(time)}`
      : [],
  );
}

/** Resolves with the reason unless the restored table has exactly the items of the store. */
async function checked(
  cluster: ScratchCluster,
  table: DrilledTable,
): Promise<ItemsDigest | string> {
  const { access } = cluster.backups.catalogue;
  const snapshot = await table.snapshot();
  if (!snapshot) return 'its settings are missing';
  const fault = await recordedFault(access, snapshot);
  if (fault !== undefined) return fault;
  const stored = await digestOf(access, snapshot);
  const restored = await cluster.restored(snapshot);
  if (typeof restored === 'string') return restored;
  if (restored.items !== stored.items)
    return `the store has ${pluralized(stored.items, 'item')}, and the restored table ${restored.items}`;
  return restored.checksum === stored.checksum
    ? restored
    : `the items have the checksum ${stored.checksum} in the store, and ${restored.checksum} in the restored table`;
}

/** Each file is checked against its recorded SHA-256 and number of records as it is read. */
async function digestOf(access: StoreAccess, { source }: TableSnapshot): Promise<ItemsDigest> {
  const digest = new ItemsDigest();
  for await (const records of itemsFrom(access, source, ALL_HASHES))
    for (const { item } of records) digest.add(JSON.parse(utf8Text(item)));
  return digest;
}
