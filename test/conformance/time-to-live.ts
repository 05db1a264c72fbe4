import { type Case, cases, equals, invalid, type Row } from './case.ts';
import { ARN, MADE, made, NAME, notFound } from './own-table.ts';

/** UpdateTimeToLive and DescribeTimeToLive. account.ts has the cases of a table that never had a time to live. */

const OF_TABLE = { TableName: NAME };
const LONGEST = 'x'.repeat(255);
const CONSTRAINT = invalid(/failed to satisfy constraint/);
const set = (Enabled: boolean, AttributeName?: string, TableName = NAME) => ({
  TableName,
  TimeToLiveSpecification: { Enabled, AttributeName },
});
const update = (Enabled: boolean, name: string) =>
  ['UpdateTimeToLive', set(Enabled, name)] as const;
const echo = (Enabled: boolean, AttributeName: string) =>
  equals({ TimeToLiveSpecification: { Enabled, AttributeName } });
const on = (AttributeName: string) =>
  equals({ TimeToLiveDescription: { AttributeName, TimeToLiveStatus: 'ENABLED' } });
const ON = { before: [made(), update(true, 'at')] };
const AGAIN_OFF = [...ON.before, update(false, 'at')];
const NAMES = ['at', 'pk', 'a.b c', LONGEST];

export const timeToLive: readonly Case[] = [
  ...cases('UpdateTimeToLive', 'derived', [
    ...NAMES.map(
      (name): Row => [`on for ${name.slice(0, 9)}`, set(true, name), echo(true, name), MADE],
    ),
    ['by an ARN', set(true, 'at', ARN), echo(true, 'at'), MADE],
    ['off', set(false, 'at'), echo(false, 'at'), ON],
    ['on twice', set(true, 'at'), invalid('TimeToLive is already enabled'), ON],
    ['off while it is off', set(false, 'at'), invalid('TimeToLive is already disabled'), MADE],
    ['off for another attribute', set(false, 'other'), invalid(/different AttributeName/), ON],
    ['an empty name', set(true, ''), CONSTRAINT, MADE],
    ['a name of 256 characters', set(true, `${LONGEST}x`), CONSTRAINT, MADE],
    ['a missing table', set(true, 'at', 'missing'), notFound('missing')],
  ]),
  ...cases('DescribeTimeToLive', 'derived', [
    ...NAMES.map(
      (name): Row => [
        `on for ${name.slice(0, 9)}`,
        OF_TABLE,
        on(name),
        { before: [made(), update(true, name)] },
      ],
    ),
    [
      'off again',
      OF_TABLE,
      equals({ TimeToLiveDescription: { TimeToLiveStatus: 'DISABLED' } }),
      { before: AGAIN_OFF },
    ],
    [
      'on again for another attribute',
      OF_TABLE,
      on('other'),
      { before: [...AGAIN_OFF, update(true, 'other')] },
    ],
  ]),
];
