// A StatefulSet gets the size 1 when it is created without one, and when a tool removes a size that it had applied before. It would then
// delete all further pods. It leaves alone pods that have another controller, so they are given one until the size is right again.

import { ignoringStatus } from './api.ts';
import { type Installation, sizeWith } from './installation.ts';
import { annotationOf, isDeleted } from './objects.ts';
import { metadataOf } from './plan.ts';
import { pausedAt } from './rollout.ts';

/** The annotation of a pod with the id of the plan for which it is held. */
const HELD_FOR = 'flotilla/held-for';

export async function holdPods({ api, plan, members, pods }: Installation): Promise<void> {
  const running = [...pods.values()].filter((pod) => !isDeleted(pod));
  // The pods may have lost their ConfigMap together with their StatefulSet.
  if (!members && running.length > 0)
    await api.create('configmaps', { metadata: metadataOf(plan, plan.name) });
  const holder = members ?? (await api.get('configmaps', plan.name));
  if (!holder) return;
  const { name, uid } = holder.metadata;
  const metadata = {
    annotations: { [HELD_FOR]: plan.id },
    ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name, uid, controller: true }],
  };
  for (const pod of running)
    await ignoringStatus(404, api.patch('pods', pod.metadata.name, { metadata }));
}

export function hasHeldPods({ pods }: Installation): boolean {
  return [...pods.values()].some((pod) => annotationOf(pod, HELD_FOR) !== undefined);
}

/**
 * Lets the StatefulSet adopt the pods again that are held for this plan, once it is large enough for them. `isNewest` also releases those that
 * other plans have left. Resolves with whether there were any.
 */
export async function releasePods(installation: Installation, isNewest: boolean): Promise<boolean> {
  const { api, plan, set, pods } = installation;
  const held = [...pods].filter(([, pod]) => {
    const id = annotationOf(pod, HELD_FOR);
    return isNewest ? id !== undefined : id === plan.id;
  });
  if (!set || isDeleted(set) || held.length === 0) return false;
  const replicas = Math.max(installation.size, sizeWith(held.map(([ordinal]) => ordinal)));
  await installation.change({ replicas, ...pausedAt(replicas) });
  const metadata = { annotations: { [HELD_FOR]: null }, ownerReferences: null };
  for (const [, pod] of held)
    await ignoringStatus(404, api.patch('pods', pod.metadata.name, { metadata }));
  return true;
}
