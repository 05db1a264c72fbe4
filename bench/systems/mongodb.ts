import type { ChildProcess } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { launch } from '../harness/processes.ts';
import type { Settings } from '../harness/settings.ts';
import type { Load } from '../harness/work.ts';
import { Driver, type Route, type Session } from '../load/driver.ts';
import { Servers, type System } from './system.ts';

const NODES = [1, 2, 3];

export const REPLICA_SET = 'bench';

function mongoDataOf(i: number, directory: string, firstPort: number): string {
  return join(directory, `${firstPort}-mongodb-n${i}`);
}

/** Starts a member on the port firstPort + i. It has MongoDB's defaults, but does not spend time on diagnostic data and on logging slow operations. */
export function launchMember(i: number, directory: string, firstPort: number): ChildProcess {
  const data = mongoDataOf(i, directory, firstPort);
  mkdirSync(data);
  return launch(`mongod n${i}`, 'mongod', [
    ...['--replSet', REPLICA_SET, '--dbpath', data, '--quiet', '--slowms', '60000'],
    ...['--bind_ip', '127.0.0.1', '--port', String(firstPort + i), '--nounixsocket'],
    ...['--setParameter', 'diagnosticDataCollectionEnabled=false'],
  ]);
}

/** Starts three members, which are no replica set yet. */
export function launchMongoDb(
  { directory }: Pick<Settings, 'directory'>,
  firstPort: number,
): { nodes: ChildProcess[]; ports: number[] } {
  const nodes = NODES.map((i) => launchMember(i, directory, firstPort));
  return { nodes, ports: NODES.map((i) => firstPort + i) };
}

/** The driver makes a replica set of the members when it fills it. */
export function startMongoDb(settings: Settings, firstPort: number): System {
  const { nodes, ports } = launchMongoDb(settings, firstPort);
  return new MongoDb(settings, { ports }, nodes);
}

class MongoDb extends Servers implements System {
  readonly #driver: Driver;
  readonly #route: Route;

  constructor(settings: Settings, route: Route, processes: readonly ChildProcess[]) {
    super('MongoDB', processes);
    this.#driver = new Driver('mongodb', settings);
    this.#route = route;
  }

  fill(): Promise<void> {
    return this.#driver.fill(this.#route);
  }

  connect(load: Load): Promise<Session> {
    return this.#driver.connect(this, this.#route, load);
  }
}
