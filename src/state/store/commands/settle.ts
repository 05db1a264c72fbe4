import { type ByteReader, MalformedError } from '../../../base/bytes/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import { readList, type StoragePlace } from '../../item/index.ts';
import { type ItemId, readItemId, readPlace, writeItemId, writePlace } from '../attempt.ts';
import { type BackupMark, readMark, writeMark } from '../backups/mark.ts';
import type { GroupState } from '../group-state.ts';
import { ItemChange } from '../item-change.ts';
import { closedRecord, isPrepared, type LowWatermark } from '../ledger/record.ts';
import { FORGOTTEN, REFUSED, type Vote } from '../ledger/vote.ts';
import type { Shard } from '../shards/shards.ts';
import { commitItem } from '../transactions/commit.ts';
import { type CommandKind, refused, voted } from './command-kind.ts';

/**
 * Advances the resolution of items of many transactions (T2, T3). Any node may send it, and it is idempotent. The result has a vote
 * for each step of the kind `refuse`.
 */
export interface SettleCommand {
  readonly kind: 'settle';
  readonly steps: readonly SettleStep[];
  readonly floors: readonly LowWatermark[];
}

export interface SettleStep {
  /**
   * - `refuse`: if the item is not prepared, it never will be.
   * - `commit`: all items were prepared. The action takes effect, and the lock is freed.
   * - `abort`: some item was refused. The lock is freed.
   * - `close`: all items have confirmed the commit, so that none of them will ask for it.
   */
  readonly kind: (typeof STEPS)[number];
  readonly id: ItemId;
  readonly place: StoragePlace;
  /** With `commit`, the mark of the transaction. */
  readonly mark?: BackupMark | undefined;
}

/** Added to the number of the kind if a mark follows. */
const MARKED = 0x80;

const STEPS = ['refuse', 'commit', 'abort', 'close'] as const;

export const settle: CommandKind<SettleCommand> = {
  kind: 'settle',
  code: 16,
  usesReserve: true,

  write(writer, { steps, floors }) {
    writer.varint(steps.length);
    for (const { kind, id, place, mark } of steps) {
      writeItemId(writer.u8(STEPS.indexOf(kind) + (mark ? MARKED : 0)), id);
      writePlace(writer, place);
      if (mark) writeMark(writer, mark);
    }
    writer.varint(floors.length);
    for (const { router, sequence } of floors) writer.u64(router).varint(sequence);
  },

  read: (reader) => ({
    kind: 'settle',
    steps: readList(reader, () => readStep(reader)),
    floors: readList(reader, () => ({ router: reader.u64(), sequence: reader.varint() })),
  }),

  apply({ steps, floors }, group, state) {
    const { ledger, sessions } = group;
    const shards = steps.map(({ place }) => group.shards.voting(place));
    // Only the group that owns an item may confirm a step for it. The absence of a lock in another group proves nothing (T2).
    if (shards.includes(undefined)) return refused(group);
    for (const floor of floors) ledger.raise(floor, sessions.time);
    const writes: Write[] = [];
    const votes: Vote[] = [];
    for (const [i, step] of steps.entries()) {
      take(step, shards[i] as Shard, group, state, writes);
      const { kind, id } = step;
      if (kind === 'refuse') votes.push(ledger.find(id, id.position)?.vote ?? FORGOTTEN);
    }
    return voted(group, writes, votes);
  },
};

function take(
  { kind, id, place, mark }: SettleStep,
  shard: Shard,
  group: GroupState,
  state: Reader,
  writes: Write[],
): void {
  const { ledger } = group;
  const record = ledger.find(id, id.position);
  switch (kind) {
    case 'refuse':
      if (!record) ledger.put(closedRecord(id, place, REFUSED));
      break;
    case 'abort':
      if (!record || record.lock) ledger.put(closedRecord(id, place, REFUSED));
      break;
    case 'commit': {
      if (!isPrepared(record)) break;
      const { lock, attempt } = record;
      const change = new ItemChange(lock.key, place, shard, state);
      change.effect = lock.effect;
      commitItem({ shard, place, change, token: lock.token }, group, writes, mark);
      const vote: Vote = { kind: 'committed', outcome: record.vote.outcome, mark };
      ledger.put({ id, place, vote, attempt, lock: undefined });
      break;
    }
    case 'close':
      if (record?.vote.kind === 'committed') ledger.put(closedRecord(id, place, record.vote));
      break;
  }
}

function readStep(reader: ByteReader): SettleStep {
  const code = reader.u8();
  const kind = STEPS[code % MARKED];
  if (!kind) throw new MalformedError('a step of an unknown kind');
  const step = { kind, id: readItemId(reader), place: readPlace(reader) };
  return code < MARKED ? step : { ...step, mark: readMark(reader) };
}
