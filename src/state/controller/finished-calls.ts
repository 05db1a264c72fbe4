import { ByteWriter, utf8, utf8Text } from '../../base/bytes/index.ts';
import type { Reader, Write } from '../../storage/engine/index.ts';
import { CALL_SUPERSEDED, type Change, DONE, refused } from './change.ts';
import type { ControllerCommand, TableCall } from './command.ts';
import { recordWith } from './records.ts';
import type { ClusterMap } from './types.ts';

const SPACE = 0x09;

/** Calls are evicted by count rather than by age, so that eviction does not depend on a clock. */
export const FINISHED_CALLS_MAX = 10_000;
/** Groups keep the responses of writes as long. A wrong clock only decides between an error and a success without effect. */
export const AWAITED_MS = 150_000;

interface FinishedCall {
  /** The sequence number of the record, which is also its key. */
  readonly sequence: number;
  readonly token: string;
  /** The last attempt that is superseded. Undefined if all are. */
  readonly upTo?: number | undefined;
  /** The time of day of the retry's response. */
  readonly time?: number | undefined;
}

/** The newest calls on tables for which a retry has got its response. No other attempt of such a call changes the map (S8). */
export class FinishedCalls {
  /** Oldest first. */
  readonly #byToken = new Map<string, FinishedCall>();
  #next = 0;

  restore(state: Reader): void {
    this.#byToken.clear();
    this.#next = 0;
    const cursor = state.range({ from: Uint8Array.of(SPACE), to: Uint8Array.of(SPACE + 1) });
    for (let pair = cursor.next(); pair; pair = cursor.next()) {
      const finished = JSON.parse(utf8Text(pair.value)) as FinishedCall;
      this.#byToken.set(finished.token, finished);
      this.#next = finished.sequence + 1;
    }
    cursor.close();
  }

  supersedes({ token, attempt }: TableCall): boolean {
    const finished = this.#byToken.get(token);
    return finished !== undefined && attempt <= (finished.upTo ?? attempt);
  }

  /**
   * The result of a superseded command that would have made the change. Its client still waits if the response to the retry was lost. For a short
   * time, it therefore succeeds without effect if the table has the settings that it asks for.
   */
  insteadOf(change: Change, command: ControllerCommand, map: ClusterMap): Change {
    const { token = '', time } = command.call ?? {};
    const finishedAt = this.#byToken.get(token)?.time;
    const isRecent =
      time !== undefined && finishedAt !== undefined && time - finishedAt < AWAITED_MS;
    return isRecent && isInEffect(map, command, change) ? DONE : refused(CALL_SUPERSEDED);
  }

  add(token: string, upTo: number | undefined, time?: number): Write[] {
    if (this.supersedes({ token, attempt: upTo ?? Number.POSITIVE_INFINITY })) return [];
    const sequence = this.#byToken.get(token)?.sequence ?? this.#next++;
    const finished = { sequence, token, upTo, time };
    this.#byToken.set(token, finished);
    const written = { key: keyOf(finished), value: utf8(JSON.stringify(finished)) };
    const [oldest] = this.#byToken.values();
    if (!oldest || this.#byToken.size <= FINISHED_CALLS_MAX) return [written];
    this.#byToken.delete(oldest.token);
    return [written, { key: keyOf(oldest), value: undefined }];
  }
}

function isInEffect(map: ClusterMap, command: ControllerCommand, { tables = [] }: Change): boolean {
  switch (command.kind) {
    case 'set-insights':
      return recordWith(map.tables, command.table)?.insights?.mode === command.insights?.mode;
    case 'alter-table':
    case 'tag-table':
    case 'set-recovery':
      return tables.every(({ id, next }) => isEqual(next, recordWith(map.tables, id)));
    default:
      return false;
  }
}

/** Ignores the order of members and undefined ones, in which a replica that has read its map from the disk differs from the others. */
function isEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || !a || !b) return false;
  return Object.keys({ ...a, ...b }).every((name) =>
    isEqual(Reflect.get(a, name), Reflect.get(b, name)),
  );
}

function keyOf({ sequence }: FinishedCall): Uint8Array {
  return new ByteWriter(9).u8(SPACE).u64(sequence).take();
}
