import type { NoAnswerReason } from '../../cluster/node/index.ts';

/** Why a node has contributed nothing to the events or to a bundle. Each text follows the name of the node. */
export const ABSENCES: Readonly<Record<NoAnswerReason, string>> = {
  down: 'cannot be reached from the node that was asked',
  old: 'runs an older release',
  slow: 'has not answered in time',
};
