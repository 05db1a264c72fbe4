import { hostOf, nodeOfProcess } from '../../../state/controller/index.ts';
import type { NodeOptions } from '../options.ts';
import type { ClusterRecord } from '../records/identity.ts';
import type { Roster } from '../records/roster.ts';

/** An option that keeps a running node from the cluster that its operator wants. The node cannot refuse to start, since it may be right. */
export interface OptionMistake {
  readonly kind: 'separate-cluster' | 'loopback-peer';
  readonly message: string;
  readonly advice: string;
}

type Options = Pick<
  NodeOptions,
  'identity' | 'peer' | 'boundLoopback' | 'isSameAddress' | 'initialCluster' | 'join' | 'processOf'
>;

export function optionMistakes(
  options: Options,
  record: ClusterRecord | undefined,
  roster: Roster,
): readonly OptionMistake[] {
  return [...separateCluster(options, record, roster), ...loopbackPeer(options)];
}

/**
 * A member ignores `--join` and `--initial-cluster`. That is intended if its cluster has ever had other hosts. Otherwise the directory stems
 * from a run alone, and the nodes that the options name belong to another cluster.
 */
function separateCluster(
  {
    identity: { name },
    peer,
    initialCluster,
    join = [],
    processOf,
    isSameAddress = Object.is,
  }: Options,
  record: ClusterRecord | undefined,
  { nodes, removed }: Roster,
): OptionMistake[] {
  const isOfHost = (other: string) =>
    other === name || other === nodeOfProcess(name, Number(other.slice(name.length + 1)));
  const wasAlwaysAlone =
    nodes.every((node) => hostOf(node) === name) && removed.every((node) => isOfHost(node.name));
  if (processOf !== undefined || record?.nodes.length !== 1 || !wasAlwaysAlone) return [];
  const own = [peer, ...nodes.map((one) => one.peer)];
  const isOwn = (address: string) => own.some((one) => isSameAddress(one, address));
  const listsOthers = !initialCluster.every((one) => isOfHost(one.name));
  if (!listsOthers && join.every(isOwn)) return [];
  const option = listsOthers ? '--initial-cluster' : '--join';
  const message = `${name} ignores ${option}: its data directory holds a cluster of its own, ${record.clusterId}, from a run alone`;
  const advice =
    'Export the tables that you need, stop the node, and start it with an empty data directory. If it is meant to run alone, remove the other nodes from its options.';
  return [{ kind: 'separate-cluster', message, advice }];
}

function loopbackPeer({ identity: { name }, peer, boundLoopback }: Options): OptionMistake[] {
  if (boundLoopback === undefined) return [];
  const cause =
    boundLoopback === peer
      ? ''
      : `, because the host of --peer ${peer} resolves to that address here`;
  const message = `${name} listens for nodes only on ${boundLoopback}${cause}. Other machines cannot reach a loopback address`;
  const advice =
    'Give --peer or --advertise-peer an address that the other nodes reach, or remove the loopback address of its name from /etc/hosts.';
  return [{ kind: 'loopback-peer', message, advice }];
}
