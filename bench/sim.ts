/**
 * `npm run bench -- sim` measures how much simulated time passes in one second of one core. Each world has three nodes,
 * and ten clients that together complete a hundred operations a second. The first worlds only let the compiler warm up, which takes ten
 * seconds and more. Of the others, the fastest one shows what the code needs. The rest shows how much else the machine had to do.
 *
 * At the end it prints where the time goes. Everything outside sim/ is the production code of three nodes, which no simulator could leave
 * out. It also prints how many function calls an operation takes. This number can be compared between versions even on a machine whose
 * speed varies.
 */
import { cpus } from 'node:os';
import { built } from './harness/built.ts';
import { callsOf, profileOf, sharesOf } from './harness/cpu-profile.ts';
import { row } from './harness/tables.ts';

const WARM_UP = 5;
const WORLDS = 8;
const MINUTES = 2;
const WANTED = 100;
/** Parts with a smaller share of the time are left out. */
const SHOWN = 0.01;
/** A function counts as part of the way of an operation if it is called at least this often for each. */
const PASSED = 0.1;
/** With the time that requests take, these settings lead to a hundred completed operations a second. */
const DRAWN = {
  clients: 10,
  operationsPerSecond: 103,
  keys: 8,
  networkLatencyMs: [0.1, 1],
  diskLatencyMs: [0.1, 0.4],
  partitionItems: 1,
  eventualOnceIn: 0,
  transactionsPerSecond: 0,
  bulkPerSecond: 0,
  hasLargeItems: false,
  tablesPerSecond: 0,
  buggify: [],
  // These limits are so high that shards are not split all the time.
  splitBytes: 1_000_000,
  splitPerSecond: 1_000,
} as const;

const { nodeHost, runWorld } = await built();
console.log(`${cpus()[0]?.model}, Node ${process.version}; ${WANTED} are wanted`);
row(['world'], ['ops/s', 'events/s', 'µs an event', 'sim. s/s', '... of a core']);
const world = (seed: number) =>
  runWorld({ seed, nodes: 3, minutes: MINUTES, faults: [], drawn: DRAWN, host: nodeHost() });
const speeds: number[] = [];
for (let seed = 1; seed <= WARM_UP + WORLDS; seed++) {
  const cpu = process.cpuUsage();
  const began = performance.now();
  const report = await world(seed);
  const seconds = (performance.now() - began) / 1000;
  const { user, system } = process.cpuUsage(cpu);
  const { outcome, events, simulatedMs, outcomes } = report;
  if (outcome !== 'clean') throw new Error(`seed ${seed}: ${outcome}: ${report.wrong.join('\n')}`);
  const simulated = simulatedMs / 1000;
  const numbers = [
    (outcomes.get('answered') ?? 0) / (60 * MINUTES),
    events / simulated,
    (1e6 * seconds) / events,
    simulated / seconds,
    (1e6 * simulated) / (user + system),
  ];
  row(
    [seed <= WARM_UP ? 'warming up' : `seed ${seed}`],
    numbers.map((figure) => figure.toFixed(1)),
  );
  if (seed > WARM_UP) speeds.push(simulated / seconds);
}
const [slowest, fastest] = [Math.min(...speeds), Math.max(...speeds)];
console.log(`${slowest.toFixed(1)} to ${fastest.toFixed(1)} simulated seconds a second`);

const shares = sharesOf([await profileOf(() => world(WARM_UP + WORLDS + 1))]);
console.log('\npercent of the time');
for (const [part, share] of [...shares].sort(([, a], [, b]) => b - a)) {
  if (share >= SHOWN) row([part], [(100 * share).toFixed(1)]);
}

let operations = 0;
const called = await callsOf(async () => {
  const { outcomes } = await world(WARM_UP + WORLDS + 1);
  operations = outcomes.get('answered') ?? 0;
});
row(['\nan operation'], ['calls', 'of functions']);
const parts = new Set(called.map(({ part }) => part));
for (const part of [...parts].filter((name) => name.startsWith('src/')).sort()) {
  const own = called.filter((one) => one.part === part);
  const calls = own.reduce((sum, { count }) => sum + count, 0) / operations;
  const functions = own.filter(({ count }) => count >= PASSED * operations).length;
  if (functions > 0) row([part], [calls.toFixed(0), functions]);
}
