import type { Client } from '../clients/client.ts';
import { attributeDefinitions, indexDefinition, keySchema } from '../definitions.ts';
import type { SimRandom } from '../random.ts';
import { Caller, INDEX, type Sender, TABLE, type Workload } from './caller.ts';
import { bank, guest, InvariantWorkload, rota } from './invariants.ts';
import { Lists } from './lists.ts';

export interface TransactionOptions {
  /** The number of lists in use, and of accounts. */
  readonly items: number;
  /** Decides the keys of the other items, and so whether they share a group. */
  readonly seed: number;
  readonly hasGlobalIndex: boolean;
}

const TYPES = { pk: 'S', sk: 'N' } as const;
const READS_MAX = 20;

/** All workloads with transactions, on a table of their own. Any number of clients may operate at once. */
export class TransactionClients implements Client {
  readonly lists: Lists;
  readonly bank: InvariantWorkload;
  readonly #caller: Caller;
  readonly #invariants: readonly Workload[];
  readonly #hasGlobalIndex: boolean;
  #hasTable = false;
  #creation: Promise<boolean> | undefined;
  #passing = 0;

  constructor(sender: Sender, { items, seed, hasGlobalIndex }: TransactionOptions) {
    const caller = new Caller(sender);
    this.#caller = caller;
    this.#hasGlobalIndex = hasGlobalIndex;
    this.lists = new Lists(caller, items);
    this.bank = new InvariantWorkload(caller, bank(items));
    const others = [rota(`rota ${seed}`), guest(`guest ${seed}`)];
    this.#invariants = [this.bank, ...others.map((one) => new InvariantWorkload(caller, one))];
  }

  async operate(random: SimRandom): Promise<void> {
    if (!this.#hasTable) await this.#createTable(random);
    else await (random.once(4) ? random.pick(this.#invariants) : this.lists).operate(random);
  }

  /** Creates a table that transactions write to besides their lists, or deletes it while they do (T9). */
  readonly tables: Client = {
    operate: async (random) => {
      const TableName = `passing-${this.#passing}`;
      if (this.lists.passingTable === undefined) {
        if (await this.#create({ TableName }, random)) this.lists.passingTable = TableName;
        return;
      }
      await this.#caller.send('DeleteTable', { TableName }, random);
      this.lists.passingTable = undefined;
      this.#passing++;
    },
  };

  async readAtRest(random: SimRandom): Promise<void> {
    for (const workload of this.#hasTable ? [this.lists, ...this.#invariants] : []) {
      // A request may have gone to a node that is just starting.
      for (let tries = 1; !(await workload.readAll(random)); tries++) {
        if (tries === READS_MAX) throw new Error('[T3] items cannot be read at rest');
      }
    }
  }

  faults(): string[] {
    return [this.lists, ...this.#invariants].flatMap((workload) => workload.faults());
  }

  async #createTable(random: SimRandom): Promise<void> {
    const table = {
      TableName: TABLE,
      AttributeDefinitions: attributeDefinitions({ ...TYPES, n: 'N' }),
      LocalSecondaryIndexes: [indexDefinition(INDEX, ['pk', 'n'])],
      ...(this.#hasGlobalIndex && { GlobalSecondaryIndexes: [indexDefinition('all-by-n', ['n'])] }),
    };
    this.#creation ??= this.#create(table, random);
    this.#hasTable = await this.#creation;
    this.#creation = undefined;
  }

  /** Resolves with true if the table is active by now. */
  async #create(table: { readonly TableName: string }, random: SimRandom): Promise<boolean> {
    const { TableName } = table;
    const found = await this.#caller.read<{ Table: { TableStatus: string } }>(
      'DescribeTable',
      { TableName },
      random,
    );
    if (found) return found.Table.TableStatus === 'ACTIVE';
    const usual = {
      AttributeDefinitions: attributeDefinitions(TYPES),
      KeySchema: keySchema(['pk', 'sk']),
      BillingMode: 'PAY_PER_REQUEST',
    };
    await this.#caller.send('CreateTable', { ...usual, ...table }, random);
    return false;
  }
}
