import { writeFileSync } from 'node:fs';
import { NAMED_POLICIES, namedPolicyOf, policyMistake } from '../../api/policy/index.ts';
import type { Credentials } from '../../platform/sigv4/index.ts';
import { appendLineSync, nodeRandom } from '../../platform/system/index.ts';
import {
  type KeyAnswer,
  type KeyRequest,
  newMasterKey,
  openSession,
  SESSION_POLICY_BYTES_MAX,
} from '../../server/auth/index.ts';
import { tryParseJson } from '../../tools/client/index.ts';
import type { AdminClient } from '../client/admin-client.ts';
import { credentialsOf, readMasterKeys } from '../client/credentials.ts';
import { readJsonText, readText } from '../options/user-files.ts';
import { fail } from '../output/fail.ts';
import { print, printError, printJson, printPage } from '../output/print.ts';
import { table } from '../output/table.ts';

const PATH = '/_flotilla/keys';

interface KeyOptions {
  readonly admin: AdminClient;
  readonly json?: boolean;
  readonly policy?: string;
  readonly rate?: number;
  readonly sameAs?: string;
}

/** `flotilla keys master` */
export async function writeMasterKey(
  file: string,
  { add }: { readonly add?: boolean },
): Promise<void> {
  if (add) await readMasterKeys(file);
  const key = newMasterKey(nodeRandom);
  try {
    if (add) appendLineSync(file, key.trimEnd());
    else writeFileSync(file, key, { flag: 'wx', mode: 0o600, flush: true });
  } catch (error) {
    fail(`cannot write ${file}: ${(error as Error).message}`);
  }
  const { newest } = await readMasterKeys(file);
  print(`${file} has the master key ${newest.id}: copy the file to every node`);
}

/** `flotilla keys create` */
export function createKey(
  name: string,
  options: KeyOptions & { readonly policy: string },
): Promise<void> {
  return change(
    {
      kind: 'create',
      name,
      policy: policyOf(options.policy),
      rate: options.rate,
      credentials: sameAs(options),
    },
    options,
  );
}

/** `flotilla keys update` */
export async function updateKey(name: string, options: KeyOptions): Promise<void> {
  const { policy, rate } = options;
  if (policy === undefined && rate === undefined) fail('give --policy, --rate or both');
  await change({ kind: 'update', name, policy: policy && policyOf(policy), rate }, options);
  print(`the key ${name} is changed`);
}

/** `flotilla keys rotate`. `grace` is in milliseconds. */
export function rotateKey(
  name: string,
  options: KeyOptions & { readonly grace: number },
): Promise<void> {
  return change(
    { kind: 'rotate', name, graceSeconds: options.grace / 1_000, credentials: sameAs(options) },
    options,
  );
}

/** `flotilla keys revoke` */
export async function revokeKey(name: string, options: KeyOptions): Promise<void> {
  await change({ kind: 'revoke', name }, options);
  print(`the key ${name} is revoked`);
}

/** `flotilla keys allow-unsigned` */
export async function allowUnsigned(options: KeyOptions): Promise<void> {
  await change({ kind: 'allow-unsigned' }, options);
  print('the cluster serves everybody without a key');
}

/** `flotilla keys reseal` */
export async function resealKeys(options: KeyOptions): Promise<void> {
  await change({ kind: 'reseal' }, options);
  print('all secrets are encrypted with the newest master key');
}

/** `flotilla keys list` */
export async function listKeys({ admin, json }: KeyOptions): Promise<void> {
  const { keys = [] } = await admin.answerTo<KeyAnswer>(PATH);
  const rows = keys.flatMap(({ name, policy, rate, ids }) =>
    ids.map(({ accessKeyId, expiresAt, masterKey }) => [
      name,
      accessKeyId,
      expiresAt ?? 'never',
      namedPolicyOf(policy) ?? 'see --json',
      rate === 0 ? 'any' : `${rate}`,
      masterKey,
    ]),
  );
  const head = ['key', 'id', 'expires', 'policy', 'rate', 'master key'];
  if (json) printJson(keys);
  else printPage(table(head, rows));
}

/** `flotilla keys session`. It needs no cluster. `duration` is in milliseconds. */
export async function printSession(
  options: Pick<KeyOptions, 'policy' | 'json'> & { readonly duration: number },
): Promise<void> {
  const key = await credentialsOf(undefined);
  if (!key || key.sessionToken)
    fail('set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to a key, and unset AWS_SESSION_TOKEN');
  const policy = options.policy === undefined ? undefined : policyOf(options.policy);
  if (Buffer.byteLength(policy ?? '') > SESSION_POLICY_BYTES_MAX) {
    fail(`the policy of a session has at most ${SESSION_POLICY_BYTES_MAX} bytes`);
  }
  printCredentials(
    openSession(key, { expiresAt: Date.now() + options.duration, policy }),
    options.json,
  );
}

/** What a node that lacks a change may still allow, for the changes that take rights away. */
const STILL_ACCEPTED: Partial<Record<KeyRequest['kind'], string>> = {
  revoke: 'the key',
  rotate: 'the old secret, beyond its grace',
  update: 'the key with its old policy and rate',
};

async function change(request: KeyRequest, { admin, json }: KeyOptions): Promise<void> {
  const answer = await admin.answerTo<KeyAnswer>(PATH, request);
  const { credentials, unreached = [], unrecorded } = answer;
  if (credentials) printCredentials(credentials, json);
  const nodes = unreached.join(', ');
  const accepted = STILL_ACCEPTED[request.kind];
  const gaps = [
    nodes &&
      accepted &&
      `until they reach the controller, these nodes may accept ${accepted}: ${nodes}`,
    unrecorded && `a restore after a total loss could undo it: ${unrecorded}`,
  ].filter(Boolean);
  if (gaps.length > 0) fail(`the change is made, but ${gaps.join('; ')}`);
  if (nodes) printError(`flotilla: these nodes learn of the change when they are back: ${nodes}`);
}

/** The plain form is for a shell to read. */
function printCredentials(credentials: Credentials, asJson = false): void {
  const { accessKeyId, secretAccessKey, sessionToken } = credentials;
  const lines = [
    `export AWS_ACCESS_KEY_ID=${accessKeyId}`,
    `export AWS_SECRET_ACCESS_KEY=${secretAccessKey}`,
    sessionToken ? `export AWS_SESSION_TOKEN=${sessionToken}` : 'unset AWS_SESSION_TOKEN',
  ];
  if (asJson) printJson(credentials);
  else print(...lines);
}

/** The node checks the form. The parser's message would quote the secret. */
function sameAs({ sameAs: file }: KeyOptions): Credentials | undefined {
  if (file === undefined) return undefined;
  return (tryParseJson(readText(file)) as Credentials | undefined) ?? fail(`${file} is not JSON`);
}

function policyOf(nameOrFile: string): string {
  const text = NAMED_POLICIES.get(nameOrFile) ?? readJsonText(nameOrFile);
  const mistake = policyMistake(text);
  return mistake === undefined
    ? JSON.stringify(JSON.parse(text))
    : fail(`${nameOrFile}: ${mistake}`);
}
