import { isDeepStrictEqual } from 'node:util';
import { REPLICAS } from '../../state/controller/index.ts';
import { type Installation, ordinals } from './installation.ts';
import type { ConfigMap } from './objects.ts';
import { metadataOf } from './plan.ts';

const PEER_PORT = 7000;

/**
 * Writes the ConfigMap with the options that only an empty node needs. It names all pods, so that empty ones form no second cluster while
 * another has data. No pod starts before it exists, and no pod restarts when it changes.
 */
export async function writeMembers(installation: Installation, size: number): Promise<void> {
  const { api, plan, set, members } = installation;
  const chosen = plan.replicas ?? Number(members?.data?.['replicas'] ?? REPLICAS);
  const replicas = size < chosen ? REPLICAS : chosen;
  const pods = ordinals(0, size).map((ordinal) => installation.podName(ordinal));
  const addressOf = (pod: string) => `${pod}.${plan.podDomain}:${PEER_PORT}`;
  const data = {
    'initial-cluster': pods
      .slice(0, replicas)
      .map((pod) => `${pod}=${addressOf(pod)}`)
      .join(),
    replicas: `${replicas}`,
    // With these two, a single pod would wait for others instead of forming a cluster.
    join: size > 1 ? pods.map(addressOf).join() : '',
    'replace-self': `${size > 1 && plan.replaceEmptyVolumes}`,
  };
  const owner = {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    name: plan.name,
    uid: set?.metadata.uid,
  };
  const metadata = { ...metadataOf(plan, plan.name), ownerReferences: [owner] };
  if (!members) return void (await api.create<ConfigMap>('configmaps', { metadata, data }));
  const isOwned = members.metadata.ownerReferences?.[0]?.uid === owner.uid;
  if (!isOwned || !isDeepStrictEqual({ ...members.data, ...data }, members.data))
    await api.patch('configmaps', plan.name, { metadata, data });
}

/** Whether the cluster was made or left with one pod on purpose. */
export function isSingle({ members }: Installation): boolean {
  return members?.data?.['join'] === '';
}
