import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { toHex } from '../../../src/base/bytes/index.ts';
import { storageKey } from '../../../src/state/item/index.ts';
import {
  type DataCommand,
  DataMachine,
  encodeCommand,
  encodeShardPart,
  type MoveCursor,
  type Shard,
  START,
  setSessionTime,
} from '../../../src/state/store/index.ts';
import { partOf } from '../../../src/state/store/queries/read-part.ts';
import {
  MemoryEngine,
  openReplicaStates,
  type ReplicaState,
  type Write,
} from '../../../src/storage/engine/index.ts';
import { Prng } from '../../support/prng.ts';
import { releasedTree } from '../../support/released.ts';
import { seeds } from '../../support/seeds.ts';
import { addOf, keyOf, putOf } from '../../support/world.ts';

/** The members of a released state machine that have the same meaning in the present one. */
type ReleasedMachine = Pick<
  DataMachine,
  'apply' | 'cacheWrites' | 'digest' | 'digests' | 'restore' | 'sessionTime'
> & {
  part(...given: unknown[]): { readonly part: object; readonly caughtUp: boolean } | string;
};

interface ReleasedStore {
  readonly DataMachine: new (limits: object) => ReleasedMachine;
  readonly encodeShardPart: (part: object) => Uint8Array;
}

let released: ReleasedStore;
beforeAll(async () => {
  const path = join(releasedTree(), 'dist/store/index.js');
  released = await import(pathToFileURL(path).href);
});

const SEEDS = seeds(60);
const STEPS = 400;
const SMALL = { answerBytesMax: 20_000, retryBlockBytes: 400 };
const CHANGES = { min: 3, perItem: 0 };
const BOUNDS = ['0000000000000000', '4000000000000000', '8000000000000000', 'c000000000000000', ''];

/** Both builds stop at a broken invariant, with different messages. */
function orStopped<T>(work: () => T): T | 'stopped' {
  try {
    return work();
  } catch {
    return 'stopped';
  }
}

function textOf(writes: readonly Write[]): (string | undefined)[][] {
  return writes.map(({ key, value }) => [toHex(key), value && toHex(value)]);
}

/** One replica of the present build and one of the released build, which apply the same entries. */
class Pair {
  readonly now = new DataMachine({ ...SMALL, changes: CHANGES });
  readonly before = new released.DataMachine({ ...SMALL, listed: CHANGES });
  readonly #states: readonly [ReplicaState, ReplicaState];

  private constructor(states: readonly [ReplicaState, ReplicaState]) {
    this.#states = states;
    this.now.restore(states[0]);
    this.before.restore(states[1]);
  }

  static async open(): Promise<Pair> {
    const open = () => openReplicaStates(new MemoryEngine()).open(1);
    return new Pair([await open(), await open()]);
  }

  /** Returns false if both machines stopped at the entry. */
  apply(time: number, command: DataCommand): boolean {
    const [now, before] = [this.now, this.before].map((machine, i) => {
      const bytes = encodeCommand(command);
      setSessionTime(bytes, time);
      const state = this.#states[i] as ReplicaState;
      return orStopped(() => {
        const { writes, result } = machine.apply(bytes, state);
        state.apply(state.appliedIndex + 1, 1, writes);
        return { result: toHex(result), written: textOf(writes) };
      });
    });
    expect(now, JSON.stringify(command)).toEqual(before);
    if (now === 'stopped') return false;
    expect(this.now.digests).toEqual(this.before.digests);
    return true;
  }

  /**
   * The part that one of the machines makes at the cursor. Their pieces differ, since only the present build collapses changes (C12), but
   * each must go on from the other's cursor, and take the other's parts with the same effect.
   */
  part(shard: number, epoch: number, cursor: MoveCursor, bytesMax: number, isReleased: boolean) {
    const [present, earlier] = this.#states;
    const now = this.now.query(partOf(shard, epoch, cursor, bytesMax), present);
    const { items, clientAnswers, routerAnswers } = cursor;
    const old = { ...items, ...clientAnswers, ...routerAnswers };
    const before = this.before.part(shard, epoch, old, bytesMax, earlier);
    if (typeof now !== 'object' || typeof before !== 'object') {
      expect(now).toEqual(before);
      return undefined;
    }
    const part = orStopped(() =>
      isReleased ? released.encodeShardPart(before.part) : encodeShardPart(now.part),
    );
    return part === 'stopped' ? undefined : part;
  }

  /** Makes everything durable. Returns false if neither machine can. */
  async flush(): Promise<boolean> {
    const written = [this.now, this.before].map((machine, i) => {
      const state = this.#states[i] as ReplicaState;
      // The released build also writes what is there already. Each key is written once, so that the order has no effect.
      const isChange = ({ key, value }: Write) => String(state.get(key)) !== String(value);
      return orStopped(() => textOf(machine.cacheWrites(state).filter(isChange)).sort());
    });
    expect(written[0]).toEqual(written[1]);
    if (written[0] === 'stopped') return false;
    for (const [i, machine] of [this.now, this.before].entries()) {
      const state = this.#states[i] as ReplicaState;
      await state.flush({ extra: () => machine.cacheWrites(state) });
      machine.restore(state);
    }
    return true;
  }
}

/** Draws commands that fit the shards of the groups often enough to have an effect. */
class Drawn {
  readonly #prng: Prng;
  #config = 1;
  #sequence = 0;

  constructor(seed: number) {
    this.#prng = new Prng(seed);
  }

  below(n: number): number {
    return this.#prng.uint32() % n;
  }

  of<T>(values: readonly T[]): T {
    return values[this.below(values.length)] as T;
  }

  command(time: number, shards: readonly Readonly<Shard>[]): DataCommand {
    const some = shards.length > 0 && this.below(12) > 0 ? this.of(shards) : undefined;
    const shard = some?.id ?? 1 + this.below(6);
    const epoch = some?.epoch ?? 1 + this.below(3);
    if (this.below(4) > 0) return this.#write(time, shard, epoch);
    const config = this.below(10) > 0 ? ++this.#config : this.below(this.#config + 1);
    const keys = 1 + this.below(8);
    const start = this.below(4);
    const hashStart = BOUNDS[start] as string;
    const hashEnd = BOUNDS[start + 1 + this.below(4 - start)] as string;
    const added = { shard: 1 + this.below(6), table: 1, epoch, config, hashStart, hashEnd };
    const into = [7 + this.below(4), 11 + this.below(4)] as const;
    switch (this.below(9)) {
      case 0:
      case 1:
        return { kind: 'install-shard', ...added };
      case 2:
        return { kind: 'receive-shard', ...added };
      case 3:
      case 4:
        return { kind: 'purge-shard', shard, epoch, keys, config };
      case 5:
        return { kind: 'list-changes', shard, epoch };
      case 6:
        return { kind: 'fence-shard', shard, epoch };
      case 7:
        return {
          kind: 'split-shard',
          shard,
          epoch,
          at: this.of(BOUNDS.slice(0, 4)),
          into,
          keys,
          config,
        };
      default: {
        const other = this.of<Pick<Shard, 'id' | 'epoch'>>(
          shards.length > 0 ? shards : [{ id: 1, epoch: 1 }],
        );
        const from = [
          { shard, epoch },
          { shard: other.id, epoch: other.epoch },
        ] as const;
        return { kind: 'merge-shards', from, into: 1 + this.below(6), config };
      }
    }
  }

  #write(time: number, shard: number, epoch: number): DataCommand {
    const key = `k${this.below(24)}`;
    const sequence = this.below(8) > 0 ? ++this.#sequence : this.below(this.#sequence + 1);
    const isDelete = this.below(4) === 0;
    const put = this.below(2) === 0 ? addOf(key) : putOf(key, 'v'.repeat(this.below(200)));
    return {
      kind: 'write',
      router: 1 + this.below(3),
      sequence,
      lowestUnanswered: Math.max(0, sequence - this.below(12)),
      deadline: Math.max(0, time + this.below(20_000) - 200),
      shard,
      epoch,
      retry: this.below(3) > 0 ? undefined : new Prng(this.below(60)).bytes(16),
      key: storageKey(1, keyOf(key)),
      operation: isDelete
        ? {
            kind: 'delete',
            condition: undefined,
            returnItemOnConditionFailure: false,
            returnValues: 'ALL_OLD',
          }
        : put,
    };
  }
}

/** Takes in the next part of a shard that the other group has. */
function move(drawn: Drawn, time: number, from: Pair, to: Pair): boolean {
  for (const { id: shard, epoch, state, cursor, parts } of to.now.shards()) {
    const source = from.now.shard(shard);
    if (state !== 'receiving' || source === undefined) continue;
    const made = from.part(
      shard,
      source.epoch,
      cursor,
      50 + drawn.below(2_000),
      drawn.below(2) === 0,
    );
    if (!made) continue;
    const number = parts + (drawn.below(10) === 0 ? 1 : 0);
    const place = { shard, epoch, number, from: drawn.below(10) > 0 ? cursor : START };
    return to.apply(time, { kind: 'receive-part', ...place, part: made });
  }
  return true;
}

/** Returns the number of entries until both builds stopped, or all of them. */
async function run(seed: number): Promise<number> {
  const drawn = new Drawn(seed);
  const groups = [await Pair.open(), await Pair.open()] as const;
  let time = 0;
  for (let step = 0; step < STEPS; step++) {
    time += drawn.of([0, 0, 1, 5, 30, 300, 2_000]);
    if (drawn.below(100) === 0) time += 40_000;
    const to = drawn.below(2);
    const [group, other] = [groups[to], groups[1 - to]] as [Pair, Pair];
    const goesOn =
      drawn.below(4) === 0
        ? move(drawn, time, other, group)
        : group.apply(time, drawn.command(time, [...group.now.shards()]));
    if (!goesOn) return step;
    if (drawn.below(60) === 0 && !(await group.flush())) return step;
  }
  return STEPS;
}

/**
 * The shards overlap, which no leader proposes any more: the released build did, and its logs are applied again after an upgrade.
 */
test('[V1] [V3] an entry has the same effect at the first level as in the released build', async () => {
  let steps = 0;
  for (const seed of SEEDS) steps += await run(seed);
  expect(steps).toBeGreaterThan((SEEDS.length * STEPS) / 2);
});
