import { createReadStream, statSync } from 'node:fs';
import type { Command } from 'commander';
import { utf8 } from '../../base/bytes/index.ts';
import { receivedItem } from '../../cluster/regions/index.ts';
import {
  type ApiClient,
  clientOn,
  errorSummary,
  type RegionAccess,
  RegionEndpoints,
  tryParseJson,
} from '../../tools/client/index.ts';
import { membersOf, objectsOf, readLines } from '../../tools/formats/index.ts';
import {
  compareReplicas,
  importUnsent,
  newestWrites,
  type RecoveryClient,
  type UnsentWrite,
  unsentWrites,
} from '../../tools/transfer/index.ts';
import { type ConnectionFlags, command } from '../client/connection-flags.ts';
import { readPeers } from '../options/peers-file.ts';
import { fail } from '../output/fail.ts';
import { print, printData, printError, printJson } from '../output/print.ts';

const RETRIES = { pauseMsFirst: 50, pauseMsMax: 2_000, waitMsMax: 30_000 };
const KEYS_SHOWN = 20;

interface CompareOptions extends ConnectionFlags {
  readonly peers: string;
  readonly removed?: string;
  /** Milliseconds. */
  readonly patience: number;
}

/** `flotilla regions compare` */
export async function compare(
  table: string,
  options: CompareOptions,
  called: Command,
): Promise<void> {
  if (options.removed !== undefined) {
    const idle = ['json', 'patience'].find((name) => called.getOptionValueSource(name) === 'cli');
    if (idle) fail(`--${idle} has no effect with --removed`);
    return listUnsent(table, options.removed, options).catch(giveUp);
  }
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
  if (options.json) printJson({ items, different, keys: shown });
  else print(...lines);
  if (different > 0) process.exitCode = 1;
}

/** `flotilla regions compare --removed` */
async function listUnsent(table: string, region: string, options: CompareOptions): Promise<void> {
  const removed = peerClient(region, options.peers);
  const survivor = await ownClient(table, options);
  let count = 0;
  for await (const write of unsentWrites(table, survivor, removed, printError)) {
    count++;
    await printData(`${JSON.stringify(write)}\n`);
  }
  for (const { api } of [survivor, removed]) api.close();
  printError(`writes of ${region} that ${survivor.region} lacks: ${count}`);
}

/** `flotilla regions import` */
export async function importWrites(
  table: string,
  files: readonly string[],
  options: ConnectionFlags,
): Promise<void> {
  try {
    const irregular = files.find((file) => !statSync(file).isFile());
    if (irregular) throw new Error(`${irregular} must be a regular file, since it is read twice`);
    const writes = await newestWrites(async function* () {
      for (const file of files) yield* writesIn(file, table);
    });
    const survivor = await ownClient(table, options);
    const count = await importUnsent(table, survivor, writes);
    survivor.api.close();
    print(`writes that are imported, unless their items have changed since: ${count}`);
  } catch (error) {
    giveUp(error);
  }
}

/** `flotilla regions remove` */
export function remove(table: string, peer: string, { admin }: ConnectionFlags): Promise<void> {
  return command(
    admin,
    { kind: 'remove-replica', table, peer },
    `${table} is no longer replicated with ${peer}, which keeps its table`,
  );
}

/** `flotilla regions abandon` */
export function abandon(table: string, { admin }: ConnectionFlags): Promise<void> {
  return command(
    admin,
    { kind: 'abandon-replica', table },
    `${table} is deleted, with the writes that it had not sent`,
  );
}

async function* writesIn(file: string, table: string): AsyncGenerator<UnsentWrite> {
  let number = 0;
  for await (const line of readLines(createReadStream(file), file)) {
    number++;
    if (line.trim() === '') continue;
    const write = Object(tryParseJson(line));
    const isWrite =
      write.Key &&
      Number.isInteger(write.timestamp) &&
      write.action === (write.Item ? 'put' : 'delete');
    if (!isWrite || write.table !== table)
      throw new Error(
        `${file}, line ${number}: this is not a write to ${table} as regions compare --removed prints it`,
      );
    try {
      for (const attributes of [write.Key, write.Item ?? {}])
        receivedItem(utf8(JSON.stringify(attributes)));
    } catch (error) {
      throw new Error(`${file}, line ${number}: ${errorSummary(error)}`);
    }
    yield write;
  }
}

/** A client for each region that has a replica, beginning with that of the endpoint. */
async function replicasOf(table: string, options: CompareOptions): Promise<Map<string, ApiClient>> {
  const peers = readPeers(options.peers);
  const own = await ownClient(table, options);
  const regions = new Map([[own.region, own.api]]);
  for (const { RegionName } of own.replicas) {
    const peer = peers.find(({ region }) => region === RegionName);
    if (!peer)
      throw new Error(
        `${table} has a replica in ${RegionName}, which ${options.peers} does not name`,
      );
    regions.set(peer.region, clientOf(peer).api);
  }
  if (regions.size === 1) throw new Error(`${table} has no replicas`);
  return regions;
}

async function ownClient(TableName: string, { endpoint, admin }: ConnectionFlags) {
  const client = clientOf({ endpoints: [endpoint], ...(await admin.trust()) });
  const { TableArn, Replicas } = membersOf(
    (await client.api.call('DescribeTable', { TableName }))['Table'],
  );
  return { ...client, region: String(TableArn).split(':')[3] ?? '', replicas: objectsOf(Replicas) };
}

function peerClient(region: string, file: string): RecoveryClient {
  const peer = readPeers(file).find((one) => one.region === region);
  if (!peer) throw new Error(`${file} does not name ${region}`);
  return { region, ...clientOf(peer) };
}

function clientOf(access: RegionAccess): Omit<RecoveryClient, 'region'> {
  const endpoints = new RegionEndpoints(access);
  return { endpoints, api: clientOn(endpoints, RETRIES) };
}

function giveUp(error: unknown): never {
  fail(errorSummary(error));
}
