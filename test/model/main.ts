/**
 * `npm run test:model -- [--operations N] [--seed N] [--faults]` plays random histories on a simulated cluster and on the model, and compares every
 * response. It stops at the first difference, prints the shortest history that shows it, and ends with exit code 1. With `--faults`
 * each history has a cluster of its own, and is not shortened, since fewer requests would meet other faults.
 */
import { parseArgs } from 'node:util';
import { FaultyTarget } from './faulty-target.ts';
import { type Failure, playHistory, playOnce } from './history.ts';
import { randomPlan } from './random-requests.ts';
import { bodyOf, creationOf } from './requests.ts';
import { SimulatedTarget } from './target.ts';

/** The length of one history. Each has a seed of its own, and tables of its own. */
const LENGTH = 250;
const REPORT_EVERY = 10_000;

const { values } = parseArgs({
  options: {
    operations: { type: 'string', default: '100000' },
    seed: { type: 'string', default: '1' },
    faults: { type: 'boolean', default: false },
  },
});
const operations = Number(values.operations);
const firstSeed = Number(values.seed);
const began = performance.now();
const healthy = values.faults ? undefined : await SimulatedTarget.start(firstSeed);
const happened = new Map<string, number>();

let done = 0;
for (let seed = firstSeed; done < operations; seed++) {
  const length = Math.min(LENGTH, operations - done);
  if (!(await agrees(seed, length).catch(console.log))) {
    const faults = values.faults ? ' --faults' : '';
    console.log(`failed: npm run test:model -- --seed ${seed} --operations ${length}${faults}`);
    process.exit(1);
  }
  done += length;
  if (done % REPORT_EVERY === 0) console.log(`${done} operations agree`);
}
for (const what of [...happened.keys()].sort()) console.log(`${what}: ${happened.get(what)}`);
const seconds = Math.round((performance.now() - began) / 1000);
console.log(
  `passed: ${done} operations from seed ${firstSeed} on agree with the model, ${seconds} s`,
);
process.exit(0);

/** Plays one history, and prints what is wrong. */
async function agrees(seed: number, length: number): Promise<boolean> {
  if (healthy) {
    const failure = await playHistory(healthy, seed, length);
    if (failure) print(failure);
    return !failure;
  }
  const target = await FaultyTarget.start(seed);
  const failure = await playOnce(target, randomPlan(seed, length));
  if (failure) print(failure);
  const wrong = await target.inspect();
  for (const line of wrong) console.log(line);
  for (const [what, count] of target.counts) happened.set(what, (happened.get(what) ?? 0) + count);
  return !failure && wrong.length === 0;
}

function print({ plan, difference }: Failure): void {
  const { request, expected, actual } = difference;
  const earlier = [...plan.tables.map(creationOf), ...plan.requests.map(bodyOf)];
  for (const { operation, body } of earlier) console.log(`${operation} ${JSON.stringify(body)}`);
  console.log(`the difference: ${request.operation} ${JSON.stringify(request.body)}`);
  console.log(`expected: ${JSON.stringify(expected)}`);
  console.log(`actual:   ${JSON.stringify(actual)}`);
}
