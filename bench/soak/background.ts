import { Orders } from '../bulk/large/orders.ts';
import { quiet } from '../harness/proc.ts';
import { giveUp } from '../harness/processes.ts';
import { DEFINITION, stringAttributes } from '../items/flotilla-store.ts';
import { BATCH } from '../load/client.ts';
import { each } from '../load/loops.ts';
import { poll } from '../systems/cluster.ts';
import { ask } from './client.ts';
import type { SoakNode } from './cluster.ts';
import { summaryOf } from './load/summary.ts';
import { printPhase, printPhaseHeader, type Stage, secondsOf } from './stage.ts';

const TableName = 'orders';
const IndexName = 'by-email';
/** The items of the table that the clients use. */
const USED_ITEMS = 5_000;
const FILLERS = 8;
const WARM_UP_SECONDS = 15;
const ONSET_SECONDS = 3;
const RATE_PERCENT_MIN = 20;
const P99_FACTOR_MAX = 2;

/** Does some work, and resolves with a function that undoes it. */
type Work = (stage: Stage) => Promise<() => Promise<unknown>>;

const WORKS: Readonly<Record<string, Work>> = {
  async backup(stage) {
    const created = await call(stage, 'CreateBackup', { TableName, BackupName: 'soak' });
    const { BackupArn } = JSON.parse(created).BackupDetails;
    await poll('the backup is available', async () =>
      (await call(stage, 'DescribeBackup', { BackupArn })).includes('"AVAILABLE"'),
    );
    return () => call(stage, 'DeleteBackup', { BackupArn });
  },
  async backfill(stage) {
    const KeySchema = [{ AttributeName: 'email', KeyType: 'HASH' }];
    await alter(stage, 'UpdateTable', {
      AttributeDefinitions: stringAttributes('email'),
      GlobalSecondaryIndexUpdates: [
        { Create: { IndexName, KeySchema, Projection: { ProjectionType: 'KEYS_ONLY' } } },
      ],
    });
    return () =>
      alter(stage, 'UpdateTable', { GlobalSecondaryIndexUpdates: [{ Delete: { IndexName } }] });
  },
  async drain(stage) {
    const { cluster } = stage;
    if (cluster.nodes.length === 3) await cluster.ready(cluster.join());
    await moveReplicas(stage, 'n3', 'n4');
    return () => moveReplicas(stage, 'n4', 'n3');
  },
};

/** Times each kind of background work on a table of orders: on idle nodes, and beside a load on another table at a share of the capacity. */
export async function background(stage: Stage): Promise<void> {
  const { cluster, options, verdicts } = stage;
  const rest = () => quiet(cluster.running.map((node) => cluster.pidOf(node)));
  await fillOrders(stage);
  const keys = { order: 'random', first: 0, count: await stage.fill(0, USED_ITEMS) } as const;
  const full = stage.load('mix', keys, { kind: 'full' });
  await (await stage.play('warm-up', full, WARM_UP_SECONDS)).stop();
  for (const name of options.rows ?? Object.keys(WORKS)) {
    const work = WORKS[name] ?? giveUp(`--rows ${name}: ${Object.keys(WORKS).join(', ')}`);
    const timed = async () => {
      const began = performance.now();
      return { undo: await work(stage), seconds: (performance.now() - began) / 1000 };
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

    const between = (first: number, last: number) =>
      summaryOf(load.seconds.slice(first, last), load.seconds[first - 1]?.atMs);
    const [before, during] = [between(ONSET_SECONDS, from), between(from, end)];
    printPhaseHeader();
    printPhase(`before the ${name}`, before);
    printPhase(`beside the ${name}`, during);
    console.log(
      `${name}: ${idle.seconds.toFixed(1)} s idle, ${busy.seconds.toFixed(1)} s beside the load`,
    );
    const percent = Math.floor((100 * idle.seconds) / busy.seconds);
    verdicts.atLeast(`${name}: rate, of the idle rate`, percent, RATE_PERCENT_MIN, '%');
    verdicts.atMost(`${name}: p99 ÷ before`, during.p99 / before.p99, P99_FACTOR_MAX, '', 2);
    verdicts.equal(`${name}: kinds of failures`, Object.keys(during.failures).length, 0);
  }
}

async function fillOrders(stage: Stage): Promise<void> {
  const orders = new Orders(stage.options.items);
  await alter(stage, 'CreateTable', DEFINITION);
  await each(Math.floor(orders.count / BATCH), FILLERS, async (batch) => {
    const puts = Array.from({ length: BATCH }, (_, i) => ({
      PutRequest: { Item: JSON.parse(orders.at(BATCH * batch + i).json) },
    }));
    for (let RequestItems = { [TableName]: puts }; TableName in RequestItems; ) {
      const response = await call(stage, 'BatchWriteItem', { RequestItems }, batch % 3);
      RequestItems = JSON.parse(response).UnprocessedItems;
    }
  });
}

/** Returns the text of the response. A throttled request is repeated. */
async function call(stage: Stage, operation: string, content: object, node = 0): Promise<string> {
  for (;;) {
    const { status, body } = await ask(stage.cluster.ports[node] ?? 0, operation, content);
    const text = JSON.stringify(body);
    if (status === 200) return text;
    if (!text.includes('ThrottlingException')) giveUp(`${operation}: ${status} ${text}`);
  }
}

async function alter(stage: Stage, operation: string, content: object): Promise<void> {
  await call(stage, operation, { TableName, ...content });
  await poll('the table is active', async () => {
    const table = await call(stage, 'DescribeTable', { TableName });
    return !/Status":"(CREAT|UPDAT|DELET)ING"/.test(table);
  });
}

async function moveReplicas({ cluster }: Stage, from: string, to: string): Promise<void> {
  const first = cluster.nodes[0] as SoakNode;
  const command = (kind: string, node: string) =>
    cluster.access.admin(first.port, '/_flotilla/commands', { kind, node });
  await command('undrain-node', to);
  await command('drain-node', from);
  await poll(`${from} is drained`, async () => {
    const { nodes } = await cluster.statusBy(first);
    return nodes.find(({ name }) => name === from)?.drain?.groups === 0;
  });
}
