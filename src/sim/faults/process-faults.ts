import { FLOOR_LEVEL } from '../../base/levels/index.ts';
import type { Machine } from '../machine.ts';
import { type Fault, type FaultContext, HOLD_MS, someGroup, waysOf } from './fault-context.ts';

/**
 * The duration of a suspension, in milliseconds. After the short one, the others continue as before. After the long one, they have
 * forgotten the requests of the machine.
 */
const NAP_MS = [500, 10_000] as const;
const SLEEP_MS = [80_000, 240_000] as const;

const FREEZE_MS = [10_000, 20_000] as const;

/** Faults of processes and clocks. */
export const PROCESS_FAULTS = {
  kill: ({ world, machine, name, startLater }) => {
    if (!machine.isRunning) return false;
    world.kill(name);
    startLater(name);
    return true;
  },

  /** Kills each new leader of a group for some time. */
  'kill-leaders': (context) => {
    const { world, random, later, startLater } = context;
    const group = someGroup(context);
    for (let at = 0; at < 8_000; at += random.between(300, 1_500)) {
      later(at, () => {
        const leader = world.leader(group)?.name;
        if (leader === undefined) return;
        world.kill(leader);
        startLater(leader, random.between(50, 1_000));
      });
    }
    return true;
  },

  power: ({ world, machine, name, startLater }) => {
    if (!machine.isRunning) return false;
    world.powerOff(name);
    startLater(name);
    return true;
  },

  'power-all': ({ world, random, startLater }) => {
    if (!random.once(4)) return false;
    for (const { name, isRunning } of world.machines) {
      if (isRunning) world.powerOff(name);
      startLater(name);
    }
    return true;
  },

  /** The power fails when a replica has entered a new term. The promises of this moment have not been written yet. */
  'power-at-vote': (context) => powerAtChange(context, termsOf, context.name),

  /** The power of some machine fails when a replica has taken or freed a lock, in the middle of a transaction. */
  'power-at-lock': (context) => powerAtChange(context, locksOf, context.random.pick(context.names)),

  'power-at-write': (context) => powerAtStep(context, 'disk', 60),
  'power-at-commit': (context) => powerAtStep(context, 'engine', 12),

  'crash-loop': ({ world, machine, name, random, later }) => {
    for (let i = 0; i < 4; i++) {
      later(random.between(0, 4_000), () => {
        if (machine.isRunning) world.kill(name);
      });
    }
    return true;
  },

  pause: (context) => pauseFor(context, HOLD_MS),
  /** A long pause, through which requests wait unread in the sockets. */
  freeze: (context) => {
    const { world, machine, random } = context;
    if (!isUp(machine) || world.machines.some(({ process }) => process?.isPaused)) return false;
    return pauseFor(context, random.once(4) ? SLEEP_MS : FREEZE_MS);
  },
  'loop-stall': (context) => pauseFor(context, [20, 400]),

  /**
   * The machine is suspended: its monotonic clock stops, and those of the others continue. It is cut off from the network
   * before, so that it has requests which it could not complete. Only one machine is suspended at a time.
   */
  suspend: ({ world, machine, name, random, cut, later, until, happened }) => {
    const isOther = world.machines.some(({ process }) => process?.isSuspended);
    if (isOther || !isUp(machine)) return false;
    const untilMs = random.between(0, 2_000);
    const ms = random.below(4) > 0 ? random.between(...NAP_MS) : random.between(...SLEEP_MS);
    const ways = waysOf(world, name);
    cut(ways, untilMs + ms);
    later(untilMs, () => {
      if (!isUp(machine) || world.machines.some(({ process }) => process?.isSuspended)) return;
      machine.process?.suspend();
      happened();
      // A hypervisor need not tell a machine that it was stopped. Then nothing corrects the wall clock.
      const isTold = random.once(2);
      const from = world.time.now;
      until(ms, () => {
        if (!isTold) machine.wallErrorMs -= world.time.now - from;
        world.resume(name);
      });
    });
    return false;
  },

  stop: ({ machine, name, startLater }) => {
    if (!isUp(machine)) return false;
    startLater(name);
    machine.stop().catch(() => {});
    return true;
  },

  /**
   * The machine continues with the other build. It is upgraded after a stop in good order. It can go back only while another node
   * prevents that the level rises (V4).
   */
  upgrade: ({ world, machine, name, startLater }) => {
    if (!isUp(machine) || machine.oldLevel < FLOOR_LEVEL) return false;
    const keepsLevel = (other: Machine) => other !== machine && other.isOld && other.isRunning;
    if (machine.isOld) {
      machine.isOld = false;
      startLater(name);
      machine.stop().catch(() => {});
      return true;
    }
    if (!world.map || world.map.level > machine.oldLevel || !world.machines.some(keepsLevel))
      return false;
    world.kill(name);
    machine.isOld = true;
    return true;
  },

  /** Machines return with other addresses (F16): one of them, all of them, or two that have swapped theirs. */
  readdress: ({ world, machine, name, other, random, startLater }) => {
    // A joining node is refused if the map still has its address for a member.
    const isMember = (one: string) => world.map?.nodes.some((node) => node.name === one) ?? false;
    if (!world.machines.every((one) => isMember(one.name))) return false;
    const way = random.pick(['one', 'all', 'swap'] as const);
    const others = way === 'one' ? [] : way === 'all' ? world.machines : [world.machine(other)];
    const moved = [...new Set([machine, ...others])];
    for (const one of moved) {
      if (one.isRunning) world.powerOff(one.name);
      startLater(one.name);
    }
    if (way === 'swap') world.swapHosts(name, other);
    else for (const one of moved) one.peerPort++;
    return true;
  },

  'clock-jump': ({ machine, random }) => {
    machine.wallErrorMs += random.between(-3_600_000, 3_600_000);
    return true;
  },
} as const satisfies Readonly<Record<string, Fault>>;

/** Whether the machine runs and its node has started. */
export function isUp({ isRunning, process, node }: Machine): boolean {
  return isRunning && !process?.isPaused && node !== undefined;
}

/** The power fails after or during one of the next steps of the disk or the engine (F17). */
function powerAtStep(
  { world, machine, name, random, later, until, startLater }: FaultContext,
  what: 'disk' | 'engine',
  stepsMax: number,
): boolean {
  const isEnd = random.once(2);
  let left = 1 + random.below(stepsMax);
  machine.onStep = (of, takesMs) => {
    if (of !== what || isEnd !== (takesMs === 'done') || --left > 0) return;
    machine.onStep = undefined;
    const off = () => {
      if (!machine.isRunning) return;
      world.powerOff(name);
      startLater(name);
    };
    if (takesMs === 'done') off();
    else later(random.between(0, takesMs), off);
  };
  until(60_000, () => {
    machine.onStep = undefined;
  });
  return true;
}

function pauseFor(
  { world, name, random, until }: FaultContext,
  ms: readonly [number, number],
): boolean {
  world.pause(name);
  until(random.between(...ms), () => world.resume(name));
  return true;
}

/** The terms of all replicas on a machine as one text. */
function termsOf({ created }: Machine): string | undefined {
  return created && [...created.replicas.all()].map(({ term }) => term).join();
}

/** Switches the victim off as soon as something changes on the machine of the scene. `look` returns undefined if that does not run. */
function powerAtChange(
  { world, machine, later, startLater }: FaultContext,
  look: (machine: Machine) => unknown,
  victim: string,
): boolean {
  const before = look(machine);
  const watch = () => {
    const now = look(machine);
    if (now === undefined) return;
    if (now === before) later(1, watch);
    else if (world.machines.some(({ name, isRunning }) => name === victim && isRunning)) {
      world.powerOff(victim);
      startLater(victim, 100);
    }
  };
  watch();
  return before !== undefined;
}

function locksOf({ node, isRunning }: Machine): number | undefined {
  if (!node || !isRunning) return undefined;
  return [...node.replicas.allData()].reduce(
    (sum, { machine }) => sum + machine.ledger.lockCount,
    0,
  );
}
