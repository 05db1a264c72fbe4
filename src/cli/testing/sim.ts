import { randomInt } from 'node:crypto';
import { createWriteStream, type WriteStream } from 'node:fs';
import { inspect } from 'node:util';
import { nodeHost } from '../../platform/system/index.ts';
import {
  FAULTS,
  MISHAP_KINDS,
  type Outcome,
  type OutsideReport,
  type Report,
  type RunOptions,
  runOutsideWorld,
  runWorld,
} from '../../sim/index.ts';
import { fail } from '../output/fail.ts';
import { print, printPage } from '../output/print.ts';

export interface SimFlags {
  readonly seed?: number;
  readonly nodes: number;
  readonly minutes: number;
  readonly faults?: readonly string[];
  readonly outside?: boolean;
  readonly trace?: string;
}

const EXIT_CODES: Readonly<Record<Outcome, number>> = {
  clean: 0,
  correctness: 10,
  liveness: 11,
  crash: 12,
};

const SEEDS = 2 ** 32;

/** `flotilla sim`: runs one simulated cluster, which the seed determines. */
export async function sim({ seed = randomInt(SEEDS), nodes, minutes, trace, ...flags }: SimFlags) {
  const faults = flags.outside ? undefined : flags.faults?.map((name) => kindOf(name, FAULTS));
  const mishaps = flags.outside
    ? flags.faults?.map((name) => kindOf(name, MISHAP_KINDS))
    : undefined;
  const file = trace === undefined ? undefined : createWriteStream(trace);
  const began = performance.now();
  print(`seed ${seed}: ${nodes} nodes, ${minutes} simulated minutes`);
  const only = `${flags.outside ? ' --outside' : ''}${flags.faults ? ` --faults ${flags.faults.join(',')}` : ''}`;
  const again = `to see it again: flotilla sim --seed ${seed} --nodes ${nodes} --minutes ${minutes}${only}`;
  // An error that was not caught would have ended a node. It does not say which one.
  process.once('unhandledRejection', (error) => {
    printPage(inspect(error));
    print(again);
    process.exit(EXIT_CODES.crash);
  });
  const options: RunOptions = {
    seed,
    nodes,
    minutes,
    host: nodeHost(),
    ...(faults && { faults }),
    onProgress: (simulatedMs) => {
      const seconds = (performance.now() - began) / 1000;
      print(`  ${(simulatedMs / 1000).toFixed(0)} s simulated in ${seconds.toFixed(1)} s`);
    },
    ...(file && {
      onEvent: (event) => write(file, event),
      onHappening: (happening) => write(file, happening),
    }),
  };
  const report = await (flags.outside
    ? runOutsideWorld({ ...options, mishaps })
    : runWorld(options));
  const seconds = (performance.now() - began) / 1000;
  if (file) await new Promise<void>((resolve) => file.end(resolve));
  printReport(report);
  if (report.outcome !== 'clean') print(again);
  print(`trace ${report.trace}`);
  print(`simulated seconds per real second: ${(report.simulatedMs / 1000 / seconds).toFixed(1)}`);
  process.exitCode = EXIT_CODES[report.outcome];
}

function write(file: WriteStream, line: object): void {
  file.write(`${JSON.stringify(line)}\n`);
}

function printReport({
  drawn,
  outcome,
  wrong,
  last,
  events,
  occurred,
  outcomes,
}: Report | OutsideReport): void {
  for (const [option, value] of Object.entries(drawn)) {
    print(`  ${option}: ${Array.isArray(value) ? value.join(', ') : value}`);
  }
  const requests = [...outcomes].map(([ending, count]) => `${count} ${ending}`);
  print(`requests: ${requests.join(', ') || 'none'}`);
  for (const [what, count] of [...occurred].sort(([a], [b]) => (a < b ? -1 : 1))) {
    print(`  ${String(count).padStart(8)}  ${what}`);
  }
  print(`${outcome}, after ${events} events`);
  if (outcome === 'clean') return;
  for (const { event, at, what } of last) {
    print(`  event ${event}, ${(at / 1000).toFixed(3)} s: ${what}`);
  }
  for (const text of wrong) printPage(text);
}

function kindOf<Kind extends string>(name: string, kinds: readonly Kind[]): Kind {
  const kind = kinds.find((candidate) => candidate === name);
  return kind ?? fail(`There is no fault ${name}, but ${kinds.join(', ')}`);
}
