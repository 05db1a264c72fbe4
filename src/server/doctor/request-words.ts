import { printable } from '../../base/bytes/index.ts';
import type { ClusterRequest, ClusterRequests, ShownKey } from '../../cluster/node/index.ts';

// The words in which `flotilla requests` and the console explain a request.

export function keyText(key: ShownKey | undefined): string {
  return Object.entries(key ?? {})
    .map(([name, value]) => printable(`${name}=${Object.values(value)}`))
    .join(', ');
}

/** Adds the values to the hot keys of the status, whose rates may also include nodes that have not listed their requests. */
export function namedHotKeys(
  keys: ClusterRequests['hotKeys'],
  named: ClusterRequests,
): ClusterRequests['hotKeys'] {
  return keys.map((hot) => ({
    ...hot,
    key: named.hotKeys.find(({ table, segment }) => table === hot.table && segment === hot.segment)
      ?.key,
  }));
}

/** Why it was throttled, or else what it has waited for longest. */
export function causeOf({ reason, waits: [longest] }: ClusterRequest): string {
  return reason?.split(/[.:] /)[0] ?? (longest ? `${longest.cause} ${longest.ms} ms` : '');
}

export function verdictOf({ kind, outcome, reason, ms }: ClusterRequest): string {
  if (kind === 'slow') return `It succeeded after ${ms} ms.`;
  if (kind === 'failed') return `It failed after ${ms} ms with ${outcome}.`;
  return outcome === 'success'
    ? `It ended after ${ms} ms, and some of its items were throttled: ${reason}`
    : `It was throttled after ${ms} ms with ${outcome}: ${reason}`;
}
