import { fromHex, toHex } from '../../../base/bytes/index.ts';
import type { Cause, KeptRequest, KeyRate } from '../../../base/monitor/index.ts';
import { STEPS, sampleFairly } from '../../../base/monitor/index.ts';
import type { ClusterMap, NodeName, TableId } from '../../../state/controller/index.ts';
import { lookupOf, partitionKeyOf, recordWith } from '../../../state/controller/index.ts';
import { attributeMapText, decodeKeyValue, partitionValues } from '../../../state/item/index.ts';
import type { NodeOptions } from '../options.ts';
import { type HotKey, hotKeysOf } from '../report/vitals.ts';
import { type Asker, askOne, type NoAnswerReason } from '../rpc/answers.ts';
import { json } from '../rpc/codecs.ts';
import type { PeerService, Rpc } from '../rpc/rpc.ts';
import type { Clocks } from './events.ts';
import { type MayScan, withoutHashes } from './hidden-hashes.ts';

/** All nodes together are asked for about this many requests at most. */
const COLLECTED_MAX = 5_000;
const FILTERS = ['id', 'kind', 'table', 'index', 'accessKey'] as const;

/** A member that is undefined excludes no request. */
export type RequestFilter = Partial<Record<(typeof FILTERS)[number], string>> & { limit: number };

/** A partition key in the form of DynamoDB's JSON. */
export type ShownKey = Readonly<Record<string, Readonly<Record<string, string>>>>;

export interface ClusterRequest extends Omit<KeptRequest, 'key' | 'waits'> {
  readonly node: NodeName;
  readonly key?: ShownKey | undefined;
  readonly waits: readonly { readonly cause: Cause; readonly ms: number; readonly text: string }[];
}

/** The response of `GET /_flotilla/requests`. Times are those of the cluster's clock, in milliseconds since 1970. */
export interface ClusterRequests {
  readonly requests: readonly ClusterRequest[];
  /** The number of requests that the limit has cut off. */
  readonly more: number;
  readonly hotKeys: readonly (HotKey & { readonly key?: ShownKey | undefined })[];
  readonly nodes: readonly { readonly name: NodeName; readonly state: 'up' | NoAnswerReason }[];
}

/** Keys are in hex. `at` is relative to the response, since the node's clock may be wrong. */
interface OwnRequests {
  readonly matches: number;
  readonly requests: readonly (Omit<ClusterRequest, 'key'> & {
    key?: [TableId, string] | undefined;
  })[];
  readonly hotKeys: readonly (KeyRate & { readonly key: string })[];
}

const REQUESTS: PeerService<RequestFilter, OwnRequests> = {
  number: 28,
  route: 'relayed',
  timeoutMs: 2_000,
  request: json(),
  response: json(),
};

export function serveRequests(rpc: Rpc, options: NodeOptions, map: () => ClusterMap): void {
  options.monitor.requests.tableOf = (id) => {
    const { tables } = map();
    const table = typeof id === 'number' ? recordWith(tables, id) : lookupOf(tables).named(id);
    return table?.spec.name;
  };
  rpc.serve(REQUESTS, (filter) => ownRequests(options, rpc.self, filter));
}

function ownRequests(options: NodeOptions, self: NodeName, filter: RequestFilter): OwnRequests {
  const { requests, hotKeys } = options.monitor;
  const given = FILTERS.filter((name) => filter[name]);
  const found = requests
    .all()
    .filter((one) =>
      given.every(
        (name) => (name === 'table' ? (one.table ?? one.missingTable) : one[name]) === filter[name],
      ),
    );
  return {
    matches: found.length,
    requests: sampleFairly(found, filter.limit).map(({ key, waits, at, ...rest }) => ({
      ...rest,
      node: self,
      at: at - options.clock.monotonic(),
      key: key && [key[0], toHex(key[1])],
      waits: waits.map(({ step, ms, node = self }) => {
        const [cause, text] = STEPS[step];
        return { cause, ms: Math.round(ms), text: text.replace('@', node) };
      }),
    })),
    hotKeys: hotKeys.keys().map((rate) => ({ ...rate, key: toHex(rate.key) })),
  };
}

/** Partition keys and their segments are given only for the tables that the caller may scan (O10). */
export async function collectRequests(
  asker: Asker & Clocks,
  map: ClusterMap,
  names: readonly NodeName[],
  filter: RequestFilter,
  mayScan: MayScan,
): Promise<ClusterRequests> {
  const limit = Math.min(filter.limit, Math.ceil(COLLECTED_MAX / names.length));
  const ask = async (name: NodeName) => {
    const answer = await askOne(asker, name, REQUESTS, { ...filter, limit });
    return { ...answer, now: asker.clusterClock.now() };
  };
  const answers = await Promise.all(names.map(ask));
  const up = answers.filter((one) => one.state === 'up');
  const all = up.flatMap(({ response, now }) =>
    response.requests.map((one) => ({ ...one, at: Math.round(now + one.at) })),
  );
  const chosen = sampleFairly(all, filter.limit);
  const rates = up.flatMap(({ response }) => response.hotKeys);
  const shown = (table: TableId, key: string) =>
    mayScan(map, table) ? shownKey(map, table, fromHex(key)) : undefined;
  const found = {
    requests: chosen.map(({ key, ...rest }) => ({ ...rest, key: key && shown(...key) })),
    more: up.reduce((sum, { response }) => sum + response.matches, 0) - chosen.length,
    hotKeys: hotKeysOf(map, rates, ({ table, key }) => ({ key: shown(table, key) })),
    nodes: answers.map(({ name, state }) => ({ name, state })),
  };
  return withoutHashes(found, map, mayScan);
}

function shownKey(map: ClusterMap, id: TableId, key: Uint8Array): ShownKey | undefined {
  const { attributes } = partitionKeyOf(map, id);
  if (attributes.length === 0 || key.length === 0) return undefined;
  const values = partitionValues(key, attributes.length);
  const members = attributes.map(
    ({ name, type }, i) => [name, decodeKeyValue(values[i] as Uint8Array, type)] as const,
  );
  return JSON.parse(attributeMapText(new Map(members)));
}
