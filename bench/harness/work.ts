/** The kinds of load. `driver/workloads.go` defines them. */
export const WORKS = {
  put: { name: 'writes' },
  get: { name: 'consistent reads' },
  'get-any': { name: 'eventual reads' },
  mix: { name: '50/50 mix' },
  'ycsb-a': { name: 'YCSB A', mix: '50 % updates' },
  'ycsb-b': { name: 'YCSB B', mix: '5 % updates' },
  'ycsb-c': { name: 'YCSB C', mix: 'only reads' },
  'ycsb-d': { name: 'YCSB D', mix: 'latest records' },
  'ycsb-e': { name: 'YCSB E', mix: 'short scans' },
  'ycsb-f': { name: 'YCSB F', mix: 'read-modify-write' },
} as const;

export type Action = keyof typeof WORKS;

/** The order in which YCSB runs its workloads: those that add records come last. */
export const YCSB = ['ycsb-a', 'ycsb-b', 'ycsb-c', 'ycsb-f', 'ycsb-d', 'ycsb-e'] as const;

export function isYcsb(action: Action): action is (typeof YCSB)[number] {
  return action.startsWith('ycsb-');
}

export interface Load {
  readonly action: Action;
  /** The number of requests in flight. */
  readonly connections: number;
  /** The requests a second that an open loop offers. Without it, each connection sends its next request when it has a response. */
  readonly rate?: number | undefined;
  /** How long a closed loop runs in each turn before it is measured. */
  readonly leadSeconds?: number;
}

/** Rounds up to a multiple of the nodes, so that each gets the same number of connections. A single connection stays one. */
export function roundUp(connections: number, nodes = 3): number {
  return connections === 1 ? 1 : Math.ceil(connections / nodes) * nodes;
}

export function connectionsText(count: number): string {
  return `${count} connection${count > 1 ? 's' : ''}`;
}

export function titleOf({ action, connections }: Load): string {
  const isUsual = isYcsb(action) && connections === roundUp(64);
  const detail = isUsual ? WORKS[action].mix : connectionsText(connections);
  return `${WORKS[action].name}, ${detail}`;
}
