import { equalBytes } from '../../../base/bytes/index.ts';
import { hashBound } from '../../../state/item/index.ts';
import { type GroupReply, type SearchRequest, scannedBytes } from '../../../state/store/index.ts';
import type { DataReplica } from '../hosting/replicas.ts';

/** A node scans this many bytes of codes in about a second. */
const SCANNED_BYTES_MAX = 4 * 1024 ** 3;
/** The minimum cost of a search, which accounts for its fixed overhead. */
const SCANNED_BYTES_MIN = 1024 ** 2;
const PLACE_BYTES = hashBound(0, { high: 0, low: 0 }).length;

/**
 * Admits searches by the bytes that they scan (Q1). Searches share the processor, so that without a limit all of them would miss their
 * deadlines in an overload.
 */
export class SearchGate {
  readonly #bytesMax: number;
  #bytes = 0;

  /** The limit always admits one search of an index that fits into the cache. */
  constructor(cacheBytes: number) {
    this.#bytesMax = Math.max(SCANNED_BYTES_MAX, 2 * cacheBytes);
  }

  /** Returns the function that must get the search's reply. Undefined: the search has been refused. */
  admit(
    { machine, replica }: DataReplica,
    request: SearchRequest,
    reply: (reply: GroupReply) => void,
  ): ((reply: GroupReply) => void) | undefined {
    if (this.#bytes >= this.#bytesMax) {
      reply({ kind: 'overloaded', reason: 'searches' });
      return undefined;
    }
    const { from, to } = request.operation;
    const isOnePartition = equalBytes(from.subarray(0, PLACE_BYTES), to.subarray(0, PLACE_BYTES));
    const scanned = machine.query(scannedBytes(request, isOnePartition), replica.state);
    const bytes = Math.max(SCANNED_BYTES_MIN, scanned);
    this.#bytes += bytes;
    return (outcome) => {
      this.#bytes -= bytes;
      reply(outcome);
    };
  }
}
