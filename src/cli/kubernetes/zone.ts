import { writeFileSync } from 'node:fs';
import { stringify } from 'smol-toml';
import { readProcessDirectories } from '../../server/startup/index.ts';
import { readText } from '../user-files.ts';
import { Kubernetes } from './api.ts';

/** A member has a zone to fall back on, and its groups wait for it. */
const MEMBER_PATIENCE_MS = 3_000;

export interface ZoneOptions {
  readonly serviceAccount: string;
  /** The name of the Kubernetes node. */
  readonly machine: string;
  readonly label: string;
  readonly node: string;
  readonly data: string;
}

/**
 * `flotilla kubernetes zone`: copies a configuration file, and adds the zone of the pod's machine. A member keeps its zone if the label is
 * missing or cannot be read, because a change would move replicas. A new node fails without an answer, so that its pod tries again.
 */
export async function writeZone(from: string, to: string, options: ZoneOptions): Promise<void> {
  const { serviceAccount, machine, label } = options;
  const former = await storedZone(options);
  let zone: string | undefined;
  try {
    const api = new Kubernetes(
      serviceAccount,
      former === undefined ? undefined : MEMBER_PATIENCE_MS,
    );
    zone = (await api.get('nodes', machine))?.metadata.labels?.[label] || undefined;
    if (zone === undefined) console.log(`the machine ${machine} has no label ${label}`);
  } catch (error) {
    if (former === undefined) throw error;
    console.log((error as Error).message);
  }
  zone ??= former;
  const line = zone === undefined ? '' : `${stringify({ zone }).trim()}\n`;
  writeFileSync(to, line + readText(from));
  console.log(`the zone ${zone === former ? 'stays' : 'is'} ${zone ?? 'default'}`);
}

/** Damage is for the node to find and to repair. */
async function storedZone({ node, data }: ZoneOptions): Promise<string | undefined> {
  const directories = await readProcessDirectories(data).catch(() => []);
  return directories.flatMap(({ nodes = [] }) => nodes).find(({ name }) => name === node)?.zone;
}
