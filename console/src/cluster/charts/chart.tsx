import 'uplot/dist/uPlot.min.css';
import './charts.css';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { useTheme } from '../../theme.ts';
import { formatClock } from '../words.ts';
import type { Series } from './series.ts';

const HEIGHT = 200;
const TIME_STEPS = [5, 10, 15, 30, 60, 120, 300, 600, 900, 1800];
const STEPS: Readonly<Record<string, number>> = {
  ArrowLeft: -1,
  ArrowRight: 1,
  PageUp: -12,
  PageDown: 12,
};

export interface ChartProps {
  readonly label: string;
  /** In seconds since 1970. */
  readonly times: readonly number[];
  readonly series: readonly Series[];
  format(value: number): string;
  /** The scale reaches at least this value. */
  readonly top: number;
  /** Vertical lines. */
  readonly marks?: readonly { readonly time: number; readonly text: string }[];
}

/** Lines over time. The legend has the values at the pointer, or at a time that the arrow keys choose, and otherwise the newest. */
export function Chart(props: ChartProps) {
  const { label, times, series, format } = props;
  const holder = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const latest = useRef(props);
  latest.current = props;
  const [pointed, setPointed] = useState<number>();
  const theme = useTheme();
  const lines = series.map((one) => `${one.label} ${one.color}`).join();

  useLayoutEffect(() => {
    const element = holder.current as HTMLDivElement;
    const options = optionsOf(() => latest.current, element, setPointed);
    const made = new uPlot(options, dataOf(latest.current), element);
    plot.current = made;
    const observer = new ResizeObserver(() =>
      made.setSize({ width: element.clientWidth, height: HEIGHT }),
    );
    observer.observe(element);
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, [theme, lines]);
  useLayoutEffect(() => plot.current?.setData(dataOf(props)), [times, series]);

  const newest = Math.max(
    0,
    ...series.map(({ values }) => values.findLastIndex((one) => one !== null)),
  );
  const at = Math.min(pointed ?? newest, times.length - 1);
  const time = formatClock(1000 * (times[at] ?? 0));
  const texts = series.map(({ values }) =>
    typeof values[at] === 'number' ? format(values[at]) : '–',
  );
  const step = (event: KeyboardEvent) => {
    const by = STEPS[event.key];
    if (by === undefined || !plot.current) return;
    event.preventDefault();
    const to = times[Math.max(0, Math.min(times.length - 1, at + by))] ?? 0;
    plot.current.setCursor({ left: plot.current.valToPos(to, 'x'), top: 0 });
  };
  return (
    <div class="chart">
      <div
        ref={holder}
        class="chart-plot"
        role="slider"
        tabIndex={0}
        aria-label={`${label}: time`}
        aria-valuemin={0}
        aria-valuemax={times.length - 1}
        aria-valuenow={at}
        aria-valuetext={`${time}: ${series.map((one, i) => `${one.label} ${texts[i]}`).join(', ')}`}
        onKeyDown={step}
        onBlur={() => plot.current?.setCursor({ left: -10, top: -10 })}
      />
      <ul class="chart-legend" aria-label={`${label} at ${time}`}>
        {series.map((one, i) => (
          <li key={one.label}>
            <span
              class={one.isDashed ? 'swatch dashed' : 'swatch'}
              style={{ color: `var(--${one.color})` }}
            />
            <span class="muted">{one.label}</span> <strong>{texts[i]}</strong>
          </li>
        ))}
        <li class="muted chart-time">{time}</li>
      </ul>
    </div>
  );
}

function dataOf({ times, series }: ChartProps): uPlot.AlignedData {
  return [[...times], ...series.map(({ values }) => [...values])];
}

function optionsOf(
  props: () => ChartProps,
  element: HTMLElement,
  onPoint: (index: number | undefined) => void,
): uPlot.Options {
  const style = getComputedStyle(element);
  const color = (name: string) => style.getPropertyValue(`--${name}`).trim();
  const axis = {
    stroke: color('text-muted'),
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
  };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [10, 16, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: { time: true },
      y: { range: (_, __, max) => [0, Math.max(props().top, roundedUp(max ?? 0))] },
    },
    axes: [
      {
        ...axis,
        size: 28,
        gap: 10,
        space: 80,
        incrs: TIME_STEPS,
        grid: { show: false },
        values: (_, ticks, __, ___, step) =>
          ticks.map((tick) => formatClock(1000 * tick).slice(0, step < 60 ? 8 : 5)),
      },
      {
        ...axis,
        size: 62,
        space: 30,
        grid: { stroke: color('border'), width: 1 },
        values: (_, ticks) => ticks.map((tick) => props().format(tick)),
      },
    ],
    series: [
      {},
      ...props().series.map(
        (one): uPlot.Series => ({
          stroke: color(one.color),
          width: one.isDashed ? 1.25 : 1.75,
          ...(one.isDashed ? { dash: [4, 4] } : one.isFilled && { fill: `${color(one.color)}18` }),
          points: { show: false, size: 4, fill: color(one.color), filter: lonePoints },
        }),
      ),
    ],
    hooks: {
      setCursor: [({ cursor }) => onPoint(cursor.idx ?? undefined)],
      draw: [(plot) => drawMarks(plot, props().marks ?? [], color('text-muted'), style.fontFamily)],
    },
  };
}

/** The next value at which a line of the grid can be. */
function roundedUp(value: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(value, 1)));
  return power * ([1, 1.5, 2, 3, 4, 5, 6, 8].find((step) => step * power >= value) ?? 10);
}

/** A value without neighbors has no line, so it gets a point. */
function lonePoints(plot: uPlot, series: number): number[] {
  const values = Array.from<number | null | undefined>(plot.data[series] ?? []);
  const has = (at: number) => typeof values[at] === 'number';
  return values.flatMap((_, at) => (has(at) && !has(at - 1) && !has(at + 1) ? at : []));
}

function drawMarks(
  plot: uPlot,
  marks: NonNullable<ChartProps['marks']>,
  color: string,
  font: string,
): void {
  const { ctx, bbox } = plot;
  const pixel = uPlot.pxRatio;
  ctx.save();
  Object.assign(ctx, {
    strokeStyle: color,
    fillStyle: color,
    lineWidth: pixel,
    textAlign: 'left',
    textBaseline: 'top',
  });
  ctx.font = `${11 * pixel}px ${font}`;
  ctx.setLineDash([3 * pixel, 3 * pixel]);
  for (const [at, { time, text }] of marks.entries()) {
    const x = Math.round(plot.valToPos(time, 'x', true));
    if (x < bbox.left || x > bbox.left + bbox.width) continue;
    ctx.beginPath();
    ctx.moveTo(x, bbox.top + 13 * pixel * (at % 3));
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
    // Each mark begins lower than the one before, so that it does not cross that one's text.
    ctx.fillText(text, x + 4 * pixel, bbox.top + 13 * pixel * (at % 3));
  }
  ctx.restore();
}
