import { percentile } from '../../harness/ratios.ts';
import { row } from '../../harness/tables.ts';
import type { Outcome } from '../../load/client.ts';

const NAME_COLUMN = 58;

/** The latencies of some requests, by their outcomes. */
export class Tally {
  readonly name: string;
  /** The outcomes that are no failures. */
  readonly expected: readonly string[];
  readonly #latencies = new Map<string, number[]>();
  /** The beginning of the first response of each unexpected kind. */
  readonly #examples = new Map<string, string>();

  constructor(name: string, expected: readonly string[]) {
    this.name = name;
    this.expected = expected;
  }

  static printHeader(): void {
    row(['requests'], ['count', 'p50 ms', 'p99 ms', 'slowest ms'], NAME_COLUMN);
  }

  add({ kind, body, ms }: Outcome): void {
    const latencies = this.#latencies.get(kind) ?? [];
    if (latencies.length === 0 && !this.expected.includes(kind))
      this.#examples.set(kind, body.slice(0, 240));
    this.#latencies.set(kind, latencies);
    latencies.push(ms);
  }

  /** The latencies of the requests with these outcomes, or of all if none is named. */
  latencies(...kinds: readonly string[]): number[] {
    return [...this.#latencies].flatMap(([kind, latencies]) =>
      kinds.length === 0 || kinds.includes(kind) ? latencies : [],
    );
  }

  count(...kinds: readonly string[]): number {
    return this.latencies(...kinds).length;
  }

  /** In milliseconds. 0 if there was no such request. */
  slowest(...kinds: readonly string[]): number {
    return this.latencies(...kinds).reduce((a, b) => Math.max(a, b), 0);
  }

  get failures(): number {
    return this.count() - this.count(...this.expected);
  }

  print(): void {
    for (const [kind, latencies] of this.#latencies) {
      const figures = [0.5, 0.99, 1].map((part) => percentile(latencies, part).toFixed(0));
      row([`${this.name}: ${kind}`], [latencies.length, ...figures], NAME_COLUMN);
      const example = this.#examples.get(kind);
      if (example) console.log(`  ${example}`);
    }
  }
}
