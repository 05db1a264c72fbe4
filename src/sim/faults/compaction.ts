import { invariant } from '../../base/invariant/index.ts';
import { isRunning } from '../../cluster/node/index.ts';
import { unerased } from '../check/dropped.ts';
import type { Fault } from './fault-context.ts';
import { isUp } from './process-faults.ts';

const POLL_MS = 20;
const CANCEL_MS = [0, 2_000] as const;

export const COMPACTION = {
  /** An operator compacts a node, and sometimes interrupts the command. Any other fault may meet any of its steps (E16). */
  compact: ({ world, machine, name, random, later, until, happened }) => {
    const { node } = machine;
    if (!node || !isUp(machine)) return false;
    const { compactor } = node;
    const id = `${random.uint32()}`;
    const check = unerased(world, machine);
    const isSame = () => machine.node === node && machine.isRunning;
    const follow = () => {
      const { progress } = compactor;
      if (!isSame() || progress?.id !== id) return;
      if (isRunning(progress)) return later(POLL_MS, follow);
      const left = progress.phase === 'done' && !node.isStopped ? check() : undefined;
      invariant(left === undefined, `[E16] ${left}`);
    };
    const isInterrupted = random.once(4);
    const cancelMs = random.between(...CANCEL_MS);
    void compactor.request({ kind: 'start-compaction', node: name, id }).then(({ outcome }) => {
      if (outcome !== 'done') return;
      happened();
      follow();
      if (!isInterrupted) return;
      until(cancelMs, () => {
        if (isSame()) void compactor.request({ kind: 'cancel-compaction', node: name, id });
      });
    });
    return false;
  },
} as const satisfies Readonly<Record<string, Fault>>;
