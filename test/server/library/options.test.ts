import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { expect, test } from 'vitest';
import { startCluster, startTrigger } from '../../../src/index.ts';
import {
  type OutsideOptions,
  type RunOptions,
  runOutsideWorld,
  runWorld,
} from '../../../src/sim/index.ts';
import { withFailover } from '../../../src/tools/failover/index.ts';

const endpoint = 'http://127.0.0.1:1';

test.each<[object, string]>([
  [{ auth: true }, 'startCluster has no option auth: its options are nodes, replicas'],
  [{ dir: 'data' }, 'did you mean directory?'],
  [{ Nodes: 1 }, 'did you mean nodes?'],
  [{ replicas: 5 }, '5 replicas need at least 5 nodes'],
  [{ parameters: { Stage: 'test' } }, 'parameters has no effect'],
  [{ enforceThroughput: 'false' }, 'must be true or false'],
])('startCluster refuses %j', async (options, message) => {
  await expect(startCluster(options).then(({ stop }) => stop())).rejects.toThrow(message);
});

test.each<[object, string]>([
  [{ filter: [] }, 'startTrigger has no option filter: did you mean filters?'],
  [{ timeout: 1 }, 'did you mean timeoutMs?'],
  [{ checkpointTable: 'own' }, 'checkpointTable needs a name'],
  [{ onFailure() {} }, 'onFailure needs maxRetries or maxRecordAgeMs'],
  [{ ca: 'text' }, 'ca has no effect'],
  [{ batchSize: 1, batchWindowMs: 5 }, 'has no effect with a batch size of 1'],
])('startTrigger refuses %j', async (options, message) => {
  const starting = startTrigger({ endpoint, table: 'ships', handler() {}, ...options });
  await expect(starting).rejects.toThrow(message);
});

test('withFailover refuses an unknown option', () => {
  const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
  const client = new DynamoDB({ endpoint, region: 'local', credentials });
  expect(() => withFailover(client, { endpoint } as object)).toThrow('did you mean endpoints?');
});

test('the simulator refuses an unknown option', async () => {
  await expect(runWorld({ fault: [] } as object as RunOptions)).rejects.toThrow(
    'did you mean faults?',
  );
  await expect(runOutsideWorld({ faults: [] } as object as OutsideOptions)).rejects.toThrow(
    'has no option faults',
  );
});
