import { appendFileSync, readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { Duplicates } from '../../../src/tools/transfer/import/duplicates.ts';
import { Spool } from '../../../src/tools/transfer/migrate/spool.ts';
import { Shell } from './support.ts';

test('[M3] duplicates are found in order, also those that went through the temporary file', async () => {
  const finder = new Duplicates();
  for (let row = 0; row < 4_000; row++)
    await finder.add(row % 2 === 0 ? 'same' : `key ${row}`, { row, line: 2 ** 40 + row, file: 7 });
  const pairs = [];
  for await (const pair of finder.pairs()) pairs.push(pair);
  await finder.close();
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
