import type { HostName, NodeName, NodeRecord } from '../types.ts';

// A host is a machine with one node or more. Its first node has the name of the host and no `host` in its record, so that a node which
// has run alone stays what it is when further processes are started beside it.

type NodeWithHost = Pick<NodeRecord, 'name' | 'host'>;

/** With this suffix, the name of a host refers to its first node only. */
const FIRST = '.1';

export function hostOf({ name, host }: NodeWithHost): HostName {
  return host ?? name;
}

/** Returns a function that finds the host of a node. A node that is not in the list counts as a host of its own. */
export function hostsIn(nodes: readonly NodeWithHost[]): (name: NodeName) => HostName {
  const hosts = new Map(nodes.map(({ name, host }) => [name, host]));
  return (name) => hosts.get(name) ?? name;
}

export function countHosts(nodes: readonly NodeWithHost[]): number {
  return new Set(nodes.map(hostOf)).size;
}

/** The name of the node in a process of a host. Processes are counted from 1. */
export function nodeOfProcess(host: HostName, process: number): NodeName {
  return process === 1 ? host : `${host}.${process}`;
}

/** Returns the nodes that a name in an operator's command refers to: all nodes of a host, or a single one. */
export function nodesNamed<Node extends NodeWithHost>(
  nodes: readonly Node[],
  name: string,
): Node[] {
  const named = nodes.filter((node) => node.name === name || node.host === name);
  return named.length > 0 ? named : nodes.filter((node) => `${node.name}${FIRST}` === name);
}

/** Returns the name that refers to this node alone in an operator's command. */
export function nameAlone(nodes: readonly NodeWithHost[], name: NodeName): string {
  return nodes.some(({ host }) => host === name) ? `${name}${FIRST}` : name;
}

/** Returns one of these nodes that is on the same host as an earlier one. */
export function secondOnHost(
  names: readonly NodeName[],
  hostOfNode: (name: NodeName) => HostName,
): NodeName | undefined {
  const hosts = names.map(hostOfNode);
  return names.find((name, i) => hosts.indexOf(hostOfNode(name)) < i);
}

/** Returns the reason why these nodes cannot have the replicas of one group, or undefined if they can (C14). */
export function hostConflict(
  nodes: readonly NodeWithHost[],
  names: readonly NodeName[],
): string | undefined {
  const hostOfNode = hostsIn(nodes);
  const second = secondOnHost(names, hostOfNode);
  return second === undefined
    ? undefined
    : `one replica on the host ${hostOfNode(second)}, not two`;
}
