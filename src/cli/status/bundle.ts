import { writeFileSync } from 'node:fs';
import { EVENTS_LIMIT_MAX } from '../../base/monitor/index.ts';
import type {
  ClusterEvents,
  ClusterHistory,
  ClusterProfiles,
  ClusterStatus,
} from '../../cluster/node/index.ts';
import { bundleOf, type Fetched } from '../../server/doctor/index.ts';
import { tryParseJson } from '../../tools/client/portable.ts';
import type { AdminClient } from '../client/admin-client.ts';
import { fail, orFail } from '../output/fail.ts';
import { printError } from '../output/print.ts';

const TABLES_MAX = 1_000;

/**
 * `flotilla doctor --bundle`: writes the file, also if parts of it cannot be fetched, and says which. The exit code is then 1. If the
 * node gives no status, the process exits at once.
 */
export async function writeBundle(
  file: string,
  admin: AdminClient,
  version: string,
): Promise<void> {
  const { origin } = new URL(admin.endpoint);
  const fetch = <T>(path: string) => fetchPart<T>(admin, path);
  const [status, events, history, profiles] = await Promise.all([
    fetch<ClusterStatus>(`/_flotilla/status?limit=${TABLES_MAX}&holes=true`),
    fetch<ClusterEvents>(`/_flotilla/events?limit=${EVENTS_LIMIT_MAX}`),
    fetch<ClusterHistory>('/_flotilla/history'),
    fetch<ClusterProfiles>('/_flotilla/profiles'),
  ]);
  const bundle = bundleOf({ status, events, history, profiles });
  const document = {
    format: 1,
    writtenAt: new Date().toISOString(),
    writtenBy: { version, node: process.version, platform: process.platform },
    admin: origin,
    ...bundle,
  };
  const text = `${JSON.stringify(document, undefined, 1)}\n`;
  orFail(() => writeFileSync(file, text, { mode: 0o600 }), 'cannot write the bundle: ');
  printError(
    `wrote ${file}, which names nodes, addresses, tables and attributes, but has no secrets or items`,
  );
  for (const line of bundle.missing) printError(`it lacks, wholly or in part, ${line}`);
  if (bundle.missing.length > 0) process.exitCode = 1;
  if ('failure' in status)
    fail(`there is no status: ${status.failure}. Try another node with --endpoint.`);
}

/** The text of a failure is not passed on, since it may quote the request. */
async function fetchPart<T>(admin: AdminClient, path: string): Promise<Fetched<T>> {
  const { origin } = new URL(admin.endpoint);
  try {
    const { status, text } = await admin.send(path);
    const value = tryParseJson(text);
    if (status === 200 && Array.isArray(Object(value).nodes)) return { value: value as T };
    if (status === 404) return { failure: `${origin} does not serve administration` };
    if (status === 403 && /Signature (expired|not yet current)/.test(text))
      return { failure: `the clock of ${origin} differs too much from that of this machine` };
    if (status === 403)
      return {
        failure: `${origin} needs a key that allows flotilla:GetStatus and flotilla:GetMetrics`,
      };
    return { failure: `${origin} has not answered as a node does (status ${status})` };
  } catch (error) {
    const { code, name } = error as NodeJS.ErrnoException;
    return { failure: `no node answers at ${origin} (${typeof code === 'string' ? code : name})` };
  }
}
