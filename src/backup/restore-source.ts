import type { ClusterMap } from '../controller/index.ts';
import { BackupRefusal } from './backups.ts';
import type { Catalogue, NamedHead } from './catalogue.ts';
import { DamagedError } from './folder.ts';
import { isId } from './format.ts';
import { latestOffered, MILLISECOND, SECOND, tablesAt } from './snapshots.ts';

// Which backup or archive a request of `flotilla restore` means. A store may be shared, and only an id names the data of another cluster
// beyond doubt (P14).

/** One instant in the store. The stamp of an archive is in microseconds since the Unix epoch. */
export type ClusterSource =
  | { readonly backup: string }
  | { readonly archive: string; readonly head: string; readonly stamp: number };

export interface SourceRequest {
  /** An id or a name. Either this or `time` is set. */
  readonly backup?: string | undefined;
  /** In milliseconds since the Unix epoch. */
  readonly time?: 'latest' | number | undefined;
  readonly archive?: string | undefined;
  readonly tables?: readonly string[] | undefined;
}

export interface FoundSource {
  readonly source: ClusterSource;
  readonly warnings: readonly string[];
}

const SEE_LIST = 'flotilla backup list shows what the store has';

/** Rejects with `BackupRefusal` unless the request has exactly one meaning. */
export async function findSource(
  catalogue: Catalogue,
  map: ClusterMap,
  request: SourceRequest,
): Promise<FoundSource> {
  return request.backup === undefined
    ? inArchives(catalogue, map, request)
    : { source: { backup: await backupNamed(catalogue, map, request.backup) }, warnings: [] };
}

/** A cluster that has no table but restored ones may be the successor of any cluster in the store. */
function isNew({ tables }: ClusterMap): boolean {
  return tables.every(({ origin, indexOf }) => origin !== undefined || indexOf !== undefined);
}

async function backupNamed(catalogue: Catalogue, map: ClusterMap, name: string): Promise<string> {
  const others = isId(name) ? [] : await catalogue.newestOfEachCluster(name);
  const isOwn = others.some(({ clusterId }) => clusterId === map.clusterId);
  if (!isOwn && others.length > (isNew(map) ? 1 : 0))
    throw new BackupRefusal(
      'no-backup',
      `this cluster has made no backup ${name}: to restore that of another cluster, give its id, ${others.map(({ id }) => id).join(' or ')}`,
    );
  const manifest = await catalogue.named(name, isOwn ? map.clusterId : undefined);
  if (!manifest) throw new BackupRefusal('no-backup', `the store has no complete backup ${name}`);
  return manifest.id;
}

/** The archive that the cluster writes comes first, then its earlier ones. */
async function inArchives(
  catalogue: Catalogue,
  map: ClusterMap,
  { archive, time = 'latest', tables: names }: SourceRequest,
): Promise<FoundSource> {
  const own = map.backups?.archive;
  const headOf = (name: string) =>
    catalogue.newestHead(name, name === own?.name ? own.head : undefined);
  const sourcesIn = (head: NamedHead | undefined): FoundSource[] => {
    if (!head) return [];
    const tables = head.tables.filter((table) => names?.includes(table.name) ?? true);
    // The API reaches only the present archive, so no SDK has to send the time of another one back.
    const unit = head.archive === own?.name ? SECOND : MILLISECOND;
    const stamp = time === 'latest' ? latestOffered(head, tables, unit) : Math.round(1000 * time);
    if (stamp === undefined || tablesAt(tables, stamp).length === 0) return [];
    const warnings = (head.skipped ?? []).map(
      (problem) => `${problem}; an earlier head is used, which may lack the last changes`,
    );
    return [{ source: { archive: head.archive, head: head.file, stamp }, warnings }];
  };
  const first = archive ?? own?.name;
  const [preferred] = first === undefined ? [] : sourcesIn(await headOf(first));
  if (preferred) return preferred;

  const heads: NamedHead[] = [];
  const unreadable: Error[] = [];
  for (const name of archive === undefined ? await catalogue.archives() : []) {
    const head = await headOf(name).catch((error: unknown) => {
      if (!(error instanceof DamagedError)) throw error;
      unreadable.push(error);
    });
    if (head) heads.push(head);
  }
  const isOwn = ({ clusterId }: NamedHead) => clusterId === map.clusterId;
  const earlier = heads.filter(isOwn).flatMap(sourcesIn);
  const others = heads.filter((head) => !isOwn(head));
  const found = earlier.length > 0 ? earlier : others.flatMap(sourcesIn);
  const [only] = found;
  if (!only)
    throw (
      unreadable[0] ??
      new BackupRefusal('no-backup', `no archive has such a table at that time; ${SEE_LIST}`)
    );
  const clusters = new Set(others.map(({ clusterId }) => clusterId)).size + unreadable.length;
  if (found.length === 1 && (earlier.length > 0 || (isNew(map) && clusters === 1))) return only;
  const reason =
    found.length > 1
      ? 'several archives have that time'
      : 'only the archive of another cluster has that time';
  throw new BackupRefusal('no-backup', `${reason}: choose one with --archive; ${SEE_LIST}`);
}
