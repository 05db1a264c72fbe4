import { DEFAULT_MEMORY_LIMIT, MEMORY_LIMIT_MIN } from '../../../base/budgets/index.ts';
import type { Resources } from '../../../platform/system/index.ts';
import {
  advertisedAddress,
  directoryOfProcess,
  type ProcessDirectory,
  StartError,
} from '../../../server/startup/index.ts';
import { hostOf, nodeOfProcess } from '../../../state/controller/index.ts';
import { NAME_LENGTH_MAX, PROCESSES_MAX } from '../../options/arguments.ts';
import { addressesFrom, advertisedForAll, portObstacle } from '../ports.ts';
import type { NodeSettings } from '../start-options.ts';

// How many processes a host runs, and the settings of each. All functions are pure.

const MIB = 1024 * 1024;
/** The processes get this fraction of the memory by default. The rest is the page cache of their engines. */
const MEMORY_SHARE = 1 / 2;

export interface Plan {
  readonly count: number;
  /** The memory limit of each process, in bytes. */
  readonly memoryLimit: number;
}

/** Throws `StartError` if the settings or the directories do not allow this number of processes. */
export function planProcesses(
  wanted: number | 'auto',
  settings: NodeSettings,
  directories: readonly ProcessDirectory[],
  { cores, memoryBytes }: Resources,
): Plan {
  const members = directories.filter(({ state }) => state === 'member').map(({ number }) => number);
  const total = settings.memoryLimit ?? MEMORY_SHARE * memoryBytes;
  const fitting = Math.floor(Math.min(total, memoryBytes) / MEMORY_LIMIT_MIN);
  const count =
    wanted === 'auto' ? Math.max(1, Math.min(cores, fitting, PROCESSES_MAX), ...members) : wanted;
  const abandoned = members.filter((number) => number > count);
  if (abandoned.length > 0) throw new StartError(abandonedText(settings, count, abandoned));
  // A member ignores the list.
  const checked = members.length > 0 ? { ...settings, initialCluster: [] } : settings;
  const obstacle =
    portObstacle(settings, count) ?? (count > 1 ? obstacleTo(count, checked) : undefined);
  if (obstacle !== undefined) throw new StartError(obstacle);
  const share = Math.max(MEMORY_LIMIT_MIN, Math.floor(total / count));
  const isGiven = settings.memoryLimit !== undefined;
  return { count, memoryLimit: isGiven ? share : Math.min(share, DEFAULT_MEMORY_LIMIT) };
}

function abandonedText(
  { name, directory }: NodeSettings,
  count: number,
  abandoned: readonly number[],
): string {
  const nodes = abandoned.map((number) => nodeOfProcess(name, number)).join(', ');
  return (
    `${directory} has the data of ${nodes}, which --processes ${count} would abandon: ` +
    `start with --processes ${abandoned.at(-1)}, and drain and remove ${nodes} before you lower it`
  );
}

function obstacleTo(count: number, settings: NodeSettings): string | undefined {
  const { name, initialCluster, memoryLimit } = settings;
  const peer = advertisedAddress(settings, settings.peer);
  if (memoryLimit !== undefined && memoryLimit < count * MEMORY_LIMIT_MIN) {
    return `--memory-limit is for all processes together, and ${count} of them need at least ${(count * MEMORY_LIMIT_MIN) / MIB}MiB`;
  }
  if (nodeOfProcess(name, count).length > NAME_LENGTH_MAX) {
    return `the name ${nodeOfProcess(name, count)} would have more than ${NAME_LENGTH_MAX} characters: choose a shorter --node`;
  }
  for (const [i, address] of addressesFrom(peer, count).entries()) {
    const node = nodeOfProcess(name, i + 1);
    const other = initialCluster.find((one) => one.name === node || one.address === address);
    if (i === 0 || !other) continue;
    return `process ${i + 1} is the node ${node} at ${address}, and --initial-cluster has ${other.name} at ${other.address}: list only the first process of each host, and leave ${count} ports for each`;
  }
  return undefined;
}

/**
 * Returns why a further process cannot join, if a node on another machine has its name. The cluster would take the process for that node
 * with an emptied directory, and tell the operator to remove it.
 */
export function duplicateNameText(
  { name, processOf }: NodeSettings,
  directories: readonly ProcessDirectory[],
): string | undefined {
  if (processOf === undefined) return undefined;
  const known = directories.flatMap(({ state, nodes = [] }) => (state === 'member' ? nodes : []));
  const other = known.find((node) => node.name === name && hostOf(node) !== processOf);
  return (
    other &&
    `the node at ${other.peer} has this name and is no process of ${processOf}: replace that node or this host by one with another --node, or lower --processes`
  );
}

/** The settings of one process. `directories` must be up to date, since they decide how it finds its cluster. */
export function settingsOfProcess(
  number: number,
  settings: NodeSettings,
  { count, memoryLimit }: Plan,
  directories: readonly ProcessDirectory[],
): NodeSettings {
  const { name, directory, peer, processHttp, audit } = settings;
  const own = (first: string) => addressesFrom(first, count)[number - 1] as string;
  return {
    ...settings,
    name: nodeOfProcess(name, number),
    processOf: number === 1 ? undefined : name,
    directory: directoryOfProcess(directory, number),
    peer: own(peer),
    processHttp: processHttp && own(processHttp),
    advertised: advertisedForAll(settings, count),
    memoryLimit,
    audit: audit && {
      ...audit,
      directory: directoryOfProcess(audit.directory, number),
      budgetBytes: Math.floor(audit.budgetBytes / count),
    },
    ...wayIntoCluster(number, settings, count, directories),
  };
}

function wayIntoCluster(
  number: number,
  settings: NodeSettings,
  count: number,
  directories: readonly ProcessDirectory[],
): Partial<NodeSettings> {
  const { initialCluster, initialGroups, join = [] } = settings;
  const peer = advertisedAddress(settings, settings.peer);
  const known = directories.filter(({ state }) => state !== 'new').map((one) => one.number);
  if (known.includes(number)) {
    // A member needs these only if all hosts have moved. Then it has to find the further processes of the others, too.
    return {
      initialCluster: initialCluster.flatMap(({ name, address }) =>
        addressesFrom(address, count).map((at, i) => ({
          name: nodeOfProcess(name, i + 1),
          address: at,
        })),
      ),
      join: join.flatMap((address) => addressesFrom(address, count)),
    };
  }
  if (number === 1 && known.length === 0) {
    // The first processes form the cluster with groups for all, so that the first tables have shards for all.
    return { initialGroups: initialGroups ?? (initialCluster.length * count || undefined) };
  }
  // This includes a first process that has lost its directory: it must not form a second cluster beside that of the others.
  const siblings = addressesFrom(peer, count).filter((_, i) => i === 0 || known.includes(i + 1));
  const listed = initialCluster.map(({ address }) => address);
  return { initialCluster: [], join: [...new Set([...siblings, ...listed, ...join])] };
}
