import type { Api } from '../../api/admission/index.ts';
import { operationOf } from '../../api/dynamodb/index.ts';
import { copyBytes } from '../../base/bytes/index.ts';
import { wait } from '../../base/ports/index.ts';
import { nodeClock } from '../../platform/system/index.ts';

/** A node's time may step back by a millisecond whenever it reads the clocks, before and after a write. */
const MARGIN_MS = 2;
/** The clock of a node that has stopped is not waited for any longer than this. */
const WAIT_MS_MAX = 250;

interface RegionTimes {
  readonly clocks: Map<string, () => number>;
  /** No write that the region has acknowledged has a later time. */
  writtenAt: number;
}

/**
 * Lets the later of two writes in different regions of one process win. Timestamps have whole milliseconds, and each node has its own estimate
 * of the time. A write therefore waits until the clocks of its region have passed the last write of the others.
 */
export class WriteOrder {
  readonly #regions = new Map<string, RegionTimes>();

  wrap(region: string, api: Api, node: string, now: () => number): Api {
    const own = this.#regions.getOrInsertComputed(region, () => ({
      clocks: new Map(),
      writtenAt: 0,
    }));
    own.clocks.set(node, now);
    return (request) =>
      operationOf(request.target).mayChange ? this.#write(own, api, request) : api(request);
  }

  async #write(own: RegionTimes, api: Api, request: Parameters<Api>[0]): ReturnType<Api> {
    const times = () => Array.from(own.clocks.values(), (now) => now());
    const others = [...this.#regions.values()].filter((one) => one !== own);
    const after = Math.max(...others.map(({ writtenAt }) => writtenAt)) + MARGIN_MS;
    const until = nodeClock.monotonic() + WAIT_MS_MAX;
    let kept = request;
    while (Math.min(...times()) <= after && nodeClock.monotonic() < until) {
      if (kept === request) kept = { ...request, body: copyBytes(request.body) };
      await wait(nodeClock, 1);
    }
    const response = await api(kept);
    own.writtenAt = Math.max(...times());
    return response;
  }
}
