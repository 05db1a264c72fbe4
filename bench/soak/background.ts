import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { namesOf, type Options, someOf } from '../harness/options.ts';
import { quiet } from '../harness/proc.ts';
import type { Scenario } from '../harness/scenario.ts';
import { itemOf } from '../shapes.ts';
import { type Cluster, poll } from '../systems/cluster.ts';
import { DEFINITION, keysOnlyIndexOn, stringAttributes } from '../systems/definitions.ts';
import { between } from './load/summary.ts';
import { STAGE } from './options.ts';
import { onStage, printPhase, printPhaseHeader, type Stage, secondsOf } from './stage.ts';

const TableName = 'orders';
/** The items of the table that the clients use. */
const USED_ITEMS = 5_000;
const FILLERS = 8;
const ONSET_SECONDS = 3;
const RATE_PERCENT_MIN = 20;
const P99_FACTOR_MAX = 2;

/** Does some work, and resolves with a function that undoes it. */
type Work = (stage: Stage) => Promise<() => Promise<unknown>>;

const WORKS = {
  async backup({ cluster: { client } }) {
    type Created = { BackupDetails: { BackupArn: string } };
    const { BackupArn } = (
      await client.ask<Created>('CreateBackup', { TableName, BackupName: 'soak' }, 0)
    ).BackupDetails;
    await poll('the backup is available', async () =>
      (await client.send('DescribeBackup', JSON.stringify({ BackupArn }), 0)).includes(
        '"AVAILABLE"',
      ),
    );
    return () => client.ask('DeleteBackup', { BackupArn }, 0);
  },
  async backfill({ cluster }) {
    const Create = keysOnlyIndexOn('email');
    const update = (change: object, more = {}) =>
      cluster.alter('UpdateTable', TableName, { GlobalSecondaryIndexUpdates: [change], ...more });
    await update({ Create }, { AttributeDefinitions: stringAttributes('email') });
    return () => update({ Delete: { IndexName: Create.IndexName } });
  },
  async drain({ cluster }) {
    if (cluster.nodes.length === 3) await cluster.ready(cluster.join());
    await moveReplicas(cluster, 'n3', 'n4');
    return () => moveReplicas(cluster, 'n4', 'n3');
  },
} satisfies Record<string, Work>;

const DEFAULTS = { ...STAGE, items: 100_000, seconds: 15, rows: someOf(namesOf(WORKS)), depth: 16 };

export const background: Scenario<typeof DEFAULTS> = {
  about:
    'A backup, a new index and a drain are timed on idle nodes, and [beside a load](#background-work). Each should keep 20 % of its idle rate, while the p99 of the load at most doubles and no request fails.',
  defaults: DEFAULTS,
  tiny: ['--rows backup --items 500 --seconds 1 --connections 4 --share 0.2'],
  play: onStage(perform, ({ directory }) => ({
    flags: ['--backup-store', mkdtempSync(join(directory, 'store-'))],
  })),
};

async function perform(stage: Stage<Options<typeof DEFAULTS>>): Promise<void> {
  const { cluster, options, targets } = stage;
  const rest = () => quiet(cluster.pids);
  await cluster.alter('CreateTable', TableName, DEFINITION);
  await cluster.client.fill(TableName, options.items, FILLERS, (i) =>
    JSON.stringify(itemOf('order', i)),
  );
  const keys = {
    order: 'random',
    first: 0,
    count: await stage.fill(0, Math.min(USED_ITEMS, options.items)),
  } as const;
  const full = stage.load('mix', keys, { kind: 'full' });
  await (await stage.play('warm-up', full, options.seconds)).stop();
  for (const name of options.rows) {
    const timed = async () => {
      const began = performance.now();
      return { undo: await WORKS[name](stage), seconds: (performance.now() - began) / 1000 };
    };
    // The first time, the nodes compile their code.
    await (await timed()).undo();
    await rest();
    const idle = await timed();
    await idle.undo();
    await rest();

    const perSecond = options.share * (await stage.capacityOf(full));
    const from = ONSET_SECONDS + options.seconds;
    const pace = { kind: 'open', perSecond, depth: options.depth } as const;
    const load = await stage.play(name, { ...full, pace }, from);
    const busy = await timed();
    const end = load.seconds.length + 1;
    await secondsOf(load, end);
    await load.stop();
    await busy.undo();

    const [before, during] = [between(load, ONSET_SECONDS, from), between(load, from, end)];
    printPhaseHeader();
    printPhase(`before the ${name}`, before);
    printPhase(`beside the ${name}`, during);
    console.log(
      `${name}: ${idle.seconds.toFixed(1)} s idle, ${busy.seconds.toFixed(1)} s beside the load`,
    );
    const percent = Math.floor((100 * idle.seconds) / busy.seconds);
    targets.atLeast(`${name}: rate, of the idle rate`, percent, RATE_PERCENT_MIN, '%');
    targets.atMost(`${name}: p99 ÷ before`, during.p99 / before.p99, P99_FACTOR_MAX, '', 2);
    targets.equal(`${name}: kinds of failures`, Object.keys(during.failures).length, 0);
  }
}

async function moveReplicas(cluster: Cluster, from: string, to: string): Promise<void> {
  await cluster.command({ kind: 'undrain-node', node: to });
  await cluster.command({ kind: 'drain-node', node: from });
  await poll(`${from} is drained`, async () => {
    const { nodes } = await cluster.status();
    return nodes.find(({ name }) => name === from)?.drain?.groups === 0;
  });
}
