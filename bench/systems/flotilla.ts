import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { launch } from '../harness/processes.ts';
import type { Settings } from '../harness/settings.ts';
import { type DynamoDbOptions, DynamoDbSystem } from './dynamodb-system.ts';

export const NODES = [1, 2, 3];
/** The port for other nodes is the port of the API plus this number. */
const PEER = 100;

export interface FlotillaOptions {
  readonly name: string;
  /** A built source tree. */
  readonly tree: string;
  /** The nodes use the ports firstPort + 1 to + 3 and + 101 to + 103. */
  readonly firstPort: number;
  /** Options for Node.js, which stand before the program. */
  readonly nodeOptions?: readonly string[];
  readonly route?: DynamoDbOptions['route'];
}

export interface Flotilla {
  readonly system: DynamoDbSystem;
  readonly nodes: readonly ChildProcess[];
}

/** Starts three processes, each with a data directory of its own, and creates the table. `table` replaces parts of its definition. */
export async function startFlotilla(
  settings: Settings,
  { name, tree, firstPort, nodeOptions = [], route }: FlotillaOptions,
  table: object = {},
): Promise<Flotilla> {
  const nodes = NODES.map((i) =>
    launchNode(`${name} n${i}`, tree, nodeOptions, argumentsOf(i, settings.directory, firstPort)),
  );
  const ports = NODES.map((i) => firstPort + i);
  const system = new DynamoDbSystem(name, settings, ports, nodes, { route });
  await system.ready();
  await system.createTable([], table);
  return { system, nodes };
}

/** The data directory of node `i`, counted from 1. */
export function dataOf(i: number, directory: string, firstPort: number): string {
  return join(directory, `${firstPort}-n${i}`);
}

/** The command line of node `i`, counted from 1. The `founders` form a cluster, and later nodes join it. */
export function argumentsOf(
  i: number,
  directory: string,
  firstPort: number,
  founders: readonly number[] = NODES,
): string[] {
  const addressOf = (n: number) => `127.0.0.1:${firstPort + PEER + n}`;
  const first = founders.map((n) => `n${n}=${addressOf(n)}`);
  return [
    'start',
    ...['--node', `n${i}`, '--data', dataOf(i, directory, firstPort)],
    ...['--http', `127.0.0.1:${firstPort + i}`, '--peer', addressOf(i)],
    ...(founders.includes(i)
      ? ['--initial-cluster', first.join(',')]
      : ['--join', founders.map(addressOf).join(',')]),
  ];
}

/** Starts a node. If it ends before it is stopped, the run ends, too. */
export function launchNode(
  name: string,
  tree: string,
  nodeOptions: readonly string[],
  args: readonly string[],
): ChildProcess {
  const program = join(tree, 'dist', 'cli', 'main.js');
  const node = launch(name, process.execPath, [...nodeOptions, program, ...args]);
  // Only the errors in the log of a node are shown: pino's levels error and fatal.
  node.stderr?.on('data', (text: string) => {
    if (/"level":[56]0/.test(text)) process.stderr.write(text);
  });
  return node;
}
