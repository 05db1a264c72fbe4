import { hash32, readU32, utf8 } from '../../../base/bytes/index.ts';
import { type ClusterMap, recordWith, type TableId } from '../../../state/controller/index.ts';
import { type RequestToken, TOKEN_WINDOW_MS } from '../../../state/store/index.ts';

/** The number of tokens in one generation. Under a high load, tokens are forgotten before their time. */
const GENERATION_TOKENS = 100_000;

interface TokenUse {
  /** The second half of the token's id. */
  readonly rest: number;
  readonly caller: string | undefined;
  readonly fingerprint: number;
  readonly at: number;
  /** The table of the first item. */
  readonly table: TableId;
}

/**
 * The tokens of the transactions that this node has acknowledged lately. Groups know a token only together with its items. This notices
 * one that comes back with other items altogether (T7). Each caller has its own, or it could use up the tokens of others (Z3).
 */
export class SeenTokens {
  #newer = new Map<number, TokenUse>();
  #older = new Map<number, TokenUse>();

  add(
    { id, fingerprint }: RequestToken,
    caller: string | undefined,
    at: number,
    table: TableId,
  ): void {
    if (this.#newer.size >= GENERATION_TOKENS) {
      this.#older = this.#newer;
      this.#newer = new Map();
    }
    this.#newer.set(slotOf(id, caller), {
      rest: bits(id, 8),
      caller,
      fingerprint: bits(fingerprint, 0),
      at,
      table,
    });
  }

  isMismatch(
    { id, fingerprint }: RequestToken,
    caller: string | undefined,
    now: number,
    { tables }: Pick<ClusterMap, 'tables'>,
  ): boolean {
    const slot = slotOf(id, caller);
    const seen = this.#newer.get(slot) ?? this.#older.get(slot);
    if (seen?.rest !== bits(id, 8) || now - seen.at > TOKEN_WINDOW_MS) return false;
    // As in the groups, a token goes with its table.
    if (!recordWith(tables, seen.table)) return false;
    return seen.caller === caller && seen.fingerprint !== bits(fingerprint, 0);
  }
}

function slotOf(id: Uint8Array, caller: string | undefined): number {
  return bits(id, 0) - (caller === undefined ? 0 : hash32(utf8(caller), 0));
}

/** 53 of the 64 bits at this offset. */
function bits(bytes: Uint8Array, at: number): number {
  return (readU32(bytes, at) >>> 11) * 0x1_0000_0000 + readU32(bytes, at + 4);
}
