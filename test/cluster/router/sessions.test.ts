import { describe, expect, test } from 'vitest';
import type { Clock } from '../../../src/base/ports/index.ts';
import { GroupSessions } from '../../../src/cluster/router/group-session.ts';
import { PendingWrite } from '../../../src/cluster/router/pending-write.ts';
import { RequestTime } from '../../../src/cluster/router/request-time.ts';
import { SimRandom } from '../../../src/sim/index.ts';
import {
  type CommandResult,
  encodeResult,
  type SessionTag,
} from '../../../src/state/store/index.ts';
import { Sessions } from '../../../src/state/store/retries/sessions.ts';
import { seeds } from '../../support/seeds.ts';
import { WRITTEN } from './fake-cluster.ts';

const SHARDS = 6;
const GROUPS = [1, 2, 3, 4];
/** It has no majority for the whole time. */
const STUCK = 4;
const UNDER_WAY_MAX = 8;

/** A command as its router has it. */
interface Write {
  readonly pending: PendingWrite;
  readonly shard: number;
  readonly begunAt: number;
}

/** A try that its router has given up, and that a group may still get. */
interface Try {
  readonly write: Write;
  readonly group: number;
  readonly tag: SessionTag;
  /** As the group has to serve the shard. */
  readonly epoch: number;
}

/**
 * A router's sessions against those of the groups, while shards move between groups, answers are lost, and tries arrive late or
 * never. Groups are the store's `Sessions` with a count of effects in the place of items.
 */
class Model {
  readonly effects = new Map<Write, number>();
  readonly inFlight: Write[] = [];
  readonly groups = new Map(GROUPS.map((group) => [group, new Sessions()]));
  answered = 0;
  readonly #random: SimRandom;
  readonly #owner: number[] = Array.from({ length: SHARDS }, (_, i) => 1 + (i % GROUPS.length));
  /** Where the router looks first: it hears of a move later. */
  readonly #believed = [...this.#owner];
  readonly #epochs: number[] = this.#owner.map(() => 1);
  readonly #sessions: GroupSessions;
  readonly #late: Try[] = [];
  #now = 1_000;

  readonly #moves: boolean;

  constructor(seed: number, moves = true) {
    this.#moves = moves;
    this.#random = new SimRandom(seed, 'model');
    const clock: Clock = {
      monotonic: () => this.#now,
      wall: () => this.#now,
      after: () => ({ cancel: () => {} }),
      endOfTurn: () => {},
    };
    this.#sessions = new GroupSessions(clock, this.#random, new RequestTime(clock));
  }

  step(): void {
    const random = this.#random;
    this.#now += random.below(20);
    const what = random.below(20);
    if (what === 0 && this.#moves) this.#move(random.below(SHARDS), random.pick(GROUPS));
    else if (what === 1) this.#arriveLate();
    else if (what < 8 && this.inFlight.length < UNDER_WAY_MAX) this.#begin();
    else if (this.inFlight.length > 0) this.#try(random.pick(this.inFlight));
  }

  #begin(): void {
    const shard = this.#random.below(SHARDS);
    const hangs = (other: number) => this.#owner[other] === STUCK;
    // There is always one that hangs, and room for others.
    if (hangs(shard) && this.inFlight.some((write) => hangs(write.shard))) return;
    const group = this.#believed[shard] as number;
    const pending = new PendingWrite(this.#sessions, group, this.#now);
    const write = { pending, shard, begunAt: this.#now };
    this.effects.set(write, 0);
    this.inFlight.push(write);
  }

  #try(write: Write): void {
    const { pending, shard, begunAt } = write;
    const remainingMs = begunAt + 8_000 - this.#now;
    if (remainingMs <= 0) {
      this.#end(write);
      return;
    }
    // By turns, as for a shard that moves.
    const group = this.#random.once(2)
      ? (this.#believed[shard] as number)
      : (this.#owner[shard] as number);
    pending.turnTo(group, remainingMs);
    const { router, sequence, lowestUnanswered, deadline } = pending;
    const tag = { router, sequence, lowestUnanswered, deadline };
    const epoch = this.#epochs[shard] as number;
    const sent = { write, group, tag, epoch };
    if (group === STUCK || this.#random.once(5)) {
      this.#late.push(sent);
      pending.isLost();
      return;
    }
    const result = this.#apply(sent);
    if (this.#random.once(5)) {
      pending.isLost();
      return;
    }
    const { kind } = pending.interpretResult(result);
    if (kind === 'wrong-shard') this.#believed[shard] = this.#owner[shard] as number;
    if (kind === 'expired') this.#end(write);
    if (kind !== 'done') return;
    this.answered++;
    expect(this.effects.get(write)).toBe(1);
    this.#end(write);
  }

  #end(write: Write): void {
    write.pending.end();
    this.inFlight.splice(this.inFlight.indexOf(write), 1);
  }

  #arriveLate(): void {
    const [late] = this.#late.splice(this.#random.below(this.#late.length + 1), 1);
    if (late && late.group !== STUCK) this.#apply(late);
  }

  /** What the state machine does with a write. */
  #apply({ write, group, tag, epoch }: Try): Uint8Array {
    const sessions = this.groups.get(group) as Sessions;
    sessions.advanceTime(this.#now);
    const resultOf = (kind: CommandResult['kind']) =>
      encodeResult({ kind, sessionTime: sessions.time, outcome: WRITTEN } as CommandResult);
    const admission = sessions.admit(tag);
    if (admission.kind === 'repeated') return admission.answer;
    if (admission.kind !== 'new') return resultOf(admission.kind);
    const isServed = this.#owner[write.shard] === group && this.#epochs[write.shard] === epoch;
    if (!isServed) return resultOf('wrong-shard');
    const result = resultOf('done');
    sessions.remember(tag, placeOf(write.shard), result);
    this.effects.set(write, (this.effects.get(write) ?? 0) + 1);
    return result;
  }

  #move(shard: number, to: number): void {
    const from = this.#owner[shard] as number;
    if (from === to) return;
    const { table } = placeOf(shard);
    const start = { router: 0, sequence: 0 };
    const moved = this.groups.get(from)?.answersFor((place) => place.table === table, start) ?? [];
    const taker = this.groups.get(to) as Sessions;
    taker.advanceTime(this.#now);
    for (const answer of moved) taker.adopt(answer, answer.result);
    this.#owner[shard] = to;
    this.#epochs[shard] = (this.#epochs[shard] as number) + 1;
  }
}

const placeOf = (shard: number) => ({ table: shard, hash: { high: 0, low: 0 } });

describe("a router's sessions", () => {
  test('[S1] [C3] each command takes effect once, whatever moves, is lost or comes late', () => {
    for (const seed of seeds(60)) {
      const model = new Model(seed);
      for (let i = 0; i < 2_000; i++) model.step();
      expect(model.answered).toBeGreaterThan(100);
      for (const count of model.effects.values()) expect(count).toBeLessThanOrEqual(1);
    }
  });

  test('[S1] [S4] groups that answer remember no more than what is under way, while another one has no majority', () => {
    const model = new Model(1, false);
    let most = 0;
    for (let i = 0; i < 20_000; i++) {
      model.step();
      for (const [group, { size }] of model.groups) {
        if (group !== STUCK) most = Math.max(most, size.bytes);
      }
    }
    expect(model.answered).toBeGreaterThan(1_000);
    // A response is counted with some 250 bytes. In the order of their calls some are answered late, since tries are lost.
    expect(most).toBeLessThan(30 * UNDER_WAY_MAX * 250);
  });
});
