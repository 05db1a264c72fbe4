import { policyMistake, ROOT } from '../../api/policy/index.ts';
import { MalformedError } from '../../base/bytes/index.ts';
import {
  checked,
  integer,
  optional,
  orMessage,
  parsedJson,
  record,
  type Shape,
  string,
  text,
} from '../../base/schema/index.ts';
import type { Credentials } from '../../platform/sigv4/index.ts';

/** A request of an operator about access keys. `rate` is in requests a second on each node, and 0 means unlimited. */
export type KeyRequest =
  | {
      readonly kind: 'create';
      readonly name: string;
      readonly policy: string;
      /** The credentials of a key of another region. By default, new ones are made. */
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
  | { readonly kind: 'reseal' }
  /** The cluster stops requiring keys. */
  | { readonly kind: 'allow-unsigned' };

const name: Shape<string> = (value) => {
  if (value === ROOT) throw new MalformedError(`name: ${ROOT} is the name of the master key`);
  const message = 'name: it must be 1 to 64 letters, digits or _+=,.@-';
  return checked(value, text(/^[\w+=,.@-]{1,64}$/), message);
};

const policy: Shape<string> = (value) => {
  const json = checked(value, string, 'policy: it must be a string with JSON');
  const mistake = policyMistake(json);
  if (mistake !== undefined) throw new MalformedError(`policy: ${mistake}`);
  return json;
};

const count: Shape<number> = (value, place) => integer(0, 1_000_000_000)(value, `${place}: it`);

const credentials: Shape<Credentials> = (value) =>
  checked(
    value,
    record<Pick<Credentials, 'accessKeyId' | 'secretAccessKey'>>({
      accessKeyId: text(/^FLOT[0-9A-F]{16}$/),
      secretAccessKey: text(/^[A-Za-z0-9+/]{40}$/),
    }),
    'credentials: they must be as flotilla keys create --json has printed them',
  );

const MEMBERS = new Map<unknown, Readonly<Record<string, Shape<unknown>>>>([
  ['create', { name, policy, rate: optional(count), credentials: optional(credentials) }],
  ['update', { name, policy: optional(policy), rate: optional(count) }],
  ['rotate', { name, graceSeconds: count, credentials: optional(credentials) }],
  ['revoke', { name }],
  ['reseal', {}],
  ['allow-unsigned', {}],
]);

/** Returns a one-line error message if the JSON is not such a request. */
export function readKeyRequest(json: string): KeyRequest | string {
  return orMessage(() => {
    const request: Record<string, unknown> = Object(parsedJson(json, 'the body'));
    const members = MEMBERS.get(request['kind']);
    if (!members) throw new MalformedError(`kind must be one of ${[...MEMBERS.keys()].join(', ')}`);
    const known = ['kind', ...Object.keys(members)];
    if (Object.keys(request).some((member) => !known.includes(member)))
      throw new MalformedError(`the members are ${known.join(', ')}`);
    for (const [member, check] of Object.entries(members)) check(request[member], member);
    return request as KeyRequest;
  });
}
