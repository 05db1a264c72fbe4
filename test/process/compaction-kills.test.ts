import { randomInt } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { type CompactionRequest, isRunning } from '../../src/cluster/node/index.ts';
import { openLmdb } from '../../src/platform/lmdb/index.ts';
import { compactAt, filesWithSecret, fillWithSecrets } from './compaction.ts';
import { type ClusterNode, call, ProcessCluster, until } from './processes.ts';
import { Writers } from './writers.ts';

const KILLS = 50;
/** The kill comes up to this many milliseconds after the step has begun. Most steps are short, and a fixed delay would meet only the long ones. */
const STEPS = {
  deletion: 300,
  deleting: 100,
  'erasing-log': 800,
  copying: 40,
  verifying: 20,
  replacing: 5,
};

/** Resolves with the number of records, after a whole pass. */
async function scrub({ directory }: ClusterNode): Promise<number> {
  rmSync(join(directory, 'engine', 'scrub'));
  const engine = await openLmdb(join(directory, 'engine'));
  try {
    return await new Promise<number>((resolve, reject) => {
      engine.onScrubbed = resolve;
      engine.onDamage = ({ reason }) => reject(new Error(reason));
    });
  } finally {
    await engine.close();
  }
}

test('[E14] [E16] a node is killed at 50 random moments of deletions and compactions', {
  timeout: 1_800_000,
}, async () => {
  const cluster = await ProcessCluster.start();
  onTestFinished(() => cluster.stop());
  const [first, second, victim] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  await cluster.createTable('kept');
  const writers = new Writers([first, second], 'kept', 4, 'kept', { valueBytes: 2_000 });
  const progress = async () => (await cluster.status(victim, '?limit=0')).nodes[2]?.compaction;
  const isStarted = async (id: string) => {
    const body: CompactionRequest = { kind: 'start-compaction', node: victim.name, id };
    const response = await fetch(`http://127.0.0.1:${first.httpPort}/_flotilla/compactions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
    await response.text();
    return response.ok;
  };
  const steps = Object.keys(STEPS) as (keyof typeof STEPS)[];
  const met = new Set<string>();
  for (let kill = 0; kill < KILLS; kill++) {
    const step = steps[kill % steps.length] ?? 'deletion';
    if (step === 'deletion' || step === 'deleting') {
      await fillWithSecrets(cluster, `doomed-${kill}`, 500);
      await call(first.httpPort, 'DeleteTable', { TableName: `doomed-${kill}` });
    }
    let seen: string = step;
    if (step !== 'deletion') {
      await until('the compaction begins', () => isStarted(`${kill}`));
      for (let now = await progress(); ; now = await progress()) {
        expect(now?.phase, now?.reason).not.toBe('failed');
        seen = `${now?.phase}`;
        if (!isRunning(now) || steps.indexOf(seen as typeof step) >= steps.indexOf(step)) break;
        await delay(5);
      }
    }
    met.add(seen);
    console.log(`kill ${kill + 1} follows the step ${seen}`);
    await delay(randomInt(STEPS[step]));
    expect((await cluster.process(victim).end('SIGKILL')).signal).toBe('SIGKILL');
    cluster.startNode(victim);
    await cluster.ready([victim]);
  }
  expect([...met]).toEqual(expect.arrayContaining(['erasing-log', 'copying', 'verifying']));
  await until(
    'the cluster may be compacted',
    async () => (await compactAt(first.httpPort, '--dry-run').finished).code === 0,
  );
  expect(await compactAt(first.httpPort).finished).toMatchObject({ code: 0 });
  const { acknowledged } = await writers.stop();
  const { nodes, groups } = await cluster.status();
  expect(nodes.flatMap(({ damage }) => damage)).toEqual([]);
  expect(
    groups.flatMap((group) => Object.values({ ...group.quarantined, ...group.stopped })),
  ).toEqual([]);
  for (const node of cluster.nodes) {
    expect(await cluster.lost(node, 'kept', acknowledged)).toEqual([]);
    expect(filesWithSecret(node.directory)).toEqual([]);
  }
  const items = await cluster.scan(victim, 'kept');
  expect(items.size - acknowledged.size).toBeLessThanOrEqual((await writers.stop()).failures + 4);
  await Promise.all(cluster.nodes.map((node) => cluster.process(node).end('SIGTERM')));
  for (const node of cluster.nodes) expect(await scrub(node)).toBeGreaterThanOrEqual(items.size);
});
