import { DynamoDB } from '@aws-sdk/client-dynamodb';
import type { Options } from '../../harness/options.ts';
import type { Scenario } from '../../harness/scenario.ts';
import { PLAIN_STAGE } from '../options.ts';
import { onStage, type Stage } from '../stage.ts';

const CLIENTS = 16;

const DEFAULTS = { ...PLAIN_STAGE, times: 1_000 };

export const hotItem: Scenario<typeof DEFAULTS> = {
  about:
    'In each transaction, one of 16 clients of the AWS SDK adds 1 to a common item and to one of its own. All numbers must be exact, and no transaction may be cancelled.',
  defaults: DEFAULTS,
  tiny: ['--times 10'],
  play: onStage(perform),
};

async function perform({
  cluster,
  table: TableName,
  options: { times },
  checks,
}: Stage<Options<typeof DEFAULTS>>): Promise<void> {
  const { ports } = cluster;
  const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
  const clientOf = (i: number) =>
    new DynamoDB({
      endpoint: `http://127.0.0.1:${ports[i % ports.length]}`,
      region: 'local',
      credentials,
    });
  const at = (name: string) => ({ TableName, Key: { pk: { S: name } } });
  const addition = {
    UpdateExpression: 'ADD n :one',
    ExpressionAttributeValues: { ':one': { N: '1' } },
  };
  const own = Array.from({ length: CLIENTS }, (_, i) => `own ${i}`);
  let [failed, longestMs] = [0, 0];
  const began = performance.now();
  await Promise.all(
    own.map(async (name, i) => {
      const client = clientOf(i);
      const TransactItems = ['common', name].map((one) => ({
        Update: { ...at(one), ...addition },
      }));
      for (let left = times; left > 0; left--) {
        const sent = performance.now();
        await client.transactWriteItems({ TransactItems }).catch((error) => {
          if (failed++ === 0) console.log(String(error));
        });
        longestMs = Math.max(longestMs, performance.now() - sent);
      }
    }),
  );
  const perSecond = (1000 * CLIENTS * times) / (performance.now() - began);
  const TransactItems = ['common', ...own].map((name) => ({ Get: at(name) }));
  const { Responses = [] } = await clientOf(0).transactGetItems({ TransactItems });
  const [total = 0, ...others] = Responses.map(({ Item }) => Number(Item?.['n']?.N));
  console.log(
    `total ${total}, ${perSecond.toFixed(0)} a second, the longest took ${longestMs.toFixed(0)} ms`,
  );
  checks.atMost('transactions that were cancelled or failed', failed, 0);
  checks.atMost('error of the total', Math.abs(total - CLIENTS * times), 0);
  checks.atMost('own items with a wrong number', others.filter((n) => n !== times).length, 0);
}
