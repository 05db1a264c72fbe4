import { randomUUID } from 'node:crypto';
import { Access } from '../clients/access.ts';
import { Wire } from '../clients/wire.ts';

/** A node answers within 8 s even if it knows no outcome, so a request that takes this long is lost. */
const TIMEOUT_MS = 30_000;

export const OK = 'success';
export const THROTTLED = 'ThrottlingException';

export interface Outcome {
  /** {@link OK}, the name of the API's error, or what happened to the connection. */
  readonly kind: string;
  readonly body: string;
  readonly ms: number;
}

/** Sends requests with the headers of an SDK's first attempt, and never repeats one. It opens as many connections as it needs. */
export class Caller {
  readonly #access = new Access();
  readonly #idle = new Map<number, Wire[]>();

  async send(port: number, operation: string, parameters: object): Promise<Outcome> {
    const request = this.#access.call(operation, parameters, randomUUID());
    const idle = this.#idle.get(port) ?? [];
    this.#idle.set(port, idle);
    const wire = idle.pop() ?? new Wire(port);
    const timer = setTimeout(() => wire.close(), TIMEOUT_MS);
    const began = performance.now();
    try {
      const { status, body } = await wire.request(request);
      idle.push(wire);
      const kind = status === 200 ? OK : (/#(\w+)"/.exec(body)?.[1] ?? `status ${status}`);
      return { kind, body, ms: performance.now() - began };
    } catch (error) {
      const kind = `no response (${error instanceof Error ? error.message : error})`;
      return { kind, body: '', ms: performance.now() - began };
    } finally {
      clearTimeout(timer);
    }
  }

  close(): void {
    for (const wire of [...this.#idle.values()].flat()) wire.close();
    this.#idle.clear();
  }
}
