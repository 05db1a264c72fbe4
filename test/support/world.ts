import type { ApiRequest, ApiResponse } from '../../src/api/dynamodb/index.ts';
import { utf8Text } from '../../src/base/bytes/index.ts';
import type { ClusterStatus, Node } from '../../src/cluster/node/index.ts';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import type { Failure, Router } from '../../src/cluster/router/index.ts';
import { nodeHost } from '../../src/platform/system/index.ts';
import { assertDone, type Request, requestOf } from '../../src/sim/clients/requests.ts';
import { World, type WorldOptions } from '../../src/sim/index.ts';
import type { Table, TableSpec } from '../../src/state/controller/index.ts';
import {
  type AttributeValue,
  encodeKeyValue,
  encodeStoredItem,
  type Item,
  type ItemKey,
  makeItemKey,
  type PageOperation,
  storageKey,
  tableEnd,
  type WriteOperation,
  type WriteOutcome,
} from '../../src/state/item/index.ts';

/** Waits for the end of this turn of Node's event loop, when every microtask has run. */
export const drain = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export function makeWorld(seed: number, options: Partial<WorldOptions> = {}): World {
  return new World({ seed, host: nodeHost(), isStrict: true, ...options });
}

/** Makes a world with a formed cluster whose groups have leaders. */
export async function formedWorld(
  seed: number,
  options: Partial<WorldOptions> = {},
): Promise<World> {
  const world = makeWorld(seed, options);
  await world.start();
  await world.until(() => world.isReady, 10_000);
  return world;
}

export function specOf(name: string, more: Partial<TableSpec> = {}): TableSpec {
  return {
    name,
    partitionKey: { name: 'pk', type: 'S' },
    sortKey: undefined,
    billingMode: 'PAY_PER_REQUEST',
    readCapacity: 0,
    writeCapacity: 0,
    deletionProtection: false,
    tableClass: 'STANDARD',
    tags: [],
    ...more,
  };
}

export function routerOf(world: World, name: string): Router {
  const { router } = world.machine(name);
  if (!router) throw new Error(`${name} does not run`);
  return router;
}

export function nodeOf(world: World, name: string): Node {
  const { node } = world.machine(name);
  if (!node) throw new Error(`${name} does not run`);
  return node;
}

export function statusOf(world: World, via: string): Promise<ClusterStatus> {
  return world.settle(nodeOf(world, via).status({}, SEES_ALL));
}

/** Creates a table and waits until it can be used. */
export async function createTable(world: World, name: string, via = 'n1'): Promise<Table> {
  const router = routerOf(world, via);
  const outcome = await world.settle(router.catalogue.createTable(specOf(name)));
  if (outcome.kind !== 'created') throw new Error(`create-table: ${outcome.kind}`);
  for (;;) {
    const found = await world.settle(Promise.resolve(router.findTable(name)));
    if ('shards' in found) return found;
    await world.run(20);
  }
}

export function keyOf(partition: string, sort?: string): ItemKey {
  const bytes = (text: string) => encodeKeyValue({ type: 'S', value: text });
  return makeItemKey(bytes(partition), sort === undefined ? undefined : bytes(sort));
}

const S = (value: string): AttributeValue => ({ type: 'S', value });
const N = (value: number): AttributeValue => ({ type: 'N', value: String(value) });

export function itemOf(partition: string, v: string): Item {
  return new Map([
    ['pk', S(partition)],
    ['v', S(v)],
  ]);
}

export function putOf(partition: string, v: string): WriteOperation {
  return {
    kind: 'put',
    item: encodeStoredItem(itemOf(partition, v)),
    returnValues: 'NONE',
    condition: undefined,
    returnItemOnConditionFailure: false,
  };
}

/** `ADD n :amount`, which takes effect as often as it is applied. It returns the new value. */
export function addOf(partition: string, amount = 1): WriteOperation {
  return {
    kind: 'update',
    key: new Map([['pk', S(partition)]]),
    update: [{ kind: 'add', path: ['n'], value: N(amount) }],
    returnValues: 'UPDATED_NEW',
    condition: undefined,
    returnItemOnConditionFailure: false,
  };
}

export function put(
  router: Router,
  table: Table,
  key: string,
  v: string,
): Promise<WriteOutcome | Failure> {
  return router.write(table, keyOf(key), putOf(key, v));
}

/** Adds one to a counter. Returns the new value, or the kind of the failure. */
export async function add(
  router: Router,
  table: Table,
  key: string,
  token?: Uint8Array,
  isFirst = false,
): Promise<number | string> {
  const attempt = token && { token, isFirst };
  const outcome = await router.write(table, keyOf(key), addOf(key), attempt);
  if (outcome.kind !== 'written' || !outcome.attributes) return outcome.kind;
  return Number(JSON.parse(utf8Text(outcome.attributes)).n.N);
}

/** Returns the attribute `v`, or `n` of a counter. Undefined: there is no item. A failure's kind has the form `{failed}`. */
export async function get(
  router: Router,
  table: Table,
  key: string,
  consistent = true,
): Promise<string | undefined | { readonly failed: string }> {
  const found = await router.read(table, keyOf(key), consistent);
  if (found.kind !== 'found') return { failed: found.kind };
  if (!found.item) return undefined;
  const json = JSON.parse(utf8Text(found.item.json));
  return json.v?.S ?? json.n?.N;
}

/** Reads the whole table in one page. */
export function wholeTable(table: Table, more: Partial<PageOperation> = {}): PageOperation {
  const first = storageKey(table.id, { ...keyOf(''), hash: { high: 0, low: 0 } }).subarray(0, 4);
  return {
    from: first,
    to: tableEnd(table.id),
    reverse: false,
    limit: 1_000_000,
    maxBytes: 100_000_000,
    filter: undefined,
    projection: undefined,
    countOnly: false,
    ...more,
  };
}

const MAGIC = [0x46, 0x4c, 0x54, 0x32];

/** Where batches of the oldest segment begin on a machine that does not run. */
export function batchesOf(
  world: World,
  name: string,
): { readonly path: string; readonly starts: number[] } {
  const { disk } = world.machine(name);
  const path = disk.paths().find((file) => file.startsWith('log/')) as string;
  const bytes = disk.content(path);
  const starts: number[] = [];
  for (let at = 0; at < bytes.length; at += 512) {
    if (MAGIC.every((byte, i) => bytes[at + i] === byte)) starts.push(at);
  }
  return { path, starts };
}

/** Sends a request through the admission of a node, by default of the first one that runs. The caller lets the time pass. */
export function sendApi(
  world: World,
  operation: string,
  input: object,
  via = world.machines.find(({ api }) => api)?.name ?? 'n1',
  more: Partial<ApiRequest> = {},
): Promise<ApiResponse> {
  const { api } = world.machine(via);
  if (!api) throw new Error(`${via} does not run`);
  const { body } = requestOf(operation, input);
  return api({ target: `DynamoDB_20120810.${operation}`, body, ...more });
}

type Call = Parameters<typeof sendApi>;

/** Lets the time pass until a request has its response, and returns the parsed body. Throws if the response is an error. */
export async function callApi(...call: Call) {
  const response = await call[0].settle(sendApi(...call));
  assertDone(response);
  return JSON.parse(utf8Text(response.body) || '{}');
}

/** Like {@link callApi}, but returns the text of the body, even if it is that of an error. */
export async function tryApi(...call: Call): Promise<string> {
  return utf8Text((await call[0].settle(sendApi(...call))).body);
}

/** Writes a request to a socket of a node. Resolves when the node has read and answered it. */
export function post(
  world: World,
  via: string,
  { operation, body }: Request,
  invocationId?: string,
  number = 1,
) {
  const { process, api, fence } = world.machine(via);
  const source = { address: '', isSecure: false, isFenced: fence?.register() };
  const request = {
    target: `DynamoDB_20120810.${operation}`,
    body,
    invocationId,
    attempt: `attempt=${number}; max=9`,
    source,
  };
  return new Promise<{ error: string | undefined; text: string }>((resolve) =>
    process?.schedule(
      'io',
      0,
      () => void api?.(request).then(({ error, body }) => resolve({ error, text: utf8Text(body) })),
    ),
  );
}
