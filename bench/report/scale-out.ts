/** The table and the chart that the results of `scale-out` become. */

import { ratioWithSpread, withSpread } from '../harness/comparison.ts';
import { median } from '../harness/ratios.ts';
import { figure, table } from '../harness/tables.ts';
import { type Action, WORKS } from '../harness/work.ts';
import { type Published, RATE, roundsOf, titlesOf } from './report.ts';
import { svgOf, TEXT, text } from './svg.ts';

export const [ROUTED, STOCK] = ['routed', 'stock SDK'];
export const SCALING_CHART = 'Requests a second against the number of nodes';

const ACTIONS: readonly Action[] = ['put', 'get', 'get-any'];
const COLORS = [
  [ROUTED, '#2f81f7'],
  [STOCK, '#d9822b'],
] as const;
/** The width of a panel, and the box of its plot. */
const [PANEL, LEFT, WIDTH, TOP, HEIGHT] = [287, 8, 215, 40, 170];

export function scaleOutTitle(action: Action, nodes: number): string {
  return `${WORKS[action].name}, ${nodes} nodes`;
}

function sizesIn(published: Published | undefined): number[] {
  const sizes = titlesOf(published).map((title) => Number(/(\d+) nodes$/.exec(title)?.[1]));
  return [...new Set(sizes)].sort((a, b) => a - b);
}

function ratesOf(
  published: Published | undefined,
  action: Action,
  nodes: number,
  name: string,
  unit = RATE,
) {
  return roundsOf(published, scaleOutTitle(action, nodes), unit, name);
}

export function scaleOutTableOf(published: Published): string {
  const sizes = sizesIn(published);
  const [fewest = 0] = sizes;
  const rows = ACTIONS.flatMap((action) =>
    sizes.map((nodes) => {
      const of = (name: string, unit?: string) => ratesOf(published, action, nodes, name, unit);
      const isFirst = nodes === fewest;
      return [
        isFirst ? WORKS[action].name : '',
        String(nodes),
        ...[ROUTED, STOCK].map((name) => withSpread(median(of(name)), of(name))),
        isFirst ? '' : ratioWithSpread(of(ROUTED), ratesOf(published, action, fewest, ROUTED)),
        ratioWithSpread(of(ROUTED), of(STOCK)),
        [ROUTED, STOCK].map((name) => figure(median(of(name, 'µs')))).join('; '),
      ];
    }),
  );
  const ratios = [`routed ÷ ${fewest} nodes`, `routed ÷ ${STOCK}`];
  return table(['', 'nodes'], [ROUTED, STOCK, ...ratios, `µs, routed; ${STOCK}`], rows);
}

/** One panel for each kind of request. Both axes begin at zero, so that linear growth is a straight line through the origin. */
export function scalingChartOf(published: Published | undefined): string {
  const [width, height] = [ACTIONS.length * PANEL, TOP + HEIGHT + 66];
  const method = `Real processes with a tenth of a core each, on one machine. Items of 256 bytes, with the data in memory. Each panel has its own scale.`;
  return svgOf(SCALING_CHART, width, height, [
    ...ACTIONS.flatMap((action, i) => panelOf(published, action, i * PANEL + LEFT)),
    ...COLORS.map(([name, color], i) =>
      text(
        LEFT + PANEL * i,
        height - 26,
        `● ${name === ROUTED ? 'routed by key, as flotilla/client does' : name}`,
        ` fill="${color}"`,
      ),
    ),
    text(LEFT, height - 8, method, ' font-size="11"'),
  ]);
}

function panelOf(published: Published | undefined, action: Action, left: number): string[] {
  const sizes = sizesIn(published);
  const rateOf = (name: string, nodes: number) => median(ratesOf(published, action, nodes, name));
  const highest = Math.max(...COLORS.flatMap(([name]) => sizes.map((one) => rateOf(name, one))));
  const x = (nodes: number) => Math.round(left + (WIDTH * nodes) / Math.max(...sizes));
  const y = (rate: number) => Math.round(TOP + HEIGHT * (1 - rate / highest));
  const { name: work } = WORKS[action];
  const heading = `${work.charAt(0).toUpperCase()}${work.slice(1)} a second`;
  return [
    text(left, 20, heading, ' font-size="15" font-weight="600"'),
    `<path d="M${left} ${TOP}V${y(0)}H${left + WIDTH}" fill="none" stroke="${TEXT}" stroke-opacity="0.5"/>`,
    ...sizes.map((nodes, i) =>
      text(x(nodes), y(0) + 16, `${nodes}${i === 0 ? ' nodes' : ''}`, ' text-anchor="middle"'),
    ),
    ...COLORS.flatMap(([name, color]) => {
      const points = sizes.map((nodes) => ({ nodes, rate: rateOf(name, nodes) }));
      const line = points.map(({ nodes, rate }) => `${x(nodes)},${y(rate)}`).join(' ');
      return [
        `<polyline points="${line}" fill="none" stroke="${color}" stroke-width="2"/>`,
        ...points.flatMap(({ nodes, rate }) => {
          // The higher of two points has its figure above it, and the lower one below it.
          const isHigher = COLORS.every(([other]) => rateOf(other, nodes) <= rate);
          const [dx, dy, anchor] = isHigher ? [-4, -6, 'end'] : [4, 15, 'start'];
          return [
            `<circle cx="${x(nodes)}" cy="${y(rate)}" r="3.5" fill="${color}"/>`,
            text(
              x(nodes) + dx,
              y(rate) + dy,
              figure(rate, 2),
              ` fill="${color}" text-anchor="${anchor}"`,
            ),
          ];
        }),
      ];
    }),
  ];
}
