import { randomInt } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../harness/processes.ts';
import type { Settings } from '../harness/settings.ts';
import type { Action } from '../harness/work.ts';
import { type Figures, readFigures } from './figures.ts';
import { headWithGaps } from './sdk-request.ts';

/** wrk gives each of its threads the same number of connections, and each thread talks to one port. */
interface Wrk {
  readonly script: 'wrk.lua' | 'replay.lua';
  readonly scheme: 'http' | 'https';
  readonly ports: readonly number[];
  readonly connections: number;
  readonly seconds: number;
}

async function wrk(
  { script, scheme, ports, connections, seconds }: Wrk,
  variables: NodeJS.ProcessEnv,
): Promise<Figures> {
  const args = [
    ...[`-t${Math.min(ports.length, connections)}`, `-c${connections}`, `-d${seconds}s`],
    ...['-s', join(import.meta.dirname, script), `${scheme}://127.0.0.1:${ports[0]}`],
  ];
  const common = { COMMON: join(import.meta.dirname, 'common.lua'), PORTS: ports.join(' ') };
  return readFigures(await run('wrk', args, { ...common, ...variables }));
}

/** Loads any system that speaks DynamoDB. `connections` should be one, or a multiple of the number of ports. */
export function loadByWrk(
  settings: Omit<Settings, 'directory'>,
  ports: readonly number[],
  action: Action,
  connections: number,
  seconds: number,
  variables: NodeJS.ProcessEnv = {},
): Promise<Figures> {
  return wrk(
    { script: 'wrk.lua', scheme: 'http', ports, connections, seconds },
    {
      ACTION: action,
      TABLE: settings.table,
      KEYS: String(settings.keys),
      SIZE: String(settings.valueBytes),
      HEAD: headWithGaps(ports[0] ?? 0),
      SEED: String(randomInt(2 ** 47)),
      ...(settings.indexValues && { VALUES: String(settings.indexValues) }),
      ...variables,
    },
  );
}

/** Stores the requests that {@link replayByWrk} sends to the port at position `node`. */
export function storeRequests(prefix: string, node: number, requests: readonly Buffer[]): void {
  const parts = requests.flatMap((request) => [Buffer.from(`${request.length}\n`), request]);
  writeFileSync(`${prefix}-${node}`, Buffer.concat(parts));
}

/** Sends each port its stored requests in their order, and repeats them if they run out. */
export function replayByWrk(
  prefix: string,
  scheme: 'http' | 'https',
  ports: readonly number[],
  connections: number,
  seconds: number,
): Promise<Figures> {
  return wrk({ script: 'replay.lua', scheme, ports, connections, seconds }, { REQUESTS: prefix });
}
