import { afterKey, equalBytes } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import {
  type Cursor,
  DelegatingCursor,
  LentRecord,
  type Range,
  type Reader,
  SLICE_DELETED_MAX,
  type StateRange,
} from '../../storage/engine/index.ts';

/** The ranges that a command will read one after the other, until it has found this many keys. */
export interface PlannedReads {
  readonly ranges: readonly Range[];
  readonly keys: number;
}

interface SearchedRange {
  readonly range: Range;
  readonly found: Uint8Array[];
  /** The range is not searched from this key on. Undefined: all of it is. */
  rest: Uint8Array | undefined;
}

const NO_VALUE = new Uint8Array(0);

/**
 * Finds the keys that a command will read, in slices, before it is applied (E9). Between them may be any number of deleted keys. The command
 * cannot pause at these, because each replica has flushed other ones.
 *
 * As a reader, it returns exactly what the state does, whatever is asked. The ranges must not change meanwhile.
 */
export class ReadAhead implements Reader {
  readonly #state: Reader;
  readonly #searched: readonly SearchedRange[];
  #missing: number;

  constructor({ ranges, keys }: PlannedReads, state: Reader) {
    this.#state = state;
    this.#searched = ranges.map((range) => ({ range, found: [], rest: range.from }));
    this.#missing = keys;
  }

  /** Reads one slice. Returns false if nothing was left to read. */
  step(): boolean {
    const next = this.#searched.find(({ rest }) => rest);
    if (!next?.rest || this.#missing === 0) return false;
    const rest = { from: next.rest, to: next.range.to };
    const cursor = this.#state.range({ ...rest, keysOnly: true, deletedMax: SLICE_DELETED_MAX });
    for (; this.#missing > 0; this.#missing--) {
      const pair = cursor.next();
      const last = pair?.key ?? cursor.pausedAt;
      next.rest = last && afterKey(last);
      if (!pair) break;
      next.found.push(pair.key);
    }
    cursor.close();
    return true;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#state.get(key);
  }

  range(asked: StateRange): Cursor {
    const searched = this.#searched.find(
      ({ range }) => equalBytes(range.from, asked.from) && equalBytes(range.to, asked.to),
    );
    if (!searched || asked.reverse || asked.deletedMax) return this.#state.range(asked);
    const { found, rest } = searched;
    let at = 0;
    let beyond: Cursor | undefined;
    const record = new LentRecord();
    const lend = () => {
      const key = found[at++];
      if (!key) {
        beyond ??= rest && this.#state.range({ ...asked, from: rest });
        return beyond?.lend();
      }
      const value = asked.keysOnly ? NO_VALUE : this.get(key);
      if (!value) throw new InvariantError('a key that was read ahead is gone');
      return record.own(key, value);
    };
    return new DelegatingCursor(lend, () => beyond?.close());
  }
}
