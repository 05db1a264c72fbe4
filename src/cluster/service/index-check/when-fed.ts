import { supports } from '../../../base/levels/index.ts';
import { type Clock, wait } from '../../../base/ports/index.ts';
import { storagePlace } from '../../../state/item/index.ts';
import type { Node } from '../../node/index.ts';
import { type ClusterClient, type SeenItem, whenDelivered } from '../../router/index.ts';

const WAIT_MS = 5_000;
const FIRST_PAUSE_MS = 20;
const PAUSE_MS_MAX = 4_000;
/** The maximum factor by which a leader's clock may run slower than this node's. */
const DRIFT = 2;

/**
 * Resolves with true when the global indexes have applied all changes that the groups had when these items were read, whose storage
 * keys are `keys`. Resolves with false after some seconds.
 */
export async function whenFed(
  node: Pick<Node, 'status'>,
  client: ClusterClient,
  keys: readonly Uint8Array[],
  items: readonly SeenItem[],
): Promise<boolean> {
  const { routing, time, clock } = client;
  if (!supports(routing.map.level, 'index-waits')) return whenLagIsShorter(node, clock, items);
  const places = keys.map((key) => storagePlace(key));
  const tables = new Map(places.map(({ table, hash }) => [routing.route(table, hash), table]));
  const deadline = time.now() + WAIT_MS;
  const asked = Array.from(tables, async ([route, table]) =>
    route ? whenDelivered(client, table, route, false, deadline) : false,
  );
  return !(await Promise.all(asked)).includes(false);
}

/** Below level 4 a group cannot be asked to wait. Its status shows that the changes are gone when the oldest one that waits is younger. */
async function whenLagIsShorter(
  node: Pick<Node, 'status'>,
  clock: Clock,
  items: readonly SeenItem[],
): Promise<boolean> {
  const groups = async () =>
    new Map((await node.status({ limit: 0 })).groups.map((group) => [group.id, group]));
  const first = await groups();
  const since = clock.monotonic();
  for (let pauseMs = FIRST_PAUSE_MS; pauseMs < PAUSE_MS_MAX; pauseMs *= 2) {
    await wait(clock, pauseMs);
    const ageMs = clock.monotonic() - since;
    const present = await groups();
    const isFed = ({ group, answer }: SeenItem) => {
      const [before, now] = [first.get(group), present.get(group)];
      if (!before || !now || before.indexLagMs === null || now.indexLagMs === null) return false;
      // A replica that was opened meanwhile treats all its changes as new, and a deposed leader lacks some.
      return (
        now.term === before.term && now.applied >= answer.index && DRIFT * now.indexLagMs < ageMs
      );
    };
    if (items.every(isFed)) return true;
  }
  return false;
}
