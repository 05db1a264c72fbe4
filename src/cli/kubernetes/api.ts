// The part of the Kubernetes API that the chart needs, called from a pod with the token of its service account.

import { isIPv6 } from 'node:net';
import { join } from 'node:path';
import { exchange } from '../../platform/exchange/index.ts';
import { readUserFile } from '../../platform/system/index.ts';
import { jsonIn } from '../../tools/client/portable.ts';
import { pause } from './waiting.ts';

const REQUEST_MS = 5_000;
/** How long a request is repeated. An API server may restart, and it may take a moment to learn of a new role. */
const PATIENCE_MS = 20_000;
const PASSING = [401, 403, 429, 500, 502, 503, 504];

/** An entry of `metadata.managedFields`: the fields that one client has set. */
export interface FieldOwner {
  readonly manager: string;
  readonly operation: 'Apply' | 'Update';
  readonly subresource?: string;
  readonly fieldsV1?: FieldSet;
}

export interface FieldSet {
  readonly [field: string]: FieldSet;
}

export interface Resource {
  readonly metadata: {
    readonly name: string;
    readonly resourceVersion?: string;
    readonly deletionTimestamp?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly managedFields?: readonly FieldOwner[];
  };
}

/** The server has understood a request, and has not carried it out. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

const GROUPS = {
  configmaps: 'api/v1',
  nodes: 'api/v1',
  persistentvolumeclaims: 'api/v1',
  pods: 'api/v1',
  secrets: 'api/v1',
  services: 'api/v1',
  statefulsets: 'apis/apps/v1',
  poddisruptionbudgets: 'apis/policy/v1',
} as const;

export type Kind = keyof typeof GROUPS;

/** All methods reject with one line for the operator. They may repeat a request, so each of them is idempotent. */
export class Kubernetes {
  readonly namespace: string;
  readonly #account: string;
  readonly #origin: string;
  readonly #patienceMs: number;

  /** `account` is the directory with the files `token`, `ca.crt` and `namespace`. */
  constructor(account: string, patienceMs = PATIENCE_MS) {
    const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
    if (!host || !port)
      throw new Error('this command runs in a pod: KUBERNETES_SERVICE_HOST or its port is not set');
    this.#origin = `https://${isIPv6(host) ? `[${host}]` : host}:${port}`;
    this.#account = account;
    this.#patienceMs = patienceMs;
    this.namespace = this.#file('namespace').trim();
  }

  /** Resolves with undefined if there is none. */
  get<One extends Resource>(kind: Kind, name: string): Promise<One | undefined> {
    return unless(404, this.#request<One>('GET', this.#path(kind, name)));
  }

  async list(kind: Kind, selector: string): Promise<readonly Resource[]> {
    const path = `${this.#path(kind)}?labelSelector=${encodeURIComponent(selector)}`;
    return (await this.#request<{ items: Resource[] }>('GET', path)).items;
  }

  /** Leaves an existing resource of that name as it is. */
  async create<One extends Resource>(kind: Kind, resource: One): Promise<void> {
    await unless(409, this.#request('POST', this.#path(kind), resource));
  }

  /** Sends a JSON merge patch. If it has a `resourceVersion` that is outdated, the refusal has the status 409. */
  async patch(kind: Kind, name: string, patch: object): Promise<void> {
    await this.#request('PATCH', this.#path(kind, name), patch);
  }

  async delete(kind: Kind, name: string): Promise<void> {
    await unless(404, this.#request('DELETE', this.#path(kind, name)));
  }

  #path(kind: Kind, name?: string): string {
    const scope = kind === 'nodes' ? [] : ['namespaces', this.namespace];
    return ['', GROUPS[kind], ...scope, kind, ...(name === undefined ? [] : [name])].join('/');
  }

  #file(name: string): string {
    return readUserFile(join(this.#account, name));
  }

  async #request<Answer>(method: string, path: string, document?: object): Promise<Answer> {
    const deadline = performance.now() + this.#patienceMs;
    for (;;) {
      try {
        return await this.#attempt<Answer>(method, path, document);
      } catch (error) {
        const isFinal = error instanceof Refusal && !PASSING.includes(error.status);
        if (isFinal || performance.now() >= deadline) throw error;
      }
      await pause();
    }
  }

  async #attempt<Answer>(method: string, path: string, document?: object): Promise<Answer> {
    const { status, body } = await exchange({
      method,
      url: new URL(path, this.#origin),
      ca: this.#file('ca.crt'),
      headers: {
        // The kubelet replaces the token before it expires.
        authorization: `Bearer ${this.#file('token').trim()}`,
        accept: 'application/json',
        'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
        'user-agent': 'flotilla',
      },
      body: document ? JSON.stringify(document) : '',
      timeoutMs: REQUEST_MS,
    }).catch((error: NodeJS.ErrnoException) => {
      throw new Error(
        `Kubernetes does not answer at ${this.#origin}: ${error.message || error.code}`,
      );
    });
    const answer: { message?: string } = Object(jsonIn(body.toString()));
    if (status < 300) return answer as Answer;
    throw new Refusal(status, `Kubernetes refuses ${method} ${path}: ${answer.message ?? status}`);
  }
}

/** Resolves with undefined instead of a refusal that has this status. */
export async function unless<T>(status: number, request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof Refusal && error.status === status) return undefined;
    throw error;
  }
}
