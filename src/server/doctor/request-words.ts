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

/** The errors that a wait can cause. A request with any other one would have failed without waiting, too. */
const AFTER_WAITS = ['InternalServerError', 'TransactionConflictException'];

/** Why it was throttled or refused, or else what it has waited for longest, if that can be its trouble. */
export function causeOf(request: ClusterRequest): string {
  const {
    kind,
    outcome,
    reason,
    waits: [longest],
  } = request;
  const isByWait = longest && (kind !== 'failed' || AFTER_WAITS.includes(outcome));
  const wait = isByWait ? `${longest.cause} ${longest.ms} ms` : '';
  return reason?.split(/[.:] /)[0] ?? mistakeOf(request) ?? wait;
}

function mistakeOf({ rule, missingTable }: ClusterRequest): string | undefined {
  return missingTable === undefined ? rule : 'the table does not exist';
}

export function verdictOf(request: ClusterRequest): string {
  const { kind, outcome, reason, ms } = request;
  const mistake = mistakeOf(request);
  if (kind === 'slow') return `It succeeded after ${ms} ms.`;
  if (kind === 'failed')
    return `It failed after ${ms} ms with ${outcome}${mistake ? `: ${mistake}` : ''}.`;
  return outcome === 'success'
    ? `It ended after ${ms} ms, and some of its items were throttled: ${reason}`
    : `It was throttled after ${ms} ms with ${outcome}: ${reason}`;
}
