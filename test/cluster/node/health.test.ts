import { describe, expect, test } from 'vitest';
import { Health } from '../../../src/cluster/node/hosting/health.ts';

const TICK_MS = 50;
/** How long a node waits after its last trouble before it leads again. */
const RECOVERY_MS = 30_000;

/** A node's log and clock, ticked by hand. */
class Machine {
  readonly log = { inFlight: false, writes: 0, isFull: false };
  readonly states = { isDiskFull: false, budget: { isFull: false } };
  /** The part of a core that the process uses. */
  share = 0;
  readonly health = new Health(this.log, this.states, { processorMs: () => this.share * this.now });
  now: number;

  constructor(now = 1_000_000) {
    this.now = now;
  }

  /** The first trouble that is news, if any. */
  run(ms: number, { lateMs = 0, onTick = () => {} } = {}): string | undefined {
    let news: string | undefined;
    for (const end = this.now + ms; this.now < end; ) {
      this.now += TICK_MS + lateMs;
      onTick();
      const trouble = this.health.tick(this.now, lateMs);
      news ??= trouble;
    }
    return news;
  }

  /** Each write takes so long, and the next one begins at once. */
  write(ms: number, eachMs: number): string | undefined {
    this.log.inFlight = true;
    let began = this.now;
    const onTick = () => {
      if (this.now - began < eachMs) return;
      this.log.writes++;
      began = this.now;
    };
    return this.run(ms, { onTick });
  }
}

describe('[R8] a node is fit to lead', () => {
  test('while its log writes fast, however much', () => {
    const machine = new Machine();
    expect(machine.write(60_000, TICK_MS)).toBeUndefined();
    expect(machine.health.isWell).toBe(true);
  });

  test.each([0, 1, 1_549, 3_642, 10_000_000])(
    '[F45] from its start on, which falls into a write, %i ms after the zero of its clock',
    (at) => {
      const machine = new Machine(at);
      expect(machine.write(10_000, TICK_MS)).toBeUndefined();
    },
  );

  test('[H6] while long turns of its event loop, and not its disk, make the writes few', () => {
    const machine = Object.assign(new Machine(), { share: 0.9 });
    machine.log.inFlight = true;
    const onTick = () => void machine.log.writes++;
    expect(machine.run(10_000, { lateMs: 100, onTick })).toBeUndefined();
  });

  test('though its log writes next to nothing', () => {
    const machine = new Machine();
    const onTick = () => {
      machine.log.inFlight = machine.now % 1_000 < 200;
      if (machine.now % 1_000 === 200) machine.log.writes++;
    };
    expect(machine.run(60_000, { onTick })).toBeUndefined();
  });

  test('after two short stalls of its loop, and after one that a write seems to have lasted through', () => {
    const machine = new Machine();
    machine.log.inFlight = true;
    expect(machine.health.tick(machine.now, 0)).toBeUndefined();
    for (let i = 0; i < 2; i++) {
      machine.now += 900;
      expect(machine.health.tick(machine.now, 850)).toBeUndefined();
    }
    machine.log.writes++;
    machine.log.inFlight = false;
    expect(machine.run(10_000)).toBeUndefined();
  });
});

describe('[R8] leadership is transferred', () => {
  test('[F9] [F45] when a write does not come to its end', () => {
    const machine = new Machine();
    machine.run(5_000);
    machine.log.inFlight = true;
    expect(machine.run(1_000)).toBe('the log has been writing for 500 ms');
  });

  test('[F45] when writes take long, each of them', () => {
    expect(new Machine().write(5_000, 300)).toMatch(/^a write to the log takes (2|3)\d\d ms$/);
  });

  test('[F45] when writes take long on a busy node that pauses now and then', () => {
    const machine = Object.assign(new Machine(), { share: 0.9 });
    for (let i = 0; i < 8; i++) {
      machine.write(600, 150);
      machine.run(1, { lateMs: 280, onTick: () => void machine.log.writes++ });
    }
    expect(machine.health.verdict?.kind).toBe('disk');
  });

  test('after a long stall, for which its disk is not blamed', () => {
    const machine = new Machine();
    machine.write(500, TICK_MS);
    machine.run(1, { lateMs: 2_000 });
    machine.write(500, TICK_MS);
    expect(machine.health.verdict?.kind).toBe('stalled');
  });

  test.each(['log', 'engine'])('[L4] when the disk is full, as the %s says', (who) => {
    const machine = new Machine();
    machine.run(1_000);
    if (who === 'log') machine.log.isFull = true;
    else machine.states.isDiskFull = true;
    expect(machine.run(TICK_MS)).toBe('the disk is full');
  });

  test('[L4] and tells a disk that is only full from one that is also slow', () => {
    const machine = new Machine();
    machine.states.isDiskFull = true;
    machine.run(1_000 + TICK_MS);
    expect(machine.health.lacksRoomMs).toBe(1_000);
    machine.states.isDiskFull = false;
    machine.run(TICK_MS);
    expect(machine.health).toMatchObject({ isWell: false, lacksRoomMs: 0 });
    machine.write(5_000, 300);
    expect(machine.health.lacksRoomMs).toBeUndefined();
  });

  test('[F9] when it applies nothing for half a second, since its memtables are full, and not sooner', () => {
    const machine = new Machine();
    for (let i = 0; i < 10; i++) {
      machine.states.budget.isFull = true;
      expect(machine.run(400)).toBeUndefined();
      machine.states.budget.isFull = false;
      machine.run(TICK_MS);
    }
    machine.states.budget.isFull = true;
    expect(machine.run(1_000)).toBe(
      'nothing could be applied for 500 ms, since the engine writes too slowly',
    );
  });

  test('when its loop stands still for long, or a third time within half a minute', () => {
    const long = new Machine();
    long.run(1_000);
    expect(long.run(1, { lateMs: 1_000 })).toBe('the event loop was blocked for 1000 ms');
    const short = new Machine();
    expect(short.run(1, { lateMs: 400 })).toBeUndefined();
    short.run(5_000);
    expect(short.run(1, { lateMs: 400 })).toBeUndefined();
    short.run(5_000);
    expect(short.run(1, { lateMs: 400 })).toBe(
      'the event loop was blocked for 400 ms, 3 times within half a minute',
    );
  });

  test.each([300, 15_000])(
    '[F9] [F19] when its disk hangs, also where its loop stands still every %i ms, too briefly to tell',
    (everyMs) => {
      const machine = new Machine();
      machine.run(1_000);
      machine.log.inFlight = true;
      for (let ms = 0; machine.health.isWell && ms < 5_000; ms += everyMs) {
        machine.run(1, { lateMs: 400 });
        machine.run(everyMs);
      }
      expect(machine.health.isWell).toBe(false);
    },
  );

  test('until half a minute after the last trouble, and it is told once', () => {
    const machine = new Machine();
    machine.run(1_000);
    machine.log.isFull = true;
    expect(machine.run(10_000)).toBe('the disk is full');
    machine.log.isFull = false;
    expect(machine.run(RECOVERY_MS - TICK_MS)).toBeUndefined();
    expect(machine.health.isWell).toBe(false);
    machine.run(TICK_MS);
    expect(machine.health.isWell).toBe(true);
  });
});

test.each([
  ['a busy node stays ready', 0.9, { kind: 'busy', isSick: false }],
  ['a starved node is sick', 0.1, { kind: 'stalled', isSick: true }],
])('[R12] of two nodes that respond equally late, %s', (_, share, verdict) => {
  const { log, states } = new Machine();
  let now = 0;
  let excusedMs = 0;
  const trouble = (_now: number, workMs: number) => {
    excusedMs = workMs;
    return undefined;
  };
  const links = { trouble, isIsolated: false };
  const health = new Health(log, states, { links, processorMs: () => share * now });
  for (; now < 10_000; now += 500) health.tick(now, 400);
  expect(health.verdict).toMatchObject({ ...verdict, isLasting: true });
  expect(excusedMs > 400).toBe(!verdict.isSick);
});

test.each([
  ['a busy node keeps its groups', 0.9, true],
  ['a starved node hands them over', 0.1, false],
])('[R8] [H6] with a stall of half a second every ten seconds, %s', (_, share, isWell) => {
  const { log, states } = new Machine();
  let now = 0;
  const health = new Health(log, states, { processorMs: () => share * now });
  for (let tick = 1; now < 60_000; tick++) {
    const lateMs = tick % 100 === 0 ? 500 : 0;
    now += 100 + lateMs;
    health.tick(now, lateMs);
  }
  expect(health.isWell).toBe(isWell);
});
