import type { Sample } from '../../../../src/base/monitor/index.ts';
import type { ClusterHistory } from '../../../../src/cluster/node/index.ts';
import { admin } from '../../api/index.ts';

const HOUR_MS = 3_600_000;
/** A request overlaps the last one by so much, so that its own duration leaves no gap. */
const OVERLAP_SECONDS = 15;

/**
 * Makes a function that fetches the samples since its last call, and returns those of the last hour: of the nodes, or of one table. A node
 * that is down keeps the samples that it had.
 */
export function historyLoader(table?: string): (signal: AbortSignal) => Promise<ClusterHistory> {
  let known: { readonly history: ClusterHistory; readonly askedAt: number } | undefined;
  return async (signal) => {
    const get = (seconds?: number) => {
      const query = new URLSearchParams({
        ...(table && { table }),
        ...(seconds && { seconds: `${seconds}` }),
      }).toString();
      return admin<ClusterHistory>('GET', `/_flotilla/history${query && `?${query}`}`, undefined, {
        signal,
      });
    };
    // Unlike `performance.now`, this clock goes on while the computer sleeps.
    const askedAt = Date.now();
    const before = known?.history;
    const seconds = known && Math.ceil(Math.abs(askedAt - known.askedAt) / 1000) + OVERLAP_SECONDS;
    let fresh = await get(seconds);
    const nodesBefore = new Map(before?.nodes.map((node) => [node.name, node]));
    const isBack = fresh.nodes.some(
      ({ name, state }) => state === 'up' && nodesBefore.get(name)?.state !== 'up',
    );
    // A node that was cut off has samples from that time.
    if (before && isBack) fresh = await get();
    const nodes = fresh.nodes.map((node) => ({
      ...node,
      samples: merged(nodesBefore.get(node.name)?.samples ?? [], node.samples, fresh.maxMs),
    }));
    known = { history: { ...fresh, nodes }, askedAt };
    return known.history;
  };
}

function merged(
  old: readonly Sample[],
  fresh: readonly Sample[],
  keptMs = HOUR_MS,
): readonly Sample[] {
  const [first, last] = [fresh[0], fresh.at(-1)];
  if (!first || !last) return old;
  return [...old.filter(({ time }) => time < first.time && time > last.time - keptMs), ...fresh];
}
