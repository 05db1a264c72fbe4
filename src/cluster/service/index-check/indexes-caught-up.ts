import { storagePlace } from '../../../state/item/index.ts';
import { type ClusterClient, whenDelivered } from '../../router/index.ts';

const WAIT_MS = 5_000;

/**
 * Resolves with true when the global indexes have applied all changes that the groups had when the items with these storage keys
 * were read. Resolves with false after some seconds.
 */
export async function whenIndexesCaughtUp(
  client: ClusterClient,
  keys: readonly Uint8Array[],
): Promise<boolean> {
  const { routing, time } = client;
  const places = keys.map((key) => storagePlace(key));
  const tables = new Map(places.map(({ table, hash }) => [routing.route(table, hash), table]));
  const deadline = time.now() + WAIT_MS;
  const asked = Array.from(tables, async ([route, table]) =>
    route ? whenDelivered(client, table, route, false, deadline) : false,
  );
  return !(await Promise.all(asked)).includes(false);
}
