import type { NodeName } from '../types.ts';
import type { Board, Seats, Step } from './board.ts';
import { hostOf } from './hosts.ts';
import { REPLICAS } from './placement.ts';

// The steps by which groups get the number of replicas that an operator has chosen (C16).

/** A group is resized only while fewer than this many change for each node. With two copies each, that keeps the four installations of a node busy. */
const CHANGES_PER_NODE = 2;

/** Takes steps for groups with too few or too many replicas. Returns whether some have to wait for their turn. */
export function resizeGroups(board: Board): boolean {
  if (!board.hasChosenFactor) return false;
  const size = Math.min(board.factor, board.hosts);
  const hostsUp = new Set(board.takers.filter(({ name }) => board.isUp(name)).map(hostOf));
  // A group waits for a host that is down, since four replicas in three zones do not survive the loss of each zone.
  const canGrow = ({ nodes }: Seats) =>
    hostsUp.size - nodes.filter((name) => hostsUp.has(board.host(name))).length >=
    size - nodes.length;
  let turns = CHANGES_PER_NODE * board.takers.length;
  for (const { changing } of board.groups) if (changing) turns--;
  for (const group of board.groups) {
    const { id, nodes, changing } = group;
    const grows = nodes.length >= REPLICAS && nodes.length < size && canGrow(group);
    if (id < 0 || changing || !(grows || nodes.length > board.factor)) continue;
    if (turns <= 0 || !board.hasRoom) return true;
    const step = grows ? growth(board, group, size) : shrinkage(board, group);
    if (!step) continue;
    board.take(step);
    turns--;
  }
  return false;
}

function growth(board: Board, group: Seats, size: number): Step | undefined {
  const { id, nodes } = group;
  if (!board.isWhole(group) || !hasMajorityUp(board, nodes)) return undefined;
  const added: NodeName[] = [];
  while (nodes.length + added.length < size) {
    const to = board.target([...nodes, ...added]);
    if (to === undefined) return undefined;
    added.push(to);
  }
  return { kind: 'resize', group: id, added, removed: [] };
}

/**
 * Removes first the replicas that would have to go anyway or are down, and then those that share a zone. Among equals, the preferred leader
 * stays, and so do the replicas on nodes with few.
 */
export function shrinkage(board: Board, { id, nodes }: Seats): Step | undefined {
  let kept = nodes;
  while (kept.length > board.factor) {
    const rankOf = (name: NodeName) => [
      Number(board.isDead(name)),
      Number(!board.isUp(name)),
      Number(board.isDraining(name)),
      board.zoneCost(board.zone(name), kept, name),
      Number(name !== nodes[0]),
      board.load(name),
    ];
    const worst = kept.reduce((a, b) => (exceeds(rankOf(b), rankOf(a)) ? b : a));
    kept = kept.filter((name) => name !== worst);
  }
  if (!hasMajorityUp(board, nodes)) return undefined;
  return {
    kind: 'resize',
    group: id,
    added: [],
    removed: nodes.filter((one) => !kept.includes(one)),
  };
}

/** Ends a growth that is no longer wanted, and that may be waiting for a node which is down or has no room. The newest replicas leave. */
export function cancelledGrowth(board: Board, group: Seats): Step | undefined {
  const { id, replicas, leaving, arriving } = group;
  const isMove = leaving.length > 0 && arriving.length < replicas.length;
  if (!board.hasChosenFactor || replicas.length <= board.factor || isMove) return undefined;
  const nodes = replicas.toSorted((a, b) => a.replica - b.replica).map(({ node }) => node);
  const removed = nodes.splice(board.factor);
  return hasMajorityUp(board, nodes)
    ? { kind: 'resize', group: id, added: [], removed }
    : undefined;
}

function hasMajorityUp(board: Board, nodes: readonly NodeName[]): boolean {
  return 2 * nodes.filter((name) => board.isUp(name)).length > nodes.length;
}

function exceeds(a: readonly number[], b: readonly number[]): boolean {
  const at = a.findIndex((value, i) => value !== b[i]);
  return (a[at] ?? 0) > (b[at] ?? 0);
}
