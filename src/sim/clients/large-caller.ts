import { utf8Text } from '../../base/bytes/index.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import type { Attributes } from './large-table.ts';
import { assertDone, isAnswered, Requests, requestOf } from './requests.ts';

/** The members of all responses that the large client reads. */
export interface Body {
  readonly Item?: Attributes;
  readonly Attributes?: Attributes;
  readonly Items?: readonly Attributes[];
  readonly Responses?: Readonly<Record<string, readonly Attributes[]>>;
  readonly UnprocessedItems?: Readonly<
    Record<string, readonly { readonly PutRequest: { readonly Item: Attributes } }[]>
  >;
  readonly Table?: { readonly TableStatus: string };
}

/** `failed` is a false condition. A request that is `refused` was throttled or cancelled, and must have no effect. */
export type Result =
  | { readonly kind: 'done' | 'failed'; readonly body: Body }
  | { readonly kind: 'refused' | 'unknown' };

/** As with the default of SDKs, a request is sent three times at most. Each attempt costs real time. */
const ATTEMPTS_MAX = 3;
const CANCELLED = /^Transaction(Canceled|Conflict)Exception$/;
/** An earlier attempt of the same request may have had its effect before these errors. */
const UNDECIDED = /InProgress/;
/** A response passes through one node, and a request through the log and the engine of three. */
const RESPONSE_WEIGHT = 1 / 4;

/** Sends the requests of the large client, and counts what they cost. Throws for an error that none of them should get. */
export class LargeCaller {
  /** An estimate of the bytes that the requests have made each replica handle. The real time of a world grows with it. */
  spentBytes = 0;
  readonly requests: Requests;

  constructor(world: World) {
    this.requests = new Requests(world);
  }

  async send(operation: string, parameters: object, random: SimRandom): Promise<Result> {
    const request = { ...requestOf(operation, parameters), attemptsMax: ATTEMPTS_MAX };
    const ending = await this.requests.send(request, random);
    if (!isAnswered(ending)) return { kind: ending };
    this.spentBytes += RESPONSE_WEIGHT * ending.body.length;
    const { error } = ending;
    const text = utf8Text(ending.body);
    if (error === undefined) return { kind: 'done', body: JSON.parse(text) as Body };
    if (error === 'ConditionalCheckFailedException') {
      return { kind: 'failed', body: JSON.parse(text) as Body };
    }
    if (CANCELLED.test(error) && !text.includes('ValidationError')) return { kind: 'refused' };
    if (!UNDECIDED.test(text)) assertDone(ending);
    return { kind: 'unknown' };
  }

  /** Creates a table unless it exists, and resolves with whether it is active. */
  async create(definition: { readonly TableName: string }, random: SimRandom): Promise<boolean> {
    const { TableName } = definition;
    const created = await this.requests.call('CreateTable', definition, random);
    if (!isAnswered(created)) return false;
    if (created.error !== 'ResourceInUseException') assertDone(created);
    const described = await this.send('DescribeTable', { TableName }, random);
    return described.kind === 'done' && described.body.Table?.TableStatus === 'ACTIVE';
  }
}
