import { ByteReader, copyBytes } from '../../../base/bytes/index.ts';
import {
  type PageOperation,
  type PageOutcome,
  readPageOperation,
  readPageOutcome,
  writePageOperation,
  writePageOutcome,
} from '../../item/index.ts';
import { PageReader } from './page-reader.ts';
import {
  type PrefetchPlan,
  type Query,
  type QueryKind,
  WRONG_SHARD,
  withPrefetch,
} from './query.ts';

/** Reads one page of one shard. */
export interface PageQuery {
  readonly shard: number;
  readonly epoch: number;
  readonly operation: PageOperation;
  /** The page goes to another node, and the cluster has `compact-changes`. */
  readonly mayPack?: true | undefined;
}

export interface PageRequest {
  readonly kind: 'page';
  readonly group: number;
  readonly query: PageQuery;
  readonly consistent: boolean;
}

export interface PageReply {
  readonly kind: 'page';
  readonly page: PageOutcome;
}

export function pageOf(query: PageQuery): Query<PageOutcome | 'more' | 'wrong-shard'> {
  let reader: PageReader | undefined;
  const ahead: PrefetchPlan = ({ sliceItems }, state) => {
    reader ??= new PageReader(query.operation, sliceItems, query.mayPack);
    return reader.ahead(state);
  };
  return withPrefetch(ahead, ({ shards, layouts, sliceItems }, state) => {
    reader ??= new PageReader(query.operation, sliceItems, query.mayPack);
    const shard = shards.get(query.shard);
    const gone = shard?.epoch !== query.epoch || shard.state !== 'serving';
    return gone ? 'wrong-shard' : reader.step(state, layouts);
  });
}

export const readPage: QueryKind<PageRequest, PageReply> = {
  kind: 'page',
  code: 3,
  queue: 'slices',
  consistency: ({ consistent }) => (consistent ? 'linearizable' : 'eventual'),
  items: ({ query }) => query,

  begin({ query }) {
    const step = pageOf(query);
    return withPrefetch(step.ahead, (group, state) => {
      const page = step(group, state);
      if (page === 'more') return page;
      return page === 'wrong-shard' ? WRONG_SHARD : { kind: 'page', page };
    });
  },

  write(writer, { query, consistent }) {
    writer.varint(query.shard).varint(query.epoch).boolean(consistent);
    writePageOperation(writer, query.operation);
    if (query.mayPack) writer.boolean(true);
  },

  read(reader, group) {
    const shard = reader.varint();
    const epoch = reader.varint();
    const consistent = reader.boolean();
    // The operation outlives the frame that it came in.
    const rest = new ByteReader(copyBytes(reader.raw(reader.remaining)));
    const operation = readPageOperation(rest);
    const mayPack = rest.skip(1) || undefined;
    rest.end();
    return { kind: 'page', group, query: { shard, epoch, operation, mayPack }, consistent };
  },

  reply: {
    kind: 'page',
    code: 2,
    write: (writer, { page }) => writePageOutcome(writer, page),
    read(reader) {
      const page = readPageOutcome(reader);
      reader.end();
      return { kind: 'page', page };
    },
  },
};
