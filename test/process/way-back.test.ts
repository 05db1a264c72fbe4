import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { levelFor, NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { checkAccess, grantAccess, masterKeyFileOf } from '../fixtures/access.ts';
import { itemsOf, levelOf } from '../fixtures/kept.ts';
import { checkLedger, createLedger, makeTransfers } from '../fixtures/ledger.ts';
import { storeArguments } from '../fixtures/voyages.ts';
import { Writer } from '../fixtures/writer.ts';
import {
  LAST_RELEASED,
  RELEASED,
  RELEASED_LEVELS,
  type ReleasedLevel,
  releasedTree,
} from '../support/released.ts';
import { inCanonicalOrder } from '../support/unordered.ts';
import { includesTier } from '../tiers.ts';
import { type ClusterNode, FlotillaProcess, PROGRAM, ProcessCluster, until } from './processes.ts';
import { replace, SdkClients, TABLE } from './rolling.ts';
import { Witness } from './witness.ts';

const TRANSFERS_OF_A_STEP = 5;
/** Level 4 is the first with streams and archives. Each release takes about a minute, so that CI begins with the last one. */
const OLD_LEVEL = includesTier('release') ? 4 : LAST_RELEASED;
const LATER_LEVELS = RELEASED_LEVELS.filter((level) => level > OLD_LEVEL);

function programOf(level: ReleasedLevel): string[] {
  return [process.execPath, join(releasedTree(RELEASED[level]), 'dist/cli/main.js')];
}

function untilRewritten(cluster: ProcessCluster): Promise<void> {
  const { nodes } = cluster;
  return until('the items are rewritten', async () => {
    const metrics = nodes.map(({ httpPort }) => fetch(`http://127.0.0.1:${httpPort}/metrics`));
    const texts = await Promise.all(metrics.map(async (response) => (await response).text()));
    const hasRun = (await Promise.all(nodes.map((node) => cluster.status(node)))).some((status) =>
      JSON.stringify(status).includes('"rewrite"'),
    );
    return hasRun && texts.every((text) => text.includes('\nflotilla_shards_to_rewrite 0\n'));
  });
}

test('[V1] [V2] [V4] [Y1] [P7] a cluster of a released build is upgraded under load, goes back to each release from its --max-level, and is upgraded for good, with all that was written in its tables, its stream and its archive', async () => {
  const old = programOf(OLD_LEVEL);
  const present = [process.execPath, PROGRAM];
  const cluster = await ProcessCluster.create();
  onTestFinished(() => cluster.stop());
  const { nodes } = cluster;
  const [first, second, third] = nodes as [ClusterNode, ClusterNode, ClusterNode];
  const levels = () => Promise.all(nodes.map(levelOf));
  const untilLevel = (level: number) =>
    until(`the level is ${level}`, async () => (await levels()).every((one) => one === level));
  await new FlotillaProcess(['keys', 'master', masterKeyFileOf(first)], old).finished;
  const usual = ['--master-key', masterKeyFileOf(first), ...storeArguments(first)];
  cluster.nodeArguments = usual;
  for (const node of nodes) cluster.startNode(node, undefined, old);
  await cluster.ready();
  await untilLevel(OLD_LEVEL);
  await cluster.createTable(TABLE);
  await createLedger(first);
  // The third node will require a key at times.
  const witness = await Witness.start([first, second]);
  onTestFinished(() => witness.stop());
  const clients = new SdkClients(nodes);
  onTestFinished(() => clients.stop());
  await clients.goOn(200);
  await witness.mark('before', clients);

  // After each step, nodes of both builds run transactions and deliver updates to indexes.
  const acknowledged = [0];
  const replaceAll = async (
    build: readonly string[],
    flags: readonly string[],
    killed?: ClusterNode,
  ) => {
    cluster.nodeArguments = [...usual, ...flags];
    for (const node of nodes) {
      await replace(cluster, node, build, clients, node === killed ? 'SIGKILL' : 'SIGTERM');
      for (const router of nodes) {
        const more = Array.from({ length: TRANSFERS_OF_A_STEP }, (_, i) => acknowledged.length + i);
        await makeTransfers(router, more);
        acknowledged.push(...more);
      }
    }
    for (const node of nodes) await checkLedger(node, { acknowledged, inFlight: [] });
  };

  await replaceAll(present, ['--max-level', `${OLD_LEVEL}`]);
  // The present build writes tables, items, keys and policies, which the old one has to read.
  const writer = new Writer(second);
  await writer.createTables();
  await writer.putAll();
  await writer.change(0);
  const access = await grantAccess(second, present);
  expect(await levels()).toEqual(nodes.map(() => OLD_LEVEL));

  const checkItems = async () => {
    for (const [table, items] of Object.entries(writer.acknowledged))
      expect(inCanonicalOrder(await itemsOf(first, table))).toEqual(inCanonicalOrder(items));
  };
  const checkKeys = async (build: readonly string[]) => {
    await cluster.process(third).end('SIGTERM');
    cluster.nodeArguments = [...usual, '--auth'];
    cluster.startNode(third, undefined, build);
    await checkAccess(third, access);
    cluster.nodeArguments = usual;
  };
  /** The clients have no key, so the node that requires one is out of their service. */
  const checkAll = async (build: readonly string[]) => {
    await checkItems();
    await clients.out(third);
    await checkKeys(build);
    await replace(cluster, third, build, clients);
  };

  // On the node that is killed, the old build also replays a log of the present one.
  await replaceAll(old, [], second);
  await checkAll(old);
  await witness.mark('back', clients);

  for (const level of LATER_LEVELS) {
    await replaceAll(present, ['--max-level', `${level}`]);
    await untilLevel(level);
    // The released build has to read the compact items that the present build wrote.
    if (level === levelFor('compact-items')) await untilRewritten(cluster);
    await replaceAll(programOf(level), [], second);
    await checkAll(programOf(level));
  }

  await replaceAll(present, []);
  await untilLevel(NEWEST_LEVEL);
  await checkItems();
  await witness.mark('after', clients);
  await clients.goOn(100);
  await clients.stop();
  expect(clients.errors).toEqual([]);
  await Promise.all([witness.checkStream(clients), witness.checkRestores()]);

  await cluster.process(first).end('SIGTERM');
  // The last release knows the newest level until a new format raises it.
  for (const level of [OLD_LEVEL, ...LATER_LEVELS].filter((one) => one < NEWEST_LEVEL)) {
    const refused = await cluster.startNode(first, undefined, programOf(level)).finished;
    expect(refused.code).toBe(1);
    expect(refused.stderr).toMatch(
      /^flotilla: the data directory has format \d+, which is not known here\n$/,
    );
  }
  cluster.startNode(first);
  await cluster.ready();
  // This comes last, since at this level one node with --auth makes all of them require keys.
  await checkKeys(present);
  await until('the other nodes refuse strangers, too', async () => {
    const { status } = await fetch(`http://127.0.0.1:${second.httpPort}/_flotilla/status`);
    return status === 403;
  });
}, 600_000);
