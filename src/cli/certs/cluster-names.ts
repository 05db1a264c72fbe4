import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { certificatesIn, clusterNamesOf, readTextFileSync } from '../../platform/system/index.ts';

// Nodes refuse a certificate that names another cluster, so the names that are in use must be kept.

/** The cluster of each node that has a certificate in the directory. */
export function clusterNamesByNode(dir: string): Map<string, string> {
  const clusters = new Map<string, string>();
  for (const file of existsSync(dir) ? readdirSync(dir) : []) {
    if (!file.endsWith('.crt')) continue;
    const cluster = clusterOfNode(join(dir, file));
    if (cluster !== undefined) clusters.set(file.slice(0, -'.crt'.length), cluster);
  }
  return clusters;
}

/** Undefined for a CA, and for a file that no node could use. */
function clusterOfNode(file: string): string | undefined {
  try {
    const [certificate] = certificatesIn(readTextFileSync(file), file);
    return certificate.ca ? undefined : clusterNamesOf(certificate)[0];
  } catch {
    return undefined;
  }
}

/**
 * The cluster for new certificates if `--cluster` is not given: that of the nodes that are renewed
 * with them, or else that of all nodes, or else the CA's. Throws if that leaves a choice.
 */
export function usualCluster(
  existing: ReadonlyMap<string, string>,
  names: readonly string[],
  ofAuthority: string | undefined,
): string | undefined {
  const renewed = names.flatMap((name) => existing.get(name) ?? []);
  const inUse = [...new Set(renewed.length > 0 ? renewed : existing.values())].sort();
  if (inUse.length <= 1) return inUse[0] ?? ofAuthority;
  if (ofAuthority !== undefined && inUse.includes(ofAuthority)) return ofAuthority;
  throw new Error(`there are certificates for the clusters ${inUse.join(' and ')}: give --cluster`);
}
