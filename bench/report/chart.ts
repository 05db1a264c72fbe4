/** The chart of the comparisons with etcd and MongoDB: two columns of grouped bars. */
import { median } from '../harness/ratios.ts';
import { figure } from '../harness/tables.ts';
import { type Published, RATE, type Report, roundsOf, titlesOf } from './report.ts';
import { svgOf, text } from './svg.ts';

const COLORS = { Flotilla: '#2f81f7', etcd: '#d9822b', MongoDB: '#3a9c6f' };
const COLUMN = 430;
/** The widths of the title of a group, and of its longest bar. */
const [TITLE, BAR] = [130, 175];
const LINE = 16;
const GROUP = 3 * LINE + 12;
const TOP = 44;
const NOTE =
  'Three members each, on one machine. Writes are durable and reads are linearizable. Each group has its own scale.';

export function chartOf({ requests, ycsb }: Report): string {
  const columns = Object.entries({
    'Requests a second': requests,
    'YCSB, operations a second': ycsb,
  });
  const bottom = TOP + GROUP * Math.max(...columns.map(([, one]) => titlesOf(one).length));
  return svgOf('Requests a second of Flotilla, etcd and MongoDB', 2 * COLUMN, bottom + 22, [
    ...columns.flatMap(([heading, published], column) => [
      text(column * COLUMN + 4, 22, heading, ' font-size="16" font-weight="600"'),
      ...titlesOf(published).flatMap((title, i) =>
        groupOf(published, title, column * COLUMN + 4, TOP + i * GROUP),
      ),
    ]),
    text(4, bottom + 12, NOTE),
  ]);
}

function groupOf(published: Published | undefined, title: string, x: number, y: number): string[] {
  const bars = Object.entries(COLORS)
    .map(([name, color]) => ({ name, color, rate: median(roundsOf(published, title, RATE, name)) }))
    .filter(({ rate }) => rate > 0);
  const most = Math.max(...bars.map(({ rate }) => rate));
  const [work = '', detail = ''] = title.split(', ');
  return [
    text(x, y + 11, work, ' font-weight="600"'),
    text(x, y + 11 + LINE, detail),
    ...bars.flatMap(({ name, color, rate }, i) => {
      const [length, top] = [Math.max(1, Math.round((BAR * rate) / most)), y + i * LINE];
      const label = `<tspan font-weight="600">${figure(rate)}</tspan> ${name}`;
      return [
        `<rect x="${x + TITLE}" y="${top}" width="${length}" height="${LINE - 3}" rx="2" fill="${color}"/>`,
        text(x + TITLE + length + 6, top + 11, label),
      ];
    }),
  ];
}
