import {
  type Applicant,
  type Caller,
  callerArn,
  isTrusted,
  principalArn,
  rightsOf,
  type Source,
  type Tags,
  type TrustAction,
} from '../../api/policy/index.ts';
import { invariant } from '../../base/invariant/index.ts';
import type { Credentials } from '../../platform/sigv4/index.ts';
import { AuthFailure } from './auth-failure.ts';
import type { Authenticator } from './authenticator.ts';
import { type Identity, sessionSecondsMax } from './key-ring.ts';
import { openSession, type SessionClaims } from './session.ts';
import type { SessionRequest } from './session-request.ts';
import { StsError } from './sts-error.ts';

/** The durations that AWS gives without DurationSeconds. A role's session that another one has assumed never lasts longer. */
const USUAL_SECONDS = { key: 12 * 3_600, role: 3_600 };

/** What a verified token of an identity provider says. */
export interface WebIdentity {
  readonly provider: string;
  readonly issuer: string;
  readonly subject: string;
  readonly audiences: readonly string[];
  readonly tags: Tags;
}

/** Rejects with {@link StsError}. `address` is that of the client. */
export type VerifyToken = (token: string, address: string) => Promise<WebIdentity>;

export interface IssuedSession {
  readonly credentials: Credentials;
  readonly expiresAt: number;
  readonly claims?: SessionClaims | undefined;
  readonly webIdentity?: WebIdentity | undefined;
}

/** Gives out the sessions of keys and roles (A14). It stores nothing. */
export class TokenService {
  readonly #authenticator: Pick<Authenticator, 'issuer'>;
  readonly #timeOfDay: () => number;
  readonly #verify: VerifyToken | undefined;

  constructor(
    authenticator: Pick<Authenticator, 'issuer'>,
    timeOfDay: () => number,
    verify?: VerifyToken,
  ) {
    this.#authenticator = authenticator;
    this.#timeOfDay = timeOfDay;
    this.#verify = verify;
  }

  /** `caller` has signed the request, which all actions need but AssumeRoleWithWebIdentity. Rejects with {@link StsError}. */
  async issue(
    request: SessionRequest,
    caller: Caller | undefined,
    source: Source,
  ): Promise<IssuedSession> {
    if (request.action === 'AssumeRoleWithWebIdentity') return this.#forToken(request, source);
    invariant(caller, 'an unsigned request asks for a session');
    if (request.action === 'AssumeRole') return this.#forCaller(request, caller, source);
    if (caller.session)
      throw new StsError('AccessDenied', 'Cannot call GetSessionToken with session credentials');
    const issuer = await this.#issuer({ keyId: caller.keyId });
    if (!issuer) throw new StsError('AccessDenied', 'The access key has been revoked');
    return this.#open(issuer, request, USUAL_SECONDS.key, sessionSecondsMax(issuer.key));
  }

  async #forToken(request: SessionRequest, source: Source): Promise<IssuedSession> {
    if (!this.#verify)
      throw new StsError('InvalidIdentityToken', 'This node runs without --oidc-issuers');
    const webIdentity = await this.#verify(request.token, source.address);
    const { provider, issuer, subject, audiences, tags } = webIdentity;
    const role = await this.#issuer({ role: request.role });
    const claimsFor = (audience: string) => ({
      [`${provider}:aud`]: audience,
      [`${provider}:iss`]: issuer,
      [`${provider}:sub`]: subject,
    });
    const asked = { ...request, tags };
    // A token for several audiences counts for the first that the role trusts.
    const lacked = audiences.map((one) =>
      lackedAction(role, { provider }, asked, source, claimsFor(one)),
    );
    const audience = audiences.find((_, i) => lacked[i] === undefined);
    if (!role || audience === undefined)
      throw notTrusted(
        request,
        lacked.find((action) => action === 'sts:TagSession'),
      );
    const claims = { name: request.name, subject, tags };
    const issued = this.#open(
      role,
      request,
      USUAL_SECONDS.role,
      sessionSecondsMax(role.key),
      claims,
    );
    return { ...issued, webIdentity: { ...webIdentity, audiences: [audience] } };
  }

  async #forCaller(
    request: SessionRequest,
    caller: Caller,
    source: Source,
  ): Promise<IssuedSession> {
    // The role's rights would not be narrowed by that policy.
    if (caller.policies.length > 1)
      throw new StsError('AccessDenied', 'A session that has a policy cannot assume a role');
    const denied = actionsOf(request).find((action) => isDenied(caller, action, request, source));
    if (denied)
      throw notTrusted(request, denied, ' with an explicit deny in an identity-based policy');
    const role = await this.#issuer({ role: request.role });
    const lacked = lackedAction(role, { caller }, request, source);
    if (!role || lacked) throw notTrusted(request, lacked);
    const secondsMax = Math.min(
      sessionSecondsMax(role.key),
      caller.isRole ? USUAL_SECONDS.role : Infinity,
    );
    const claims = { name: request.name, subject: callerArn(caller), tags: request.tags };
    return this.#open(role, request, USUAL_SECONDS.role, secondsMax, claims);
  }

  async #issuer(of: Parameters<Authenticator['issuer']>[0]): Promise<Identity | undefined> {
    const found = await this.#authenticator.issuer(of);
    if (found instanceof AuthFailure) throw new StsError('InternalFailure', found.message);
    return found;
  }

  #open(
    issuer: Identity,
    request: SessionRequest,
    usualSeconds: number,
    secondsMax: number,
    claims?: SessionClaims,
  ): IssuedSession {
    const { seconds = Math.min(usualSeconds, secondsMax), policy } = request;
    if (seconds > secondsMax)
      throw new StsError(
        'ValidationError',
        `The requested DurationSeconds exceeds the longest session, which is ${secondsMax}`,
      );
    const now = this.#timeOfDay();
    if (issuer.expiresAt <= now)
      throw new StsError('AccessDenied', `The role ${issuer.caller.name} has expired`);
    const expiresAt = Math.floor(Math.min(now + 1_000 * seconds, issuer.expiresAt));
    const key = { accessKeyId: issuer.caller.keyId, secretAccessKey: issuer.secret };
    return { credentials: openSession(key, { expiresAt, policy, claims }), expiresAt, claims };
  }
}

function actionsOf({ action, tags }: SessionRequest): TrustAction[] {
  return [
    `sts:${action}` as TrustAction,
    ...(tags.length > 0 ? (['sts:TagSession'] as const) : []),
  ];
}

/** As in AWS, a trust policy that names the caller needs no Allow in the caller's own policy, but a Deny there goes first. */
function isDenied(
  caller: Caller,
  action: TrustAction,
  { role, tags }: SessionRequest,
  source: Source,
): boolean {
  const rights = rightsOf(caller, action, principalArn({ name: role, isRole: true }));
  const verdict = typeof rights === 'string' ? rights : rights({ source, requestTags: tags });
  return verdict !== 'allowed' && verdict !== 'not-allowed-by-key';
}

/** The first action of the request that the role's trust policy does not allow. */
function lackedAction(
  role: Identity | undefined,
  applicant: Applicant,
  request: SessionRequest,
  source: Source,
  claims: Readonly<Record<string, string>> = {},
): TrustAction | undefined {
  const trust = role?.key?.trust;
  const values = {
    'sts:RoleSessionName': request.name,
    'sts:ExternalId': request.externalId,
    ...claims,
  };
  const signIn = new Map(Object.entries(values).map(([key, value]) => [key.toLowerCase(), value]));
  const facts = { source, requestTags: request.tags, signIn };
  return actionsOf(request).find(
    (action) => trust === undefined || !isTrusted(trust, applicant, [action], facts),
  );
}

/** A role that does not exist gets the same refusal. */
function notTrusted(
  request: SessionRequest,
  action = `sts:${request.action}`,
  reason = '',
): StsError {
  return new StsError(
    'AccessDenied',
    `Not authorized to perform ${action} on the role ${request.role}${reason}`,
  );
}
