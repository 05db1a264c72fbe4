import { SECTOR_BYTES, type Transfer } from '../../storage/engine/index.ts';
import type { Backup, Machine } from '../machine.ts';
import { type Fault, type FaultContext, HOLD_MS } from './fault-context.ts';
import { canDoWithout } from './operator.ts';
import { isUp } from './process-faults.ts';

/**
 * The age at which a copy of a disk is used, in milliseconds. It is longer than a node needs to write down the progress of the
 * others.
 */
const BACKUP_AGE_MS = [12_000, 25_000] as const;
/** The time for which a clone runs, in milliseconds. */
const TWIN_MS = [1_000, 15_000] as const;
/** While a disk is slow, its engine has this many records in memory, and fetches the others. */
const CACHED_RECORDS = 50;

/** Faults of disks and engines that are reported as errors, or that lose no data which was accepted. */
export const DISK_FAULTS = {
  'slow-disk': ({ machine, random, until }) => {
    const usual = machine.diskLatencyMs;
    machine.diskLatencyMs = [usual[0], random.between(2, 60)];
    machine.limitCache(CACHED_RECORDS, machine.diskLatencyMs[1] / 4);
    until(random.between(...HOLD_MS), () => {
      machine.diskLatencyMs = usual;
      machine.engine.cache = undefined;
    });
    return true;
  },

  'stall-disk': ({ machine, random }) => {
    machine.stallDisk(random.between(100, 5_000));
    return true;
  },

  'fail-disk': ({ machine: { disk }, random, until }) => {
    let left = 1 + random.below(20);
    disk.fault = ({ kind }) => {
      if ((kind !== 'write' && kind !== 'sync') || --left > 0) return undefined;
      disk.fault = undefined;
      return 'failed';
    };
    until(random.between(...HOLD_MS), () => {
      disk.fault = undefined;
    });
    return true;
  },

  'full-disk': ({ machine, random, until }) => {
    const { disk, engine } = machine;
    disk.capacityBytes = disk.usedBytes + random.below(64 * 1024);
    engine.capacityBytes = engine.bytes + random.below(16 * 1024);
    until(random.between(500, 8_000), () => {
      machine.disk.capacityBytes = Number.POSITIVE_INFINITY;
      machine.engine.capacityBytes = Number.POSITIVE_INFINITY;
    });
    return true;
  },

  'slow-engine': ({ machine, random, until }) => {
    const held: (() => void)[] = [];
    machine.holdEngine = (step) => held.push(step);
    until(random.between(...HOLD_MS), () => {
      machine.holdEngine = undefined;
      for (const step of held) step();
    });
    return true;
  },

  'fail-engine': ({ machine: { engine }, random, until }) => {
    engine.fault = () => {
      engine.fault = undefined;
      return 'failed';
    };
    until(random.between(...HOLD_MS), () => {
      engine.fault = undefined;
    });
    return true;
  },

  /** The machine was cloned some time ago. The clone is switched on beside it for a while (F28). */
  double: (context) => {
    const { world, name, random, until, happened } = context;
    withOldCopy(context, (backup) => {
      const twin = world.twinOf(name, backup);
      until(random.between(...TWIN_MS), () => {
        if (twin.isRunning) twin.powerOff();
      });
      happened();
    });
    return false;
  },

  /** All reads fail as well, although no data is damaged. The node must not discard the data. */
  'panic-engine': ({ machine }) => {
    if (!isUp(machine)) return false;
    machine.engine.fail();
    return true;
  },

  /**
   * One of the small files with the node's records is lost. This must lose no data, since there is a copy, or the cluster has the
   * same information.
   */
  'lose-record': (context) =>
    whileOff(context, ({ disk }) => {
      const records = disk.paths().filter((path) => !path.includes('/'));
      disk.lose(context.random.pick(records));
    }),

  /** The next snapshot that the machine sends gets a wrong bit. Its follower must ask for another one. */
  'damage-snapshot': ({ machine, until, happened }) => {
    machine.forced.set('group: a wrong bit in a snapshot', happened);
    until(10_000, () => machine.forced.delete('group: a wrong bit in a snapshot'));
    return false;
  },
} as const satisfies Readonly<Record<string, Fault>>;

/**
 * Faults of disks that lose accepted data (F4, F5, F8, F29). A world has at most one such machine and one such fault, since groups
 * can lose only one replica until it is replaced.
 */
export const DAMAGE = {
  'damage-log': ({ machine, random }) => {
    const path = random.pick(logOf(machine));
    const at = random.below(machine.disk.content(path).length);
    machine.disk.flip(path, at, 1 << random.below(8));
    return true;
  },

  'zero-log': ({ machine, random }) => {
    const path = random.pick(logOf(machine));
    machine.disk.zero(path, random.below(machine.disk.content(path).length));
    return true;
  },

  'cut-log': (context) => {
    const { disk } = context.machine;
    return onOldSegment(context, (path) => {
      disk.cut(path, context.random.below(disk.content(path).length));
    });
  },

  /** The log is lost while the engine still exists. The votes are lost with it (F29). */
  'lose-whole-log': (context) =>
    whileOff(context, (machine) => {
      for (const path of logOf(machine)) machine.disk.lose(path);
    }),

  /** The engine is lost while the log still exists. */
  'lose-engine': (context) => whileOff(context, (machine) => machine.loseEngine()),

  'lose-log': (context) => onOldSegment(context, (path) => context.machine.disk.lose(path)),
  misdirect: (context) => onWrongSector(context, 'write'),
  misread: (context) => onWrongSector(context, 'read'),

  'damage-engine': ({ machine: { engine }, random }) => {
    const key = engine.someKey(random.uint32());
    if (!key) return false;
    engine.damage(key);
    return true;
  },

  /** The machine gets an old copy of its own disk (F28). */
  restore: (context) => {
    const { world, machine, name, startLater, operator, happened } = context;
    withOldCopy(context, (backup) => {
      if (context.damaged !== undefined || operator.isReplacing) return;
      if (operator.needs(name) || !canDoWithout(world, name)) return;
      world.powerOff(name);
      machine.restore(backup);
      startLater(name);
      happened();
    });
    return false;
  },

  wipe: ({ world, machine, name }) => {
    if (machine.isRunning) world.powerOff(name);
    machine.wipe();
    return true;
  },

  /** An operator deletes the directory of a running node (L6). */
  'remove-directory': ({ machine }) => {
    if (!isUp(machine)) return false;
    machine.removeDirectory();
    return true;
  },
} as const satisfies Readonly<Record<string, Fault>>;

/**
 * Copies the disk of a machine, and calls back when the copy is old. This happens only if the other nodes can recognize it as old:
 * all of them must be running and must remember the progress of the node. Otherwise, nodes that were down for all of that time might
 * form a majority with the copy.
 */
function withOldCopy(
  { world, machine, name, random, later }: FaultContext,
  use: (backup: Backup) => void,
): void {
  if (!isUp(machine)) return;
  const backup = machine.backup();
  const { incarnation } = machine.node?.record ?? {};
  later(random.between(...BACKUP_AGE_MS), () => {
    const others = world.machines.filter((other) => other !== machine);
    const remember = others.every((other) => isUp(other) && other.node?.levelOf(name));
    const isSame = isUp(machine) && machine.node?.record.incarnation === incarnation;
    if (remember && isSame) use(backup);
  });
}

/** Returns the segments of a machine's log, oldest first. */
function logOf({ disk }: Machine): string[] {
  return disk.paths().filter((path) => path.startsWith('log/'));
}

/**
 * Damages an old segment while the machine is off. The newest segments are left out: if the end of a log is lost with its file, the
 * log cannot know that it ever existed.
 */
function onOldSegment(
  { world, machine, name, random, startLater }: FaultContext,
  happen: (path: string) => void,
): boolean {
  const paths = logOf(machine).slice(0, -2);
  if (paths.length === 0) return false;
  if (machine.isRunning) world.powerOff(name);
  startLater(name);
  happen(random.pick(paths));
  return true;
}

/**
 * Lets one transfer of the log write to or read from a wrong sector. This does not happen during a start, in which it would look
 * like the end of the log. It happens within a certain time or never, and the fault is counted when it happens.
 */
function onWrongSector(context: FaultContext, kind: Transfer['kind']): boolean {
  const { machine, random, until, happened } = context;
  if (!isUp(machine)) return false;
  const { disk, starts } = machine;
  const path = random.pick(logOf(machine));
  const position = SECTOR_BYTES * random.below(disk.content(path).length / SECTOR_BYTES);
  const once = (transfer: Transfer) => {
    if (machine.starts !== starts || transfer.kind !== kind || transfer.path !== path) {
      return undefined;
    }
    disk.lie = undefined;
    happened();
    return { ...transfer, position };
  };
  disk.lie = once;
  until(10_000, () => {
    if (disk.lie === once) disk.lie = undefined;
  });
  return false;
}

/** Switches off a machine that is up, harms it, and has it started later. */
function whileOff(
  { world, machine, name, startLater }: FaultContext,
  harm: (machine: Machine) => void,
): boolean {
  if (!isUp(machine)) return false;
  world.powerOff(name);
  harm(machine);
  startLater(name);
  return true;
}
