import { Agent } from 'node:http';
import { join } from 'node:path';
import type { ClusterStatus } from '../../../src/cluster/node/index.ts';
import { exchange } from '../../../src/platform/exchange/index.ts';
import { apiHeaders } from '../../../src/tools/client/api-client.ts';
import { until } from '../../systems/system.ts';
import type { Host } from './hosts.ts';

export const PORT = 8000;
export const TableName = 'sick';
export const KEYS = 12;
/** etcd never repeats a proposal that went to a lost leader, so its client does after this long, in milliseconds. */
const ETCD_TIMEOUT_MS = 1_000;

const agent = new Agent({ keepAlive: true, timeout: 2_000 });

export const urlOf = ({ site }: Host) => `http://${site.address}:${PORT}`;
export const keyOf = (name: string, i: number) => ({ pk: { S: `${name} ${i % KEYS}` } });

/** Sends one request, which is not repeated. Rejects unless it succeeds. */
async function post<Output>(
  url: string,
  headers: Record<string, string>,
  input: object,
  timeoutMs: number,
): Promise<Output> {
  const body = Buffer.from(JSON.stringify(input));
  const response = await exchange({
    method: 'POST',
    url: new URL(url),
    headers,
    body,
    agent,
    timeoutMs,
  });
  if (response.status !== 200) throw new Error(response.body.toString());
  return JSON.parse(response.body.toString()) as Output;
}

export function call<Output>(
  host: Host,
  operation: string,
  input: object,
  timeoutMs = 10_000,
): Promise<Output> {
  return post(urlOf(host), apiHeaders(`DynamoDB_20120810.${operation}`), input, timeoutMs);
}

export async function statusOf(host: Host): Promise<ClusterStatus> {
  const ask = () => fetch(`${urlOf(host)}/_flotilla/status?limit=0`);
  // The node may just have closed an idle connection.
  return (await ask().catch(ask)).json() as Promise<ClusterStatus>;
}

/** Starts a new cluster with one table, and waits until every node leads a data group. */
export async function startFlotilla(
  hosts: readonly Host[],
  tree: string,
  more: (host: Host) => string[] = () => [],
  ownVolumes = false,
): Promise<void> {
  const list = hosts.map(({ name, site }) => `${name}=${site.address}:7000`).join();
  for (const host of hosts) {
    const { name, site } = host;
    const addresses = [
      '--http',
      `${site.address}:${PORT}`,
      '--peer',
      `${site.address}:7000`,
      '--initial-cluster',
      list,
    ];
    // Builds that do not know the flag --insecure ignore the variable.
    const program = [
      'env',
      'FLOTILLA_INSECURE=true',
      process.execPath,
      join(tree, 'dist/cli/main.js'),
      'start',
      '--node',
      name,
    ];
    host.install(
      (directory) => [...program, '--data', directory, ...addresses, ...more(host)],
      ownVolumes,
    );
  }
  const [first] = hosts as [Host];
  await until('every node leads', async () => {
    const { groups, nodes, level } = await statusOf(first);
    const leaders = new Set(groups.slice(1).map(({ leader }) => leader));
    return (
      !leaders.has('') &&
      leaders.size === hosts.length &&
      nodes.every((node) => node.level === level)
    );
  });
  await createTable(first, TableName);
  for (const host of hosts)
    await until('the table is active', () => call(host, 'Scan', { TableName }).then(() => true));
}

export function createTable(host: Host, name: string): Promise<unknown> {
  return call(host, 'CreateTable', {
    TableName: name,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
  });
}

/** Starts a new cluster of etcd with its default settings, and returns its leader. */
export async function startEtcd(hosts: readonly Host[], ownVolumes: boolean): Promise<Host> {
  const peerOf = ({ site }: Host) => `http://${site.address}:7000`;
  const list = hosts.map((host) => `${host.name}=${peerOf(host)}`).join();
  for (const host of hosts) {
    const clients = ['--listen-client-urls', urlOf(host), '--advertise-client-urls', urlOf(host)];
    const peers = [
      '--listen-peer-urls',
      peerOf(host),
      '--initial-advertise-peer-urls',
      peerOf(host),
      '--initial-cluster',
      list,
    ];
    host.install(
      (directory) => ['etcd', '--name', host.name, '--data-dir', directory, ...clients, ...peers],
      ownVolumes,
    );
  }
  let leader: Host | undefined;
  await until('etcd has a leader', async () => {
    for (const host of hosts) {
      const status = await post<{ leader: string; header: { member_id: string } }>(
        `${urlOf(host)}/v3/maintenance/status`,
        {},
        {},
        ETCD_TIMEOUT_MS,
      );
      if (status.leader === status.header.member_id) leader = host;
    }
    return leader !== undefined;
  });
  return leader as Host;
}

/** A put or a linearizable read, which is repeated until it succeeds. */
export function callEtcd(host: Host, isWrite: boolean, i: number): Promise<void> {
  const input = { key: btoa(`${i % KEYS}`), ...(isWrite && { value: btoa(`${i}`) }) };
  const url = `${urlOf(host)}/v3/kv/${isWrite ? 'put' : 'range'}`;
  return until('etcd responds', () => post(url, {}, input, ETCD_TIMEOUT_MS).then(() => true));
}
