// Kubernetes records which client has set each field. Helm 4 refuses to change a field of another client, and never deletes one.

import { ignoringStatus, type Kind, type Kubernetes } from './api.ts';
import type { FieldOwner, FieldSet, StatefulSet, Strings } from './objects.ts';

const HELM = 'helm';
/** Here `kubectl apply` and Argo CD keep what they have applied, unless the server does it for them. */
const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

/** Gives Helm the fields that were set with kubectl, so that an object which it takes over becomes exactly that of the chart. */
export async function handToHelm(api: Kubernetes, kind: Kind, name: string): Promise<void> {
  const isOfKubectl = ({ manager }: FieldOwner) => manager.startsWith('kubectl');
  const isTaken = (one: FieldOwner) =>
    one.subresource === undefined && (isOfKubectl(one) || one.manager === HELM);
  for (;;) {
    const { managedFields: owners = [], resourceVersion } =
      (await api.get(kind, name))?.metadata ?? {};
    const taken = owners.filter(isTaken);
    if (!taken.some(isOfKubectl)) return;
    const fieldsV1 = taken.reduce<FieldSet>((all, one) => union(all, one.fieldsV1 ?? {}), {});
    const merged = { ...taken[0], manager: HELM, operation: 'Apply', fieldsV1 };
    const managedFields = [merged, ...owners.filter((one) => !isTaken(one))];
    // A controller may have written the status meanwhile.
    if (
      await ignoringStatus(
        409,
        api.patch(kind, name, { metadata: { resourceVersion, managedFields } }),
      )
    )
      return;
  }
}

/** The records of a StatefulSet, as if no tool had ever applied its size or the strategy of its updates. Then no tool resets them. */
export function withoutSize({ metadata }: StatefulSet): {
  readonly annotations: Strings;
  readonly managedFields: readonly FieldOwner[];
} {
  const annotations = { ...metadata.annotations };
  if (annotations[LAST_APPLIED]) {
    const applied = JSON.parse(annotations[LAST_APPLIED]);
    const spec = { ...applied.spec, replicas: undefined, updateStrategy: undefined };
    annotations[LAST_APPLIED] = JSON.stringify({ ...applied, spec });
  }
  const managedFields = (metadata.managedFields ?? []).flatMap((owner) => {
    if (owner.subresource !== undefined) return [];
    const { 'f:spec': all = {}, ...others } = owner.fieldsV1 ?? {};
    const { 'f:replicas': _, 'f:updateStrategy': __, ...spec } = all;
    const fieldsV1 = Object.keys(spec).length > 0 ? { ...others, 'f:spec': spec } : others;
    return { ...owner, fieldsV1 };
  });
  return { annotations, managedFields };
}

function union(a: FieldSet, b: FieldSet): FieldSet {
  const added = Object.entries(b).map(([field, set]) => [field, union(a[field] ?? {}, set)]);
  return { ...a, ...Object.fromEntries(added) };
}
