import { wait } from '../../base/ports/index.ts';
import { REQUEST_TIMEOUT_MS } from '../../base/timing/index.ts';
import type { BackupJob, ClusterMap, Command, GroupId } from '../../state/controller/index.ts';
import { copiesOfCut } from '../../state/controller/index.ts';
import type { CutShardsCommand, CutTable, DataCommand } from '../../state/store/index.ts';
import { decodeResult, encodeCommand } from '../../state/store/index.ts';
import {
  asStep,
  type ClusterClient,
  ControllerClient,
  type Origin,
  withReceiptNote,
} from '../router/index.ts';
import { randomHex } from './folder.ts';

// A backup must show one instant over all shards of its tables (P2), but their groups share neither a log nor an exact clock. If each
// group chose its own moment, the backup could lack a write to an early group, and yet have a write that the client made afterwards to
// a late one. Stopping all writes until the data is copied would take far too long.
//
// A cut finds a common instant in two steps. First every group opens the cut, and notes from then on whether its shards change. When
// all have answered, every group is asked to take the cut, and refuses if something has changed. If none refuses, each shard stood
// still from its `open` to its `take`. All these intervals overlap between the last `open` and the first `take`, and that is the
// instant of the backup. The time that is reported for it is only a label.
//
// Leaders hold writes back between the two steps, so that a busy table can be cut at all (node/data/cut-gate.ts). Safety does not
// depend on that: a write that slips through makes the attempt fail, and another one follows. After the `take`, writes go on. The first
// change of each item then saves its old image, so that the jobs can copy the state of the cut at their own pace.

/** The backoff after a failed attempt. It doubles, so that writes are not blocked repeatedly. */
const PAUSE_MS = 50;

export interface CutRequest extends Pick<Command<'begin-backup'>, 'job' | 'folder' | 'tables'> {
  /** The cluster's time of day. */
  readonly now: () => number;
  readonly origin?: Origin | undefined;
}

export type CutOutcome =
  | { readonly kind: 'cut'; readonly job: BackupJob }
  /** The controller no longer has the job. It was given up, or it was even completed while the response to its cut was lost. */
  | { readonly kind: 'ended'; readonly job: BackupJob }
  | { readonly kind: 'refused'; readonly reason: string }
  | { readonly kind: 'no-table' | 'unavailable' };

/**
 * Takes the cut of a backup, at an instant between the call and its end. From then on the jobs continue the backup, whatever happens to
 * this node. The controller is told of at most one cut for each id, since a second one would replace a backup that is complete.
 */
export async function takeCut(
  client: ClusterClient,
  { now, origin, ...backup }: CutRequest,
): Promise<CutOutcome> {
  const controller = new ControllerClient(client);
  const until = client.time.now() + REQUEST_TIMEOUT_MS / 2;
  let cut: number | undefined;
  for (
    let pauseMs = PAUSE_MS;
    client.time.now() < until && !client.cluster.isStopped;
    pauseMs *= 2
  ) {
    const request = randomHex(client.random, 16);
    const begun = await controller.command(
      {
        kind: 'begin-backup',
        request,
        ...backup,
        time: now(),
      },
      asStep(origin),
    );
    if (begun?.kind === 'refused' || begun?.kind === 'no-table') {
      // The job of an earlier attempt would keep its tables from being deleted, and a schedule from trying again.
      if (cut !== undefined)
        await controller.command({ kind: 'end-backup', cut, end: 'uncut', time: now() });
      return begun;
    }
    const map = begun && (await client.refreshMap());
    const job = map?.backups?.jobs.find(({ attempt }) => attempt === request);
    cut = job?.cut ?? cut;
    const cutAt = map && job && (await attemptCut(client, map, job.cut, now));
    if (map && job && cutAt !== undefined) {
      const noted = await controller.command(
        { kind: 'backup-cut', cut: job.cut, time: cutAt },
        withReceiptNote(origin, noteOf(map, job, cutAt)),
      );
      if (!noted) break;
      if (noted.kind === 'done') return { kind: 'cut', job: { ...job, cutAt } };
      // A late copy of an earlier attempt may have taken the place of the job.
      const late = (await client.refreshMap())?.backups?.jobs.find(({ id }) => id === job.id);
      if (late)
        await controller.command({ kind: 'end-backup', cut: late.cut, end: 'uncut', time: now() });
      return { kind: 'ended', job: { ...job, cutAt } };
    }
    await wait(client.clock, pauseMs);
  }
  if (cut !== undefined)
    void controller.command({ kind: 'end-backup', cut, end: 'uncut', time: now() });
  return { kind: 'unavailable' };
}

/** The note in the receipt of a CreateBackup (S10), as JSON. */
export interface CutNote {
  readonly id: string;
  readonly time: number;
  /** That of the table. */
  readonly uuid: string;
}

function noteOf(map: ClusterMap, { id, cut }: BackupJob, time: number): string {
  const uuid = copiesOfCut(map, cut)[0]?.table.uuid ?? '';
  return JSON.stringify({ id, time, uuid } satisfies CutNote);
}

/** Resolves with the time of the cut if all groups have taken it. */
async function attemptCut(
  client: ClusterClient,
  map: ClusterMap,
  cut: number,
  now: () => number,
): Promise<number | undefined> {
  const groups = new Map<GroupId, CutTable[]>();
  for (const { table, copy } of copiesOfCut(map, cut)) {
    for (const [group, records] of Map.groupBy(table.shards, (shard) => shard.group)) {
      const shards = records.map(({ id, epoch }) => ({ shard: id, epoch }));
      groups.getOrInsert(group, []).push({ table: table.id, space: copy.space, shards });
    }
  }
  const inAll = async (step: CutShardsCommand['step']) => {
    const sent = Array.from(groups, ([group, tables]) =>
      isDoneIn(client, group, { kind: 'cut-shards', step, cut, tables }),
    );
    return !(await Promise.all(sent)).includes(false);
  };
  // Checks all groups first, so that none blocks its writes while another has no leader.
  const states = await Promise.all(
    Array.from(groups.keys(), (group) => client.askLeader({ kind: 'archive-state', group })),
  );
  if (states.includes(undefined)) return undefined;
  const isOpen = await inAll('open');
  const time = now();
  if (isOpen && (await inAll('take'))) return time;
  await inAll('drop');
  return undefined;
}

/** Proposes a command that may be repeated to the leader of a group. Resolves with true if it is known to have taken effect. */
export async function isDoneIn(
  client: ClusterClient,
  group: GroupId,
  command: DataCommand,
): Promise<boolean> {
  const reply = await client.askLeader({ kind: 'propose', group, command: encodeCommand(command) });
  return reply?.kind === 'result' && decodeResult(reply.result).kind === 'done';
}
