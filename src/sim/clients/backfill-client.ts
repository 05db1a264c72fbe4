import { attributeDefinitions, indexDefinition, tableDefinition } from '../definitions.ts';
import type { SimRandom } from '../random.ts';
import type { Client } from './client.ts';
import { isDone, type Requests } from './requests.ts';

const TABLE = 'backfilled';
const INDEXES_MAX = 2;
const ITEMS = 20;
/** The time between the creation of an index and the change of the items, in milliseconds. */
const CHANGE_MS = [200, 1_500] as const;

const TYPES = { pk: 'S' } as const;

/**
 * A client that adds global indexes to a table of its own, and changes items while an index is being filled (I5). They keep their keys in
 * the index and are never written again, so that an old entry in the place of a newer one is still there for the comparison at the end.
 */
export class BackfillClient implements Client {
  readonly #requests: Requests;
  #indexes = 0;

  constructor(requests: Requests) {
    this.#requests = requests;
  }

  async operate(random: SimRandom): Promise<void> {
    if (this.#indexes === INDEXES_MAX) return;
    if (!(await this.#write('old', random))) {
      await this.#succeeds('CreateTable', tableDefinition(TABLE, TYPES, ['pk']), random);
      return;
    }
    const update = {
      TableName: TABLE,
      AttributeDefinitions: attributeDefinitions(TYPES),
      GlobalSecondaryIndexUpdates: [{ Create: indexDefinition(`index-${this.#indexes}`, ['pk']) }],
    };
    if (!(await this.#succeeds('UpdateTable', update, random))) return;
    await this.#requests.sleep(random.between(...CHANGE_MS));
    await this.#write('new', random);
    this.#indexes++;
  }

  #write(value: string, random: SimRandom): Promise<boolean> {
    const puts = Array.from({ length: ITEMS }, (_, i) => ({
      PutRequest: { Item: { pk: { S: `${this.#indexes} ${i}` }, v: { S: value } } },
    }));
    return this.#succeeds('BatchWriteItem', { RequestItems: { [TABLE]: puts } }, random);
  }

  async #succeeds(operation: string, parameters: object, random: SimRandom): Promise<boolean> {
    return isDone(await this.#requests.call(operation, parameters, random));
  }
}
