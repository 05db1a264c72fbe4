// Kubernetes records which client has set each field. Helm 4 refuses to change a field of another client, and never deletes one.

import { type FieldOwner, type FieldSet, type Kind, type Kubernetes, unless } from './api.ts';

const HELM = 'helm';

/** Gives Helm the fields that were set with kubectl, so that an object which it takes over becomes exactly that of the chart. */
export function handToHelm(api: Kubernetes, kind: Kind, name: string): Promise<void> {
  return changeOwners(api, kind, name, (owners) => {
    const isOfKubectl = ({ manager }: FieldOwner) => manager.startsWith('kubectl');
    const isTaken = (one: FieldOwner) =>
      one.subresource === undefined && (isOfKubectl(one) || one.manager === HELM);
    const taken = owners.filter(isTaken);
    if (!taken.some(isOfKubectl)) return undefined;
    const fieldsV1 = taken.reduce<FieldSet>((all, one) => union(all, one.fieldsV1 ?? {}), {});
    const merged = { ...taken[0], manager: HELM, operation: 'Apply', fieldsV1 } as const;
    return [merged, ...owners.filter((one) => !isTaken(one))];
  });
}

/** Lets Helm set the size of a StatefulSet that has been scaled. */
export function releaseSize(api: Kubernetes, name: string): Promise<void> {
  return changeOwners(api, 'statefulsets', name, (owners) => {
    const others = owners.filter(({ subresource }) => subresource !== 'scale');
    return others.length < owners.length ? others : undefined;
  });
}

async function changeOwners(
  api: Kubernetes,
  kind: Kind,
  name: string,
  change: (owners: readonly FieldOwner[]) => readonly FieldOwner[] | undefined,
): Promise<void> {
  for (;;) {
    const found = await api.get(kind, name);
    const managedFields = change(found?.metadata.managedFields ?? []);
    if (!found || !managedFields) return;
    const metadata = { resourceVersion: found.metadata.resourceVersion, managedFields };
    const isDone = api.patch(kind, name, { metadata }).then(() => true);
    // A controller may have written the status meanwhile.
    if (await unless(409, isDone)) return;
  }
}

function union(a: FieldSet, b: FieldSet): FieldSet {
  const added = Object.entries(b).map(([field, set]) => [field, union(a[field] ?? {}, set)]);
  return { ...a, ...Object.fromEntries(added) };
}
