import { spawn, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { BACKGROUND_TIMERS, type Timers } from '../../../src/tools/client/index.ts';
import { addFailover } from '../../../src/tools/failover/middleware.ts';

// The clients for JavaScript and Python behind one interface, each with its real SDK and a clock that the test moves.

const PYTHON = '/usr/bin/python3';
export const hasBoto = spawnSync(PYTHON, ['-c', 'import boto3']).status === 0;
const KEY = { pk: { S: 'a' } };
const REQUESTS = {
  PutItem: { TableName: 'Ships', Item: KEY },
  GetItem: { TableName: 'Ships', Key: KEY },
};
export type Operation = keyof typeof REQUESTS;

export interface ClientOptions {
  readonly endpoint: string;
  readonly endpoints?: readonly string[];
  /** The default is none. */
  readonly retries?: number;
  readonly routeByKey?: boolean;
  /** The file with the certificate authority. */
  readonly ca?: string;
  /** By default the clock stands still and nothing times out, so that no result depends on the speed of the machine. */
  readonly hasRealTime?: boolean;
  /** Only boto3 takes a proxy from there. */
  readonly environment?: Readonly<Record<string, string>>;
}

export interface ScenarioClient {
  /** Makes a new client. */
  start(options: ClientOptions): Promise<unknown>;
  /** Makes calls at the same time. Each outcome is `done` or the name of an error. */
  call(operation: Operation, count: number): Promise<string[]>;
  skip(ms: number): Promise<unknown>;
  isProbing(): Promise<boolean>;
  destroy(): Promise<unknown>;
}

/** The only timers of this length are the timeouts of probes. */
const PROBE_TIMEOUT_MS = 2_100;

export class JavaScriptClient implements ScenarioClient {
  #sdk: DynamoDB | undefined;
  #skippedMs = 0;
  #probes = new Set<object>();

  async start({ endpoint, endpoints = [], retries = 0, ca, ...options }: ClientOptions) {
    const probes = new Set<object>();
    const began = Date.now();
    const now = () => this.#skippedMs + (options.hasRealTime ? Date.now() : began);
    const timers: Timers = {
      now,
      wall: now,
      after(ms, callback) {
        const cancel = options.hasRealTime ? BACKGROUND_TIMERS.after(ms, callback) : () => {};
        if (ms === PROBE_TIMEOUT_MS) probes.add(cancel);
        return () => {
          probes.delete(cancel);
          cancel();
        };
      },
    };
    this.#probes = probes;
    this.#sdk = new DynamoDB({
      endpoint,
      region: 'local',
      credentials: { accessKeyId: 'any', secretAccessKey: 'any' },
      maxAttempts: retries + 1,
      requestHandler: ca ? { httpsAgent: { ca: readFileSync(ca) } } : {},
    });
    const seeds = endpoints.map((url) => new URL(url));
    addFailover(Object(this.#sdk), seeds, timers, options);
  }

  call(operation: Operation, count: number) {
    const sdk = this.#sdk as DynamoDB;
    const once = () =>
      (operation === 'PutItem'
        ? sdk.putItem(REQUESTS.PutItem)
        : sdk.getItem(REQUESTS.GetItem)
      ).then(
        () => 'done',
        ({ name }: Error) => name,
      );
    return Promise.all(Array.from({ length: count }, once));
  }

  async skip(ms: number) {
    this.#skippedMs += ms;
  }

  async isProbing() {
    return this.#probes.size > 0;
  }

  async destroy() {
    this.#sdk?.destroy();
  }
}

/** One process serves all scenarios, since loading boto3 takes longer than any of them. */
export class PythonClient implements ScenarioClient {
  readonly #child = spawn(PYTHON, ['-B', join(import.meta.dirname, 'boto3/driver.py')], {
    env: { AWS_EC2_METADATA_DISABLED: 'true' },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  readonly #replies: ((reply: { result?: unknown; error?: string }) => void)[] = [];

  constructor() {
    createInterface(this.#child.stdout).on('line', (line) => {
      const reply = JSON.parse(line);
      this.#replies[reply.id]?.(reply);
    });
  }

  start = (options: ClientOptions) => this.#run('start', options);
  call = (operation: Operation, count: number) =>
    this.#run<string[]>('call', { operation, request: REQUESTS[operation], count });
  skip = (ms: number) => this.#run('skip', { ms });
  isProbing = () => this.#run<boolean>('isProbing', {});
  destroy = () => this.#run('destroy', {});

  end(): void {
    this.#child.kill();
  }

  #run<Result>(name: string, given: object): Promise<Result> {
    return new Promise((resolve, reject) => {
      const id = this.#replies.length;
      this.#replies.push(({ result, error }) =>
        error ? reject(new Error(error)) : resolve(result as Result),
      );
      this.#child.stdin.write(`${JSON.stringify({ id, name, arguments: given })}\n`);
    });
  }
}
