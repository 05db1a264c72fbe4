import type { Verification } from '../backup/index.ts';
import {
  CATALOGUE,
  Catalogue,
  DamagedError,
  Folder,
  headsFolder,
  isId,
  verifyArchive,
  verifyBackup,
} from '../backup/index.ts';
import { openStore } from '../object-store/index.ts';
import { nodeClock, nodeRandom } from '../platform/index.ts';
import { StoreError } from '../ports/index.ts';
import { counted } from './backup.ts';
import { fail } from './fail.ts';
import { sizeText } from './progress.ts';
import type { StoreFlags } from './store-flags.ts';
import { storeOf } from './store-flags.ts';

/** `flotilla backup verify`: reads the store itself, so that it loads no node and works when the cluster is gone. */
export async function verifyBackups(wanted: readonly string[], flags: StoreFlags): Promise<void> {
  const options = storeOf(flags) ?? fail('give --backup-store, or set FLOTILLA_BACKUP_STORE');
  const store = await openStore(options);
  if (typeof store === 'string') fail(store);
  const catalogue = new Catalogue({ store, clock: nodeClock, random: nodeRandom });
  try {
    const damaged = await verifyAll(catalogue, wanted);
    if (damaged > 0) fail(`${damaged} ${damaged === 1 ? 'is' : 'are'} damaged`);
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    fail(error.message);
  }
}

/** Resolves with the number of backups and archives that are damaged. */
async function verifyAll(catalogue: Catalogue, wanted: readonly string[]): Promise<number> {
  const { access } = catalogue;
  const archives = await catalogue.archives();
  const backups = (await new Folder(access, CATALOGUE).sortedNames()).filter(isId);
  const all = wanted.length > 0 ? await idsOf(catalogue, wanted) : [...backups, ...archives];
  if (all.length === 0) fail(`${access.store.location} has no backup and no archive`);
  let damaged = 0;
  for (const name of all) {
    const isArchive = archives.includes(name);
    const { files, bytes, records, problems } = await verified(catalogue, name, isArchive);
    // The retention of a schedule may delete a backup while it is read.
    const mayBeDeleted = problems.length > 0 && wanted.length === 0 && !isArchive;
    if (mayBeDeleted && !(await new Folder(access, CATALOGUE).sortedNames()).includes(name)) {
      console.log(`backup ${name}: deleted meanwhile`);
      continue;
    }
    const verdict =
      problems.length > 0
        ? 'DAMAGED'
        : `ok, ${counted(files, 'file')}, ${sizeText(bytes)}, ${counted(records, 'record')}`;
    console.log(
      [`${isArchive ? 'archive' : 'backup'} ${name}: ${verdict}`, ...problems].join('\n  '),
    );
    if (problems.length > 0) damaged++;
  }
  return damaged;
}

/** Without a cluster, a name stands for the newest such backup of each. A name that only one cluster has stays as it is. */
async function idsOf(catalogue: Catalogue, wanted: readonly string[]): Promise<string[]> {
  const ids: string[] = [];
  for (const name of wanted) {
    const found = isId(name) ? [] : await catalogue.newestOfEachCluster(name);
    ids.push(...(found.length > 1 ? found.map(({ id }) => id) : [name]));
  }
  return ids;
}

async function verified(
  catalogue: Catalogue,
  name: string,
  isArchive: boolean,
): Promise<Verification> {
  const failed = (problem: string) => ({ files: 0, bytes: 0, records: 0, problems: [problem] });
  try {
    if (isArchive) {
      const head = await catalogue.newestHead(name);
      return head
        ? await verifyArchive(catalogue.access, head)
        : failed(`${headsFolder(name)} has no head`);
    }
    const manifest = await catalogue.named(name);
    return manifest
      ? await verifyBackup(catalogue.access, manifest)
      : failed(`${CATALOGUE} has no manifest for it`);
  } catch (error) {
    if (error instanceof DamagedError) return failed(error.message);
    throw error;
  }
}
