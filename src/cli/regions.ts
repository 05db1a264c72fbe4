import { invariant } from '../base/invariant/index.ts';
import {
  type ApiClient,
  clientOn,
  connect,
  type Endpoint,
  reasonOf,
  type Send,
} from '../tools/client/index.ts';
import { membersOf, objectsOf } from '../tools/formats/index.ts';
import { compareReplicas } from '../tools/transfer/index.ts';
import { credentialsOf } from './credentials.ts';
import { fail } from './fail.ts';
import { readPeers } from './peers-file.ts';
import { readText } from './user-files.ts';

const RETRIES = { pauseMsFirst: 50, pauseMsMax: 2_000, waitMsMax: 30_000 };
const KEYS_SHOWN = 20;

interface CompareOptions {
  readonly endpoint: string;
  readonly masterKey?: string;
  readonly tlsCa?: string;
  readonly peers: string;
  /** Milliseconds. */
  readonly patience: number;
  readonly json?: boolean;
}

/** `flotilla regions compare` */
export async function compare(table: string, options: CompareOptions): Promise<void> {
  const regions = await replicasOf(table, options).catch(giveUp);
  const { items, different, keys } = await compareReplicas(table, regions, options.patience).catch(
    giveUp,
  );
  for (const api of regions.values()) api.close();
  const shown = keys.slice(0, KEYS_SHOWN);
  const lines = [
    ...Object.entries(items).map(([region, count]) => `${region}: ${count} items`),
    ...shown.map((key) => `differs: ${JSON.stringify(key)}`),
    different === 0
      ? 'the replicas agree'
      : `the replicas differ in ${different} ${different === 1 ? 'item' : 'items'}`,
  ];
  console.log(options.json ? JSON.stringify({ items, different, keys: shown }) : lines.join('\n'));
  if (different > 0) process.exitCode = 1;
}

/** A client for each region that has a replica, beginning with that of the endpoint. */
async function replicasOf(
  TableName: string,
  { endpoint, masterKey, tlsCa, peers: file }: CompareOptions,
): Promise<Map<string, ApiClient>> {
  const peers = readPeers(file);
  const own = clientOf({
    endpoint,
    credentials: await credentialsOf(masterKey),
    ca: tlsCa === undefined ? undefined : readText(tlsCa),
  });
  const { TableArn, Replicas } = membersOf(
    (await own.call('DescribeTable', { TableName }))['Table'],
  );
  const regions = new Map([[String(TableArn).split(':')[3] ?? '', own]]);
  for (const { RegionName } of objectsOf(Replicas)) {
    const peer = peers.find(({ region }) => region === RegionName);
    if (!peer)
      throw new Error(`${TableName} has a replica in ${RegionName}, which ${file} does not name`);
    const endpoints = peer.endpoints.map((endpoint) => ({ ...peer, region: undefined, endpoint }));
    regions.set(peer.region, clientOf(...endpoints));
  }
  if (regions.size === 1) throw new Error(`${TableName} has no replicas`);
  return regions;
}

/** It stays with one endpoint as long as that answers. */
function clientOf(...endpoints: readonly Endpoint[]): ApiClient {
  const transports = endpoints.map(connect);
  let turn = 0;
  const send: Send = async (...request) => {
    const asked = turn;
    const transport = transports[asked % transports.length];
    invariant(transport !== undefined, 'a region has an endpoint');
    return transport.send(...request).catch((error: unknown) => {
      turn = Math.max(turn, asked + 1);
      throw error;
    });
  };
  const close = () => {
    for (const transport of transports) transport.close();
  };
  return clientOn({ send, close }, RETRIES);
}

function giveUp(error: unknown): never {
  fail(reasonOf(error));
}
