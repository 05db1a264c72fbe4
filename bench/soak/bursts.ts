import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { termsOf } from './crowd.ts';
import type { Stage } from './stage.ts';

const BURSTS = {
  small: { calls: 5_000, items: 1, bytes: 100, maxSockets: 5_000 },
  pooled: { calls: 300, items: 1, bytes: 300_000, maxSockets: 50 },
  batches: { calls: 600, items: 25, bytes: 2_000, maxSockets: 600 },
  large: { calls: 400, items: 1, bytes: 300_000, maxSockets: 400 },
};

/** One client of the AWS SDK with its default retries sends all calls of a burst at once to one node. */
export async function bursts({ cluster, settings, options, verdicts }: Stage): Promise<void> {
  const { access, ports } = cluster;
  const [port = 0, TableName] = [ports[0], settings.table];
  const { accessKeyId, secretAccessKey } = access.credentials;
  const terms = await termsOf(cluster);
  for (const [name, { calls, items, bytes, maxSockets }] of Object.entries(BURSTS)) {
    if (options.rows?.includes(name) === false) continue;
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
    const refusals = (await access.admin(port, '/metrics')).match(
      /^\w+_refusals_total.* [1-9]\d*$/gm,
    );
    console.log(
      `${name}: ${seconds} s, ${retried.length} retried`,
      new Set(errors),
      refusals ?? '',
    );
    verdicts.atMost(`${name}: calls that failed, of ${calls}`, errors.length, 0, '');
  }
  verdicts.atMost('elections', (await termsOf(cluster)) - terms, 0, '');
}
