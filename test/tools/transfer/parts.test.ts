import { appendFileSync, readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { CapacityLimit } from '../../../src/tools/transfer/capacity-limit.ts';
import { Duplicates } from '../../../src/tools/transfer/import/duplicates.ts';
import { readCapacityOf } from '../../../src/tools/transfer/migrate/schema.ts';
import { Spool } from '../../../src/tools/transfer/migrate/spool.ts';
import type { Table } from '../../../src/tools/transfer/table.ts';
import { Shell } from './support.ts';

test('[M3] duplicates are found in order, also those that went through the temporary file', async () => {
  await using finder = new Duplicates();
  for (let row = 0; row < 4_000; row++)
    await finder.add(row % 2 === 0 ? 'same' : `key ${row}`, { row, line: 2 ** 40 + row, file: 7 });
  const pairs = [];
  for await (const pair of finder.pairs()) pairs.push(pair);
  const place = (row: number) => ({ row, line: 2 ** 40 + row, file: 7 });
  expect(pairs).toEqual(
    Array.from({ length: 1_999 }, (_, i) => ({ earlier: place(2 * i), later: place(2 * i + 2) })),
  );
});

test('[M6] a spool goes on at the end that was saved, whatever a crash has left after it', async () => {
  const shell = new Shell();
  const long = 'é'.repeat(1_500_000);
  const first = await Spool.open(shell.directory, 0);
  await Promise.all([first.append(['a', long]), first.append(['b'])]);
  const saved = first.end;
  await first.append(['not saved']);
  await first.close();
  appendFileSync(shell.path('0000000000000000.spool'), 'torn');
  const second = await Spool.open(shell.directory, saved);
  await second.append(['c']);
  const lines: string[] = [];
  for (let at = 0; at < second.end; ) {
    const read = await second.read(at);
    lines.push(...read.lines);
    at = read.next;
  }
  expect(lines).toEqual(['a', long, 'b', 'c']);
  await second.release(saved);
  await second.close();
  expect(readdirSync(shell.directory)).toHaveLength(1);
});

test.each([
  [1.25, 100],
  [25, 4_096],
  [25, 409_600],
  [2_000, 1_000],
])(
  'four scans together keep to %d read units a second, with items of %i bytes',
  async (rate, bytes) => {
    let [now, units] = [0, 0];
    const pause = async (ms: number) => {
      now += ms;
    };
    const limit = new CapacityLimit(rate, new AbortController().signal, { now: () => now, pause });
    const page = async (more: { Limit?: number }) => {
      const count = Math.min(Number(more.Limit), Math.ceil(2 ** 20 / bytes));
      const CapacityUnits = Math.ceil((count * bytes) / 4_096);
      units += CapacityUnits;
      return { Items: Array(count).fill({}), ConsumedCapacity: { CapacityUnits } };
    };
    const scan = async () => {
      while (now < 200_000) await limit.scan(page);
    };
    await Promise.all([scan(), scan(), scan(), scan()]);
    expect(units / (now / 1000) / rate).toBeCloseTo(1, 1);
  },
);

test('the read capacity of a table is what it is provisioned with or limited to, if that is enforced', () => {
  const ProvisionedThroughput = { ReadCapacityUnits: 5 };
  const onDemand = (MaxReadRequestUnits: number) => ({
    ProvisionedThroughput,
    ThroughputEnforced: true,
    BillingModeSummary: { BillingMode: 'PAY_PER_REQUEST' },
    OnDemandThroughput: { MaxReadRequestUnits },
  });
  const descriptions: object[] = [
    { ProvisionedThroughput, TableArn: 'arn:aws:dynamodb:eu-north-1:123456789012:table/ddblocal' },
    { ProvisionedThroughput, TableArn: 'arn:aws:dynamodb:ddblocal:000000000000:table/orders' },
    { ProvisionedThroughput, TableArn: 'arn:aws:dynamodb:local:000000000000:table/orders' },
    onDemand(40),
    onDemand(-1),
  ];
  const capacities = descriptions.map((description) => readCapacityOf({ description } as Table));
  expect(capacities).toEqual([5, undefined, undefined, 40, undefined]);
});
