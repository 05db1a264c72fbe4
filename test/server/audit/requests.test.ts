import { expect, onTestFinished, test } from 'vitest';
import { handle, OPERATIONS } from '../../../src/api/dynamodb/index.ts';
import { nodeRandom } from '../../../src/platform/system/index.ts';
import { type AuditScope, startHttpServer } from '../../../src/server/http/index.ts';
import { bodyFor, keyOf, TABLE, usesOf } from '../../api/dynamodb/access-requests.ts';
import { TestApi } from '../../api/dynamodb/helpers.ts';
import { arn, callerWith, deny, EVERYTHING } from '../../support/policies.ts';
import { numbers, vectorIndex, vectorTable } from '../../support/vectors.ts';
import { ScriptedLog } from './scripted-log.ts';

async function listener(scope: AuditScope, { isStrict = false, fastPath = true } = {}) {
  const api = new TestApi();
  await api.ok('CreateTable', TABLE);
  const scripted = new ScriptedLog();
  const caller = callerWith('ann', EVERYTHING, deny('*', 'closed'));
  const server = await startHttpServer({
    address: '127.0.0.1:0',
    random: nodeRandom,
    fastPath,
    log() {},
    onFatal() {},
    audit: { log: scripted.log, scope, isStrict },
    handle: (request) =>
      handle({ ...request, caller }, { database: api.database, address: '', isAudited: true }),
  });
  onTestFinished(() => server.close());
  /** Finds the record by the request id that the client got. */
  const send = async (operation: string, body: object) => {
    const headers = {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': `DynamoDB_20120810.${operation}`,
    };
    const response = await fetch(`http://${server.address}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    });
    const text = await response.text();
    await scripted.tick();
    return {
      text,
      record: scripted.records.find(
        ({ requestId }) => requestId === response.headers.get('x-amzn-requestid'),
      ),
    };
  };
  return { send, scripted };
}

test.each([
  ['control', /^$/],
  ['writes', /Put|Write|Update|Delete|Insert/],
  ['all', /./],
] as const)(
  '[SEC-O1] the scope %s records its actions on items, and nothing of the items',
  async (scope, recorded) => {
    const { send, scripted } = await listener(scope, { fastPath: scope !== 'all' });
    for (const [action, requests] of Object.entries(usesOf('tab', 'canary', 'canary'))) {
      for (const request of requests) {
        const { record } = await send(...request);
        expect(record?.['resources'], action).toEqual(
          recorded.test(action) ? [{ arn: arn('tab'), actions: [action] }] : undefined,
        );
      }
    }
    expect(JSON.stringify(scripted.records)).not.toContain('canary');
  },
);

test.each([
  ['writes', false],
  ['all', true],
] as const)('[SEC-O1] the scope %s has searches, without their vectors: %s', async (scope, has) => {
  const { send, scripted } = await listener(scope);
  await send('CreateTable', vectorTable('docs', [vectorIndex('all')]));
  const search = {
    TableName: 'docs',
    IndexName: 'all',
    SearchVector: numbers('7.654321'),
    TopK: 1,
  };
  const { record } = await send('SearchVectors', search);
  expect(record?.['resources']).toEqual(
    has ? [{ arn: `${arn('docs')}/index/all`, actions: ['SearchVectors'] }] : undefined,
  );
  expect(JSON.stringify(scripted.records)).not.toContain('7.654321');
});

test('[SEC-O1] the smallest scope has every change of a table and every refusal', async () => {
  const { send, scripted } = await listener('control');
  for (const { name, operation } of OPERATIONS) if (operation) await send(name, bodyFor('tab'));
  expect(scripted.records.map(({ action }) => action)).toEqual([
    'CancelBulkOperation',
    'CreateBackup',
    'CreateTable',
    'DeleteBackup',
    'DeleteResourcePolicy',
    'DeleteTable',
    'ExportTableToPointInTime',
    'ImportTable',
    'PutResourcePolicy',
    'RestoreTableFromBackup',
    'RestoreTableToPointInTime',
    'StartBulkPutItems',
    'TagResource',
    'UntagResource',
    'UpdateContinuousBackups',
    'UpdateContributorInsights',
    'UpdateTable',
    'UpdateTimeToLive',
  ]);
  for (const request of new Map(Object.values(usesOf('closed', 'a', 'b')).flat())) {
    expect((await send(...request)).record).toMatchObject({
      action: request[0],
      denied: 1,
      resources: [{ arn: arn('closed') }],
    });
  }
});

test.each([true, false])(
  '[SEC-O1] a full disk stops writes only if the log is strict: %s',
  async (isStrict) => {
    const { send, scripted } = await listener('writes', { isStrict });
    const put = async (pk: string) =>
      (await send('PutItem', { TableName: 'tab', Item: keyOf(pk) })).text;
    scripted.disk = 'full';
    await put('a');
    expect(await put('b')).toContain(isStrict ? 'ThrottlingException' : '{}');
    expect((await send('Scan', { TableName: 'tab' })).text).toContain(
      `"Count":${isStrict ? 1 : 2}`,
    );
    await scripted.mend();
    expect(await put('c')).toBe('{}');
    expect(scripted.records).toHaveLength(isStrict ? 2 : 3);
  },
);
