import { fromMs, MissingKeyError } from '../../base/ports/index.ts';
import { type ClusterMap, storeIdOf } from '../../state/controller/index.ts';
import { BackupRefusal, type Backups } from './backups.ts';
import type { Catalogue, NamedHead } from './catalogue.ts';
import { DamagedError } from './folder.ts';
import { type EndedArchive, isId, type Manifest } from './format.ts';
import { latestOffered, MILLISECOND, SECOND, tablesAt, timeText } from './snapshots.ts';

// Resolves a `flotilla restore` request to a backup or an archive. A store may be shared, and only an id identifies another
// cluster's data unambiguously (P14).

/** One instant in the store. The timestamp of an archive is in microseconds since the Unix epoch. */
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

/** Rejects with `BackupRefusal` unless the request matches exactly one source. */
export async function findSource(
  backups: Backups,
  map: ClusterMap,
  request: SourceRequest,
): Promise<FoundSource> {
  if (request.backup === undefined) return inArchives(backups, map, request);
  const manifest = await backupNamed(backups.sources, map, request.backup);
  if (!request.tables && !isId(request.backup)) await refuseIfPartial(backups.sources, manifest);
  return { source: { backup: manifest.id }, warnings: [] };
}

/** A backup of chosen tables must not hide an earlier one with the same name that has other tables. */
async function refuseIfPartial(catalogue: Catalogue, newest: Manifest): Promise<void> {
  const { id, name, clusterId, tables } = newest;
  const has = new Set(tables.map((table) => table.name));
  const larger = (await catalogue.backups()).manifests.filter(
    (one) =>
      one.name === name &&
      one.clusterId === clusterId &&
      one.tables.some((table) => !has.has(table.name)),
  );
  const other = larger.at(-1);
  if (!other) return;
  if ((await catalogue.header(newest)).cluster) return;
  throw new BackupRefusal(
    'no-backup',
    `the newest backup ${name} has only ${[...has].join(', ')}, and an earlier one has other tables: give --tables, or the id ${id} or ${other.id}`,
  );
}

/** A cluster that has no table but restored ones may be the successor of any cluster in the store, unless it has had tables and deleted them. */
async function isNew(catalogue: Catalogue, map: ClusterMap): Promise<boolean> {
  const { tables, backups } = map;
  if (tables.length > 0)
    return tables.every(({ origin, indexOf }) => origin !== undefined || indexOf !== undefined);
  const { manifests } = await catalogue.backups();
  const hasOwn = manifests.some((one) => one.clusterId === storeIdOf(map) && one.tables.length > 0);
  return !hasOwn && !backups?.archive;
}

async function backupNamed(catalogue: Catalogue, map: ClusterMap, name: string): Promise<Manifest> {
  const others = isId(name) ? [] : await catalogue.newestOfEachCluster(name);
  const isOwn = others.some(({ clusterId }) => clusterId === storeIdOf(map));
  if (!isOwn && others.length > 0 && (others.length > 1 || !(await isNew(catalogue, map))))
    throw new BackupRefusal(
      'no-backup',
      `this cluster has made no backup ${name}: to restore that of another cluster, give its id, ${others.map(({ id }) => id).join(' or ')}`,
    );
  const manifest = await catalogue.named(name, isOwn ? storeIdOf(map) : undefined);
  if (!manifest) throw new BackupRefusal('no-backup', `the store has no complete backup ${name}`);
  return manifest;
}

/** An archive that covers the requested time. */
interface Candidate {
  readonly head: NamedHead;
  readonly stamp: number;
}

/** The archive that the cluster writes comes first, then its earlier ones. */
async function inArchives(
  backups: Backups,
  map: ClusterMap,
  { archive, time = 'latest', tables: names }: SourceRequest,
): Promise<FoundSource> {
  const catalogue = backups.sources;
  const own = map.backups?.archive;
  const headOf = (name: string) =>
    catalogue.newestHead(name, name === own?.name ? own.head : undefined);
  const candidatesIn = (head: NamedHead | undefined): Candidate[] => {
    if (!head) return [];
    const tables = head.tables.filter((table) => names?.includes(table.name) ?? true);
    // The API reaches only the present archive, so no SDK has to send the time of another one back.
    const unit = head.archive === own?.name ? SECOND : MILLISECOND;
    const stamp = time === 'latest' ? latestOffered(head, tables, unit) : Math.round(fromMs(time));
    return stamp === undefined || tablesAt(tables, stamp).length === 0 ? [] : [{ head, stamp }];
  };
  const present = own && (archive ?? own.name) === own.name ? await headOf(own.name) : undefined;
  const isInDoubt =
    present && (time === 'latest' ? backups.isAhead(present) : backups.isInDoubt(present));
  if (present && isInDoubt && archive === undefined)
    throw new BackupRefusal(
      'no-backup',
      `the clocks disagree or have just jumped, so that times are ambiguous: try again in a minute, or give --archive ${present.archive}`,
    );
  const [preferred] = candidatesIn(present);
  if (preferred) return sourceOf(preferred, undefined);

  const heads: NamedHead[] = [];
  const unreadable: Error[] = [];
  for (const name of await catalogue.archives()) {
    const head = await headOf(name).catch((error: unknown) => {
      const isUnreadable = error instanceof DamagedError || error instanceof MissingKeyError;
      if (!isUnreadable || name === archive) throw error;
      if (archive === undefined) unreadable.push(error);
    });
    if (head) heads.push(head);
  }
  const ends = endsOf(heads);
  const endOf = ({ head }: Candidate) => ends.get(head.archive);
  const all = heads
    .filter((head) => head.archive === (archive ?? head.archive))
    .flatMap(candidatesIn);
  const [first] = all;
  if (!first)
    throw (
      unreadable[0] ??
      new BackupRefusal('no-backup', `no archive has such a table at that time; ${SEE_LIST}`)
    );
  if (archive !== undefined) return sourceOf(first, endOf(first));

  const isOwn = ({ clusterId }: NamedHead) => clusterId === storeIdOf(map);
  const exact = all.filter((one) => !isAmbiguous(one, endOf(one)));
  const earlier = exact.filter(({ head }) => isOwn(head));
  const found = earlier.length > 0 ? earlier : exact;
  const others = new Set(heads.flatMap((head) => (isOwn(head) ? [] : head.clusterId)));
  const isOnlyCluster = others.size + unreadable.length === 1 && (await isNew(catalogue, map));
  const [only] = found;
  if (only && found.length === 1 && (earlier.length > 0 || isOnlyCluster))
    return sourceOf(only, endOf(only));
  const reason = !only
    ? 'that time is ambiguous, since a clock was wrong'
    : found.length > 1
      ? 'several archives have that time'
      : 'only the archive of another cluster has that time';
  const histories = (only ? found : all).map((one) => historyOf(one, endOf(one)));
  throw new BackupRefusal(
    'no-backup',
    `${reason}: choose one with --archive: ${histories.join('; ')}`,
  );
}

/**
 * The reasons why archives ended, keyed by name, as recorded in the heads of their successors. A clone leaves an archive that its
 * original may continue, so with `isFinal` only records from the same cluster count.
 */
export function endsOf(heads: readonly NamedHead[], isFinal = false): Map<string, EndedArchive> {
  const writers = new Map(heads.map(({ archive, clusterId }) => [archive, clusterId]));
  return new Map(
    heads.flatMap(({ after = [], clusterId }) =>
      after
        .filter(({ archive }) => !isFinal || writers.get(archive) === clusterId)
        .map((one) => [one.archive, one] as const),
    ),
  );
}

function isAmbiguous({ stamp }: Candidate, end: EndedArchive | undefined): boolean {
  return end?.ambiguousFrom !== undefined && stamp >= fromMs(end.ambiguousFrom);
}

/** Distinguishes an archive from the others that a cluster and its copies have written. */
function historyOf({ head }: Candidate, end: EndedArchive | undefined): string {
  const before = head.after?.at(-1);
  const branch = before ? `, which branches off ${before.archive}` : '';
  const left = end ? `, and was left since ${end.reason}` : '';
  return `${head.archive}${branch}, was last written at ${timeText(head.time)}${left}`;
}

function sourceOf(candidate: Candidate, end: EndedArchive | undefined): FoundSource {
  const { head, stamp } = candidate;
  const warnings = (head.skipped ?? []).map(
    (problem) => `${problem}; an earlier head is used, which may lack the last changes`,
  );
  if (end)
    warnings.push(
      `the archive ${head.archive} was left since ${end.reason}${isAmbiguous(candidate, end) ? '; a wrong clock may have dated this time' : ''}`,
    );
  return { source: { archive: head.archive, head: head.file, stamp }, warnings };
}
