import { Semaphore } from '../../../base/budgets/index.ts';
import type { ArchivePointer, ClusterMap } from '../../../state/controller/index.ts';
import type { ArchiveIndex, EndedArchive, Head, HeadSettings } from '../../backups/index.ts';
import { archiveFolder, DamagedError, Folder, formatId } from '../../backups/index.ts';
import type { JobContext } from '../job-context.ts';

const READS_MAX = 8;
/** The number of earlier archives that a head lists. */
const ENDED_KEPT = 16;

/** The archives as of a head that the controller has committed, or the beginning of a new archive. */
export interface ArchiveSnapshot {
  readonly name: string;
  /** The pointer in the map. Before the first round, it does not refer to this archive. */
  readonly pointer: ArchivePointer | undefined;
  /** Both are undefined before the first round. */
  readonly head: Head | undefined;
  readonly settings: HeadSettings | undefined;
  /** Keyed by the ids of the tables' archives. */
  readonly indexes: ReadonlyMap<number, ArchiveIndex>;
  /**
   * For each archive that waits to begin a base, a bound on the timestamps of the records that were skipped. Later records are read. It is
   * not stored, since the groups learn of a skip only from the process that has committed it. Another process must skip again.
   */
  readonly skippedTo?: ReadonlyMap<number, number>;
  /** The fields that the first head inherits from earlier archives. */
  readonly inherited?: Pick<Head, 'after' | 'passed'> | undefined;
}

type Context = Pick<JobContext, 'backups'>;

/** Reads the archive that the map names. If that cannot be continued, another one begins, and nothing of the old one is touched again. */
export async function loadArchive(context: Context, map: ClusterMap): Promise<ArchiveSnapshot> {
  const { catalogue } = context.backups;
  const { archive: pointer, claim, failures = [] } = map.backups ?? {};
  if (!pointer) {
    const { reason = 'the claim to the store began anew' } =
      failures.findLast(({ kind }) => kind === 'store') ?? {};
    const archive = claim?.leftArchive;
    return newArchive(
      context,
      { pointer },
      archive === undefined ? undefined : { archive, reason },
    );
  }
  const archive = pointer.name;
  try {
    const head = await catalogue.head(pointer);
    const folder = new Folder(catalogue.access, archiveFolder(archive));
    const settings = await folder.getDocument<HeadSettings>(head.settings);
    const turns = new Semaphore(READS_MAX);
    const indexes = head.tables.map(
      async ({ id, index }) =>
        [id, await turns.run(() => folder.getDocument<ArchiveIndex>(index))] as const,
    );
    return { name: archive, pointer, head, settings, indexes: new Map(await Promise.all(indexes)) };
  } catch (error) {
    if (!(error instanceof DamagedError)) throw error;
    return newArchive(context, { pointer }, { archive, reason: error.message });
  }
}

/** An archive without a head, which follows the one that has `ended`. */
export function newArchive(
  { backups }: Context,
  { pointer, head }: Pick<ArchiveSnapshot, 'pointer'> & { readonly head?: Head | undefined },
  ended: EndedArchive | undefined,
  passed?: readonly number[],
): ArchiveSnapshot {
  return {
    name: formatId(backups.now(), backups.client.random.uint32()),
    pointer,
    head: undefined,
    settings: undefined,
    indexes: new Map(),
    inherited: ended && { after: [...(head?.after ?? []), ended].slice(-ENDED_KEPT), passed },
  };
}

/** Whether some table's archive relies on the timestamps that the groups have given so far. */
export function hasResolved({ head }: ArchiveSnapshot): boolean {
  return head?.tables.some(({ sealed }) => sealed > 0) ?? false;
}
