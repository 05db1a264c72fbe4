import { derived } from '../../../base/collections/index.ts';
import { hostsIn, type MemberRecord } from '../../../state/controller/index.ts';

// What ticks and requests need of the list of nodes. Most maps share that list with the one before.

type Nodes = readonly MemberRecord[];

export const namesIn = derived((nodes: Nodes): readonly string[] => nodes.map(({ name }) => name));

export const nodesByName = derived(
  (nodes: Nodes): ReadonlyMap<string, MemberRecord> =>
    new Map(nodes.map((node) => [node.name, node])),
);

export const hostFinder = derived((nodes: Nodes) => hostsIn(nodes));

export const addressesIn = derived((nodes: Nodes) =>
  nodes.map(({ name, peer }) => ({ name, address: peer })),
);
