import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import {
  type ApiClient,
  clientOn,
  connect,
  type Endpoint,
} from '../../../src/tools/client/index.ts';
import { FlotillaProcess, PROGRAM } from '../../process/processes.ts';

export type Typed = Record<string, unknown>;

export function clientOf(endpoint: Endpoint): ApiClient {
  return clientOn(connect(endpoint), { pauseMsFirst: 10, pauseMsMax: 200, waitMsMax: 30_000 });
}

/** All items of a table by their `id`. */
export async function itemsIn(client: ApiClient, TableName: string): Promise<Map<string, Typed>> {
  const items = new Map<string, Typed>();
  let ExclusiveStartKey: unknown;
  do {
    const page = await client.call('Scan', { TableName, ConsistentRead: true, ExclusiveStartKey });
    for (const item of page['Items'] as Typed[]) items.set(Object(item['id']).S, item);
    ExclusiveStartKey = page['LastEvaluatedKey'];
  } while (ExclusiveStartKey);
  return items;
}

/** A directory for one test, in which commands of a shell run. `flotilla` is the program. */
export class Shell {
  readonly directory = mkdtempSync(join(tmpdir(), 'flotilla-transfer-'));
  readonly #variables: string;

  constructor(variables: Readonly<Record<string, string>> = {}) {
    this.#variables = Object.entries(variables)
      .map(([name, value]) => `export ${name}='${value}'\n`)
      .join('');
    onTestFinished(() => rmSync(this.directory, { recursive: true, force: true }));
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  /** Signals reach a last command that begins with `exec`. */
  start(script: string): FlotillaProcess {
    const commands = script.replaceAll(
      /(?<![\w./-])flotilla (?=[a-z])/g,
      `'${process.execPath}' '${PROGRAM}' `,
    );
    // Node.js would take the channel to the test for its own.
    const head = `unset NODE_CHANNEL_FD; cd '${this.directory}'\n${this.#variables}`;
    const started = new FlotillaProcess([head + commands], ['bash', '-ec']);
    onTestFinished(async () => void (await started.end('SIGKILL')));
    return started;
  }

  run(script: string) {
    return this.start(script).finished;
  }
}

/** What a proxy does with a request: pass it or another one on, respond itself, close the connection, or never respond. */
export type Handling =
  | { readonly input: object; readonly adding?: object }
  /** The request is passed on. Then this function runs, and the connection is closed in place of the response. */
  | { readonly input: object; readonly beforeLoss: () => Promise<unknown> }
  | { readonly error: string; readonly message?: string }
  | 'pass'
  | 'close'
  | 'hold';

/** Resolves with the URL of a proxy in front of an endpoint without authentication. */
export async function proxyTo(
  endpoint: string,
  handle: (operation: string, input: Typed) => Handling | Promise<Handling>,
): Promise<string> {
  const transport = connect({ endpoint });
  const server = createServer((request, response) => {
    const respond = async () => {
      const target = String(request.headers['x-amz-target']);
      const given = JSON.parse(await text(request)) as Typed;
      const handling = await handle(target.replace(/.*\./, ''), given);
      if (handling === 'hold') return;
      if (handling === 'close') throw new Error('closed');
      if (handling !== 'pass' && 'error' in handling) {
        response
          .writeHead(400)
          .end(JSON.stringify({ __type: handling.error, message: handling.message ?? 'no' }));
        return;
      }
      const passing = handling === 'pass' ? { input: given } : handling;
      const id = request.headers['amz-sdk-invocation-id']?.toString();
      const passed = await transport.send(target, JSON.stringify(passing.input), id);
      if ('beforeLoss' in passing) {
        await passing.beforeLoss();
        throw new Error('lost');
      }
      response
        .writeHead(passed.status)
        .end(JSON.stringify({ ...JSON.parse(passed.text), ...passing.adding }));
    };
    respond().catch(() => response.destroy());
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.close().closeAllConnections();
    transport.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Standard error without the lines that only a slow machine causes: progress, and requests that are repeated. */
export function messagesIn({ stderr }: { readonly stderr: string }): string {
  return stderr.replaceAll(/^flotilla: (?:exporting: .*|.*; trying again)\n/gm, '');
}
