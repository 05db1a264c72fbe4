import { wait } from '../../base/ports/index.ts';
import { CONTROLLER_GROUP } from '../../state/controller/index.ts';
import type { Machine } from '../machine.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import type { Fault } from './fault-context.ts';
import type { OperatorAction } from './operator.ts';

/** The time after which a volume is found again, in milliseconds. It may be before, during or after the replacement. */
const MISSING_MS = [2_000, 30_000] as const;
const POLL_MS = 100;

/** The refusal of a directory whose node was replaced. */
export const REPLACED = /another data directory has taken its place/;

/** Faults that only worlds with `replacesSelf` have. */
export const VOLUME_FAULTS = {
  /** Any hosts but one start with empty volumes. Those that the cluster still needs are found again later, and so are some others (C18). */
  'empty-volumes': ({ world, random, operator, machine }) => {
    const { map, machines } = world;
    const isMember = ({ name }: Machine) => map?.nodes.some((node) => node.name === name);
    if (!map || !operator.isIdle) return false;
    if (!machines.every(isMember)) return false;
    const kept = random.pick(machines).first;
    const share = random.pick([1, 3, Number.POSITIVE_INFINITY]);
    const hosts = [...new Set(machines.map(({ first }) => first))].filter(
      (host) => host === machine.first || random.below(1_000) < 1_000 / share,
    );
    // If no node had stored the cluster, the emptied ones would be right to form one.
    if (!world.machine(kept).node?.map.number) return false;
    const emptied = machines.filter(({ first }) => first !== kept && hosts.includes(first));
    for (const one of emptied) operator.undertake(() => missVolume(world, one, random));
    return emptied.length > 0;
  },
} as const satisfies Readonly<Record<string, Fault>>;

async function missVolume(
  world: World,
  machine: Machine,
  random: SimRandom,
): Promise<OperatorAction> {
  const { name } = machine;
  const incarnation = () => world.map?.nodes.find((node) => node.name === name)?.incarnation;
  const former = incarnation();
  const mount = (volume?: Parameters<Machine['mount']>[0]) => {
    if (machine.isRunning) machine.powerOff();
    return machine.mount(volume);
  };
  const old = mount();
  await wait(world.time, random.between(...MISSING_MS));
  if ((incarnation() ?? former) !== former && random.once(2)) return 'a node replaced itself';
  world.chronicle.tell(`${name} gets its former volume back`);
  const newer = mount(old);
  const exits = machine.exits.length;
  const isRefused = () => machine.exits.slice(exits).some(({ reason }) => REPLACED.test(reason));
  // A replacement that is in the controller's log may still be committed.
  const isBack = () => {
    const node = world.leader(CONTROLLER_GROUP)?.node;
    const replica = node?.replicas.get(CONTROLLER_GROUP);
    const isApplied = replica?.isCurrent && replica.state.appliedIndex === replica.raft.lastIndex;
    const known = node?.ledMap?.nodes.find((one) => one.name === name)?.incarnation;
    const run = machine.node?.processOf(name);
    return isApplied && known === former && run !== undefined && node?.processOf(name) === run;
  };
  while (!isRefused() && !isBack()) await wait(world.time, POLL_MS);
  if (!isRefused()) return 'a volume was back in time';
  mount(newer);
  return 'a node replaced itself';
}
