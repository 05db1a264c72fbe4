import { BackgroundBudget } from '../../base/budgets/index.ts';
import { NEVER } from '../../base/ports/index.ts';
import { CONTROLLER_GROUP } from '../../state/controller/index.ts';
import { type ReplicaHost, SnapshotWork } from '../group/index.ts';
import type { NodeOptions } from './options.ts';

type NodeParts = Pick<
  ReplicaHost,
  'log' | 'priorities' | 'send' | 'onLeading' | 'nodeOf' | 'askForPiece' | 'urgeSnapshot'
>;

/** Everything that the replicas of a node share. */
export function replicaHost(options: NodeOptions, parts: NodeParts): ReplicaHost {
  const { clock, random, disk, notice, fatal, limits = {}, buggify = NEVER } = options;
  const budgetOf = (limit: number | undefined) =>
    limit === undefined ? options.background : new BackgroundBudget(clock, limit);
  const snapshots = budgetOf(limits.snapshotBytesPerSecond);
  const readBack = budgetOf(limits.readBackBytesPerSecond);
  return {
    ...parts,
    clock,
    random,
    disk,
    snapshotWork: new SnapshotWork(clock, CONTROLLER_GROUP),
    paceSnapshot: (bytes, isUrgent) => snapshots.spend('catchUp', bytes, isUrgent),
    paceReadBack: (bytes, isUrgent) => readBack.spend('catchUp', bytes, isUrgent),
    buggify,
    notice,
    warn: options.warn ?? notice,
    fatal,
  };
}
