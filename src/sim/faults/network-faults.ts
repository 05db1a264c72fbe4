import type { Weather } from '../network.ts';
import {
  both,
  type Fault,
  type FaultContext,
  HOLD_MS,
  someGroup,
  waysOf,
} from './fault-context.ts';

const WEATHER_MS = [1_000, 10_000] as const;

/** Faults of the network between machines. */
export const NETWORK_FAULTS = {
  partition: ({ names, random, cut }) => {
    const side = names.filter(() => random.once(2));
    const rest = names.filter((each) => !side.includes(each));
    cut(side.flatMap((a) => rest.flatMap((b) => both(a, b))));
    return true;
  },

  'isolate-leader': (context) => {
    const { world, random, cut } = context;
    const leader = world.leader(someGroup(context));
    if (!leader) return false;
    // Sometimes the cut is long, so that the leader must find out by itself that it does not lead any more.
    const ms = random.once(4) ? random.between(4_000, 12_000) : undefined;
    cut(waysOf(world, leader.name), ms);
    // The leader's next entries are then still being written to the disk when another leader replaces them.
    if (random.once(2)) leader.stallDisk(random.between(1_000, 6_000));
    return true;
  },

  /** A leader transfers its leadership and does not hear the result. */
  'cut-at-transfer': (context) => {
    const { world, cut } = context;
    const group = someGroup(context);
    const leader = world.leader(group);
    const replica = leader?.created?.replicas.get(group);
    const next = replica?.raft.config.incoming.find(({ id }) => id !== replica.id);
    if (!leader || !replica || !next) return false;
    cut(world.others(leader.name).map((from) => [from, leader.name]));
    replica.transferLeader(next.id);
    return true;
  },

  /** The network is divided into two halves, and only one machine reaches both. */
  bridge: ({ world, name, cut }) => {
    const rest = world.others(name);
    const half = rest.slice(0, rest.length >> 1);
    const others = rest.slice(rest.length >> 1);
    cut(half.flatMap((a) => others.flatMap((b) => both(a, b))));
    return true;
  },

  ring: ({ names, name, other, cut }) => {
    const isNext = (a: number, b: number) =>
      (a + 1) % names.length === b || (b + 1) % names.length === a;
    const pairs = names.flatMap((a, i) =>
      names.flatMap((b, j) => (i < j && !isNext(i, j) ? both(a, b) : [])),
    );
    // In a ring of three machines, all are neighbours. In this case, one pair is cut.
    cut(pairs.length > 0 ? pairs : both(name, other));
    return true;
  },

  'one-way': ({ name, other, cut }) => {
    cut([[name, other]]);
    return true;
  },

  flap: ({ name, other, random, later, cut }) => {
    for (let at = 0; at < 5_000; at += random.between(200, 1_500)) {
      later(at, () => cut(both(name, other), 100 + random.below(400)));
    }
    return true;
  },

  clog: ({ world, name, other, random, until }) => {
    world.network.clog(name, other, random.between(20, 1_500));
    until(random.between(...HOLD_MS), () => world.network.clog(name, other, 0));
    return true;
  },

  /** Machines become slow one after the other, and recover in another order (F14). FoundationDB calls this swizzle-clogging. */
  swizzle: ({ world, names, random, later, until }) => {
    for (const slow of names.filter(() => !random.once(4))) {
      const ways = waysOf(world, slow);
      const ms = random.between(50, 1_000);
      later(random.between(0, 3_000), () => {
        for (const [from, to] of ways) world.network.clog(from, to, ms);
      });
      until(random.between(3_000, 6_000), () => {
        for (const [from, to] of ways) world.network.clog(from, to, 0);
      });
    }
    return true;
  },

  'half-open': ({ world, name, other }) => {
    world.network.halfOpen(name, other);
    return true;
  },

  /** Lookups are slow or fail, for one name or for all, and connections break meanwhile so that they are needed (F51). */
  lookups: ({ world, name, other, random, until }) => {
    const { faults } = world.network.nameServer;
    const fault = {
      machine: random.once(2) ? name : undefined,
      host: random.once(2) ? world.machine(other).host : undefined,
      ms: random.pick([0, 500, 5_000]),
      fails: random.once(2),
    };
    faults.add(fault);
    world.network.halfOpen(name, other);
    until(random.between(...WEATHER_MS), () => faults.delete(fault));
    return true;
  },

  loss(context) {
    const { world, random } = context;
    const lossAt = random.once(2) ? random.pick(world.machines).name : undefined;
    world.network.weather = { ...world.network.weather, lossAt };
    return weather(context, { lossOnceIn: 5 + random.below(50) });
  },
  tail: (context) => weather(context, { tailOnceIn: 10 + context.random.below(100) }),
  corrupt: (context) => weather(context, { corruptOnceIn: 100 + context.random.below(1_000) }),
  reset: (context) => weather(context, { resetOnceIn: 100 + context.random.below(1_000) }),
} as const satisfies Readonly<Record<string, Fault>>;

function weather(
  { world, random, until }: FaultContext,
  change: Partial<Omit<Weather, 'lossAt'>>,
): boolean {
  const { network } = world;
  const calm = Object.fromEntries(Object.keys(change).map((key) => [key, 0]));
  network.weather = { ...network.weather, ...change };
  until(random.between(...WEATHER_MS), () => {
    network.weather = { ...network.weather, ...calm };
  });
  return true;
}
