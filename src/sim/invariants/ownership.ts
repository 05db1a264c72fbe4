import { type HashRange, overlaps } from '../../state/item/index.ts';
import type { DataMachine, Shard } from '../../state/store/index.ts';
import { InvariantError } from './raft-invariants.ts';

/** The phases of an epoch in their order. While a shard is in the state `receiving`, the epoch has not begun. */
const PHASES = { serving: 0, closing: 0, fenced: 1, purging: 2 } as const;
/** The shard was replaced by others in a split or merge. */
const REPLACED = 3;

/** The latest state of a shard that was seen on any replica. */
interface ObservedShard {
  readonly shard: Pick<Shard, 'id' | 'table' | 'hashStart' | 'hashEnd'>;
  readonly epoch: number;
  readonly group: number;
  readonly phase: number;
}

/**
 * Checks that at most one group serves a hash of a table (C2). An epoch of a shard may begin only after the previous one was
 * fenced. The results of a split or merge must begin where and when their original shards end.
 */
export class Ownership {
  readonly #seen = new Map<number, ObservedShard>();
  /** Their ids by table and slice of the hashes. The slice of a shard that lies in several is empty. */
  readonly #slices = new Map<number, Map<string, Set<number>>>();
  /** How often a shard moved to another group. */
  moves = 0;
  /** How many splits and merges there were. */
  splits = 0;
  merges = 0;
  /** The shards that were seen in the state `receiving`: group, shard and epoch. */
  readonly #copies = new Set<string>();
  #isResumed = false;

  /** Starts from the present state of each group's leader, in a cluster whose history is unknown. */
  resume(leaders: readonly (readonly [group: number, machine: DataMachine])[]): void {
    this.#isResumed = true;
    const held = leaders.flatMap(([group, machine]) =>
      Array.from(machine.shards(), (shard) => ({ group, shard })),
    );
    for (const { group, shard } of held.sort((a, b) => b.shard.epoch - a.shard.epoch)) {
      const { epoch, state } = shard;
      if (state === 'receiving' || state === 'reclaiming' || state === 'purging')
        this.#copies.add(copyOf(group, shard));
      else if (this.#overlapping(shard).length === 0)
        this.#note({ shard: { ...shard }, epoch, group, phase: PHASES[state] });
    }
  }

  /** Must be called when a replica of a data group has applied something. Throws if a check fails. */
  look(group: number, machine: { shards(): Iterable<Readonly<Shard>> }): void {
    for (const shard of machine.shards()) {
      const { id, epoch, state, table, hashStart, hashEnd } = shard;
      const seen = this.#seen.get(id);
      if (state === 'receiving' || state === 'reclaiming') {
        this.#copies.add(copyOf(group, shard));
        continue;
      }
      const phase = PHASES[state];
      if (seen && (epoch < seen.epoch || (epoch === seen.epoch && phase <= seen.phase))) continue;
      // This is a copy that is being deleted because the move starts again. It was never served. A late replica may delete it when
      // others serve the shard already. A shard that was served is deleted only after some replica was seen to have fenced it.
      if (state === 'purging' && seen && (seen.epoch < epoch || seen.phase === PHASES.serving)) {
        if (this.#copies.has(copyOf(group, shard))) continue;
      }
      if (!seen && this.#isResumed && this.#hasEndedUnseen(shard)) continue;
      if (!seen) this.#begins(group, shard);
      else if (epoch !== seen.epoch) {
        const isFree = seen.phase === PHASES.fenced || seen.phase === PHASES.purging;
        if (seen.epoch !== epoch - 1 || !isFree) throw twoOwnersError(group, shard, seen);
        this.moves++;
      }
      this.#note({ shard: { id, table, hashStart, hashEnd }, epoch, group, phase });
    }
  }

  #note(seen: ObservedShard): void {
    const { id, table } = seen.shard;
    const slices = this.#slices.getOrInsert(table, new Map());
    slices.getOrInsert(sliceOf(seen.shard), new Set()).add(id);
    this.#seen.set(id, seen);
  }

  /** Whether the shard was replaced or deleted before {@link resume}. A replica that lags behind may still have it. */
  #hasEndedUnseen(shard: Readonly<Shard>): boolean {
    const others = this.#overlapping(shard);
    return others.length === 0 ? shard.epoch > 1 : others.some(({ epoch }) => epoch > shard.epoch);
  }

  #overlapping(shard: Readonly<Shard>): readonly ObservedShard[] {
    const [slices, own] = [this.#slices.get(shard.table), sliceOf(shard)];
    const near = own === '' ? [...(slices?.values() ?? [])] : [slices?.get(''), slices?.get(own)];
    return near
      .flatMap((ids) => Array.from(ids ?? [], (id) => this.#seen.get(id) as ObservedShard))
      .filter((seen) => overlaps(seen.shard, shard));
  }

  /** Checks a shard that was not seen before. It belongs to a new table, or replaces others. */
  #begins(group: number, shard: Readonly<Shard>): void {
    const before = this.#overlapping(shard);
    const live = before.filter(({ phase }) => phase !== REPLACED);
    for (const seen of live) {
      const isMade = seen.group === group && seen.phase === PHASES.serving;
      if (!isMade || seen.epoch >= shard.epoch) throw twoOwnersError(group, shard, seen);
      this.#seen.set(seen.shard.id, { ...seen, phase: REPLACED });
    }
    if (before.some(({ epoch }) => epoch === shard.epoch - 1) !== shard.epoch > 1) {
      throw twoOwnersError(group, shard, before.at(-1));
    }
    if (live.length === 1) this.splits++;
    else if (live.length > 1) this.merges++;
  }
}

/** The first two digits that all hashes of the range have, or else the empty text. */
function sliceOf({ hashStart, hashEnd }: HashRange): string {
  const slice = hashStart.slice(0, 2);
  return hashEnd.startsWith(slice) ? slice : '';
}

function copyOf(group: number, { id, epoch }: Readonly<Shard>): string {
  return `${group}/${id}/${epoch}`;
}

function twoOwnersError(
  group: number,
  shard: Readonly<Shard>,
  seen: ObservedShard | undefined,
): InvariantError {
  const before = seen
    ? `group ${seen.group} has shard ${seen.shard.id} in epoch ${seen.epoch}, in phase ${seen.phase}`
    : 'nobody had it';
  return new InvariantError(
    `[C2] group ${group} has shard ${shard.id} ${shard.state} in epoch ${shard.epoch}; ${before}`,
  );
}
