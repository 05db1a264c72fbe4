import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FLOOR_LEVEL, NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { checkAccess, grantAccess, masterKeyFileOf } from '../fixtures/access.ts';
import { itemsOf, levelOf } from '../fixtures/kept.ts';
import { checkLedger, createLedger, makeTransfers } from '../fixtures/ledger.ts';
import { storeArguments } from '../fixtures/voyages.ts';
import { Writer } from '../fixtures/writer.ts';
import { releasedTree } from '../support/released.ts';
import { inCanonicalOrder } from '../support/unordered.ts';
import { type ClusterNode, FlotillaProcess, PROGRAM, ProcessCluster, until } from './processes.ts';
import { replace, SdkClients, TABLE } from './rolling.ts';
import { Witness } from './witness.ts';

const TRANSFERS_OF_A_STEP = 5;
const present = [process.execPath, PROGRAM];
const lastRelease = () => [process.execPath, join(releasedTree(), 'dist/cli/main.js')];

test('[V1] [V2] [V4] [Y1] [P7] a cluster of the last release is upgraded under load, goes back from its --max-level, and is upgraded for good, with all that was written in its tables, its stream and its archive', async () => {
  const old = lastRelease();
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
  await untilLevel(FLOOR_LEVEL);
  await cluster.createTable(TABLE);
  await createLedger(first);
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

  await replaceAll(present, ['--max-level', `${FLOOR_LEVEL}`]);
  // The present build writes tables, items, keys and policies, which the old one has to read.
  const writer = new Writer(second);
  await writer.createTables();
  await writer.putAll();
  await writer.change(0);
  const access = await grantAccess(second, present);
  expect(await levels()).toEqual(nodes.map(() => FLOOR_LEVEL));

  const checkItems = async () => {
    for (const [table, items] of Object.entries(writer.acknowledged))
      expect(inCanonicalOrder(await itemsOf(first, table))).toEqual(inCanonicalOrder(items));
  };

  // On the node that is killed, the old build also replays a log of the present one.
  await replaceAll(old, [], second);
  await checkItems();
  await witness.mark('back', clients);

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
  if (FLOOR_LEVEL < NEWEST_LEVEL) {
    const refused = await cluster.startNode(first, undefined, old).finished;
    expect(refused.code).toBe(1);
    expect(refused.stderr).toMatch(
      /^flotilla: the data directory has format \d+, which is not known here\n$/,
    );
  }
  cluster.startNode(first);
  await cluster.ready();
  // This comes last, since one node with --auth makes all of them require keys.
  await cluster.process(third).end('SIGTERM');
  cluster.nodeArguments = [...usual, '--auth'];
  cluster.startNode(third);
  await checkAccess(third, access);
  await until('the other nodes refuse strangers, too', async () => {
    const { status } = await fetch(`http://127.0.0.1:${second.httpPort}/_flotilla/status`);
    return status === 403;
  });
}, 600_000);

test('[V4] the last release enforces the keys and policies that this build has written at its level', async () => {
  const cluster = await ProcessCluster.create(1);
  onTestFinished(() => cluster.stop());
  const [node] = cluster.nodes as [ClusterNode];
  await new FlotillaProcess(['keys', 'master', masterKeyFileOf(node)]).finished;
  const usual = ['--master-key', masterKeyFileOf(node)];
  cluster.nodeArguments = [...usual, '--max-level', `${FLOOR_LEVEL}`];
  cluster.startNode(node);
  await cluster.ready();
  const writer = new Writer(node);
  await writer.createTables();
  await writer.putAll();
  await writer.change(0);
  const access = await grantAccess(node, present);
  await cluster.process(node).end('SIGTERM');
  cluster.nodeArguments = [...usual, '--auth'];
  cluster.startNode(node, undefined, lastRelease());
  await checkAccess(node, access);
});
