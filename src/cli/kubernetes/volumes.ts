// Kubernetes lets nobody change the claim templates of a StatefulSet, and does not change the claims that it has made from them.

import { isDeepStrictEqual } from 'node:util';
import { Failure } from '../output/fail.ts';
import { print } from '../output/print.ts';
import { Refusal } from './api.ts';
import { holdPods } from './hold.ts';
import type { Installation } from './installation.ts';
import { type Claim, parseQuantity, type StatefulSet, type Strings } from './objects.ts';
import { withoutSize } from './ownership.ts';
import { pollUntilClear } from './waiting.ts';

const DELETION_MS = 120_000;

/**
 * Replaces the StatefulSet with a copy that has the claim templates of the plan, unless it has them. The pods keep running, and are held
 * afterwards. No tool can apply other templates before this has happened.
 */
export async function replaceClaimTemplates(installation: Installation): Promise<void> {
  const { api, plan, set } = installation;
  const present = set?.spec.volumeClaimTemplates ?? [];
  if (!set || isDeepStrictEqual(present.map(chartFields), plan.claims.map(chartFields))) return;
  const { name, uid, labels = {} } = set.metadata;
  const { annotations, managedFields } = withoutSize(set);
  const copy = {
    metadata: { name, labels, annotations },
    spec: { ...set.spec, volumeClaimTemplates: plan.claims },
  };
  // The server checks an object before it looks for one of that name. So this makes nothing, but refuses a copy that is invalid.
  await api.create('statefulsets', copy);
  await holdPods(installation);
  await api.delete('statefulsets', set, 'Orphan');
  const left = await pollUntilClear(performance.now() + DELETION_MS, async () =>
    (await api.get('statefulsets', name))?.metadata.uid === uid
      ? `the StatefulSet ${name} is being replaced, and its pods keep running`
      : undefined,
  );
  if (left !== undefined) throw new Failure(`the time is up, and ${left}`);
  await api.create<StatefulSet>('statefulsets', copy);
  // The fields would belong to this job otherwise, and a server-side apply could not change them.
  await api.patch('statefulsets', name, { metadata: { managedFields } });
  print(`the StatefulSet ${name} has new claim templates`);
}

/** Gives the claims of the pods the size, the labels and the annotations of their templates. No volume shrinks or changes its class. */
export async function updateClaims(installation: Installation): Promise<void> {
  const { api, plan, size } = installation;
  for (const template of plan.claims) {
    const { name: kind, labels = {}, annotations = {} } = template.metadata;
    const { storage } = template.spec.resources.requests;
    for (const [ordinal, { metadata, spec, status }] of installation.claims(kind)) {
      const patch = (change: object) => api.patch('persistentvolumeclaims', metadata.name, change);
      if (!includes(metadata.labels, labels) || !includes(metadata.annotations, annotations))
        await patch({ metadata: { labels, annotations } });
      // Kubernetes enlarges only a claim that has a volume.
      if (ordinal >= size || !status?.capacity) continue;
      const sizes = [spec.resources.requests.storage, status.capacity.storage];
      if (sizes.some((one) => parseQuantity(one) >= parseQuantity(storage))) continue;
      await patch({ spec: { resources: { requests: { storage } } } }).catch((error: Error) => {
        if (!(error instanceof Refusal)) throw error;
        const advice = 'Set the former size, or replace the volumes one at a time';
        const message = `${metadata.name} cannot grow to ${storage}. ${advice}. ${error.message}`;
        throw new Refusal(error.status, error.reason, message);
      });
      print(`the claim ${metadata.name} grows to ${storage}`);
    }
  }
}

/** What the chart sets in a template. The server adds defaults. */
function chartFields({ metadata: { name, labels = {}, annotations = {} }, spec }: Claim) {
  const bytes = parseQuantity(spec.resources.requests.storage);
  return { name, labels, annotations, bytes, className: spec.storageClassName };
}

function includes(all: Strings | undefined, wanted: Strings): boolean {
  return Object.entries(wanted).every(([key, value]) => all?.[key] === value);
}
