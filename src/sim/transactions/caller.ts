import { utf8Text } from '../../base/bytes/index.ts';
import type { AnsweredBy } from '../check/own-writes.ts';
import type { ListTransaction } from '../check/serializability.ts';
import {
  assertDone,
  type Ending,
  isAnswered,
  parsed,
  type Request,
  type Requests,
  requestOf,
} from '../clients/requests.ts';
import type { SimRandom } from '../random.ts';

/** The way to a cluster, simulated or real. */
export type Sender = Pick<Requests, 'send'>;

export const TABLE = 'transacted';
/** A local index by the number `n`. */
export const INDEX = 'by-n';

export interface Item {
  readonly sk: { readonly N: string };
  readonly n?: { readonly N: string };
  readonly l?: { readonly L: readonly { readonly N: string }[] };
}

export interface Written {
  readonly outcome: ListTransaction['outcome'];
  /** The process that has acknowledged it. */
  readonly by?: AnsweredBy;
}

export const N = (value: number) => ({ N: String(value) });

/** The table and the key of an item. Two numbers in a row share a partition. */
export function addressOf(kind: string, number: number) {
  return { TableName: TABLE, Key: { pk: { S: `${kind} ${number >> 1}` }, sk: N(number) } };
}

export type Address = ReturnType<typeof addressOf>;

/** One kind of transactions, with the checks of what they see. */
export interface Workload {
  operate(random: SimRandom): Promise<void>;
  /** Reads everything when the world has converged. Resolves with false if that was not possible. */
  readAll(random: SimRandom): Promise<boolean>;
  /** The faults that were found, in words. */
  faults(): readonly string[];
}

const CANCELLED = /^Transaction(Canceled|Conflict)Exception$/;
/** An earlier attempt of the same request may have had its effect before these errors. */
const UNDECIDED = /InProgress|ResourceNotFound/;

/** Sends the requests of the workloads. Throws for an error that none of them should get. */
export class Caller {
  readonly #sender: Sender;
  #count = 0;
  /** A request that was cancelled, and comes once more with the next transaction. */
  #late: Request | undefined;

  constructor(sender: Sender) {
    this.#sender = sender;
  }

  /** A number above all earlier ones. It also serves as the clock of the histories. */
  next(): number {
    return ++this.#count;
  }

  send(operation: string, parameters: object, random: SimRandom): Promise<Ending> {
    return this.#sender.send(requestOf(operation, parameters), random);
  }

  async write(operation: string, parameters: object, random: SimRandom): Promise<Written> {
    return writtenOf(await this.send(operation, parameters, random));
  }

  /** Now and then the request goes to two nodes at once, as from a client that gives up early (T7). */
  async transact(TransactItems: readonly object[], random: SimRandom): Promise<Written> {
    const late = this.#late;
    this.#late = undefined;
    if (late) await this.#sender.send(late, random);
    if (random.once(4)) return this.write('TransactWriteItems', { TransactItems }, random);
    const parameters = { TransactItems, ClientRequestToken: `token ${this.next()}` };
    if (!random.once(6)) return this.write('TransactWriteItems', parameters, random);
    const request = { ...requestOf('TransactWriteItems', parameters), isAnonymous: true };
    const endings = await Promise.all([1, 2].map(() => this.#sender.send(request, random)));
    const all = endings.filter((ending) => ending !== 'refused').map(writtenOf);
    const first = (outcome: Written['outcome']) => all.find((one) => one.outcome === outcome);
    if (first('cancelled')) this.#late = request;
    return first('cancelled') ?? first('committed') ?? first('unknown') ?? { outcome: 'cancelled' };
  }

  /** Resolves with undefined if there was no response. */
  async read<Body>(
    operation: string,
    parameters: object,
    random: SimRandom,
  ): Promise<(Body & { readonly by: AnsweredBy }) | undefined> {
    const ending = await this.send(operation, parameters, random);
    if (!isAnswered(ending) || writtenOf(ending).outcome !== 'committed') return undefined;
    return { ...parsed<Body>(ending), by: ending.by };
  }

  async readTogether(
    addresses: readonly Address[],
    random: SimRandom,
  ): Promise<(Item | undefined)[] | undefined> {
    const TransactItems = addresses.map((Get) => ({ Get }));
    const answer = await this.read<{ Responses: { Item?: Item }[] }>(
      'TransactGetItems',
      { TransactItems },
      random,
    );
    return answer?.Responses.map((response) => response.Item);
  }
}

function writtenOf(ending: Ending): Written {
  if (!isAnswered(ending)) return { outcome: ending === 'refused' ? 'cancelled' : 'unknown' };
  const { error, body, by } = ending;
  if (error === undefined) return { outcome: 'committed', by };
  const text = utf8Text(body);
  if (CANCELLED.test(error) && !text.includes('ValidationError')) return { outcome: 'cancelled' };
  if (!UNDECIDED.test(text)) assertDone(ending);
  return { outcome: 'unknown' };
}
