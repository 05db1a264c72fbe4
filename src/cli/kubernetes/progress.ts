// The job that reconciles reports in an annotation of the StatefulSet, and a hook passes that on to whoever has run Helm.

import { tryParseJson } from '../../tools/client/portable.ts';
import { Failure } from '../output/fail.ts';
import { print } from '../output/print.ts';
import type { Kubernetes } from './api.ts';
import { annotationOf, type Resource } from './objects.ts';
import type { Obstacle } from './obstacle.ts';
import type { Plan } from './plan.ts';
import { pause } from './waiting.ts';

const PROGRESS = 'flotilla/progress';
/** An obstacle that seems to need the operator may still pass within this time, as when a pod crashes once. */
const GRACE_MS = 15_000;

interface Progress {
  readonly plan: string;
  /** The job is finished if there are none. */
  readonly obstacles: readonly Obstacle[];
}

export async function report(
  api: Kubernetes,
  plan: Plan,
  set: Resource | undefined,
  obstacles: readonly Obstacle[],
): Promise<void> {
  const text = JSON.stringify({ plan: plan.id, obstacles } satisfies Progress);
  if (annotationOf(set, PROGRESS) !== text)
    await api.patch('statefulsets', plan.name, { metadata: { annotations: { [PROGRESS]: text } } });
}

/** `flotilla kubernetes await-plan`: rejects if the job needs the operator, or has made no progress for `timeout` milliseconds. */
export async function awaitPlan(
  api: Kubernetes,
  plan: Plan,
  { timeout }: { readonly timeout: number },
): Promise<void> {
  let [shown, changedAt, lastClearAt] = ['', performance.now(), performance.now()];
  for (; ; await pause()) {
    const set = await api.get('statefulsets', plan.name);
    const progress: Partial<Progress> = Object(tryParseJson(annotationOf(set, PROGRESS) ?? ''));
    const obstacles = (progress.plan === plan.id && progress.obstacles) || [
      { text: `the job ${plan.name}-reconcile-${plan.id} has not begun` },
    ];
    if (obstacles.length === 0) return;
    const [now, text] = [performance.now(), obstacles.map((one) => one.text).join('; ')];
    if (text !== shown) {
      print(text);
      [shown, changedAt] = [text, now];
    }
    if (!obstacles.some(({ needsOperator }) => needsOperator)) lastClearAt = now;
    if (now - changedAt >= timeout || now - lastClearAt >= GRACE_MS)
      throw new Failure(`the job keeps trying until other values are applied, but ${text}`);
  }
}
