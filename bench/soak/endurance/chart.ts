/** The chart of a run: latency, lags and memory over one axis of time, with a band for each event. */

import { figure } from '../../harness/tables.ts';
import { svgOf, TEXT, text } from '../../report/svg.ts';
import { MEMORY_LIMIT_MIB } from './limits.ts';
import { BACKLOGS, CAPACITY, type Mark, type Sample } from './samples.ts';

const COLORS = ['#2f81f7', '#d9822b', '#3a9c6f', '#a371f7', '#db61a2'];
const FAILURE = '#e5484d';
const PALE_BANDS = 'In the pale bands, a closed loop measures the capacity.';
const [LEFT, PLOT, LEGEND] = [52, 720, 88];
const [TOP, PANEL, GAP] = [104, 130, 36];
/** Samples are merged into at most this many points, each of which shows their highest value. */
const POINTS = 360;

interface Panel {
  readonly title: string;
  readonly ticks: readonly number[];
  readonly scale: (value: number) => number;
  readonly series: readonly string[];
  readonly read: (sample: Sample, series: string) => number | undefined;
}

export function chartOf(
  samples: readonly Sample[],
  marks: readonly Mark[],
  caption: string,
): string {
  const end = samples.at(-1)?.seconds ?? 1;
  const xOf = (seconds: number) => Math.round(LEFT + PLOT * Math.min(1, seconds / end));
  const panels = panelsOf(samples);
  const bottom = TOP + panels.length * (PANEL + GAP) - GAP;
  const [width, height] = [LEFT + PLOT + LEGEND, bottom + 64];
  const step = [1, 2, 5, 10, 30].find((minutes) => end / 60 / minutes <= 12) ?? 120;
  return svgOf('Latency, lags and memory during an endurance run', width, height, [
    ...marks.flatMap(({ name, from, to = end }) => [
      `<rect x="${xOf(from)}" y="${TOP - 26}" width="${Math.max(1, xOf(to) - xOf(from) - 1)}" height="${bottom - TOP + 26}" opacity="${name === CAPACITY ? 0.05 : 0.14}"/>`,
      // These names would cover those of the events.
      ...(name === CAPACITY ? [] : [labelOf(name, xOf(from))]),
    ]),
    ...panels.flatMap((panel, i) => drawPanel(panel, TOP + i * (PANEL + GAP), samples, xOf)),
    ...new Set(
      samples
        .filter(({ failed }) => failed > 0)
        .map(({ seconds }) => `<circle cx="${xOf(seconds)}" cy="${TOP}" r="3" fill="${FAILURE}"/>`),
    ),
    text(LEFT + PLOT + 8, TOP + 60, '● failed calls', ` fill="${FAILURE}"`),
    ...Array.from({ length: Math.floor(end / 60 / step) + 1 }, (_, i) =>
      text(xOf(60 * step * i), bottom + 18, `${step * i} min`, ' text-anchor="middle"'),
    ),
    text(LEFT, bottom + 40, caption),
    ...(marks.some(({ name }) => name === CAPACITY) ? [text(LEFT, bottom + 56, PALE_BANDS)] : []),
  ]);
}

function labelOf(name: string, x: number): string {
  return text(
    0,
    0,
    name,
    ` font-size="11" transform="translate(${x + 6} ${TOP - 30}) rotate(-60)"`,
  );
}

function panelsOf(samples: readonly Sample[]): Panel[] {
  const nodes = samples
    .flatMap(({ processes }) => processes)
    .filter(({ engine }) => engine !== undefined);
  const peak = nodes.reduce((most, { memory = 0 }) => Math.max(most, memory), MEMORY_LIMIT_MIB);
  return [
    {
      title: 'Latency, ms',
      ticks: [1, 10, 100, 1_000, 10_000],
      scale: Math.log,
      series: ['max', 'p99', 'p50'],
      read: ({ latency }, name) => latency?.[name as keyof typeof latency],
    },
    {
      title: 'Lags, s',
      ticks: [0.1, 1, 10, 100, 1_000],
      scale: Math.log,
      series: Object.keys(BACKLOGS).filter((name) => BACKLOGS[name]?.unit === 's'),
      read: ({ backlogs }, name) => backlogs[name],
    },
    {
      title: 'Memory of the nodes, MiB',
      ticks: Array.from({ length: Math.ceil(peak / 128) + 1 }, (_, i) => 128 * i),
      scale: (value) => value,
      series: [...new Set(nodes.map(({ name }) => name))],
      read: ({ processes }, name) => processes.find((one) => one.name === name)?.memory,
    },
  ];
}

function drawPanel(
  { title, ticks, scale, series, read }: Panel,
  top: number,
  samples: readonly Sample[],
  xOf: (seconds: number) => number,
): string[] {
  const [low, high] = [scale(Math.min(...ticks)), scale(Math.max(...ticks))];
  const yOf = (value: number) => {
    const share = (scale(Math.max(0, value)) - low) / (high - low);
    return Math.round(top + PANEL * (1 - Math.min(1, Math.max(0, share))));
  };
  const stride = Math.ceil(samples.length / POINTS);
  const pathOf = (name: string) => {
    let [path, command] = ['', 'M'];
    for (let i = 0; i < samples.length; i += stride) {
      const values = samples.slice(i, i + stride).flatMap((sample) => read(sample, name) ?? []);
      if (values.length > 0)
        path += `${command}${xOf((samples[i] as Sample).seconds)} ${yOf(Math.max(...values))}`;
      command = values.length > 0 ? 'L' : 'M';
    }
    return path;
  };
  return [
    text(LEFT, top - 9, title, ' font-weight="600"'),
    ...ticks.flatMap((tick) => [
      `<path d="M${LEFT} ${yOf(tick)}h${PLOT}" stroke="${TEXT}" opacity="0.3"/>`,
      text(LEFT - 6, yOf(tick) + 4, figure(tick, 5), ' text-anchor="end"'),
    ]),
    ...series.flatMap((name, i) => [
      `<path d="${pathOf(name)}" fill="none" stroke="${COLORS[i]}" stroke-linejoin="round"/>`,
      text(LEFT + PLOT + 8, top + 12 + 16 * i, name, ` fill="${COLORS[i]}"`),
    ]),
  ];
}
