// Updates the pods one at a time. Left to itself, a StatefulSet whose pods start in parallel goes on although a pod with a lower number is
// down, and gives a revision that is stuck to every pod that is deleted. So its partition is kept just above the next pod until that may stop.

import type { ClusterStatus } from '../../cluster/node/index.ts';
import { Installation, ordinals } from './installation.ts';
import { annotationOf, isDeleted, isReady, type Pod } from './objects.ts';
import type { Obstacle, Outcome } from './obstacle.ts';
import { reasonToStay } from './turn.ts';
import { pollUntilClear } from './waiting.ts';

/** The annotation of the StatefulSet with the last revision that was given to the pods which were down. */
const REPAIRED = 'flotilla/repaired';
/** The pod of a dead machine is not replaced until that machine is deleted. */
const REPAIR_MS = 60_000;
const LASTING = ['CrashLoopBackOff', 'ErrImagePull', 'ImagePullBackOff', 'InvalidImageName'];

/** The part of a StatefulSet's spec with which the pods below this number keep their revision, also if they are deleted. */
export function pausedAt(partition: number): object {
  return { updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition } } };
}

/** Is finished when all pods have the newest revision and are ready. Without a status, the readiness of the pods decides alone. */
export async function rollOut(
  installation: Installation,
  status: ClusterStatus | undefined,
): Promise<Outcome> {
  const { set, pods, size } = installation;
  const { observedGeneration, updateRevision: revision } = set?.status ?? {};
  if (revision === undefined || observedGeneration !== set?.metadata.generation)
    return { text: 'Kubernetes has not yet looked at the StatefulSet' };
  const wasInterrupted = set?.spec.updateStrategy?.type === 'OnDelete';
  if (wasInterrupted || annotationOf(set, REPAIRED) !== revision)
    return repair(installation, revision);

  const all = ordinals(0, size);
  const partition = set?.spec.updateStrategy?.rollingUpdate?.partition ?? 0;
  const isGone = (ordinal: number) => !pods.has(ordinal) || isDeleted(pods.get(ordinal) as Pod);
  // A pod that is gone returns with the revision that the partition gives it.
  const next = all.findLast((ordinal) =>
    isGone(ordinal) ? ordinal < partition : !hasRevision(pods.get(ordinal), revision),
  );
  const down = all.filter((ordinal) => isGone(ordinal) || !isReady(pods.get(ordinal)));
  const awaited = down.filter((one) => one !== next).map((one) => podObstacle(installation, one));
  let obstacle = awaited.find(({ needsOperator }) => needsOperator) ?? awaited[0];
  // Kubernetes tries to add a new claim to the first pod that lacks it, fails, and never gets to the others.
  const lacking = all.find((ordinal) => lacksClaim(installation, ordinal));
  const stopping = lacking ?? next;
  if (!obstacle && status && stopping !== undefined) {
    const text = reasonToStay(status, installation.podName(stopping));
    if (text !== undefined) obstacle = { text };
  }
  const isHeldBack = obstacle !== undefined || lacking !== undefined;
  const wanted = next === undefined ? 0 : next + Number(isHeldBack);
  if (wanted !== partition) await installation.change(pausedAt(wanted));
  if (obstacle || stopping === undefined) return obstacle;
  if (lacking !== undefined && down.every((one) => one === lacking))
    await installation.api.delete('pods', pods.get(lacking) as Pod);
  return { text: `${installation.podName(stopping)} is being updated` };
}

/**
 * Gives a new revision at once to the pods that are down, since it may be their repair, as in a rollback. This happens only once, so that a
 * revision which is itself broken reaches no pod that fails later.
 */
async function repair(installation: Installation, revision: string): Promise<Obstacle> {
  const { api, pods, size } = installation;
  const down = ordinals(0, size).filter(
    (ordinal) => !isReady(pods.get(ordinal)) && !hasRevision(pods.get(ordinal), revision),
  );
  const isUpdated = [...pods.values()].every((pod) => hasRevision(pod, revision));
  // With this strategy, a deleted pod gets the newest revision whatever its number, and Kubernetes deletes none.
  const onDelete = { updateStrategy: { type: 'OnDelete', rollingUpdate: null } };
  const usual = pausedAt(isUpdated ? 0 : size);
  if (isUpdated || down.length === 0) {
    await installation.change(usual, { [REPAIRED]: revision });
    return { text: `the pods get the revision ${revision}` };
  }
  await installation.change(onDelete);
  for (const pod of down.flatMap((ordinal) => pods.get(ordinal) ?? []))
    await api.delete('pods', pod);
  const names = down.map((ordinal) => installation.podName(ordinal));
  await pollUntilClear(performance.now() + REPAIR_MS, async () => {
    for (const name of names)
      if (!hasRevision(await api.get('pods', name), revision)) return `${name} is being replaced`;
    return undefined;
  });
  const later = await Installation.read(api, installation.plan);
  if (later.isCurrent) await later.change(usual, { [REPAIRED]: revision });
  return { text: `the pods that were down are updated first: ${names.join(', ')}` };
}

function hasRevision(pod: Pod | undefined, revision: string): boolean {
  return pod?.metadata.labels?.['controller-revision-hash'] === revision;
}

function lacksClaim(installation: Installation, ordinal: number): boolean {
  const pod = installation.pods.get(ordinal);
  const own = pod?.spec?.volumes?.map((volume) => volume.persistentVolumeClaim?.claimName);
  const nameOf = (template: string) => `${template}-${installation.podName(ordinal)}`;
  return installation.plan.claims.some(
    ({ metadata }) => own?.includes(nameOf(metadata.name)) === false,
  );
}

/** Why a pod is down, as far as Kubernetes knows. */
function podObstacle(installation: Installation, ordinal: number): Obstacle {
  const [name, pod] = [installation.podName(ordinal), installation.pods.get(ordinal)];
  if (!pod) return { text: `${name} does not exist yet` };
  if (isDeleted(pod)) return { text: `${name} is stopping` };
  const { conditions = [], initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  for (const { state, lastState } of [...initContainerStatuses, ...containerStatuses]) {
    const { reason = '', message } = state?.waiting ?? {};
    const end = state?.terminated ?? lastState?.terminated;
    if (state?.terminated?.exitCode || LASTING.includes(reason)) {
      const cause =
        end?.message?.trim().split('\n').at(-1) ?? message ?? `exit code ${end?.exitCode}`;
      return { text: `${name} does not start: ${cause}`, needsOperator: true };
    }
    if (message) return { text: `${name} waits: ${message}` };
  }
  const { message } = conditions.find(({ type }) => type === 'PodScheduled') ?? {};
  return { text: message ? `${name} has no machine: ${message}` : `${name} is not ready` };
}
