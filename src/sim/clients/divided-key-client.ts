import { utf8 } from '../../base/bytes/index.ts';
import { SEES_ALL } from '../../cluster/node/index.ts';
import { lookupOf } from '../../state/controller/index.ts';
import { hashOfBound, hashToHex, makeItemKey } from '../../state/item/index.ts';
import { checkHint, checkShown } from '../check/divided-keys.ts';
import { increment } from '../counts.ts';
import { indexDefinition, tableDefinition } from '../definitions.ts';
import { changeOfDividedKey, KEY_FAULTS } from '../faults/key-faults.ts';
import { Operator } from '../faults/operator.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import type { Client } from './client.ts';
import {
  type Answer,
  ensureTable,
  isAnswered,
  isDone,
  parsed,
  type Requests,
  requestOf,
} from './requests.ts';

const TableName = 'tickets';
const IndexName = 'by-phase';
const PHASES = ['open', 'done'];
const STEADY_ITEMS = 20;
const CHANGING_ITEMS = 8;

const TABLE = tableDefinition(TableName, { pk: 'S', phase: 'S', place: 'S' }, ['pk'], {
  GlobalSecondaryIndexes: [indexDefinition(IndexName, ['phase', 'place'])],
});

interface Ticket {
  readonly pk: string;
  readonly phase: string;
  readonly place: string;
}

interface Page {
  readonly Items: readonly Record<keyof Ticket, { readonly S: string }>[];
  readonly LastEvaluatedKey?: object;
}

/**
 * Clients of an index with two partition keys, which span shards (I12). Each round changes the keys of an item, and then reads a partition
 * key page by page through the same node. It must get that item as it is now (D3), and every unchanged one once and in order.
 */
export class DividedKeyClient implements Client {
  readonly counts = new Map<string, number>();
  readonly #world: World;
  readonly #requests: Requests;
  readonly #operator: Operator;
  /** The items that never change, those of them that are not written yet, and those that the index has returned. */
  readonly #steady: readonly Ticket[];
  readonly #unwritten: Set<Ticket>;
  readonly #indexed = new Set<string>();
  /** The changing items that no round is using. One whose write may still take effect is replaced by a new one. */
  readonly #free = Array.from({ length: CHANGING_ITEMS }, (_, i) => `c${i}`);
  #names = CHANGING_ITEMS;
  #hasTable = false;
  #isHealed = false;

  constructor(world: World, requests: Requests, random: SimRandom) {
    this.#world = world;
    this.#requests = requests;
    this.#operator = new Operator(world, random, { newMachines: 0, replaceAfterMs: 0 });
    this.#steady = Array.from({ length: STEADY_ITEMS }, (_, i) => ticketOf(`s${i}`, random));
    this.#unwritten = new Set(this.#steady);
  }

  /** Splits, moves and merges the shards within the keys of all indexes, far more often than the drawn faults would. */
  readonly resharder: Client = {
    operate: async (random) => {
      const [world, operator] = [this.#world, this.#operator];
      if (this.#isHealed) return;
      const machine = random.pick(world.machines);
      const change = random.once(2) ? changeOfDividedKey(world, random) : undefined;
      if (change) await operator.ask(machine, change);
      else KEY_FAULTS['split-key']({ world, machine, random, operator });
    },
  };

  heal(): void {
    this.#isHealed = true;
  }

  async operate(random: SimRandom): Promise<void> {
    if (!this.#hasTable) return this.#createTable(random);
    if (this.#unwritten.size > 0) return this.#fill(random);
    const [pk = `c${this.#names++}`] = this.#free.splice(random.below(CHANGING_ITEMS), 1);
    const ticket = ticketOf(pk, random);
    const indexed = this.#steady.filter((one) => this.#indexed.has(one.pk));
    const request = requestOf('PutItem', { TableName, Item: itemOf(ticket) });
    const written = await this.#requests.send({ ...request, attemptsMax: 1 }, random);
    if (isDone(written)) await this.#read(ticket, indexed, written, random);
    if (written !== 'unknown' && this.#free.length < CHANGING_ITEMS) this.#free.push(pk);
  }

  async readAtRest(random: SimRandom): Promise<void> {
    const status = random.pick(this.#world.machines).node?.status({ holes: true }, SEES_ALL);
    if (status) checkShown(await status);
  }

  /** `indexed` are the unchanged items that the index had before the write. */
  async #read(own: Ticket, indexed: readonly Ticket[], written: Answer, random: SimRandom) {
    const phase = random.pick(PHASES);
    const isForward = random.once(2);
    const from = random.once(3) ? placeOf(random) : undefined;
    const query = {
      TableName,
      IndexName,
      KeyConditionExpression: `phase = :p${from ? ' AND place >= :f' : ''}`,
      ExpressionAttributeValues: { ':p': { S: phase }, ...(from && { ':f': { S: from } }) },
      ScanIndexForward: isForward,
      Limit: random.pick([1, 2, 5, 100]),
    };
    const found: Ticket[] = [];
    let hasWaited = true;
    let start: object | undefined;
    do {
      const request = requestOf('Query', { ...query, ExclusiveStartKey: start });
      const via = written.machine;
      const answer = await this.#requests.send({ ...request, via, attemptsMax: 1 }, random);
      if (!isAnswered(answer)) return;
      hasWaited &&= answer.hasWaited === true && answer.by.life === written.by.life;
      const { Items, LastEvaluatedKey } = parsed<Page>(answer);
      for (const item of Items)
        found.push({ pk: item.pk.S, phase: item.phase.S, place: item.place.S });
      start = LastEvaluatedKey;
    } while (start);

    const isWanted = (one: Ticket) => one.phase === phase && one.place >= (from ?? '');
    const wrong = (what: string) =>
      new Error(`[I12] ${JSON.stringify(query)} ${what}: ${JSON.stringify(found)}`);
    const places = (isForward ? found : found.toReversed()).map(({ place }) => place);
    if (!found.every(isWanted) || places.some((place, i) => place < (places[i - 1] ?? '')))
      throw wrong('has entries out of order');
    const placesOf = ({ pk }: Ticket) => found.flatMap((one) => (one.pk === pk ? one.place : []));
    for (const one of this.#steady) {
      if (placesOf(one).length > 1) throw wrong(`has ${one.pk} twice`);
      if (placesOf(one).length > 0) this.#indexed.add(one.pk);
    }
    for (const one of hasWaited ? [own, ...indexed] : []) {
      if (placesOf(one).join() !== (isWanted(one) ? one.place : ''))
        throw wrong(`is wrong about ${JSON.stringify(one)}`);
    }
    this.#checkRoutes(phase, hasWaited, random);
  }

  #checkRoutes(phase: string, hasWaited: boolean, random: SimRandom): void {
    const { map, machines } = this.#world;
    const index = map && lookupOf(map.tables).named(`${TableName}/${IndexName}`);
    if (!index) return;
    const { hash } = makeItemKey(utf8(phase));
    const attributes = [{ name: 'phase', type: 'S' }] as const;
    checkHint(random.pick(machines), { table: index.id, hash, attributes, isWrite: false });
    const hex = hashToHex(hash);
    const isDivided = index.shards.some(
      ({ hashStart }) => hashStart > hex && hashOfBound(hashStart) === hex,
    );
    if (isDivided && hasWaited) increment(this.counts, 'a key that spans shards was read in full');
  }

  async #fill(random: SimRandom): Promise<void> {
    const puts = [...this.#unwritten].map(async (one) => {
      const put = await this.#requests.call('PutItem', { TableName, Item: itemOf(one) }, random);
      if (isDone(put)) this.#unwritten.delete(one);
    });
    await Promise.all(puts);
  }

  /** A cluster refuses the index until it is upgraded. */
  async #createTable(random: SimRandom): Promise<void> {
    if (await ensureTable(this.#requests, TABLE, random)) this.#hasTable = true;
  }
}

function ticketOf(pk: string, random: SimRandom): Ticket {
  return { pk, phase: random.pick(PHASES), place: placeOf(random) };
}

/** Places are often equal, or prefixes of each other. */
function placeOf(random: SimRandom): string {
  return Array.from({ length: 1 + random.below(4) }, () => random.pick(['a', 'b'])).join('');
}

function itemOf({ pk, phase, place }: Ticket): object {
  return { pk: { S: pk }, phase: { S: phase }, place: { S: place } };
}
