import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { namesOf, type Options, someOf } from '../harness/options.ts';
import type { Scenario } from '../harness/scenario.ts';
import { ANY_KEY } from '../load/access.ts';
import { STAGE } from './options.ts';
import { onStage, type Stage } from './stage.ts';

const BURSTS = {
  small: { calls: 5_000, items: 1, bytes: 100, maxSockets: 5_000 },
  pooled: { calls: 300, items: 1, bytes: 300_000, maxSockets: 50 },
  batches: { calls: 600, items: 25, bytes: 2_000, maxSockets: 600 },
  large: { calls: 400, items: 1, bytes: 300_000, maxSockets: 400 },
};

const DEFAULTS = { ...STAGE, rows: someOf(namesOf(BURSTS)), calls: 0 };

export const bursts: Scenario<typeof DEFAULTS> = {
  about:
    'The AWS SDK with its default retries sends [all calls of a burst](#bursts) at once to one node. No call should fail, and no leader should change.',
  defaults: DEFAULTS,
  tiny: ['--calls 20'],
  play: onStage(perform),
};

async function perform({
  cluster,
  table,
  options,
  targets,
}: Stage<Options<typeof DEFAULTS>>): Promise<void> {
  const { access, ports } = cluster;
  const [port = 0, TableName] = [ports[0], table];
  const { accessKeyId, secretAccessKey } = access.credentials ?? ANY_KEY;
  const terms = await cluster.terms();
  for (const name of options.rows) {
    const { items, bytes, maxSockets } = BURSTS[name];
    const calls = options.calls || BURSTS[name].calls;
    const agent = { maxSockets, ca: access.ca };
    const client = new DynamoDB({
      endpoint: access.endpointOf(port),
      region: 'local',
      credentials: { accessKeyId, secretAccessKey },
      requestHandler: { httpAgent: agent, httpsAgent: agent },
    });
    const v = { S: 'x'.repeat(bytes) };
    const call = async (i: number) => {
      const put = (j: number) => ({ Item: { pk: { S: `${name} ${i} ${j}` }, v } });
      if (items === 1) return client.putItem({ TableName, ...put(0) });
      const puts = Array.from({ length: items }, (_, j) => ({ PutRequest: put(j) }));
      const output = await client.batchWriteItem({ RequestItems: { [TableName]: puts } });
      if (output.UnprocessedItems?.[TableName]) throw new Error('items were left unprocessed');
      return output;
    };
    const began = performance.now();
    const results = await Promise.allSettled(Array.from({ length: calls }, (_, i) => call(i)));
    const seconds = ((performance.now() - began) / 1000).toFixed(1);
    client.destroy();
    const errors = results.flatMap((one) => (one.status === 'rejected' ? `${one.reason}` : []));
    const retried = results.filter((one) => 'value' in one && one.value.$metadata.attempts !== 1);
    const refusals = (await cluster.client.admin(port, '/metrics')).match(
      /^\w+_refusals_total.* [1-9]\d*$/gm,
    );
    console.log(
      `${name}: ${seconds} s, ${retried.length} retried`,
      new Set(errors),
      refusals ?? '',
    );
    targets.atMost(`${name}: calls that failed, of ${calls}`, errors.length, 0);
  }
  targets.atMost('elections', (await cluster.terms()) - terms, 0);
}
