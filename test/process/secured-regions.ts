import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { NAMED_POLICIES } from '../../src/api/policy/index.ts';
import type { Credentials } from '../../src/platform/sigv4/index.ts';
import { MasterKeys } from '../../src/server/auth/index.ts';
import { clientOn, connect, RegionEndpoints } from '../../src/tools/client/index.ts';
import { type Certificates, makeCertificates } from '../support/certificates.ts';
import { FlotillaProcess, freePorts, PROGRAM, until } from './processes.ts';

/** A region of one process with `--auth`, TLS and an audit log. It has its own authority and master key. */
export class SecuredRegion {
  readonly name: string;
  readonly endpoint: string;
  readonly files: Certificates;
  readonly root: Credentials;
  /** The directory in which the operator works, for all regions. */
  readonly work: string;
  program = PROGRAM;
  process: FlotillaProcess | undefined;
  readonly #ports: readonly number[];

  constructor(name: string, work: string, files: Certificates, ports: readonly number[]) {
    const master = Buffer.from(name.padEnd(32)).toString('hex');
    this.name = name;
    this.work = work;
    this.files = files;
    this.#ports = ports;
    this.endpoint = `https://127.0.0.1:${ports[0]}`;
    this.root = (MasterKeys.parse(master) as MasterKeys).oldest.root;
    writeFileSync(this.path('master.key'), master);
    writeFileSync(join(work, `${name}-ca.crt`), files.ca);
    onTestFinished(async () => {
      await this.process?.end('SIGKILL');
      files.remove();
    });
  }

  path(name: string): string {
    return join(this.files.dir, name);
  }

  async start(): Promise<void> {
    const [http = '', peer = ''] = this.#ports.map((port) => `127.0.0.1:${port}`);
    const flags = {
      node: 'n1',
      data: this.path('data'),
      http,
      peer,
      'initial-cluster': `n1=${peer}`,
      'master-key': this.path('master.key'),
      region: this.name,
      account: '123456789012',
      peers: this.path('peers.toml'),
      'audit-log': this.path('audit'),
      'backup-store': this.path('store'),
    };
    const args = Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, value]);
    this.process = new FlotillaProcess(
      ['start', '--auth', ...args, ...this.files.flagsOf('n1')],
      [process.execPath, this.program],
    );
    await this.api().tableNames();
  }

  api(credentials = this.root, ca = this.files.ca) {
    const api = clientOn(connect({ endpoint: this.endpoint, credentials, ca }), {
      pauseMsFirst: 20,
      pauseMsMax: 200,
      waitMsMax: 40_000,
    });
    onTestFinished(() => api.close());
    return api;
  }

  /** Waits until the cluster has the level that the request needs. */
  async changeKeys(request: object): Promise<Credentials> {
    const endpoints = new RegionEndpoints({
      endpoints: [this.endpoint],
      credentials: this.root,
      ca: this.files.ca,
    });
    const post = {
      path: '/_flotilla/keys',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(request),
      isIdempotent: false,
    };
    let text = '';
    await until('the key is changed', async () => {
      const { status, body } = await endpoints.post(post);
      text = body.toString();
      return status === 200;
    });
    endpoints.close();
    return JSON.parse(text).credentials;
  }

  /** Writes the file of `--peers`, and waits until a running node has it. Builds below level 6 need a restart. */
  async setPeer(peer: SecuredRegion, key?: Credentials, ca = peer.files.caFile): Promise<void> {
    const reloads = () => this.process?.stderr.split('peers were reloaded').length;
    const before = reloads();
    const secret = key
      ? `access-key-id = "${key.accessKeyId}"\nsecret-access-key = "${key.secretAccessKey}"\n`
      : '';
    writeFileSync(
      this.path('peers.toml'),
      `[${peer.name}]\nendpoints = ["${peer.endpoint}"]\nca = "${ca}"\n${secret}`,
    );
    if (!this.process?.isRunning) return;
    if (this.program === PROGRAM)
      return until('the peers are reloaded', () => reloads() !== before);
    await this.process.end('SIGTERM');
    await this.start();
  }

  /** Runs commands with `flotilla` and `aws` pointed at this region. */
  shell(script: string, key = this.root, more: Readonly<Record<string, string>> = {}) {
    const env = {
      PATH: process.env['PATH'],
      HOME: this.work,
      FLOTILLA_ENDPOINT: this.endpoint,
      FLOTILLA_TLS_CA: this.files.caFile,
      AWS_ACCESS_KEY_ID: key.accessKeyId,
      AWS_SECRET_ACCESS_KEY: key.secretAccessKey,
      AWS_DEFAULT_REGION: 'local',
      AWS_CA_BUNDLE: join(this.work, 'regions.crt'),
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_ENDPOINT_URL: this.endpoint,
      ...more,
    };
    // Older versions of the AWS CLI ignore AWS_ENDPOINT_URL.
    const functions = `flotilla() { "${process.execPath}" "${PROGRAM}" "$@"; }; aws() { command aws --endpoint-url "$AWS_ENDPOINT_URL" "$@"; }`;
    return promisify(execFile)('bash', ['-ec', `${functions}\n${script}`], {
      cwd: this.work,
      env,
      timeout: 540_000,
    });
  }

  get auditLog(): string {
    return readFileSync(this.path('audit/audit-0000000001.jsonl'), 'utf8');
  }
}

/** Two regions that have each other's keys. */
export async function securedPair(programOfEurope = PROGRAM) {
  const work = mkdtempSync(join(tmpdir(), 'flotilla-regions-'));
  onTestFinished(() => rmSync(work, { recursive: true }));
  const us = new SecuredRegion(
    'us-east-1',
    work,
    await makeCertificates(['n1'], 'us'),
    await freePorts(2),
  );
  const eu = new SecuredRegion(
    'eu-west-1',
    work,
    await makeCertificates(['n1'], 'eu'),
    await freePorts(2),
  );
  eu.program = programOfEurope;
  const startWithKey = async (own: SecuredRegion, peer: SecuredRegion) => {
    await own.setPeer(peer);
    await own.start();
    return own.changeKeys({
      kind: 'create',
      name: peer.name,
      policy: NAMED_POLICIES.get('replicate'),
    });
  };
  const [atUs, atEu] = await Promise.all([startWithKey(us, eu), startWithKey(eu, us)]);
  await Promise.all([us.setPeer(eu, atEu), eu.setPeer(us, atUs)]);
  return { us, eu, atUs, atEu, work };
}
