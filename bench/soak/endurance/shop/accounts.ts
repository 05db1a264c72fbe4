import { Books, BRANCH_SIZE, type Posting } from './books.ts';
import { type Contents, keyOf, numeric } from './tables.ts';
import type { Call, Context } from './workload.ts';

const TableName = 'accounts';

/** Transactions move money between accounts, and read whole branches. */
export class Accounts {
  readonly books: Books;
  writes = 0;
  readonly #context: Context;
  readonly #branches: number;

  constructor(context: Context, { count }: Contents) {
    this.#context = context;
    this.#branches = count / BRANCH_SIZE;
    this.books = new Books(count, context.violations);
  }

  transfer(): Call {
    const { client, random } = this.#context;
    const first = BRANCH_SIZE * random.below(this.#branches);
    const from = random.below(BRANCH_SIZE);
    const to = (from + 1 + random.below(BRANCH_SIZE - 1)) % BRANCH_SIZE;
    const amount = 1 + random.below(100);
    const postings: Posting[] = [
      [first + from, -amount],
      [first + to, amount],
    ];
    const TransactItems = postings.map(([id, change]) => ({
      Update: {
        TableName,
        Key: keyOf(id),
        UpdateExpression: 'ADD balance :change, revision :one',
        ExpressionAttributeValues: { ':change': numeric(change), ':one': numeric(1) },
      },
    }));
    this.writes += postings.length;
    return this.books.post(postings, () => client.transactWriteItems({ TransactItems }));
  }

  async audit(): Promise<void> {
    const { client, random } = this.#context;
    const first = BRANCH_SIZE * random.below(this.#branches);
    const { Responses = [] } = await client.transactGetItems({
      TransactItems: Array.from({ length: BRANCH_SIZE }, (_, i) => ({
        Get: { TableName, Key: keyOf(first + i) },
      })),
    });
    this.books.checkBranch(Responses.map(({ Item }) => Item));
  }
}
