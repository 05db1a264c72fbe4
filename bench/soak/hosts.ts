import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { hostConflict } from '../../src/state/controller/placement/hosts.ts';
import { isWhole } from '../../test/support/status.ts';
import { sleep } from '../harness/proc.ts';
import type { Scenario } from '../harness/scenario.ts';
import type { ClusterNode } from '../systems/cluster.ts';
import { STAGE } from './options.ts';
import { Play } from './play.ts';
import { onStage, type Stage } from './stage.ts';

const NODES = 6;
const PER_SECOND = 1_000;
const FIRST_AWAY_MS = 3_000;
const POLL_MS = 250;
const GIVE_UP_MS = 60_000;
/** The longest time without a success, in milliseconds. */
const FAILOVER_MS_MAX = 3_000;

export const hosts: Scenario<typeof STAGE> = {
  about:
    'Three hosts run two processes each, under [load](#the-clients-of-applications). One is killed just after the formation, and another for longer than `--replace-after`. Every group must keep a leader and never have two voters on one host. No client should wait for more than 3 s.',
  defaults: { ...STAGE, items: 1_000 },
  tiny: ['--items 200 --seconds 5 --connections 4'],
  play: onStage(perform, () => ({ flags: ['--replace-after', '4s'], processes: 2 })),
};

async function perform(stage: Stage): Promise<void> {
  const { cluster, options, checks } = stage;
  const [first, witness, last] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const crowded = new Set<number>();
  let leaderless = 0;

  /** Looks at the status until the condition holds. */
  const watch = async (isDone: (status: ClusterStatus) => boolean) => {
    for (const end = performance.now() + GIVE_UP_MS; performance.now() < end; ) {
      const status = await cluster.status('', witness.port);
      // While a group changes its members, the status lists the old voters and the new ones.
      for (const { id, voters } of status.groups.filter((group) => group.voters.length <= 3))
        if (hostConflict(status.nodes, voters)) crowded.add(id);
      if (isDone(status)) return status;
      await sleep(POLL_MS);
    }
    throw new Error(`it did not come to pass: ${isDone}`);
  };
  const away = async (host: ClusterNode, ms: number) => {
    await cluster.kill(host);
    const end = performance.now() + ms;
    const { groups } = await watch(() => performance.now() >= end);
    leaderless += groups.filter(({ leader }) => leader === '').length;
    const changing = groups.filter((group) => group.changing).length;
    console.log(`${host.name} was away for ${ms} ms, and ${changing} groups are still changing`);
  };
  const back = async (host: ClusterNode) => {
    cluster.startNode(host);
    await watch((status) => isWhole(status) && leadersOf(status) === NODES);
  };

  const play = await Play.beginAt(stage, PER_SECOND);
  const leaders = leadersOf(await watch(({ nodes }) => nodes.length === NODES));
  console.log(`${leaders} of ${NODES} nodes lead a data group so far`);
  await play.phase('killed just after the formation', FAILOVER_MS_MAX, () =>
    away(first, FIRST_AWAY_MS),
  );
  await play.phase('it returns', FAILOVER_MS_MAX, () => back(first));
  await play.phase('killed beyond --replace-after', FAILOVER_MS_MAX, () =>
    away(last, 1_000 * options.seconds),
  );
  await play.phase('it returns, too', FAILOVER_MS_MAX, () => back(last));
  await play.end();
  checks.atMost('groups without a leader while a host was away', leaderless, 0);
  checks.atMost('groups with two voters on one host', crowded.size, 0);
}

/** The number of nodes that lead a data group. */
function leadersOf({ groups }: ClusterStatus): number {
  return new Set(groups.flatMap(({ id, leader }) => (id > 0 && leader !== '' ? leader : []))).size;
}
