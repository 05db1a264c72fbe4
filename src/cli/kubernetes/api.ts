// The part of the Kubernetes API that the chart needs, called from a pod with the token of its service account.

import { join } from 'node:path';
import { exchange } from '../../platform/exchange/index.ts';
import { readUserFile } from '../../platform/system/index.ts';
import { tryParseJson } from '../../tools/client/portable.ts';
import { kubernetesIssuer, kubernetesOrigin } from '../options/service-account.ts';
import { Failure } from '../output/fail.ts';
import type { Resource } from './objects.ts';
import { pause } from './waiting.ts';

const REQUEST_MS = 5_000;
/** How long a request is repeated. An API server may restart, and it may take a moment to learn of a new role. */
const RETRY_TIMEOUT_MS = 20_000;
const PASSING = [401, 403, 429, 500, 502, 503, 504];

/** The server has understood a request, and has not carried it out. */
export class Refusal extends Failure {
  readonly status: number;
  /** The name of the cause, such as `AlreadyExists` or `Conflict`. */
  readonly reason: string | undefined;

  constructor(status: number, reason: string | undefined, message: string) {
    super(message);
    this.status = status;
    this.reason = reason;
  }
}

const GROUPS = {
  configmaps: 'api/v1',
  nodes: 'api/v1',
  persistentvolumeclaims: 'api/v1',
  pods: 'api/v1',
  secrets: 'api/v1',
  services: 'api/v1',
  cronjobs: 'apis/batch/v1',
  statefulsets: 'apis/apps/v1',
  poddisruptionbudgets: 'apis/policy/v1',
} as const;

export type Kind = keyof typeof GROUPS;

/** All methods reject with one line for the operator. They may repeat a request, so each of them is idempotent. */
export class Kubernetes {
  readonly namespace: string;
  readonly #account: string;
  readonly #origin: string;
  readonly #retryTimeoutMs: number;

  /** `account` is the directory with the files `token`, `ca.crt` and `namespace`. */
  constructor(account: string, retryTimeoutMs = RETRY_TIMEOUT_MS) {
    this.#origin = kubernetesOrigin();
    this.#account = account;
    this.#retryTimeoutMs = retryTimeoutMs;
    this.namespace = this.#file('namespace').trim();
  }

  /** The issuer of the tokens of service accounts. */
  get issuer(): string {
    return kubernetesIssuer(this.#account);
  }

  /** Resolves with undefined if there is none. */
  get<One extends Resource>(kind: Kind, name: string): Promise<One | undefined> {
    return ignoringStatus(404, this.#request<One>('GET', this.#path(kind, name)));
  }

  async list<One extends Resource>(kind: Kind, selector: string): Promise<readonly One[]> {
    const path = `${this.#path(kind)}?labelSelector=${encodeURIComponent(selector)}`;
    return (await this.#request<{ items: One[] }>('GET', path)).items;
  }

  /** Resolves with false if there is a resource of that name, which is left as it is. It may be from an attempt whose response was lost. */
  async create<One extends Resource>(kind: Kind, resource: One): Promise<boolean> {
    try {
      await this.#request('POST', this.#path(kind), resource);
      return true;
    } catch (error) {
      if (error instanceof Refusal && error.reason === 'AlreadyExists') return false;
      throw error;
    }
  }

  /** Sends a JSON merge patch. If it has a `resourceVersion` that is outdated, the refusal has the status 409. */
  patch<One extends Resource>(kind: Kind, name: string, patch: object): Promise<One> {
    return this.#request<One>('PATCH', this.#path(kind, name), patch);
  }

  /** Deletes this very resource, and no later one of its name. */
  async delete(kind: Kind, { metadata }: Resource, propagationPolicy?: 'Orphan'): Promise<void> {
    const options = { preconditions: { uid: metadata.uid }, propagationPolicy };
    const request = this.#request('DELETE', this.#path(kind, metadata.name), options);
    await ignoringStatus(404, ignoringStatus(409, request));
  }

  #path(kind: Kind, name?: string): string {
    const scope = kind === 'nodes' ? [] : ['namespaces', this.namespace];
    return ['', GROUPS[kind], ...scope, kind, ...(name === undefined ? [] : [name])].join('/');
  }

  #file(name: string): string {
    return readUserFile(join(this.#account, name));
  }

  async #request<Answer>(method: string, path: string, document?: object): Promise<Answer> {
    const deadline = performance.now() + this.#retryTimeoutMs;
    for (;;) {
      try {
        return await this.#attempt<Answer>(method, path, document);
      } catch (error) {
        // A POST has no version that could be outdated. Its conflict is that of a quota which others use at the same time.
        const isFinal =
          error instanceof Refusal &&
          !PASSING.includes(error.status) &&
          !(method === 'POST' && error.reason === 'Conflict');
        if (isFinal || performance.now() >= deadline) throw error;
      }
      await pause();
    }
  }

  async #attempt<Answer>(method: string, path: string, document?: object): Promise<Answer> {
    const sent = document ? JSON.stringify(document) : '';
    const { status, body } = await exchange({
      method,
      url: new URL(path, this.#origin),
      ca: this.#file('ca.crt'),
      headers: {
        // The kubelet replaces the token before it expires.
        authorization: `Bearer ${this.#file('token').trim()}`,
        accept: 'application/json',
        'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
        // Node.js does not announce the body of a DELETE, and the server would ignore its options.
        'content-length': `${Buffer.byteLength(sent)}`,
        'user-agent': 'flotilla',
      },
      body: sent,
      timeoutMs: REQUEST_MS,
    }).catch((error: NodeJS.ErrnoException) => {
      throw new Failure(
        `Kubernetes does not answer at ${this.#origin}: ${error.message || error.code}`,
      );
    });
    const answer: { message?: string; reason?: string } = Object(tryParseJson(body.toString()));
    if (status < 300) return answer as Answer;
    throw new Refusal(
      status,
      answer.reason,
      `Kubernetes refuses ${method} ${path}: ${answer.message ?? status}`,
    );
  }
}

/** Resolves with undefined instead of a refusal that has this status. */
export async function ignoringStatus<T>(
  status: number,
  request: Promise<T>,
): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof Refusal && error.status === status) return undefined;
    throw error;
  }
}
