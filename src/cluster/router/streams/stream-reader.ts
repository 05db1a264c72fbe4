import {
  type ClockLag,
  hasLag,
  recordWith,
  SegmentLookup,
  type SegmentRecord,
  type Stream,
  type Table,
} from '../../../state/controller/index.ts';
import { readRecords } from '../../../state/store/index.ts';
import { type RouterMemory, UNAVAILABLE } from '../shard-request.ts';
import type { Failure, RecordPage, SegmentBounds, Streams, Waiter } from '../types.ts';
import { type SegmentAnswer, type SegmentQuestion, SegmentRequest } from './segment-request.ts';

/** Reads the streams of the map, and their records from the groups that have written them. */
export class StreamReader implements Streams {
  readonly segments = new SegmentLookup(() => this.known());
  readonly #memory: RouterMemory;

  constructor(memory: RouterMemory) {
    this.#memory = memory;
  }

  now(): number {
    return this.#memory.client.timeOfDay();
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
    { time, isComplete }: { readonly time: number; readonly isComplete: boolean },
  ): Promise<SegmentBounds | Failure> {
    if (segment.group === 0) return { kind: 'position', ...unwritten(segment), before: 0 };
    const date = this.#earliestDateOf(time);
    const bounds = await this.#ask(stream, segment, {
      kind: 'position',
      isConsistent: true,
      requestOf: (of) => ({ kind: 'position', ...of, time: date }),
      claimsEnd: () => isComplete,
    });
    if (bounds.kind !== 'position') return bounds;
    // A clock that is past the time from which it went back may have been behind since, by an unknown amount.
    const mayBeMisdated = bounds.passed !== undefined && bounds.passed <= this.now();
    return mayBeMisdated ? { ...bounds, before: bounds.trimmed } : bounds;
  }

  /** The earliest date that a change of this time can have got from clocks that were behind (Y8). */
  #earliestDateOf(time: number): number {
    const { map, clusterClock } = this.#memory.client.cluster;
    const isPast = ({ at }: ClockLag) => at <= this.now();
    // A jump to a time that is still in the future was no correction, unless the cluster is about to follow it.
    const lags = (map.clockLags ?? []).filter(isPast);
    const own = clusterClock?.lag;
    if (own && (isPast(own) || !clusterClock.isSteady) && !hasLag(lags, own)) lags.push(own);
    const lagMs = lags.reduce((sum, { byMs, until }) => (time <= until ? sum + byMs : sum), 0);
    return Math.max(0, time - lagMs);
  }

  async records(
    stream: Stream,
    segment: SegmentRecord,
    { after, limit }: { readonly after: number | undefined; readonly limit: number },
    waiter?: Waiter,
  ): Promise<RecordPage | Failure> {
    if (segment.group === 0) return { kind: 'records', ...unwritten(segment), records: [] };
    const question: SegmentQuestion<'records'> = {
      kind: 'records',
      isConsistent: false,
      requestOf: (of) => ({ kind: 'records', ...of, after, limit }),
      claimsEnd: ({ records, trimmed }) => records.length === 0 && (after ?? trimmed) >= trimmed,
    };
    const reply = await this.#ask(stream, segment, question, waiter);
    return reply.kind === 'records' ? { ...reply, records: readRecords(reply.records) } : reply;
  }

  #ask<Kind extends 'position' | 'records'>(
    stream: Stream,
    segment: SegmentRecord,
    question: SegmentQuestion<Kind>,
    waiter?: Waiter,
  ): Promise<SegmentAnswer<Kind>> {
    const request = new SegmentRequest(this.#memory, this.segments, stream, segment, question);
    return this.#memory.client.run(request, UNAVAILABLE, undefined, waiter);
  }
}

/** The positions of a segment whose shard no group has had. */
function unwritten({ state }: SegmentRecord) {
  return { isClosed: state === 'closed', trimmed: 0, last: 0 };
}
