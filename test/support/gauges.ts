import { nodeMetrics } from '../../src/server/http/index.ts';
import type { World } from '../../src/sim/index.ts';

/** The values that the running nodes report for one metric. */
export function gaugesOf({ machines }: World, name: string): number[] {
  return machines
    .flatMap(({ node }) => (node ? nodeMetrics(node) : []))
    .flatMap((metric) => (metric.name === name ? metric.samples : []))
    .map(({ value }) => value);
}
