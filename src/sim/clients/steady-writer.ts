import { lookupOf } from '../../state/controller/index.ts';
import { encodeKeyValue, hashToHex, makeItemKey } from '../../state/item/index.ts';
import { indexDefinition, tableDefinition } from '../definitions.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import type { Client } from './client.ts';
import { isAnswered, type Requests, requestOf } from './requests.ts';

const TableName = 'steady';
const ITEMS = 200;
const PARTITION = '0';
const HASH = hashToHex(
  makeItemKey(encodeKeyValue({ type: 'N', value: PARTITION }), undefined).hash,
);
/** The pause while the table cannot be used, in milliseconds. */
const RETRY_MS = 1_000;

/** Clients that write one partition of an indexed table without a pause, so that new changes arrive during every step of its delivery (Q3). */
export class SteadyWriter implements Client {
  readonly #world: World;
  readonly #requests: Requests;
  #writes = 0;

  constructor(world: World, requests: Requests) {
    this.#world = world;
    this.#requests = requests;
  }

  async operate(random: SimRandom): Promise<void> {
    const number = this.#writes++;
    const Item = {
      pk: { N: PARTITION },
      sk: { N: `${number % ITEMS}` },
      number: { N: `${number}` },
    };
    const request = { ...requestOf('PutItem', { TableName, Item }), via: this.#leader() };
    const ending = await this.#requests.send(request, random);
    if (isAnswered(ending) && ending.error === 'ResourceNotFoundException')
      await this.#createTable(random);
  }

  /** A write through the leader takes one round trip, and a step of the delivery takes at least two. */
  #leader(): string | undefined {
    const table = lookupOf(this.#world.map?.tables ?? []).named(TableName);
    const shard = table?.shards.findLast(({ hashStart }) => hashStart <= HASH);
    return shard && this.#world.leader(shard.group)?.name;
  }

  async #createTable(random: SimRandom): Promise<void> {
    const table = tableDefinition(TableName, { pk: 'N', sk: 'N' }, ['pk', 'sk'], {
      GlobalSecondaryIndexes: [indexDefinition('copy', ['pk', 'sk'])],
    });
    await this.#requests.call('CreateTable', table, random);
    await this.#requests.sleep(RETRY_MS);
  }
}
