import { ApiError, errorResponse } from '../../api/dynamodb/index.ts';
import { connectableHost } from '../../base/addresses/index.ts';
import { nodeRandom, systemErrorCode } from '../../platform/system/index.ts';
import { CONSOLE_PATH, startHttpServer } from '../../server/http/index.ts';
import type { SeparateKeys } from '../../server/library/index.ts';
import { Controls } from './controls.ts';
import { Forwarder } from './forwarder.ts';
import type { DevNodes } from './nodes.ts';
import { say } from './say.ts';

export interface ConsoleOptions {
  readonly host: string;
  readonly consolePort: number;
  readonly consoleHosts?: readonly string[];
}

/**
 * Serves the console from the process of `flotilla dev`, where it outlives each node. Resolves with its URL. It must be called when
 * the nodes listen, so that it takes none of their ports.
 */
export async function serveConsole(
  nodes: DevNodes,
  options: ConsoleOptions,
  keys?: SeparateKeys,
): Promise<string> {
  const { host, consolePort, consoleHosts } = options;
  const endpoint = nodes.all[0]?.endpoint ?? '';
  const notHere = new ApiError(
    'UnknownOperationException',
    `This port is for the console; the API is on ${endpoint}`,
  );
  const listen = (port: number) =>
    startHttpServer({
      address: `${host}:${port}`,
      consoleHosts,
      site: { node: 'local', endpoint: `http://${host}:${new URL(endpoint).port}` },
      dev: new Controls(nodes, keys),
      forward: new Forwarder(nodes).forward,
      handle: () => Promise.resolve(errorResponse(notHere)),
      fastPath: false,
      random: nodeRandom,
      log: (event, { error }) => say(`console: ${event}: ${String(error)}`),
      onFatal: () => {},
    });
  const { address } = await listen(consolePort).catch((error: unknown) => {
    if (!['EADDRINUSE', 'EACCES'].includes(systemErrorCode(error))) throw error;
    say(`port ${consolePort} is not free, so the console takes another one`);
    return listen(0);
  });
  return `http://${connectableHost(host)}${address.slice(host.length)}${CONSOLE_PATH}`;
}
