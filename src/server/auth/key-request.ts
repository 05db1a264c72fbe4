import { policyMistake, ROOT, trustMistake } from '../../api/policy/index.ts';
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
import type { KeySettings } from '../../state/controller/index.ts';

/** The settings that `create` and `update` share. See `KeySettings`. 0 and an empty text remove a setting. */
export type KeyLimits = Partial<
  Pick<
    KeySettings,
    'rate' | 'sessionSeconds' | 'lifetimeSeconds' | 'readUnits' | 'writeUnits' | 'unitsPerTag'
  >
>;

/** A request of an operator about access keys. With `trust`, `create` makes a role. */
export type KeyRequest =
  | (KeyLimits & {
      readonly kind: 'create';
      readonly name: string;
      readonly policy: string;
      readonly trust?: string | undefined;
      /** The credentials of a key of another region. By default, new ones are made. */
      readonly credentials?: Credentials | undefined;
    })
  | (KeyLimits & {
      readonly kind: 'update';
      readonly name: string;
      readonly policy?: string | undefined;
      readonly trust?: string | undefined;
    })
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

function policyShape(mistakeIn: (json: string) => string | undefined): Shape<string> {
  return (value, place) => {
    const json = checked(value, string, `${place}: it must be a string with JSON`);
    const mistake = mistakeIn(json);
    if (mistake !== undefined) throw new MalformedError(`${place}: ${mistake}`);
    return json;
  };
}

const policy = policyShape(policyMistake);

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

const SETTINGS = {
  trust: optional(policyShape(trustMistake)),
  rate: optional(count),
  sessionSeconds: optional(count),
  lifetimeSeconds: optional(count),
  readUnits: optional(count),
  writeUnits: optional(count),
  unitsPerTag: optional((value) =>
    checked(
      value,
      text(/^(?!aws:)[\p{L}\p{Z}\p{N}_.:/=+@-]{0,128}$/iu),
      'unitsPerTag: it must be the key of a tag, such as tenant',
    ),
  ),
};

const MEMBERS = new Map<unknown, Readonly<Record<string, Shape<unknown>>>>([
  ['create', { name, policy, ...SETTINGS, credentials: optional(credentials) }],
  ['update', { name, policy: optional(policy), ...SETTINGS }],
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
