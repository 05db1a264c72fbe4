import {
  type ClusterMap,
  type GroupId,
  recordWith,
  type TableId,
} from '../../../state/controller/index.ts';
import { isBelow, type StoragePlace, splitStorageKey } from '../../../state/item/index.ts';
import type { GroupReply } from '../../../state/store/index.ts';
import type { ClusterClient } from '../cluster-client.ts';
import { RETRY, type RetriedRequest, type RetryDecision, STALE } from '../retried-request.ts';
import type { RetryState } from '../retry-state.ts';
import type { RoutingTable } from '../routing-table.ts';
import type { Waiter } from '../types.ts';

/** Something that is sent to the group that owns its storage place. */
export interface Placed {
  readonly place: StoragePlace;
  /** Its storage key, which only the entry of a global index needs. */
  readonly key?: Uint8Array;
  /** The work that it causes there, in bytes. */
  readonly bytes: number;
}

/** A scatter-gather request for many items. Its methods get the items that go to one group in one message. */
export interface ScatterRequest<Item> {
  /** The time of `RequestTime.now` at which the question times out. */
  readonly until: number;
  /** See `Origin`. */
  readonly hasLeft?: (() => boolean) | undefined;
  send(
    group: GroupId,
    items: readonly Item[],
    attempts: RetryState,
  ): Promise<GroupReply> | RetryDecision<'done' | 'singly'>;
  /** Records the response. The verdict is `stale` only if the group itself has reported that it lacks some of the items. */
  handleReply(
    reply: GroupReply,
    group: GroupId,
    items: readonly Item[],
    attempts: RetryState,
  ): RetryDecision<'done' | 'singly'>;
  /** The items were deleted with their table, after all transactions on them were complete (T9). */
  gone(items: readonly Item[]): void;
}

type End = 'done' | 'divided' | 'singly';

export const DONE: RetryDecision<'done'> = { kind: 'answer', answer: 'done' };
/** Retries each item of the message separately. */
export const SINGLY: RetryDecision<'singly'> = { kind: 'answer', answer: 'singly' };
const DIVIDED: RetryDecision<'divided'> = { kind: 'answer', answer: 'divided' };

/** A message has more than one item only up to this size. */
export const MESSAGE_BYTES = 512 * 1024;

/** Asks all groups at once, and follows each item wherever its shard goes. Resolves when all have responded, or at the deadline. */
export async function scatterGather<Item extends Placed>(
  client: ClusterClient,
  items: readonly Item[],
  question: ScatterRequest<Item>,
  waiter?: Waiter,
): Promise<void> {
  let turn: Promise<void> | undefined;
  let turnBytes = 0;
  await Promise.all(
    messagesOf(client.routing, items).map(async (some) => {
      // A leader decodes each message as it arrives, so that the large ones of a transaction take a turn each (E9).
      const bytes = some.reduce((sum, item) => sum + item.bytes, 0);
      if (turnBytes > 0 && turnBytes + bytes > MESSAGE_BYTES) {
        turn = Promise.resolve(turn).then(() => client.nextTurn());
        turnBytes = 0;
      }
      turnBytes += bytes;
      if (turn) await turn;
      const request = new PlacesRequest(client, some, question);
      const attempts = client.begin(question.until, question.hasLeft);
      const end = await client.run<GroupReply, End>(request, 'done', attempts, waiter);
      if (end === 'divided') await scatterGather(client, some, question, waiter);
      if (end === 'singly')
        await Promise.all(some.map((one) => scatterGather(client, [one], question, waiter)));
    }),
  );
}

/** The destination of a storage place according to one map. Places with the same `name` can share a message. */
type Destination = { readonly name: string | number } & (
  | { readonly kind: 'gone' }
  /** The map does not have the table, and may be too old for it. */
  | { readonly kind: 'unknown'; readonly table: TableId }
  /** `last`: the table is being deleted, and no other group will get the shard. */
  | { readonly kind: 'group' | 'last'; readonly group: GroupId; readonly movingTo: GroupId }
);

function destinationOf(routing: RoutingTable, { place, key }: Placed): Destination {
  const { table, hash } = place;
  const status = recordWith(routing.map.tables, table)?.status;
  const route = routing.route(table, hash, key);
  if (!route) return { kind: 'unknown', name: `table ${table}`, table };
  const { id, group, movingTo } = route.shard;
  if (status === 'DELETING') {
    // Shards that are deleted leave gaps.
    const isAfter = route.end !== undefined && !isBelow(route.end, hash, key);
    if (isAfter || isBelow(route.start, hash, key)) return { kind: 'gone', name: 'gone' };
    // A split that the map has abandoned may have been made, and the two shards are deleted at different times.
    const name = `${id} ${hash.high} ${hash.low}`;
    if (movingTo === 0) return { kind: 'last', name, group, movingTo };
  }
  return { kind: 'group', name: movingTo === 0 ? group : `shard ${id}`, group, movingTo };
}

function messagesOf<Item extends Placed>(routing: RoutingTable, items: readonly Item[]): Item[][] {
  const messages: Item[][] = [];
  const open = new Map<Destination['name'], { readonly items: Item[]; bytes: number }>();
  for (const item of items) {
    const { name } = destinationOf(routing, item);
    let message = open.get(name);
    if (!message || message.bytes + item.bytes > MESSAGE_BYTES) {
      message = { items: [], bytes: 0 };
      open.set(name, message);
      messages.push(message.items);
    }
    message.items.push(item);
    message.bytes += item.bytes;
  }
  return messages;
}

/** One message of a question. It ends as `divided` if a new map gives its items different destinations. */
class PlacesRequest<Item extends Placed> implements RetriedRequest<GroupReply, End> {
  readonly #client: ClusterClient;
  readonly #items: readonly Item[];
  readonly #question: ScatterRequest<Item>;
  #routing: RoutingTable;
  /** The destination and the group of the last attempt. */
  #destination: Destination | undefined;
  #group: GroupId = 0;

  constructor(client: ClusterClient, items: readonly Item[], question: ScatterRequest<Item>) {
    this.#client = client;
    this.#items = items;
    this.#question = question;
    this.#routing = client.routing;
  }

  send(attempts: RetryState): Promise<GroupReply> | RetryDecision<End> {
    const { routing } = this.#client;
    if (routing !== this.#routing && messagesOf(routing, this.#items).length > 1) return DIVIDED;
    this.#routing = routing;
    const first = this.#items[0] as Item;
    const destination = destinationOf(routing, first);
    const { table, hash } = first.place;
    const isOneKey = this.#items.every(
      ({ place }) => place.table === table && place.hash.low === hash.low,
    );
    attempts.trace?.about(
      table,
      isOneKey && first.key ? splitStorageKey(first.key).partition : undefined,
    );
    this.#destination = destination;
    if (destination.kind === 'gone') return this.#gone();
    attempts.changes(destination.kind === 'group' && destination.movingTo !== 0);
    if (destination.kind === 'unknown') return STALE;
    this.#group = attempts.asksSuccessor ? destination.movingTo : destination.group;
    return this.#question.send(this.#group, this.#items, attempts);
  }

  handleReply(reply: GroupReply, attempts: RetryState): RetryDecision<End> {
    const verdict = this.#question.handleReply(reply, this.#group, this.#items, attempts);
    return verdict.kind === 'stale' && this.#destination?.kind === 'last' ? this.#gone() : verdict;
  }

  handleMap({ tables }: ClusterMap): RetryDecision<'done'> {
    const destination = this.#destination;
    const isGone = destination?.kind === 'unknown' && !recordWith(tables, destination.table);
    return isGone ? this.#gone() : RETRY;
  }

  #gone(): RetryDecision<'done'> {
    this.#question.gone(this.#items);
    return DONE;
  }
}
