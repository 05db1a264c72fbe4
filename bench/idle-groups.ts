import { anonymousMib, loadOf, processorSeconds, quiet, sleep } from './harness/proc.ts';
import { SERVERS } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { Cluster, type ClusterNode, poll } from './systems/cluster.ts';
import { until } from './systems/system.ts';

const NODES = 3;
/** The status of thousands of groups is work for a node, so that it is requested only at these intervals. */
const [FORMATION_POLL_MS, FAIL_OVER_POLL_MS] = [2_000, 250];

/** The groups of a node are idle after `rest` seconds without requests. */
const DEFAULTS = { groups: 3000, seconds: 20, rest: 10, ...SERVERS };

export const idleGroups: Scenario<typeof DEFAULTS> = {
  about:
    'Thousands of groups without work on three nodes. It measures their processor time and memory, a failover and a stop.',
  defaults: DEFAULTS,
  tiny: ['--groups 12 --seconds 1 --rest 1'],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { groups, seconds, rest } = run.options;
  const memoryOf = ({ pids }: Cluster) => Math.max(...pids.map(anonymousMib));
  const few = await formed(run, NODES);
  await quiet(few.pids);
  const bare = memoryOf(few);
  await few.remove();

  const formation = performance.now();
  const cluster = await formed(run, groups);
  const note = (title: string, sample: Record<string, number>) =>
    run.record(title, [cluster], [[sample]]);
  const measureIdling = async (title: string) => {
    await sleep(1000 * rest);
    await quiet(cluster.pids);
    const load = await loadOf(cluster.pids, 1000 * seconds);
    note(title, { '% of a core for each node': (100 * load) / cluster.pids.length });
  };
  note('formation', { seconds: secondsSince(formation) });
  await measureIdling('idle');
  note('idle', {
    'MiB of a node with three groups': bare,
    'KiB a replica': (1024 * (memoryOf(cluster) - bare)) / groups,
  });

  const [victim, witness] = cluster.nodes as [ClusterNode, ClusterNode];
  const commits = new Map(
    (await cluster.status()).groups.flatMap(({ id, leader, commit }) =>
      leader === victim.name ? [[id, commit]] : [],
    ),
  );
  await cluster.kill(victim);
  const [killed, spent] = [performance.now(), processorSeconds(cluster.pids)];
  await until('others lead, and have committed an entry', async () => {
    await sleep(FAIL_OVER_POLL_MS);
    return (await cluster.status('', witness.port)).groups.every(
      ({ id, leader, commit }) =>
        !commits.has(id) ||
        (leader !== '' && leader !== victim.name && commit > (commits.get(id) ?? 0)),
    );
  });
  note(`${commits.size} groups lose their leader`, {
    seconds: secondsSince(killed),
    'seconds of processor time': processorSeconds(cluster.pids) - spent,
  });
  await measureIdling('idle with a dead node');
  const asked = performance.now();
  await cluster.terminate(witness);
  note('a clean stop', { seconds: secondsSince(asked) });
}

/** Starts new nodes, and resolves when every group is led by the replica that should lead it. */
async function formed(run: RunOf<typeof DEFAULTS>, count: number): Promise<Cluster> {
  const cluster = new Cluster(run.build(), run.directory, NODES, ['--initial-groups', `${count}`]);
  for (const node of cluster.nodes) cluster.startNode(node);
  const isFormed = async () => {
    const { groups = [] } = (await cluster.status().catch(() => undefined)) ?? {};
    const led = groups.filter(
      ({ id, leader }) => id > 0 && leader === `n${1 + ((id - 1) % NODES)}`,
    );
    return led.length === count;
  };
  await poll(`${count} groups are led`, isFormed, FORMATION_POLL_MS);
  return cluster;
}

function secondsSince(began: number): number {
  return (performance.now() - began) / 1000;
}
