import type { BackupStore } from '../../base/ports/index.ts';
import type { ClusterMap } from '../../state/controller/index.ts';
import { claimOf, countHosts, lookupOf, storeIdOf } from '../../state/controller/index.ts';
import { hasAllHashes } from '../../state/item/index.ts';
import {
  ARCHIVES,
  BACKUPS,
  CATALOGUE,
  CLAIMS,
  claimFolder,
  headsFolder,
  isStoreId,
  numberOfName,
  probesFolder,
  TRANSFERS,
} from './format.ts';

// Whether the store that a node sees is the cluster's store (P21). A directory on which nothing is mounted looks like a store that has lost
// all its files, so only what the store does have can tell them apart.

/** A file of the claim is a root with the name of a node. */
const CLAIM_BYTES_MAX = 1_024;

/** What shows that a store is the cluster's, as docs/internals/backups.md names it, or `absent` if nothing does. */
export type Presence =
  'found-claim' | 'two-later-claims' | 'later-claim-and-root' | 'in-use' | 'shared' | 'absent';

export async function isPresent(store: BackupStore, map: ClusterMap): Promise<boolean> {
  return (await presenceOf(store, map)) !== 'absent';
}

/** Looks for the cluster's claim. While no claim has been found, any store that is in use or may be adopted counts. */
export async function presenceOf(store: BackupStore, map: ClusterMap): Promise<Presence> {
  const { id, found } = claimOf(map);
  if (found !== undefined) {
    const folder = claimFolder(id);
    if (await store.get(`${folder}/${found}`, CLAIM_BYTES_MAX)) return 'found-claim';
    return presenceOfClaim(store, map, await Array.fromAsync(store.list(folder)), found);
  }
  // The first file of the claim may have been written just as the store was unmounted, so that it proves nothing. A single host has no
  // better proof.
  if (await isInUse(store, countHosts(map.nodes) > 1 ? id : undefined)) return 'in-use';
  if (!(await isShared(store, map))) return 'absent';
  // The request of a cluster's first import is written before its claim.
  return !isLoading(map) || (await hasFiles(store, TRANSFERS)) ? 'shared' : 'absent';
}

/**
 * Whether these names of the claim's folder include the one that was `found`, or have replaced it since the map was made. A claim that goes
 * on keeps two files. A single later one may have been written just as the store was unmounted, or the store has lost the other. Only in the
 * second case does it have a head or a manifest, since the leader writes those after its check of the claim.
 */
export async function presenceOfClaim(
  store: BackupStore,
  { backups }: ClusterMap,
  names: readonly string[],
  found: string,
): Promise<Presence> {
  const later = names.filter((name) => numberOfName(name) !== undefined && name > found);
  if (names.includes(found)) return 'found-claim';
  if (later.length > 1) return 'two-later-claims';
  if (later.length === 0) return 'absent';
  const archive = backups?.archive?.name;
  const hasHead = archive !== undefined && (await hasFiles(store, headsFolder(archive)));
  return hasHead || (await hasFiles(store, CATALOGUE)) ? 'later-claim-and-root' : 'absent';
}

/** Whether another cluster has a claim or a backup in the store, which no mount point of this cluster can have. */
export async function isOfOtherCluster(store: BackupStore, map: ClusterMap): Promise<boolean> {
  for (const folder of [CLAIMS, BACKUPS])
    for await (const id of store.list(folder))
      if (isStoreId(id) && id !== storeIdOf(map)) return true;
  return false;
}

/**
 * Whether the cluster may take a store without its claim for a new one. A table that is being loaded would then miss its files and be deleted,
 * so that it has to be complete first, or be deleted by its user. The claim is looked for again at the end, since the mount may have
 * come back after the caller has missed it.
 */
export async function mayAdopt(store: BackupStore, map: ClusterMap): Promise<boolean> {
  return !isLoading(map) && (await isShared(store, map)) && !(await isPresent(store, map));
}

/** Whether the store has a backup, an archive, or a claim with another id than `except`. No node writes these to a store that is not present. */
export async function isInUse(store: BackupStore, except?: string): Promise<boolean> {
  for await (const id of store.list(CLAIMS)) if (id !== except) return true;
  return (await hasFiles(store, CATALOGUE)) || hasFiles(store, ARCHIVES);
}

/** Whether most hosts have written to this store. An empty mount point has only the files of its own host. */
async function isShared(store: BackupStore, { clusterId, nodes }: ClusterMap): Promise<boolean> {
  if (countHosts(nodes) === 1) return true;
  const probes = new Set(await Array.fromAsync(store.list(probesFolder(clusterId))));
  const sharing = nodes.filter(({ incarnation }) => probes.has(incarnation));
  return 2 * countHosts(sharing) > countHosts(nodes);
}

function isLoading({ tables }: ClusterMap): boolean {
  return lookupOf(tables)
    .changing()
    .some(({ restore }) => restore && !hasAllHashes(restore.loaded));
}

async function hasFiles(store: BackupStore, folder: string): Promise<boolean> {
  for await (const _ of store.list(folder)) return true;
  return false;
}
