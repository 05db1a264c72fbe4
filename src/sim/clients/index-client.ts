import { indexDefinition } from '../definitions.ts';
import { LATER_INDEX, TABLE } from '../items.ts';
import type { SimRandom } from '../random.ts';
import type { Client } from './client.ts';
import { type Ending, isAnswered, parsed, type Requests } from './requests.ts';

/** A client that adds a global index to the table of the items, and deletes it again, while others write. */
export class IndexClient implements Client {
  readonly #requests: Requests;

  constructor(requests: Requests) {
    this.#requests = requests;
  }

  async operate(random: SimRandom): Promise<void> {
    const found = await this.#ask('DescribeTable', random);
    if (!isAnswered(found)) return;
    const { GlobalSecondaryIndexes: indexes = [] } = parsed<TableDescription>(found).Table;
    const isThere = indexes.some(({ IndexName }) => IndexName === LATER_INDEX);
    // The request is refused while another change is in progress, or a node does not know indexes. A later one succeeds.
    await this.#ask('UpdateTable', random, {
      GlobalSecondaryIndexUpdates: [isThere ? { Delete: { IndexName: LATER_INDEX } } : CREATE],
      ...(!isThere && { AttributeDefinitions: [{ AttributeName: 'n', AttributeType: 'N' }] }),
    });
  }

  #ask(operation: string, random: SimRandom, more: object = {}): Promise<Ending> {
    return this.#requests.call(operation, { TableName: TABLE, ...more }, random);
  }
}

const CREATE = { Create: indexDefinition(LATER_INDEX, ['n'], 'KEYS_ONLY') };

interface TableDescription {
  readonly Table: { readonly GlobalSecondaryIndexes?: readonly { readonly IndexName: string }[] };
}
