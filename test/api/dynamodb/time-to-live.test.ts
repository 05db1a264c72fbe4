import { expect, test } from 'vitest';
import { TestApi } from './helpers.ts';

const input = (Enabled: unknown, AttributeName: unknown, TableName = 'tab') => ({
  TableName,
  TimeToLiveSpecification: { Enabled, AttributeName },
});

test('time to live is switched on and off, and only for one attribute', async () => {
  const api = new TestApi();
  await api.table('tab', 'pk:S');
  const described = async () =>
    (await api.ok('DescribeTimeToLive', { TableName: 'tab' }))['TimeToLiveDescription'];
  const refusal = (...args: Parameters<typeof input>) =>
    api.invalid('UpdateTimeToLive', input(...args));
  expect(await refusal(false, 'at')).toBe('TimeToLive is already disabled');
  expect(await api.ok('UpdateTimeToLive', input(true, 'at'))).toEqual({
    TimeToLiveSpecification: { Enabled: true, AttributeName: 'at' },
  });
  expect(await described()).toEqual({ AttributeName: 'at', TimeToLiveStatus: 'ENABLED' });
  expect(await refusal(true, 'at')).toBe('TimeToLive is already enabled');
  for (const isOn of [true, false])
    expect(await refusal(isOn, 'other')).toMatch(/^TimeToLive is active on a different Attr.* at$/);
  await api.ok('UpdateTable', { TableName: 'tab', DeletionProtectionEnabled: true });
  expect(await described()).toMatchObject({ TimeToLiveStatus: 'ENABLED' });
  await api.ok('UpdateTimeToLive', input(false, 'at'));
  expect(await described()).toEqual({ TimeToLiveStatus: 'DISABLED' });
  await api.ok('UpdateTimeToLive', input(true, 'x'.repeat(255)));
});

test('UpdateTimeToLive checks its parameters and its table', async () => {
  const api = new TestApi();
  await api.table('tab', 'pk:S');
  for (const wrong of [
    input(true, ''),
    input(true, 'x'.repeat(256)),
    input(true, undefined),
    input(undefined, 'at'),
    { TableName: 'tab' },
  ])
    expect(await api.invalid('UpdateTimeToLive', wrong)).toMatch(/failed to satisfy constraint/);
  expect(await api.error('UpdateTimeToLive', input(true, 'at', 'nope'))).toMatch(
    /^ResourceNotFound/,
  );
});
