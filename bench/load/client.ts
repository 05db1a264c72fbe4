import { randomUUID } from 'node:crypto';
import { sleep } from '../harness/proc.ts';
import { Wire } from '../soak/clients/wire.ts';
import { headWithGaps } from './sdk-request.ts';

export const BATCH = 25;
const BACKOFF_MS = 100;
const ATTEMPTS_MAX = 600;

/** Sends requests with an SDK's headers on plain sockets, to the nodes in turn. It has one connection for each request in flight. */
export class Client {
  readonly #nodes: readonly { port: number; head: readonly string[]; idle: Wire[] }[];
  #requests = 0;
  /** The number of attempts that were throttled and repeated. */
  throttled = 0;

  constructor(ports: readonly number[]) {
    this.#nodes = ports.map((port) => ({ port, head: headWithGaps(port).split('|'), idle: [] }));
  }

  /** Returns the text of the response. A throttled request is repeated, and any other error is thrown. */
  async send(operation: string, body: string, position = this.#requests++): Promise<string> {
    const node = this.#nodes[position % this.#nodes.length];
    if (!node) throw new RangeError('a client needs a node');
    const wire = node.idle.pop() ?? new Wire(node.port);
    for (let attempt = 1; ; attempt++) {
      const id = randomUUID();
      const gaps = [operation, Buffer.byteLength(body), id, id.slice(0, 8), id.slice(0, 8)];
      const request = Buffer.from(String.raw({ raw: node.head }, ...gaps) + body);
      // A node closes a connection that was idle while another system had its turn.
      const reply = await wire.request(request).catch(() => wire.request(request));
      if (reply.status === 200) {
        node.idle.push(wire);
        return reply.body;
      }
      if (!reply.body.includes('ThrottlingException') || attempt === ATTEMPTS_MAX) {
        wire.close();
        throw new Error(`${operation}: ${reply.status} ${reply.body}`);
      }
      this.throttled++;
      await sleep(BACKOFF_MS);
    }
  }

  async ask<Body>(operation: string, content: object, position?: number): Promise<Body> {
    return JSON.parse(await this.send(operation, JSON.stringify(content), position)) as Body;
  }

  /** Writes items, which are given as JSON, until none is left unprocessed. */
  async writeBatch(table: string, items: readonly string[]): Promise<void> {
    let left = `{"${table}":[${items.map((item) => `{"PutRequest":{"Item":${item}}}`).join()}]}`;
    for (;;) {
      const response = await this.send('BatchWriteItem', `{"RequestItems":${left}}`);
      left = JSON.stringify(JSON.parse(response).UnprocessedItems ?? {});
      if (left === '{}') return;
      await sleep(BACKOFF_MS);
    }
  }
}
