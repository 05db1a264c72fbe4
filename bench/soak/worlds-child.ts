/** Runs simulated worlds. Each line of the input has a seed and a number of nodes, and each result is a line of JSON. */

import { createInterface } from 'node:readline';
import type { Outcome } from '../../src/sim/index.ts';
import { releasedSoftware } from '../../test/support/released.ts';
import { TRANSACTING } from '../../test/support/transacting.ts';
import { built } from '../built.ts';

export interface WorldResult {
  readonly seed: number;
  readonly nodes: number;
  readonly outcome: Outcome;
  readonly wrong: readonly string[];
  readonly simulatedMs: number;
  readonly trace: string;
  readonly occurred: readonly (readonly [string, number])[];
}

// Ctrl-C in a terminal reaches this process, too. The process that asks for worlds decides when this one ends; if it is gone, writing to
// stdout fails.
process.on('SIGINT', () => {});
process.stdout.on('error', () => process.exit(1));

const { nodeHost, runWorld } = await built();
const minutes = Number(process.argv[2]);
const ofKind =
  process.argv[3] === 'released'
    ? { released: await releasedSoftware(), drawn: { beginsOld: true } }
    : { drawn: process.argv[3] === 'transactions' ? TRANSACTING : {} };
const drawn = { ...ofKind.drawn, ...(process.argv[4] === 'large' && { hasLargeItems: true }) };
for await (const line of createInterface({ input: process.stdin })) {
  const [seed = 0, nodes = 3] = line.split(' ').map(Number);
  const report = await runWorld({ seed, nodes, minutes, host: nodeHost(), ...ofKind, drawn });
  const { outcome, wrong, simulatedMs, trace, occurred } = report;
  const happened = [...occurred].filter(([, count]) => count > 0);
  const result: WorldResult = {
    seed,
    nodes,
    outcome,
    wrong,
    simulatedMs,
    trace,
    occurred: happened,
  };
  console.log(JSON.stringify(result));
}
