import { describe, expect, test } from 'vitest';
import { ratioWithSpread, withEarlierRounds } from '../../bench/harness/comparison.ts';
import { meanRatio } from '../../bench/harness/ratios.ts';
import {
  fittedTurnMs,
  type Machine,
  type Player,
  playRound,
  type Score,
  sampleOf,
  warmUp,
} from '../../bench/harness/turns.ts';
import { openLoop } from '../../bench/load/paced.ts';
import { Draws } from '../../bench/shapes.ts';

/** A machine without a clock. A request takes 1 ms, and each set of servers is one process. */
class FakeMachine implements Machine {
  readonly log: string[] = [];
  /** By how much the machine is slower than usual in the turn with a given number. */
  slowness = (_turn: number) => 1;
  readonly #draws = new Draws(1);
  readonly #spent = new Map<number, number>();
  readonly #putOff = new Map<number, number>();
  #turns = 0;

  /** A request costs `cost` at once. It costs `later` when its servers are drained. */
  player(name: string, pid: number, { cost = 100e-6, later = 0 } = {}): Player {
    const add = (to: Map<number, number>, seconds: number) =>
      to.set(pid, (to.get(pid) ?? 0) + seconds);
    return {
      name,
      pids: [pid],
      takeTurn: async (ms) => {
        this.log.push(`${name} ${ms}`);
        const slowness = this.slowness(this.#turns++);
        const count = ms / slowness;
        add(this.#spent, count * cost * slowness);
        add(this.#putOff, count * later);
        return { count, seconds: ms / 1000, latenciesMs: [slowness], failures: [] };
      },
      drain: async () => {
        add(this.#spent, this.#putOff.get(pid) ?? 0);
        this.#putOff.delete(pid);
      },
    };
  }

  processorSeconds([pid = 0]: readonly number[]): number {
    return this.#spent.get(pid) ?? 0;
  }

  async quiet([pid]: readonly number[]): Promise<void> {
    this.log.push(`rest ${pid}`);
  }

  random(): number {
    return this.#draws.fraction();
  }
}

const PACE = { seconds: 10, turnMs: 100 };

async function figuresOf(unit: string, ...round: Parameters<typeof playRound>): Promise<number[]> {
  return (await playRound(...round)).map((score) => Number(sampleOf(score)[unit]?.toFixed(6)));
}

function scoreOf(...latenciesMs: number[][]): Score {
  const turns = latenciesMs.map((own) => ({
    count: own.length,
    seconds: 1,
    latenciesMs: own,
    failures: ['refused'],
  }));
  return { turns, during: 1, between: 0 };
}

describe('a round', () => {
  test('gives each player one turn before any gets another, in varying order', async () => {
    const machine = new FakeMachine();
    await playRound(
      ['a', 'b', 'c'].map((name, pid) => machine.player(name, pid)),
      PACE,
      machine,
    );
    const names = machine.log.filter((line) => !line.startsWith('rest')).map((line) => line[0]);
    const orders = Array.from({ length: 100 }, (_, i) => names.slice(3 * i, 3 * i + 3));
    expect(names).toHaveLength(300);
    for (const order of orders) expect(order.toSorted()).toEqual(['a', 'b', 'c']);
    expect(new Set(orders.map(String)).size).toBe(6);
  });

  test('lets the servers of a turn come to rest before the next one', async () => {
    const machine = new FakeMachine();
    await playRound([machine.player('a', 7)], { seconds: 0.2, turnMs: 100 }, machine);
    expect(machine.log).toEqual(['a 100', 'rest 7', 'a 100', 'rest 7', 'rest 7']);
  });

  test('finds a gain of 3 % while the machine becomes three times as slow', async () => {
    const machine = new FakeMachine();
    machine.slowness = (turn) => 1 + turn / 100;
    const players = [machine.player('new', 1, { cost: 97e-6 }), machine.player('old', 2)];
    const [ours = 0, theirs = 0] = await figuresOf('µs', players, PACE, machine);
    expect(ours / theirs).toBeCloseTo(0.97, 2);
  });

  test.each([
    ['servers of their own', 2],
    ['the same servers', 1],
  ])('charges work that is put off to its cause, if the players have %s', async (_, pid) => {
    const machine = new FakeMachine();
    const players = [machine.player('index', 1, { later: 300e-6 }), machine.player('bare', pid)];
    expect(await figuresOf('µs', players, PACE, machine)).toEqual([400, 100]);
    expect(await figuresOf('% between turns', players, PACE, machine)).toEqual([75, 0]);
  });

  test('counts neither the requests nor the time of a lead', async () => {
    const machine = new FakeMachine();
    const pace = { seconds: 2, turnMs: 1000, leadMs: 700 };
    const [score] = await playRound([machine.player('a', 1)], pace, machine);
    expect(machine.log.slice(0, 4)).toEqual(['a 700', 'a 1000', 'rest 1', 'a 700']);
    expect(score?.turns.map(({ count }) => count)).toEqual([1000, 1000]);
    expect(score?.during).toBeCloseTo(0.2);
    expect(score?.between).toBe(0);
  });

  test('has the percentiles of all its requests, and not those of single turns', () => {
    const fast = Array.from({ length: 97 }, () => 1);
    expect(sampleOf(scoreOf(fast, [50, 60, 70]))).toMatchObject({
      'a second': 50,
      'p50 ms': 1,
      'p99 ms': 60,
    });
  });

  test('without a success names a failure', () => {
    expect(() => sampleOf(scoreOf([]))).toThrow('no request has succeeded: refused');
  });
});

test.each([
  ['keep their length for fast requests', 2, 100],
  ['have five of the slowest requests', 40, 200],
  ['are no longer than the time of a player in a round', 5_000, 10_000],
])('turns %s', (_, latencyMs, turnMs) => {
  expect(fittedTurnMs(PACE, [scoreOf([1]), scoreOf([latencyMs])])).toBe(turnMs);
});

test('a warm-up takes its whole time, which players with the same servers divide', async () => {
  const machine = new FakeMachine();
  await warmUp([machine.player('a', 1), machine.player('b', 1), machine.player('c', 2)], 600);
  const msOf = (name: string) =>
    machine.log.reduce((sum, line) => sum + (line[0] === name ? Number(line.slice(2)) : 0), 0);
  expect(['a', 'b', 'c'].map(msOf)).toEqual([300_000, 300_000, 600_000]);
});

describe('a ratio', () => {
  test('is taken within each round', () => {
    expect(meanRatio([90, 270, 180], [100, 300, 200])).toBeCloseTo(0.9, 9);
  });

  test('is averaged geometrically, so that neither subject is favoured', () => {
    expect(meanRatio([2, 1], [1, 2])).toBeCloseTo(1, 9);
    expect(ratioWithSpread([8, 1], [1, 2], 3)).toBe('2.000 (0.500–8.000)');
  });

  test('has the rounds of all starts, in the same order for each subject', () => {
    const rowOf = (a: number[], b: number[]) => ({
      title: 'put',
      unit: 'µs',
      subjects: [
        { name: 'a', rounds: a },
        { name: 'b', rounds: b },
      ],
    });
    expect(withEarlierRounds(rowOf([3], [6]), rowOf([1, 2], [4, 5]))).toEqual(
      rowOf([1, 2, 3], [4, 5, 6]),
    );
  });

  test('is left out if a subject lacks rounds', () => {
    expect(ratioWithSpread([1, 2], [1])).toBe('');
    expect(ratioWithSpread([], [])).toBe('');
  });
});

describe('open loops', () => {
  test('a failure before the measured part of a turn counts', async () => {
    const machine = new FakeMachine();
    const sound = machine.player('a', 1);
    const takeTurn = async (ms: number) => ({
      ...(await sound.takeTurn(ms)),
      failures: ms === 30 ? ['refused'] : [],
    });
    const pace = { seconds: 0.2, turnMs: 100, leadMs: 30 };
    const [score] = await playRound([{ ...sound, takeTurn }], pace, machine);
    expect(score?.turns.flatMap(({ failures }) => failures)).toEqual(['refused', 'refused']);
  });

  test('calls are due at even intervals, and none is sent early', async () => {
    const calls: { dueAt: number; sentAt: number }[] = [];
    const goesOn = () => calls.length < 5;
    await openLoop(2_000, goesOn, (dueAt) => calls.push({ dueAt, sentAt: performance.now() }));
    const offsets = calls.map(({ dueAt }) => Math.round(10 * (dueAt - (calls[0]?.dueAt ?? 0))));
    expect(offsets).toEqual([0, 5, 10, 15, 20]);
    expect(calls.filter(({ dueAt, sentAt }) => sentAt < dueAt)).toEqual([]);
  });
});
