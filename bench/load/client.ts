import { randomUUID } from 'node:crypto';
import { sleep } from '../harness/proc.ts';
import { Access } from './access.ts';
import { each } from './loops.ts';
import { type Reply, Wire } from './wire.ts';

export const BATCH = 25;
export const OK = 'success';
export const THROTTLED = 'ThrottlingException';
const BACKOFF_MS = 100;
const ATTEMPTS_MAX = 600;
/** A node lets a request wait for half as long, so that one which takes this long is lost. */
const TIMEOUT_MS = 60_000;
/** A node closes a connection that was idle for a minute, and a request that is sent at this moment is lost. */
const IDLE_MS_MAX = 30_000;

export interface Outcome {
  /** {@link OK}, the name of the API's error, or what happened to the connection. */
  readonly kind: string;
  readonly body: string;
  readonly ms: number;
}

/** Sends single requests with an SDK's headers on plain sockets. It has one connection for each request in flight. */
export class Client {
  readonly #ports: readonly number[];
  readonly #access: Access;
  readonly #idle = new Map<number, { readonly wire: Wire; readonly since: number }[]>();
  #requests = 0;
  /** The number of attempts that were throttled and repeated. */
  throttled = 0;

  /** Requests go to `ports` in turn, unless they name a position among them, or a port. */
  constructor(ports: readonly number[] = [], access = new Access()) {
    this.#ports = ports;
    this.#access = access;
  }

  /** Sends a request once. It never rejects. A string is sent as it is. */
  async attempt(port: number, operation: string, content: object | string): Promise<Outcome> {
    const text = typeof content === 'string' ? content : JSON.stringify(content);
    const request = this.#access.call(operation, text, randomUUID());
    const began = performance.now();
    const outcome = await this.#exchange(port, request).then(
      ({ status, body }) => ({ body, kind: status === 200 ? OK : errorName(body) }),
      (error: Error) => ({ body: '', kind: `no response (${error.message})` }),
    );
    return { ...outcome, ms: performance.now() - began };
  }

  /** Returns the text of the response. A throttled request is repeated, and any other error is thrown. */
  async send(operation: string, body: string, position = this.#requests++): Promise<string> {
    const port = this.#ports[position % this.#ports.length];
    if (!port) throw new RangeError('a client needs a node');
    for (let attempt = 1; ; attempt++) {
      const reply = await this.#insist(port, this.#access.call(operation, body, randomUUID()));
      if (reply.status === 200) return reply.body;
      if (!reply.body.includes(THROTTLED) || attempt === ATTEMPTS_MAX)
        throw new Error(`${operation}: ${reply.status} ${reply.body}`);
      this.throttled++;
      await sleep(BACKOFF_MS);
    }
  }

  async ask<Body>(operation: string, content: object, position?: number): Promise<Body> {
    return JSON.parse(await this.send(operation, JSON.stringify(content), position)) as Body;
  }

  /** Returns false if the transaction was cancelled in a conflict with another one. */
  async transact(TransactItems: readonly object[], position?: number): Promise<boolean> {
    const body = JSON.stringify({ ClientRequestToken: randomUUID(), TransactItems });
    try {
      await this.send('TransactWriteItems', body, position);
      return true;
    } catch (error) {
      if (String(error).includes('TransactionConflict')) return false;
      throw error;
    }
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

  /** Writes the items with the numbers below `count` in batches, of which `atOnce` are in flight. */
  fill(table: string, count: number, atOnce: number, itemAt: (i: number) => string): Promise<void> {
    return each(Math.ceil(count / BATCH), atOnce, (batch) => {
      const length = Math.min(BATCH, count - BATCH * batch);
      const items = Array.from({ length }, (_, i) => itemAt(BATCH * batch + i));
      return this.writeBatch(table, items);
    });
  }

  /** Returns the number of items that all pages of a Scan have. */
  async count(scan: object, position?: number): Promise<number> {
    type Page = { Count: number; LastEvaluatedKey?: object };
    let [found, ExclusiveStartKey] = [0, undefined as object | undefined];
    do {
      const page: Page = await this.ask('Scan', { ...scan, ExclusiveStartKey }, position);
      found += page.Count;
      ExclusiveStartKey = page.LastEvaluatedKey;
    } while (ExclusiveStartKey);
    return found;
  }

  /** Gets a path such as `/metrics`, or posts JSON to it. Returns the body, and rejects unless the status is 200. */
  async admin(port: number, path: string, posted?: object): Promise<string> {
    const { status, body } = await this.#insist(port, this.#access.admin(path, posted));
    if (status !== 200) throw new Error(`${path}: ${status} ${body}`);
    return body;
  }

  close(): void {
    for (const { wire } of [...this.#idle.values()].flat()) wire.close();
    this.#idle.clear();
  }

  /** The node may have restarted since the connection was last used. */
  #insist(port: number, request: Buffer): Promise<Reply> {
    return this.#exchange(port, request).catch(() => this.#exchange(port, request));
  }

  async #exchange(port: number, request: Buffer): Promise<Reply> {
    const { ca } = this.#access;
    const idle = this.#idle.getOrInsertComputed(port, () => []);
    const last = idle.at(-1);
    if (last && (last.wire.ca !== ca || performance.now() - last.since > IDLE_MS_MAX))
      for (const { wire } of idle.splice(0)) wire.close();
    const wire = idle.pop()?.wire ?? new Wire(port, ca);
    const timer = setTimeout(() => wire.close(new Error('timeout')), TIMEOUT_MS);
    const reply = await wire.request(request).finally(() => clearTimeout(timer));
    idle.push({ wire, since: performance.now() });
    return reply;
  }
}

export function errorName(body: string): string {
  return /#(\w+)"/.exec(body)?.[1] ?? body.slice(0, 80);
}
