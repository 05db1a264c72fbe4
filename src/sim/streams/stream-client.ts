import { ROLLOVER_TAG } from '../../state/controller/index.ts';
import type { Client } from '../clients/client.ts';
import { isAnswered, parsed, type Requests, requestOf } from '../clients/requests.ts';
import type { SimRandom } from '../random.ts';
import { type Ask, type Image, StreamFollower } from './follower.ts';
import { RebuiltTable } from './rebuilt-table.ts';

export const BOTH_IMAGES = 'NEW_AND_OLD_IMAGES';

/** The tables of the other clients that have small items. */
const FOLLOWED = /^(simulated|transacted|expiring|passing-\d+)$/;
const ROUNDS_MAX = 2_000;
/** A request that was abandoned may still take effect at rest, between the scan and the last records. */
const COMPARISONS_MAX = 3;

interface FollowedStream {
  readonly table: string;
  readonly keyNames: readonly string[];
  readonly follower: StreamFollower;
  readonly rebuilt: RebuiltTable;
}

interface TableDescription {
  readonly Table: {
    readonly TableArn: string;
    readonly KeySchema: readonly { readonly AttributeName: string }[];
    readonly StreamSpecification?: object;
    readonly LatestStreamArn?: string;
  };
}

export interface StreamOptions {
  /** Whether streams are disabled now and then, and enabled again. */
  readonly switches: boolean;
  /** Whether tables get the tag that makes their shards roll over, and lose it now and then. */
  readonly tags: boolean;
  /** Whether any group has deleted records early. */
  readonly hasTrimmed: () => boolean;
}

/**
 * A client that enables streams on the tables of the other clients, and rebuilds each table from its stream (Y1 to Y4). A reader must get
 * every record or an error (Y5, Y6).
 */
export class StreamClient implements Client {
  readonly #requests: Pick<Requests, 'send'>;
  readonly #options: StreamOptions;
  readonly #followed = new Map<string, FollowedStream>();
  readonly #wrong: string[] = [];
  #compared = 0;
  #readLate = 0;
  #trimmedChildren = 0;

  constructor(requests: Pick<Requests, 'send'>, options: StreamOptions) {
    this.#requests = requests;
    this.#options = options;
  }

  /** Event counts for the world's report. */
  get counts(): ReadonlyMap<string, number> {
    const all = [...this.#followed.values()];
    const sum = (of: (one: FollowedStream) => number) =>
      all.reduce((total, one) => total + of(one), 0);
    const children = ({ follower }: FollowedStream) =>
      follower.shards.filter((shard) => shard.ParentShardId);
    return new Map([
      ['streams: records were checked', sum(({ rebuilt }) => rebuilt.records)],
      ['streams: a shard had a parent', sum((one) => children(one).length)],
      [
        'streams: a disabled one was read to its end',
        sum(({ follower }) => Number(follower.isDone)),
      ],
      ['streams: a reader was overtaken', sum(({ follower }) => Number(follower.hasGaps))],
      ['streams: an empty page was checked', sum(({ follower }) => follower.emptyPagesChecked)],
      ['streams: a trimmed one was read from its horizon', this.#readLate],
      ['streams: the ancestors of a trimmed shard were checked', this.#trimmedChildren],
      ['streams: a rebuilt table was compared', this.#compared],
    ]);
  }

  async operate(random: SimRandom): Promise<void> {
    const ask = this.#askWith(random);
    const tables = this.#followed.size === 0 || random.once(3) ? await this.#tables(ask) : [];
    await Promise.all(tables.map((table) => this.#manage(table, ask, random)));
    const open = [...this.#followed.values()].filter(({ follower }) => !follower.isDone);
    await Promise.all(
      open.map(async (followed) => {
        const { follower, rebuilt } = followed;
        if (random.once(5)) follower.forgetIterators();
        follower.checksEmptyPages = random.once(2);
        await follower.round(ask, random.pick([2, 30, 1_000, 1_000]));
        await this.#checkSomeChild(follower, ask, random);
        if (follower.status === 'ENABLED' && (rebuilt.scans === 0 || random.once(10)))
          await this.#scan(followed, ask);
      }),
    );
  }

  async #checkSomeChild(follower: StreamFollower, ask: Ask, random: SimRandom): Promise<void> {
    const { hasTrimmed } = this.#options;
    const children = follower.shards.filter(({ ParentShardId }) => ParentShardId);
    if (children.length === 0 || !hasTrimmed()) return;
    if (await follower.checkAncestors(random.pick(children), ask)) this.#trimmedChildren++;
  }

  /** Ends the rollovers, so that the world can come to rest. */
  async untag(random: SimRandom): Promise<void> {
    if (!this.#options.tags) return;
    const ask = this.#askWith(random);
    for (const name of await this.#tables(ask)) {
      const table = await this.#follow(name, ask);
      if (table) await setTag(table, false, ask);
    }
  }

  /** Reads all streams to their ends, and compares them with their tables. */
  async readAtRest(random: SimRandom): Promise<void> {
    const ask = this.#askWith(random);
    for (const table of await this.#tables(ask)) await this.#follow(table, ask);
    for (const followed of this.#followed.values()) {
      const { follower, rebuilt } = followed;
      let differences: string[] = [];
      for (let comparison = 1; comparison <= COMPARISONS_MAX; comparison++) {
        const items = await this.#scan(followed, ask);
        await readAll(follower, ask);
        differences = rebuilt.differences(items);
        if (items && comparison === 1 && !follower.hasGaps) this.#compared++;
        if (differences.length === 0) break;
      }
      if (follower.status === 'DISABLED' && !follower.isDone)
        this.#wrong.push(`[Y4] ${follower.arn} has no end`);
      if (!follower.hasGaps) this.#wrong.push(...differences.slice(0, 3));
      if (this.#options.hasTrimmed())
        this.#wrong.push(...(await this.#gapsFromHorizon(followed, ask)));
    }
  }

  /**
   * A reader that comes late and begins each shard at TRIM_HORIZON gets no error. The changes that it gets of an item must still follow one
   * another. It reads again after a gap, since a late write may have had a shard trimmed just before the reader came to it.
   */
  async #gapsFromHorizon(
    { follower: { arn }, keyNames }: FollowedStream,
    ask: Ask,
  ): Promise<string[]> {
    this.#readLate++;
    for (let attempt = 1; ; attempt++) {
      const rebuilt = new RebuiltTable(keyNames);
      const follower = new StreamFollower(arn, (record) => rebuilt.take(record), true);
      await readAll(follower, ask);
      const [gap] = rebuilt.faults;
      if (gap === undefined || follower.hasGaps) return [];
      if (attempt === COMPARISONS_MAX)
        return [`[Y5] a reader from TRIM_HORIZON was not told of a gap: ${gap}`];
    }
  }

  faults(): string[] {
    const found = [...this.#followed.values()].flatMap(({ follower, rebuilt }) => {
      if (!follower.hasGaps) return rebuilt.faults.slice(0, 3);
      return this.#options.hasTrimmed()
        ? []
        : `[Y5] ${follower.arn} has lost records without a warning`;
    });
    return [...found, ...this.#wrong];
  }

  async #tables(ask: Ask): Promise<string[]> {
    const listed = await ask('ListTables', {});
    const { TableNames = [] } = (listed ?? {}) as { TableNames?: string[] };
    return TableNames.filter((name) => FOLLOWED.test(name));
  }

  /** Enables the stream of a table, or perhaps disables it. A request that is refused is repeated some other time. */
  async #manage(TableName: string, ask: Ask, random: SimRandom): Promise<void> {
    const update = (StreamSpecification: object) =>
      ask('UpdateTable', { TableName, StreamSpecification });
    const table = await this.#follow(TableName, ask);
    if (table && this.#options.tags) await setTag(table, !random.once(5), ask);
    if (table && !table.StreamSpecification) {
      await update({ StreamEnabled: true, StreamViewType: BOTH_IMAGES });
      await this.#follow(TableName, ask);
    } else if (table && this.#options.switches && random.once(3))
      await update({ StreamEnabled: false });
  }

  /** Describes a table, and follows its newest stream from now on. */
  async #follow(TableName: string, ask: Ask): Promise<TableDescription['Table'] | undefined> {
    const { Table: table } = ((await ask('DescribeTable', { TableName })) ??
      {}) as Partial<TableDescription>;
    const arn = table?.LatestStreamArn;
    if (table && arn !== undefined && !this.#followed.has(arn)) {
      const keyNames = table.KeySchema.map(({ AttributeName }) => AttributeName);
      const rebuilt = new RebuiltTable(keyNames);
      const follower = new StreamFollower(arn, (record) => rebuilt.take(record));
      this.#followed.set(arn, { table: TableName, keyNames, follower, rebuilt });
    }
    return table;
  }

  /** Resolves with the items of the table, if the stream was ENABLED during the whole scan. */
  async #scan(
    { table, follower, rebuilt }: FollowedStream,
    ask: Ask,
  ): Promise<Image[] | undefined> {
    const isEnabled = async () => {
      const found = await ask('DescribeStream', { StreamArn: follower.arn, Limit: 1 });
      const { StreamDescription } = (found ?? {}) as {
        StreamDescription?: { StreamStatus: string };
      };
      return StreamDescription?.StreamStatus === 'ENABLED';
    };
    if (!(await isEnabled())) return undefined;
    const items: Image[] = [];
    let ExclusiveStartKey: Image | undefined;
    do {
      const found = await ask('Scan', {
        TableName: table,
        ConsistentRead: true,
        ExclusiveStartKey,
      });
      if (typeof found !== 'object') return undefined;
      const page = found as { Items: Image[]; LastEvaluatedKey?: Image };
      items.push(...page.Items);
      ExclusiveStartKey = page.LastEvaluatedKey;
    } while (ExclusiveStartKey);
    if (!(await isEnabled())) return undefined;
    rebuilt.addScan(items);
    return items;
  }

  #askWith(random: SimRandom): Ask {
    return async (operation, parameters) => {
      const ending = await this.#requests.send(requestOf(operation, parameters), random);
      if (!isAnswered(ending)) return undefined;
      // The responses to changes of tags have no body.
      return ending.error ?? (operation.endsWith('agResource') ? {} : parsed<object>(ending));
    };
  }
}

function setTag({ TableArn: ResourceArn }: TableDescription['Table'], isSet: boolean, ask: Ask) {
  return isSet
    ? ask('TagResource', { ResourceArn, Tags: [{ Key: ROLLOVER_TAG, Value: '' }] })
    : ask('UntagResource', { ResourceArn, TagKeys: [ROLLOVER_TAG] });
}

async function readAll(follower: StreamFollower, ask: Ask): Promise<void> {
  for (let rounds = 1; !(await follower.round(ask)); rounds++)
    if (rounds === ROUNDS_MAX) throw new Error(`[Y4] ${follower.arn} cannot be read at rest`);
}
