import type { ChildProcess } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { launch } from '../harness/processes.ts';
import type { Settings } from '../harness/settings.ts';
import type { Action } from '../harness/work.ts';
import { Driver, type Route } from '../load/driver.ts';
import type { Figures } from '../load/figures.ts';
import { Servers, type System } from './system.ts';

const NODES = [1, 2, 3];

/**
 * Starts three members on the ports firstPort + 1 to + 3. The driver makes a replica set of them when it fills it. They have MongoDB's
 * defaults, but do not spend time on diagnostic data and on logging slow operations.
 */
export function startMongoDb(settings: Settings, firstPort: number): System {
  const nodes = NODES.map((i) => {
    const data = join(settings.directory, `${firstPort}-mongodb-n${i}`);
    mkdirSync(data);
    return launch(`mongod n${i}`, 'mongod', [
      ...['--replSet', 'bench', '--dbpath', data, '--quiet', '--slowms', '60000'],
      ...['--bind_ip', '127.0.0.1', '--port', String(firstPort + i), '--nounixsocket'],
      ...['--setParameter', 'diagnosticDataCollectionEnabled=false'],
    ]);
  });
  return new MongoDb(settings, { ports: NODES.map((i) => firstPort + i) }, nodes);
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

  load(action: Action, clients: number, seconds: number, rate?: number): Promise<Figures> {
    return this.#driver.load(this.#route, action, clients, seconds, rate);
  }
}
