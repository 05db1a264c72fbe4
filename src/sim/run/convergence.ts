import type { FeatureLevel } from '../../base/levels/index.ts';
import { areAtHome, areCaughtUp } from '../check/contents.ts';
import { undivided } from '../check/divided-keys.ts';
import { undeleted } from '../check/dropped.ts';
import { unsettledExpiry } from '../check/expiry.ts';
import { unsettledIndexes } from '../check/global-indexes.ts';
import { inQuarantine, isEven, misplaced } from '../check/placement.ts';
import { unreleasedResponses } from '../check/responses.ts';
import { openTransactions } from '../check/transactions.ts';
import type { Faults } from '../faults/faults.ts';
import type { Operator } from '../faults/operator.ts';
import { dataReplicasOf } from '../invariants/inspect.ts';
import type { World } from '../world.ts';
import type { Clients } from './clients.ts';

/** The time without faults after which all operations must have ended and all replicas must have all data, in milliseconds. */
const REST_MS_MAX = 120_000;
/** The timeout for balancing the shards. The balancer takes one step every ten seconds, and merges idle shards first. */
const EVEN_MS_MAX = 900_000;
const POLL_MS = 100;
/** The timeout for the work of clients that faults have delayed, such as backups. */
const FINISH_MS_MAX = 300_000;

/**
 * Waits until a world without faults has converged. All operations must end, the operator's tasks must be completed, and every
 * replica and shard must be in its place with all data. Then the machine that has lost data is replaced, groups that left join
 * again, the shards are distributed evenly, and the world must converge again. If it does not, the function returns what is
 * missing, in words.
 */
export async function awaitConvergence(
  world: World,
  clients: Clients,
  faults: Faults,
  operator: Operator,
): Promise<string | undefined> {
  const comesToRest = async (restless: () => readonly string[], limitMs: number) => {
    const until = world.time.now + limitMs;
    for (;;) {
      const reasons = restless();
      if (reasons.length === 0) return undefined;
      if (world.time.now >= until) return `${reasons.join(', ')}: ${states(world)}`;
      await world.run(POLL_MS);
    }
  };
  const restless = () => restlessOf(world, clients, faults, operator);
  clients.requests.stop();
  // While no group takes part, a node could not be drained.
  operator.rejoin();
  operator.upgrade();
  const reason = await comesToRest(restless, REST_MS_MAX);
  if (reason !== undefined) return reason;
  operator.tidyUp(faults.toReplace);
  const again = await comesToRest(restless, REST_MS_MAX);
  if (again !== undefined) return again;
  await world.settle(clients.finish(), FINISH_MS_MAX);
  // The balancer may have begun a move meanwhile.
  if (faults.damaged !== undefined) return comesToRest(restless, REST_MS_MAX);
  return comesToRest(() => {
    if (!isAtLevel(world, world.newestLevel)) return ['the level has not risen'];
    if (isRewriting(world)) return ['items are being rewritten'];
    if (!isEven(world)) return ['shards are not spread evenly'];
    // Responses that have moved with a shard are kept for two minutes after its last move.
    return [...restless(), ...undivided(world), ...unreleasedResponses(world)];
  }, EVEN_MS_MAX);
}

/** Waits for the moves that the balancer has begun while clients read a world at rest. Indexes cannot be compared in the middle of one. */
export async function endMoves(world: World): Promise<void> {
  const until = world.time.now + REST_MS_MAX;
  const isQuiet = () => areAtHome(world) && areCaughtUp(world);
  if (areAtHome(world)) return;
  while (!isQuiet() && world.time.now < until) await world.run(POLL_MS);
}

/** Whether all nodes and all data groups have this level (V4). */
function isAtLevel({ machines }: World, level: FeatureLevel): boolean {
  return machines.every(({ node }) => {
    const groups = [...(node?.replicas.allData() ?? [])];
    return node?.map.level === level && groups.every(({ machine }) => machine.level === level);
  });
}

function isRewriting(world: World): boolean {
  const replicas = dataReplicasOf(world);
  return replicas.some(({ machine }) => [...machine.shards()].some(({ jsonFrom }) => jsonFrom));
}

function restlessOf(
  world: World,
  clients: Clients,
  { damaged }: Faults,
  operator: Operator,
): readonly string[] {
  const restless: string[] = [];
  if (!clients.isIdle) restless.push('operations have not ended');
  if (!world.isReady) restless.push('not every group is led');
  if (!areCaughtUp(world)) restless.push('replicas have not caught up');
  if (!areAtHome(world)) restless.push('shards are not at home');
  if (world.map?.tables.some(({ status }) => status === 'DELETING')) {
    restless.push('a table is being deleted');
  }
  if (world.map?.streams?.some(({ status }) => status === 'ENABLING' || status === 'DISABLING')) {
    restless.push('a stream is being enabled or disabled');
  }
  if (!operator.isIdle) restless.push('an operator waits');
  restless.push(...unsettledIndexes(world), ...openTransactions(world));
  restless.push(...unsettledExpiry(world), ...undeleted(world));
  // A new member on the machine that has lost data may never become one, unless the machine reports the loss.
  restless.push(...(damaged === undefined ? misplaced(world) : inQuarantine(world)));
  return restless;
}

/** Describes the state of all replicas for a reader. */
function states(world: World): string {
  return world.machines
    .flatMap(({ name, node, isRunning }) => {
      if (!isRunning || !node) return [`${name} does not run`];
      return [...node.replicas.all()].map(({ group, raft, state }) => {
        const { role, term, commit, lastIndex } = raft;
        return `${name}/${group} ${role} term ${term} applied ${state.appliedIndex} commit ${commit} last ${lastIndex}`;
      });
    })
    .join('; ');
}
