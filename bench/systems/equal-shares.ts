/** Each node gets the same small share of a core, so that a machine with few cores can stand in for many. */
import { availableParallelism } from 'node:os';
import { enter, favouredGroup, idleGroup, processorGroup } from '../harness/control-group.ts';
import { launch } from '../harness/processes.ts';

/** With Kubernetes' period of 100 ms, a node would stand still for most of a tick of Raft. */
const PERIOD_MS = 20;

export function giveEqualShares(pids: Iterable<number>, percent: number): void {
  for (const pid of pids) {
    processorGroup(`${pid}`, percent / 100, PERIOD_MS);
    enter(favouredGroup(`${pid}`), pid);
  }
}

/**
 * Fills the idle time of all cores until the run ends. A virtual core that halts is slow to wake on a busy host, which would
 * burden a small cluster more than a large one.
 */
export function keepCoresAwake(): void {
  for (let i = 0; i < availableParallelism(); i++) {
    const { pid } = launch('a busy loop', 'sh', ['-c', 'while :; do :; done']);
    if (pid !== undefined) enter(idleGroup('busy-loops'), pid);
  }
}
