const LEVELS = 5;

/** The class that colors a value: level 0 is for nothing, and the highest for the last fifth up to `max`. */
export function heatOf(value: number, max: number): string {
  return `heat-${value < max / 1000 ? 0 : Math.min(LEVELS, Math.ceil((LEVELS * value) / max))}`;
}

/** The top of a scale. The floor keeps a trickle from looking hot. */
export function topOf(values: readonly number[], floor: number): number {
  return values.reduce((max, value) => Math.max(max, value), floor);
}

/** Requests a second. */
export const LOAD_FLOOR = 50;

export function HeatScale({ low, high }: { low: string; high: string }) {
  return (
    <span class="heat-scale muted">
      {low}
      <span aria-hidden="true">
        {Array.from({ length: LEVELS + 1 }, (_, level) => (
          <span key={level} class={`chip heat-${level}`} />
        ))}
      </span>
      {high}
    </span>
  );
}
