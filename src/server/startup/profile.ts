import { release } from 'node:os';
import type { NodeProfile } from '../../base/monitor/index.ts';
import type { StoreOptions } from '../../platform/object-store/index.ts';
import { availableResources } from '../../platform/system/index.ts';
import { exposition, type Metric, ownPackage } from '../http/index.ts';
import type { ServerOptions } from './options.ts';

/** Options that are names, addresses, numbers and switches. No other one is passed on as it is, so that a new one cannot leak (O6). */
const PLAIN = [
  'name',
  'http',
  'httpAlso',
  'admin',
  'peer',
  'zone',
  'processOf',
  'initialCluster',
  'initialGroups',
  'initialReplicas',
  'join',
  'replaceSelf',
  'arnScope',
  'auth',
  'authRegion',
  'publicLocalnodes',
  'corsOrigins',
  'consoleHosts',
  'encryptBackups',
  'hasPlainVolumes',
  'enforceThroughput',
  'waitForIndexes',
  'replaceAfterMs',
  'stopDelayMs',
  'connectionsPerAddress',
  'tableMetrics',
  'memoryLimit',
  'maxLevel',
  'skippedEntries',
  'thresholds',
  'limits',
] as const satisfies readonly (keyof ServerOptions)[];

/** What this process contributes to a bug report. */
export async function profileOf(
  options: ServerOptions,
  metrics: readonly Metric[],
): Promise<NodeProfile> {
  const { platform, arch, version } = process;
  return {
    version: ownPackage().version,
    runtime: { node: version, platform, arch, kernel: release(), ...availableResources() },
    options: shownOptions(options),
    metrics: (await exposition(metrics)).split('\n').filter((line) => /^[^#]/.test(line)),
  };
}

function shownOptions(options: ServerOptions): NodeProfile['options'] {
  const { directory, masterKey, tls, audit, backupStore, buckets, peers, shared } = options;
  return {
    ...Object.fromEntries(PLAIN.map((name) => [name, options[name]])),
    inMemory: directory === undefined,
    processes: shared?.processes ?? 1,
    hasMasterKey: masterKey !== undefined,
    tls: tls && { mode: tls.mode ?? 'require', hasApiCertificate: tls.api !== undefined },
    audit: audit && {
      scope: audit.scope,
      isStrict: audit.isStrict,
      budgetBytes: audit.budgetBytes,
    },
    backupStore: backupStore && shownStore(backupStore),
    buckets: buckets && Array.from(buckets.values(), shownStore),
    peers: peers?.map(({ region, endpoints, credentials }) => ({
      region,
      endpoints: endpoints.map(originOf),
      hasKey: credentials !== undefined,
    })),
  };
}

function shownStore({ location, endpoint, region, addressing, usesProxy }: StoreOptions): object {
  const kind = location.startsWith('s3://') ? 's3' : 'directory';
  return { kind, endpoint: endpoint && originOf(endpoint), region, addressing, usesProxy };
}

/** The user, the path and the query of a URL may hold credentials. */
function originOf(url: string): string | undefined {
  return URL.canParse(url) ? new URL(url).origin : undefined;
}
