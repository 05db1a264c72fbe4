import { wait } from '../../base/ports/index.ts';
import {
  type ClusterMap,
  changesIndexes,
  recordWith,
  type Stream,
  type Table,
  visibleStatus,
} from '../../state/controller/index.ts';
import type { ClusterClient } from './cluster-client.ts';

/** The maximum time that a request waits for its change. A slower change continues after the response, as in DynamoDB. */
const WAIT_MS_MAX = 3_000;
const POLL_MS = 2;
/** The poll interval grows with the elapsed time, and adds at most this fraction to it. */
const POLL_SHARE = 1 / 8;

/** Waits until this node's map shows a change as done. Every node is sent each new map, so that the controller need not be asked. */
export async function mapSettled(
  { cluster, clock }: ClusterClient,
  isDone: (map: ClusterMap) => boolean,
): Promise<void> {
  const began = clock.monotonic();
  for (let ms = 0; ms < WAIT_MS_MAX && !cluster.isStopped; ms = clock.monotonic() - began) {
    if (isDone(cluster.map)) return;
    await wait(clock, Math.max(POLL_MS, POLL_SHARE * ms));
  }
}

/** See `Catalogue.settled`. */
export function tableSettled(changed: Table, client: ClusterClient): Promise<void> {
  const isDeleted = visibleStatus(changed) === 'DELETING';
  const isChanging = ({ table: id, status }: Stream) =>
    id === changed.id && (status === 'ENABLING' || status === 'DISABLING');
  return mapSettled(client, ({ tables, streams }) => {
    const table = recordWith(tables, changed.id);
    const isActive = table?.status === 'ACTIVE' && !changesIndexes(table.spec);
    const waits = table?.latestStream && streams?.some(isChanging);
    return isDeleted ? !table : isActive && !waits;
  });
}
