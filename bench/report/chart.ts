/** The chart of a report: two columns of grouped bars. It has no background, and its colors can be read on white and on black. */

import { medianOf, type Result } from '../harness/results.ts';
import { figure } from '../harness/tables.ts';
import { connectionsText, isYcsb, WORKS } from '../harness/work.ts';
import { inOrder, type Report } from './report.ts';

const COLORS = new Map([
  ['Flotilla', '#2f81f7'],
  ['etcd', '#d9822b'],
  ['MongoDB', '#3a9c6f'],
]);
export const TEXT = '#747b85';

const COLUMN = 430;
/** The widths of the title of a group, and of its longest bar. */
const [TITLE, BAR] = [130, 175];
const LINE = 16;
const GROUP = 3 * LINE + 12;
const TOP = 44;

export function chartOf({ sections, machine }: Report): string {
  const requests = sections.requests.filter(({ rate }) => !rate);
  const columns = [
    { heading: 'Requests a second', results: inOrder(requests) },
    { heading: 'YCSB, operations a second', results: inOrder(sections.ycsb) },
  ].filter(({ results }) => results.length > 0);
  const bottom = TOP + GROUP * Math.max(0, ...columns.map(({ results }) => results.length));
  const [width, height] = [2 * COLUMN, bottom + 22];
  const note = `Three members each, on one machine with ${machine.cores} cores. Writes are durable and reads are linearizable. Each group has its own scale.`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img"`,
    ` font-family="system-ui, 'Segoe UI', Helvetica, Arial, sans-serif" font-size="12" fill="${TEXT}">`,
    '<title>Requests a second of Flotilla, etcd and MongoDB</title>',
    ...columns.flatMap(({ heading, results }, column) => [
      text(column * COLUMN + 4, 22, heading, ' font-size="16" font-weight="600"'),
      ...results.flatMap((result, i) => groupOf(result, column * COLUMN + 4, TOP + i * GROUP)),
    ]),
    text(4, bottom + 12, note),
    '</svg>\n',
  ].join('\n');
}

function groupOf({ action, connections, systems }: Result, x: number, y: number): string[] {
  const bars = systems
    .filter(({ name }) => COLORS.has(name))
    .map((system) => ({ name: system.name, rate: medianOf(system, 'ops/s') }));
  const most = Math.max(...bars.map(({ rate }) => rate));
  return [
    text(x, y + 11, WORKS[action].name, ' font-weight="600"'),
    text(x, y + 11 + LINE, isYcsb(action) ? WORKS[action].mix : connectionsText(connections)),
    ...bars.flatMap(({ name, rate }, i) => {
      const length = Math.max(1, Math.round((BAR * rate) / most));
      const top = y + i * LINE;
      return [
        `<rect x="${x + TITLE}" y="${top}" width="${length}" height="${LINE - 3}" rx="2" fill="${COLORS.get(name)}"/>`,
        text(
          x + TITLE + length + 6,
          top + 11,
          `<tspan font-weight="600">${figure(rate)}</tspan> ${name}`,
        ),
      ];
    }),
  ];
}

export function text(x: number, y: number, content: string, attributes = ''): string {
  return `<text x="${x}" y="${y}"${attributes}>${content}</text>`;
}
