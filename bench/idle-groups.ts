/**
 * Measures groups without work on
 * three nodes, which have a replica of each. It prints what they cost, how long it takes after a node was killed until all of its groups
 * have a new leader that has committed an entry, and how long a node takes to stop.
 */

import type { ChildProcess } from 'node:child_process';
import { cpuOf, quiet, sleep, total } from './harness/proc.ts';
import { giveUp, stop } from './harness/processes.ts';
import { Run, SERVERS, TREE } from './harness/run.ts';
import { makeDirectory } from './harness/settings.ts';
import { row } from './harness/tables.ts';
import { anonymousMib } from './soak/vitals.ts';
import { argumentsOf, launchNode, NODES } from './systems/flotilla.ts';
import { until } from './systems/system.ts';

const SETTLED_MS_MAX = 600_000;
const FORMATION_POLL_MS = 2_000;
/** The status of thousands of groups is work for a node, so that it is not requested more often than this. Milliseconds. */
const FAIL_OVER_POLL_MS = 250;
const LEDGER_COLUMN = 36;
/** The groups of a node are idle after this time without requests, in milliseconds. */
const REST_MS = 10_000;

interface Group {
  readonly id: number;
  readonly leader: string;
  readonly term: number;
  readonly commit: number;
}

interface Status {
  readonly groups: readonly Group[];
}

const { options } = new Run({
  name: 'idle-groups',
  options: { groups: 3000, seconds: 20, 'cpu-prof': '', ...SERVERS },
});
const { groups, seconds, port } = options;

/** The memory of nodes with only as many groups as nodes. Everything above it is what further groups need. */
const few = await formed(NODES.length);
await quiet(few.map(pidOf));
const bare = few.map((node) => anonymousMib(pidOf(node)));
await Promise.all(few.map((node) => stop(node, 'SIGKILL')));

const began = performance.now();
const nodes = await formed(groups);
print('seconds to form', [(performance.now() - began) / 1000]);
await sleep(REST_MS);
await quiet(nodes.map(pidOf));

const before = nodes.map((node) => total(cpuOf(pidOf(node))));
await sleep(1000 * seconds);
const used = nodes.map((node, i) => total(cpuOf(pidOf(node))) - (before[i] as number));
print(
  `idle for ${seconds} s, % of a core`,
  used.map((each) => (100 * each) / seconds),
);
const memory = nodes.map((node, i) => anonymousMib(pidOf(node)) - (bare[i] as number));
print(
  'memory, KiB a replica',
  memory.map((mib) => (1024 * mib) / groups),
);

const [victim, ...others] = nodes as [ChildProcess, ChildProcess, ChildProcess];
const led = new Map(
  (await statusOf(1)).filter(({ leader }) => leader === 'n1').map((g) => [g.id, g]),
);
print('groups that n1 leads', [led.size]);
const spent = others.map((node) => total(cpuOf(pidOf(node))));
await stop(victim, 'SIGKILL');
const killed = performance.now();
await until('others lead', async () => {
  await sleep(FAIL_OVER_POLL_MS);
  const now = await statusOf(2);
  const left = now.filter(({ id, leader, commit }) => {
    const old = led.get(id);
    return old !== undefined && (leader === '' || leader === 'n1' || commit <= old.commit);
  });
  console.error(
    `${((performance.now() - killed) / 1000).toFixed(2)} s: ${left.length} are not led`,
  );
  return left.length === 0;
});
print('seconds until all are led again', [(performance.now() - killed) / 1000]);
print(
  'processor time of the others, s',
  others.map((node, i) => total(cpuOf(pidOf(node))) - (spent[i] as number)),
);
await sleep(REST_MS);
const after = others.map((node) => total(cpuOf(pidOf(node))));
await sleep(1000 * seconds);
print(
  'idle with a dead node, % of a core',
  others.map((node, i) => (100 * (total(cpuOf(pidOf(node))) - (after[i] as number))) / seconds),
);
const [stopping, last] = others as [ChildProcess, ChildProcess];
const asked = performance.now();
await stop(stopping, 'SIGTERM');
print('seconds for a clean stop', [(performance.now() - asked) / 1000]);
await stop(last, options['cpu-prof'] ? 'SIGTERM' : 'SIGKILL');
process.exit();

/** Starts new nodes, and resolves when every group is led by the replica that should lead it. */
async function formed(count: number): Promise<readonly ChildProcess[]> {
  const directory = makeDirectory(options.data);
  const profile = options['cpu-prof'] || undefined;
  const nodeOptions = profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profile}`];
  const started = NODES.map((i) =>
    launchNode(`n${i}`, TREE, nodeOptions, [
      ...argumentsOf(i, directory, port),
      ...['--initial-groups', String(count)],
    ]),
  );
  const end = performance.now() + SETTLED_MS_MAX;
  for (;;) {
    await sleep(count > 100 ? FORMATION_POLL_MS : FAIL_OVER_POLL_MS);
    const status = await statusOf(1).catch(() => []);
    const data = status.filter(({ id }) => id > 0);
    const isLed = ({ id, leader }: Group) => leader === `n${1 + ((id - 1) % NODES.length)}`;
    if (data.length === count && data.every(isLed)) return started;
    if (performance.now() > end) giveUp(`${data.filter(isLed).length} of ${count} groups are led`);
  }
}

async function statusOf(node: number): Promise<readonly Group[]> {
  const answer = await fetch(`http://127.0.0.1:${port + node}/_flotilla/status`);
  return ((await answer.json()) as Status).groups;
}

function pidOf({ pid }: ChildProcess): number {
  return pid as number;
}

function print(what: string, figures: readonly number[]): void {
  row(
    [what],
    figures.map((figure) => figure.toFixed(2)),
    LEDGER_COLUMN,
  );
}
