import { writeFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { parse, stringify } from 'smol-toml';
import { DEFAULT_MEMORY_LIMIT } from '../../base/budgets/index.ts';
import { readProcessDirectories } from '../../server/startup/index.ts';
import { readText } from '../options/user-files.ts';
import { print } from '../output/print.ts';
import { Kubernetes } from './api.ts';

/** A member has a zone to fall back on, and its groups wait for it. */
const MEMBER_TIMEOUT_MS = 3_000;
const MIB = 1024 * 1024;

export interface ConfigureOptions {
  readonly serviceAccount: string;
  readonly node: string;
  readonly data: string;
  /** The IP addresses of the pod. */
  readonly addresses?: readonly string[];
  /** The memory limit of the node's container, in MiB. */
  readonly memory?: number;
  /** The name of the Kubernetes node whose `label` has the zone. */
  readonly machine?: string;
  readonly label: string;
  /** Instead of `machine`: what Kubernetes has copied from there to the pod, which may be nothing. */
  readonly zone?: string;
}

/** `flotilla kubernetes configure`: copies a configuration file, and adds what only the running pod knows. A setting of the file wins. */
export async function configure(
  from: string,
  to: string,
  options: ConfigureOptions,
): Promise<void> {
  const settings = parse(readText(from));
  // `[::]` serves both families, but not every kernel has IPv6.
  const everywhere = options.addresses?.some(isIPv6) ? '[::]' : '0.0.0.0';
  // The other half is for the page cache.
  const memory = Math.floor((options.memory ?? 0) / 2);
  const hasAmpleMemory = memory * MIB > DEFAULT_MEMORY_LIMIT * Number(settings['processes'] ?? 1);
  const zone = await zoneOf(options);
  const added = {
    http: `${everywhere}:8000`,
    peer: `${everywhere}:7000`,
    ...(hasAmpleMemory && { 'memory-limit': `${memory}MiB` }),
    ...(zone !== undefined && { zone }),
  };
  writeFileSync(to, stringify({ ...added, ...settings }));
}

/**
 * A member keeps its zone if the label is missing or cannot be read, because a change would move replicas. A new node fails without an
 * answer, so that its pod tries again.
 */
async function zoneOf(options: ConfigureOptions): Promise<string | undefined> {
  const { serviceAccount, machine, label } = options;
  if (machine === undefined && options.zone === undefined) return undefined;
  const former = await storedZone(options);
  let zone = options.zone || undefined;
  try {
    if (machine !== undefined) {
      const api = new Kubernetes(
        serviceAccount,
        former === undefined ? undefined : MEMBER_TIMEOUT_MS,
      );
      zone = (await api.get('nodes', machine))?.metadata.labels?.[label] || undefined;
    }
    if (zone === undefined) print(`${machine ?? options.node} has no label ${label}`);
  } catch (error) {
    if (former === undefined) throw error;
    print((error as Error).message);
  }
  zone ??= former;
  print(`the zone ${zone === former ? 'stays' : 'is'} ${zone ?? 'default'}`);
  return zone;
}

/** Damage is for the node to find and to repair. */
async function storedZone({ node, data }: ConfigureOptions): Promise<string | undefined> {
  const directories = await readProcessDirectories(data).catch(() => []);
  return directories.flatMap(({ nodes = [] }) => nodes).find(({ name }) => name === node)?.zone;
}
