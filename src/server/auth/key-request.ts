import { policyMistake, ROOT } from '../../api/policy/index.ts';
import type { Credentials } from '../../platform/sigv4/index.ts';

/** A request of an operator about access keys. `rate` is in requests a second on each node, and 0 is no limit. */
export type KeyRequest =
  | {
      readonly kind: 'create';
      readonly name: string;
      readonly policy: string;
      /** Those of a key of another region. By default, new ones are made. */
      readonly credentials?: Credentials | undefined;
      readonly rate?: number | undefined;
    }
  | {
      readonly kind: 'update';
      readonly name: string;
      readonly policy?: string | undefined;
      readonly rate?: number | undefined;
    }
  /** The key gets a new secret. The one before stays valid for `graceSeconds`. */
  | {
      readonly kind: 'rotate';
      readonly name: string;
      readonly graceSeconds: number;
      readonly credentials?: Credentials | undefined;
    }
  | { readonly kind: 'revoke'; readonly name: string }
  /** All secrets are encrypted with the newest master key. */
  | { readonly kind: 'reseal' };

type Check = (value: unknown) => string | undefined;

const NUMBER_MAX = 1_000_000_000;

const name: Check = (value) => {
  if (value === ROOT) return `${ROOT} is the name of the master key`;
  const isName = typeof value === 'string' && /^[\w+=,.@-]{1,64}$/.test(value);
  return isName ? undefined : 'it must be 1 to 64 letters, digits or _+=,.@-';
};
const policy: Check = (value) =>
  typeof value === 'string' ? policyMistake(value) : 'it must be a string with JSON';
const count: Check = (value) =>
  typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= NUMBER_MAX
    ? undefined
    : `it must be a whole number from 0 to ${NUMBER_MAX}`;

const credentials: Check = (value) => {
  const { accessKeyId: id, secretAccessKey: secret, ...rest } = Object(value);
  const areStrings =
    typeof id === 'string' && typeof secret === 'string' && Object.keys(rest).length === 0;
  return areStrings && /^FLOT[0-9A-F]{16}$/.test(id) && /^[A-Za-z0-9+/]{40}$/.test(secret)
    ? undefined
    : 'they must be as flotilla keys create --json has printed them';
};

function optional(check: Check): Check {
  return (value) => (value === undefined ? undefined : check(value));
}

const MEMBERS = new Map<unknown, Readonly<Record<string, Check>>>([
  ['create', { name, policy, rate: optional(count), credentials: optional(credentials) }],
  ['update', { name, policy: optional(policy), rate: optional(count) }],
  ['rotate', { name, graceSeconds: count, credentials: optional(credentials) }],
  ['revoke', { name }],
  ['reseal', {}],
]);

/** Returns the mistake, in one line, if the JSON is not such a request. */
export function readKeyRequest(json: string): KeyRequest | string {
  let request: Record<string, unknown>;
  try {
    request = { ...JSON.parse(json) };
  } catch {
    return 'the body is not JSON';
  }
  const members = MEMBERS.get(request['kind']);
  if (!members) return `kind must be one of ${[...MEMBERS.keys()].join(', ')}`;
  const known = ['kind', ...Object.keys(members)];
  if (Object.keys(request).some((member) => !known.includes(member))) {
    return `the members are ${known.join(', ')}`;
  }
  for (const [member, check] of Object.entries(members)) {
    const mistake = check(request[member]);
    if (mistake !== undefined) return `${member}: ${mistake}`;
  }
  return request as KeyRequest;
}
