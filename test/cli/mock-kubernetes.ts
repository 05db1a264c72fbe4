import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { onTestFinished, vi } from 'vitest';
import { issueAuthority, issueNode } from '../../src/cli/certs/issue.ts';
import { type Kind, Kubernetes } from '../../src/cli/kubernetes/api.ts';
import type { Claim, Resource } from '../../src/cli/kubernetes/objects.ts';
import type { Plan } from '../../src/cli/kubernetes/plan.ts';
import { type Finished, FlotillaProcess, PROGRAM } from '../process/processes.ts';

type Stored = Resource & {
  readonly data?: Record<string, string>;
  readonly spec?: object;
  readonly status?: object;
};
type Reply = readonly [status: number, document: object];

const TOKEN = `header.${btoa('{"iss":"https://kubernetes.test"}')}.signature`;
const PATHS = [
  /^\/api\/v1\/(nodes)\/([^/]+)$/,
  /^\/api\/v1\/namespaces\/flotilla\/(configmaps|persistentvolumeclaims|pods|secrets|services)(?:\/([^/]+))?$/,
  /^\/apis\/apps\/v1\/namespaces\/flotilla\/(statefulsets)(?:\/([^/]+))?$/,
  /^\/apis\/batch\/v1\/namespaces\/flotilla\/(cronjobs)\/([^/]+)$/,
  /^\/apis\/policy\/v1\/namespaces\/flotilla\/(poddisruptionbudgets)\/([^/]+)$/,
];

/** The labels that the StatefulSet of {@link PLAN} gives to its pods and claims. */
export const SELECTED = { 'app.kubernetes.io/name': 'db' };

export function claimOf(name: string, storage = '1Gi'): Claim {
  return { metadata: { name, labels: SELECTED }, spec: { resources: { requests: { storage } } } };
}

/** No node answers at its endpoint. */
export const PLAN: Plan = {
  id: 'new',
  name: 'db',
  endpoint: 'http://127.0.0.1:1',
  podDomain: 'peers',
  replaceEmptyVolumes: true,
  deleteDrainedClaims: false,
  claims: [claimOf('data')],
  labels: { team: 'shop' },
  annotations: {},
  masterKey: { secret: 'master', isGenerated: true },
  tls: { secret: 'tls', configMap: 'ca', issuer: { secret: 'ca', cluster: 'shop', hosts: ['db'] } },
  keys: [],
  region: 'local',
};

/** An API server on loopback with the namespace flotilla, written from the reference of the Kubernetes API. It ends with its test. */
export class MockKubernetes {
  /** The files of a service account. */
  readonly account: Readonly<Record<string, string>>;
  readonly directory = mkdtempSync(join(tmpdir(), 'flotilla-account-'));
  port = 0;
  /** If it is set, every request gets this status. */
  failure: number | undefined;
  /** It is called after each change by a client, so that a test can play the controllers. */
  onChange: (kind: Kind) => void = () => {};
  /** It is called before an object is made, and may refuse that as a quota does. */
  onCreate: (object: Stored) => 'conflict' | undefined = () => undefined;
  readonly #objects = new Map<string, Stored>();
  #version = 0;

  private constructor(ca: string) {
    this.account = { token: TOKEN, 'ca.crt': ca, namespace: 'flotilla' };
    for (const [name, content] of Object.entries(this.account))
      writeFileSync(join(this.directory, name), content);
  }

  static async start(): Promise<MockKubernetes> {
    const authority = await issueAuthority('kubernetes');
    const subject = { name: 'api', cluster: 'kubernetes', hosts: ['127.0.0.1'], days: 1 };
    const mock = new MockKubernetes(authority.cert);
    const server = createServer(await issueNode(authority, subject), (request, response) => {
      void text(request).then((body) => {
        const [status, document] = mock.#answer(request, body);
        response.writeHead(status).end(JSON.stringify(document));
      });
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    mock.port = (server.address() as AddressInfo).port;
    onTestFinished(() => {
      server.close().closeAllConnections();
      rmSync(mock.directory, { recursive: true });
    });
    return mock;
  }

  get variables(): string[] {
    return ['KUBERNETES_SERVICE_HOST=127.0.0.1', `KUBERNETES_SERVICE_PORT=${this.port}`];
  }

  /** A client in this process, which by default repeats no request. What it prints is dropped. */
  connect(patienceMs = 0): Kubernetes {
    vi.stubEnv('KUBERNETES_SERVICE_HOST', '127.0.0.1');
    vi.stubEnv('KUBERNETES_SERVICE_PORT', `${this.port}`);
    vi.spyOn(console, 'log').mockImplementation(() => {});
    onTestFinished(() => {
      vi.unstubAllEnvs();
      vi.restoreAllMocks();
    });
    return new Kubernetes(this.directory, patienceMs);
  }

  /** Changes an object as a merge patch would. */
  update(kind: Kind, name: string, patch: object): void {
    this.put(kind, merged(this.get(kind, name), patch) as Stored);
  }

  /** Runs the built command as a pod would. */
  run(...args: readonly string[]): Promise<Finished> {
    const program = ['env', ...this.variables, process.execPath, PROGRAM];
    return new FlotillaProcess([...args, '--service-account', this.directory], program).finished;
  }

  get(kind: Kind, name: string): Stored | undefined {
    return this.#objects.get(`${kind}/${name}`);
  }

  put(kind: Kind, object: Stored): Stored {
    const version = `${++this.#version}`;
    const metadata = { uid: version, ...object.metadata, resourceVersion: version };
    const stored = { ...object, metadata };
    this.#objects.set(`${kind}/${metadata.name}`, stored);
    return stored;
  }

  delete(kind: Kind, name: string): void {
    this.#objects.delete(`${kind}/${name}`);
  }

  all(kind: Kind): Stored[] {
    return [...this.#objects].flatMap(([key, one]) => (key.startsWith(`${kind}/`) ? one : []));
  }

  filesOf(secret: string): Record<string, string> {
    const entries = Object.entries(this.get('secrets', secret)?.data ?? {});
    return Object.fromEntries(entries.map(([name, encoded]) => [name, atob(encoded)]));
  }

  #answer({ method, url = '', headers }: IncomingMessage, body: string): Reply {
    if (this.failure !== undefined) return failure(this.failure);
    if (headers.authorization !== `Bearer ${TOKEN}`) return failure(401);
    const { pathname, searchParams } = new URL(url, 'https://127.0.0.1');
    const [, found, name] = PATHS.map((path) => path.exec(pathname)).find(Boolean) ?? [];
    if (found === undefined) return failure(400);
    const kind = found as Kind;
    if (name === undefined && method === 'GET') {
      const [label = '', value] = searchParams.get('labelSelector')?.split('=') ?? [];
      return [
        200,
        { items: this.all(kind).filter((one) => one.metadata.labels?.[label] === value) },
      ];
    }
    const sent: Stored = JSON.parse(body || '{}');
    if (name === undefined && this.onCreate(sent) === 'conflict') return failure(409);
    if (name === undefined)
      return this.get(kind, sent.metadata.name)
        ? failure(409, 'AlreadyExists')
        : [201, this.put(kind, sent)];
    const present = this.get(kind, name);
    if (!present) return failure(404);
    if (method === 'DELETE') {
      if (Object(sent).preconditions?.uid !== present.metadata.uid) return failure(409);
      this.delete(kind, name);
      this.onChange(kind);
    }
    if (method !== 'PATCH') return [200, present];
    if (headers['content-type'] !== 'application/merge-patch+json') return failure(415);
    const version = sent.metadata?.resourceVersion;
    if (version !== undefined && version !== present.metadata.resourceVersion) return failure(409);
    const patched = this.put(kind, merged(present, sent) as Stored);
    this.onChange(kind);
    return [200, patched];
  }
}

function failure(code: number, reason = code === 409 ? 'Conflict' : undefined): Reply {
  return [code, { kind: 'Status', status: 'Failure', message: `failure ${code}`, reason, code }];
}

/** RFC 7386 */
function merged(target: unknown, patch: unknown): unknown {
  if (typeof patch !== 'object' || patch === null || Array.isArray(patch)) return patch;
  const result: Record<string, unknown> = { ...Object(target) };
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete result[key];
    else result[key] = merged(result[key], value);
  }
  return result;
}
