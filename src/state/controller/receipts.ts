import { ByteWriter, utf8, utf8Text } from '../../base/bytes/index.ts';
import type { Reader, Write } from '../../storage/engine/index.ts';
import type { Change } from './change.ts';
import type { CallReceipt, ControllerCommand, TableCall } from './command.ts';
import { AWAITED_MS } from './finished-calls.ts';
import { recordWith } from './records.ts';
import type { ClusterMap } from './types.ts';

const SPACE = 0x0a;

/**
 * Receipts are evicted by size rather than by age, since an SDK without a timeout may retry after hours. This is enough for about 5 000
 * calls on plain tables.
 */
export const RECEIPT_BYTES_MAX = 4 * 1024 * 1024;

interface StoredReceipt extends Required<Omit<TableCall, 'completes' | 'isLocal'>> {
  /** The sequence number of the record, which is also its key. */
  readonly sequence: number;
  readonly receipt: CallReceipt;
}

/** What the newest calls on tables have done, so that their other attempts get the same response and change nothing (S10). */
export class Receipts {
  /** The JSON of each `StoredReceipt`, oldest first. It takes a fraction of the memory of its objects. */
  readonly #byToken = new Map<string, string>();
  /** Counts the characters of the JSON, which is nearly all ASCII. */
  #bytes = 0;
  #next = 0;

  restore(state: Reader): void {
    this.#byToken.clear();
    [this.#bytes, this.#next] = [0, 0];
    const cursor = state.range({ from: Uint8Array.of(SPACE), to: Uint8Array.of(SPACE + 1) });
    for (let pair = cursor.next(); pair; pair = cursor.next()) this.#keep(utf8Text(pair.value));
    cursor.close();
  }

  /**
   * Returns the receipt of another attempt of the call. An attempt with the same number is a new call, since a client may send a fixed id.
   * For the same reason, one with a lower number counts as late only while its client may still wait, and never in a local cluster.
   */
  find({ token, attempt, time = 0, isLocal }: TableCall): CallReceipt | undefined {
    const value = this.#byToken.get(token);
    const kept = value === undefined ? undefined : decode(value);
    if (!kept || kept.attempt === attempt) return undefined;
    const isAwaited = !isLocal && time - kept.time < AWAITED_MS;
    return attempt > kept.attempt || isAwaited ? kept.receipt : undefined;
  }

  /** Keeps a receipt if the command completes its call. `map` has the change already. */
  add(command: ControllerCommand, change: Change, map: ClusterMap): Write[] {
    const { call } = command;
    const hasEffect = change.head || change.tables?.length || command.kind === 'check-call';
    if (!call?.completes || !hasEffect || change.outcome.kind === 'refused') return [];
    const { token, attempt, time = 0, completes } = call;
    const table = tableOf(command, change, map);
    const receipt = { note: completes.note, table: table && { ...table, shards: [] } };
    const kept = { sequence: this.#next, token, attempt, time, receipt };
    const value = JSON.stringify(kept);
    const writes = [...this.#forget(token), { key: keyOf(kept), value: utf8(value) }];
    this.#keep(value);
    for (const oldest of this.#byToken.keys()) {
      if (this.#bytes <= RECEIPT_BYTES_MAX || oldest === token) break;
      writes.push(...this.#forget(oldest));
    }
    return writes;
  }

  clear(): Write[] {
    return [...this.#byToken.keys()].flatMap((token) => this.#forget(token));
  }

  #keep(value: string): void {
    const { token, sequence } = decode(value);
    this.#byToken.set(token, value);
    this.#bytes += value.length;
    this.#next = sequence + 1;
  }

  #forget(token: string): Write[] {
    const value = this.#byToken.get(token);
    if (!value) return [];
    this.#byToken.delete(token);
    this.#bytes -= value.length;
    return [{ key: keyOf(decode(value)), value: undefined }];
  }
}

function tableOf(command: ControllerCommand, { outcome }: Change, { tables }: ClusterMap) {
  if ('table' in outcome) return outcome.table;
  const id = 'table' in command ? command.table : undefined;
  return typeof id === 'number' ? recordWith(tables, id) : undefined;
}

function decode(value: string): StoredReceipt {
  return JSON.parse(value) as StoredReceipt;
}

function keyOf({ sequence }: StoredReceipt): Uint8Array {
  return new ByteWriter(9).u8(SPACE).u64(sequence).take();
}
