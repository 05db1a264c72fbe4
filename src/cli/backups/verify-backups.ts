import { sizeText } from '../../base/bytes/index.ts';
import { MissingKeyError, StoreError } from '../../base/ports/index.ts';
import {
  CATALOGUE,
  Catalogue,
  DamagedError,
  headsFolder,
  isId,
  type Verification,
  verifyArchive,
  verifyBackup,
} from '../../cluster/backups/index.ts';
import { EncryptedStore } from '../../platform/object-store/index.ts';
import { nodeClock, nodeRandom } from '../../platform/system/index.ts';
import type { MasterKeys } from '../../server/auth/index.ts';
import { fail } from '../output/fail.ts';
import { print } from '../output/print.ts';
import { pluralized } from '../output/progress.ts';
import { openForReading, type ReaderFlags } from './store-reader.ts';

/** The ids of the master keys of the files that were read. Undefined stands for plain files. */
type KeyUse = Set<string | undefined>;

/** `flotilla backup verify`: reads the store itself, so that it loads no node and works when the cluster is gone. */
export async function verifyBackups(wanted: readonly string[], flags: ReaderFlags): Promise<void> {
  const { store: stored, keys } = await openForReading(flags);
  const use: KeyUse = new Set();
  const onRead = (id: string | undefined) => use.add(id);
  const store = new EncryptedStore(stored, { keys: () => keys, onRead });
  const catalogue = new Catalogue({ store, clock: nodeClock, random: nodeRandom });
  try {
    const { damaged, locked } = await verifyAll(catalogue, wanted, use, keys);
    const reasons = [
      ...(damaged > 0 ? [`${damaged} ${damaged === 1 ? 'is' : 'are'} damaged`] : []),
      ...(locked > 0
        ? [`${locked} cannot be read: give --master-key with a file that has the missing keys`]
        : []),
    ];
    if (reasons.length > 0) fail(reasons.join('; '));
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    fail(error.message);
  }
}

/** Resolves with the numbers of backups and archives that are damaged, and that need a missing key. */
async function verifyAll(
  catalogue: Catalogue,
  wanted: readonly string[],
  use: KeyUse,
  keys: MasterKeys | undefined,
) {
  const { access } = catalogue;
  const archives = await catalogue.archives();
  const backupIds = async () => {
    const { listed, lost } = await catalogue.ids();
    return [...listed, ...lost].sort();
  };
  const all =
    wanted.length > 0 ? await idsOf(catalogue, wanted) : [...(await backupIds()), ...archives];
  if (all.length === 0) fail(`${access.store.location} has no backup and no archive`);
  const failures = { damaged: 0, locked: 0 };
  for (const name of all) {
    const isArchive = archives.includes(name);
    const { files, bytes, records, problems, locked } = await verifyOne(
      catalogue,
      name,
      isArchive,
      use,
    );
    // The retention of a schedule may delete a backup while it is read.
    const mayBeDeleted = problems.length > 0 && wanted.length === 0 && !isArchive;
    if (mayBeDeleted && !(await backupIds()).includes(name)) {
      print(`backup ${name}: deleted meanwhile`);
      continue;
    }
    const verdict =
      problems.length > 0
        ? 'DAMAGED'
        : locked > 0
          ? 'NOT CHECKED'
          : `ok, ${pluralized(files, 'file')}, ${sizeText(bytes)}, ${pluralized(records, 'record')}`;
    print(
      `${isArchive ? 'archive' : 'backup'} ${name}: ${verdict}`,
      ...[...problems, ...keyLines(use, keys)].map((line) => `  ${line}`),
    );
    if (problems.length > 0) failures.damaged++;
    if (locked > 0) failures.locked++;
  }
  return failures;
}

function keyLines(use: KeyUse, keys: MasterKeys | undefined): string[] {
  const lines = [...use].flatMap((id) =>
    id === undefined
      ? []
      : `needs the master key ${id}${keys?.forBackups(id) ? '' : ', which is missing'}`,
  );
  return lines.length > 0 && use.has(undefined)
    ? [...lines, 'has files that are not encrypted']
    : lines;
}

/** Without a cluster, a name refers to the newest such backup of each. A name that only one cluster has stays as it is. */
async function idsOf(catalogue: Catalogue, wanted: readonly string[]): Promise<string[]> {
  const ids: string[] = [];
  for (const name of wanted) {
    const found = isId(name) ? [] : await catalogue.newestOfEachCluster(name);
    if (found.length === 0 && !(await isKnown(catalogue, name)))
      fail(`${catalogue.access.store.location} has no backup or archive ${name}`);
    ids.push(...(found.length > 1 ? found.map(({ id }) => id) : [name]));
  }
  return ids;
}

/** A manifest that is lost or unreadable may have had any name. */
async function isKnown(catalogue: Catalogue, name: string): Promise<boolean> {
  if (!isId(name)) {
    const { damaged, locked } = await catalogue.backups();
    return damaged.length + locked.length > 0;
  }
  const { listed, lost } = await catalogue.ids();
  return listed.has(name) || lost.includes(name) || (await catalogue.archives()).includes(name);
}

async function verifyOne(
  catalogue: Catalogue,
  name: string,
  isArchive: boolean,
  use: KeyUse,
): Promise<Verification> {
  const nothing = { files: 0, bytes: 0, records: 0, problems: [], locked: 0 };
  const failed = (problem: string) => ({ ...nothing, problems: [problem] });
  use.clear();
  try {
    if (isArchive) {
      const head = await catalogue.newestHead(name);
      return head
        ? await verifyArchive(catalogue.access, head)
        : failed(`${headsFolder(name)} has no head`);
    }
    const named = await catalogue.named(name);
    // The search for a name has read the manifests of other backups, too.
    if (!isId(name)) use.clear();
    const manifest = named && !isId(name) ? await catalogue.manifest(named.id) : named;
    return manifest
      ? await verifyBackup(catalogue.access, manifest)
      : failed(`${CATALOGUE} has no manifest for it`);
  } catch (error) {
    if (error instanceof DamagedError) return failed(error.message);
    if (error instanceof MissingKeyError) return { ...nothing, locked: 1 };
    throw error;
  }
}
