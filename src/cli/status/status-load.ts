import type { ClusterRequests, ClusterStatus } from '../../cluster/node/index.ts';
import { keyText, namedHotKeys } from '../../server/doctor/portable.ts';
import type { AdminClient } from '../client/admin-client.ts';
import { clipped, table } from '../output/table.ts';

// The sections of `flotilla status` about load.

const REQUESTS_SHOWN = 5;

export function slowRequests({ nodes }: ClusterStatus): string {
  const rows = nodes
    .flatMap(({ name, vitals }) => vitals?.slowRequests.map((one) => ({ ...one, name })) ?? [])
    .sort((a, b) => b.ms - a.ms)
    .slice(0, REQUESTS_SHOWN)
    .map(({ operation, ms, outcome, name, at, table: tableName = '' }) => [
      operation,
      `${ms}`,
      outcome,
      name,
      new Date(at).toISOString(),
      tableName,
    ]);
  if (rows.length === 0) return '';
  return `${table(['slow request', 'ms', 'outcome', 'node', 'at', 'table'], rows)}\nflotilla requests says where their time went`;
}

/** Adds the values of the hot keys, as far as the user may see them. */
export async function withHotKeys(
  status: ClusterStatus,
  admin: AdminClient,
): Promise<ClusterStatus> {
  if (!status.hotKeys?.length) return status;
  const answer = await admin.send('/_flotilla/requests?limit=0').catch(() => undefined);
  if (answer?.status !== 200) return status;
  return { ...status, hotKeys: namedHotKeys(status.hotKeys, JSON.parse(answer.text)) };
}

export function hotKeys({ hotKeys: keys = [] }: Pick<ClusterRequests, 'hotKeys'>): string {
  const rows = keys.map(({ table: name, shard, perSecond, segment, key }) => [
    name,
    `${shard}`,
    `${perSecond}`,
    clipped(keyText(key)) ||
      (segment === undefined ? 'hidden, since you may not scan' : `in Scan segment ${segment}`),
  ]);
  if (rows.length === 0) return '';
  return table(['hot key in table', 'shard', 'requests/s', 'partition key'], rows);
}
