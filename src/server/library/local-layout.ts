/**
 * Chooses the addresses of the nodes of a cluster on one machine. The ports of the API are chosen
 * at each start. The ports for the other nodes are chosen at the first start only, because the
 * record of the cluster keeps them.
 */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { connectableHost } from '../../base/addresses/index.ts';
import { foreignNames } from '../../cluster/node/index.ts';
import { isThere, makeDirectories, splitAddress } from '../../platform/system/index.ts';
import { StartError } from '../startup/index.ts';

export interface LocalNode {
  readonly name: string;
  readonly http: string;
  /** The same port on the IPv6 loopback address, because `localhost` may mean either one. */
  readonly httpAlso: string | undefined;
  /** The URL at which this machine reaches the API. */
  readonly endpoint: string;
  readonly peer: string;
  /** Undefined for a node in memory. */
  readonly directory: string | undefined;
}

const LOOPBACK = '127.0.0.1';
const LAYOUT_FILE = 'layout.json';
const PEER_PORT_OFFSET = 100;

interface Layout {
  readonly peers: readonly string[];
}

/**
 * `port` is the first port of the API; undefined takes any free ports. The API is on `host`, and
 * the nodes always talk to each other over the loopback address. Rejects with
 * {@link StartError} if the directory has other files or a cluster of another size, or if one of
 * the ports is in use.
 */
export async function layOut(
  count: number,
  port: number | undefined,
  directory: string | undefined,
  host = LOOPBACK,
): Promise<LocalNode[]> {
  const apiPorts = port === undefined ? [] : Array.from({ length: count }, (_, i) => port + i);
  const [taken] = await portsInUse(apiPorts);
  if (taken !== undefined) throw new StartError(`port ${taken} of 127.0.0.1 is in use`);
  const free = await freePorts(2 * count);
  // Close to the ports of the API they are easy to find, and the operating system does not give
  // them to other programs.
  const beside = Array.from({ length: count }, (_, i) => (port ?? 0) + PEER_PORT_OFFSET + i);
  const peerPorts =
    port !== undefined && (await portsInUse(beside)).length === 0 ? beside : free.slice(count);
  const newPeers = peerPorts.map((peer) => `127.0.0.1:${peer}`);
  const peers = directory === undefined ? newPeers : loadOrSavePeers(directory, newPeers);
  if ((await portsInUse(peers.map((peer) => splitAddress(peer).port))).length > 0) {
    throw new StartError(`the cluster in ${directory} runs already, or others use its ports`);
  }
  return peers.map((peer, i) => {
    const name = `n${i + 1}`;
    const apiPort = apiPorts[i] ?? free[i];
    return {
      name,
      http: `${host}:${apiPort}`,
      httpAlso: host === LOOPBACK ? `[::1]:${apiPort}` : undefined,
      endpoint: `http://${connectableHost(host)}:${apiPort}`,
      peer,
      directory: directory === undefined ? undefined : join(directory, name),
    };
  });
}

/** The archives of a cluster on one machine follow the writes closely, since tests restore what they have just written. */
export const LOCAL_ARCHIVE_MS = 1_000;

/** The stream of a small table has one open shard in DynamoDB, and simple readers look for no other. */
export const LOCAL_STREAM_SHARDS = 1;

/** The backup store of the cluster in this directory. */
export function localStoreIn(directory: string): string {
  return join(directory, 'backups');
}

function loadOrSavePeers(directory: string, newPeers: readonly string[]): readonly string[] {
  const path = join(directory, LAYOUT_FILE);
  if (isThere(path)) {
    const { peers } = JSON.parse(readFileSync(path, 'utf8')) as Layout;
    if (peers.length === newPeers.length) return peers;
    throw new StartError(
      `the cluster in ${directory} has ${peers.length} nodes: start it with that many, or another one elsewhere`,
    );
  }
  if (isThere(directory) && foreignNames(readdirSync(directory)).length > 0) {
    throw new StartError(`${directory} is not empty and not Flotilla's`);
  }
  makeDirectories(directory);
  writeFileSync(path, JSON.stringify({ peers: newPeers } satisfies Layout));
  return newPeers;
}

/** Finds ports of the loopback address that are free at this moment. */
async function freePorts(count: number): Promise<number[]> {
  const servers = await Promise.all(Array.from({ length: count }, () => listenOn(0)));
  const ports = servers.map((server) => (server.address() as net.AddressInfo).port);
  await Promise.all(servers.map(close));
  return ports;
}

/** Returns those of the ports that are in use. */
async function portsInUse(ports: readonly number[]): Promise<number[]> {
  const tried = await Promise.allSettled(ports.map(listenOn));
  await Promise.all(tried.flatMap((one) => (one.status === 'fulfilled' ? close(one.value) : [])));
  return ports.filter((_, i) => tried[i]?.status === 'rejected');
}

function listenOn(port: number): Promise<net.Server> {
  return new Promise((resolve, reject) => {
    const server = net.createServer().once('error', reject);
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}

function close(server: net.Server): Promise<unknown> {
  return new Promise((closed) => server.close(closed));
}
