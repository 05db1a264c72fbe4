import { recordWith, type SegmentRecord, type Stream, type Table } from '../controller/index.ts';
import { type GroupReply, type GroupRequest, readRecords, type SegmentId } from '../store/index.ts';
import { ReplicaRead } from './replica-read.ts';
import { AGAIN, AT_ONCE, type RetriedRequest } from './retried-request.ts';
import { judgeRefusal, type RouterMemory, UNAVAILABLE } from './shard-request.ts';
import type { Failure, OnBackoff, RecordPage, SegmentBounds, Streams } from './types.ts';

/** The fields that all requests for a segment have. */
interface OfSegment {
  readonly group: number;
  readonly segment: SegmentId;
  readonly consistent: boolean;
  readonly afterLocksOf: number;
}

/** Reads the streams of the map, and their records from the groups that have written them. */
export class StreamReader implements Streams {
  readonly #memory: RouterMemory;

  constructor(memory: RouterMemory) {
    this.#memory = memory;
  }

  now(): number {
    const { cluster, clock } = this.#memory.client;
    return cluster.clusterClock?.now() ?? Math.floor(clock.wall());
  }

  known(): readonly Stream[] {
    return this.#memory.client.cluster.map.streams ?? [];
  }

  async newest(): Promise<readonly Stream[] | Failure> {
    const map = await this.#memory.client.refreshMap();
    return map ? (map.streams ?? []) : UNAVAILABLE;
  }

  tableOf({ table }: Stream): Table | undefined {
    return recordWith(this.#memory.client.cluster.map.tables, table);
  }

  async bounds(
    stream: Stream,
    segment: SegmentRecord,
    time: number,
  ): Promise<SegmentBounds | Failure> {
    if (segment.group === 0) return { kind: 'position', trimmed: 0, last: 0, before: 0 };
    return this.#ask(
      stream,
      segment,
      true,
      (of) => ({ kind: 'position', ...of, time }),
      'position',
    );
  }

  async records(
    stream: Stream,
    segment: SegmentRecord,
    { after, limit }: { readonly after: number | undefined; readonly limit: number },
    onBackoff?: OnBackoff,
  ): Promise<RecordPage | Failure> {
    if (segment.group === 0) return { kind: 'records', trimmed: 0, last: 0, records: [] };
    // The group has committed the last record before the map closes the segment, but a replica may not have applied it (Y3).
    const isClosed = segment.state === 'closed';
    const request = (of: OfSegment) => ({ kind: 'records', ...of, after, limit }) as const;
    const reply = await this.#ask(stream, segment, isClosed, request, 'records', onBackoff);
    return reply.kind === 'records' ? { ...reply, records: readRecords(reply.records) } : reply;
  }

  #ask<Kind extends 'position' | 'records'>(
    { id: stream, table }: Stream,
    { shard, epoch, group, state }: SegmentRecord,
    isConsistent: boolean,
    requestOf: (of: OfSegment) => GroupRequest,
    kind: Kind,
    onBackoff?: OnBackoff,
  ): Promise<(GroupReply & { kind: Kind }) | Failure> {
    type Answer = (GroupReply & { kind: Kind }) | Failure;
    const { client } = this.#memory;
    const read = new ReplicaRead(this.#memory, isConsistent);
    // A transaction may be acknowledged before it has changed its items (Y6).
    let mayHaveLocks = state !== 'closed';
    const request: RetriedRequest<GroupReply, Answer> = {
      send: (attempts) => {
        read.turnTo({ group, movingTo: 0 }, undefined, attempts);
        const { consistent } = read;
        const afterLocksOf = consistent && mayHaveLocks ? table : 0;
        const segment = { stream, shard, epoch };
        return client.sendTo(
          read.replica,
          requestOf({ group, segment, consistent, afterLocksOf }),
          attempts,
        );
      },
      judge: (reply, attempts) => {
        read.hear(reply, attempts);
        if (reply.kind === kind) return { kind: 'answer', answer: reply as Answer };
        if (reply.kind !== 'wrong-shard') return judgeRefusal(client, reply);
        // The shard has left with its locks. Its records have stayed.
        const verdict = mayHaveLocks ? AT_ONCE : AGAIN;
        mayHaveLocks = false;
        return verdict;
      },
      shed: () => client.refusals.because('no-leader'),
    };
    return client.run<GroupReply, Answer>(request, UNAVAILABLE, undefined, onBackoff);
  }
}
