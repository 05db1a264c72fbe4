// A trust policy says who may assume a role. It has the grammar of IAM, but must name its principals: nothing here trusts a whole account or
// every token of a provider (Z7).
import { byteLengthUtf8 } from '../../base/bytes/index.ts';
import { TRUST_ACTIONS, type TrustAction, trustActionsMatching } from './actions.ts';
import type { Principal } from './caller.ts';
import { type Reader, type RequestContext, readerOf } from './condition-keys.ts';
import { type Condition, conditionsOf } from './conditions.ts';
import { BudgetSpentError, EvaluationBudget } from './evaluation-budget.ts';
import { PolicyRequirements } from './grammar.ts';
import { asList, asStrings, membersOf, PolicyError, parseJson } from './json.ts';
import { lacksTagIn, variablesOf } from './pattern.ts';
import { matchPrincipal } from './principals.ts';

/** The highest limit that AWS grants. */
const BYTES_MAX = 8192;
const PROVIDER_ARN = /^arn:aws[\w-]*:iam::\d{12}:oidc-provider\//;
const NOBODY: Principal = { name: '' };

/** Who asks for a role: a caller with a signature, or the holder of a token of this provider, which is its issuer without the scheme. */
export type Applicant = { readonly caller: Principal } | { readonly provider: string };

interface TrustStatement {
  readonly isDeny: boolean;
  readonly actions: readonly TrustAction[];
  readonly conditions: readonly Condition[];
}

/** Why the text cannot be a trust policy, as a sentence without full stop; undefined if it can. */
export function trustMistake(text: string): string | undefined {
  try {
    statementsFor(text, { caller: NOBODY });
    return undefined;
  } catch (error) {
    if (error instanceof PolicyError) return error.message;
    throw error;
  }
}

/** Whether the policy allows all these actions. A policy with a mistake allows nothing. */
export function isTrusted(
  text: string,
  applicant: Applicant,
  actions: readonly TrustAction[],
  facts: RequestContext,
): boolean {
  const budget = new EvaluationBudget();
  try {
    const statements = statementsFor(text, applicant);
    return actions.every((action) => {
      const applying = statements.filter(
        (one) =>
          one.actions.includes(action) &&
          one.conditions.every((holds) => holds(facts, budget) ?? one.isDeny),
      );
      return applying.length > 0 && !applying.some(({ isDeny }) => isDeny);
    });
  } catch (error) {
    if (error instanceof PolicyError || error instanceof BudgetSpentError) return false;
    throw error;
  }
}

/** Checks all statements, and returns those whose principal is the applicant. */
function statementsFor(text: string, applicant: Applicant): TrustStatement[] {
  if (byteLengthUtf8(text) > BYTES_MAX)
    throw new PolicyError(`The policy has more than ${BYTES_MAX} bytes`);
  const policy = membersOf(parseJson(text), 'The policy', ['Version', 'Id', 'Statement']);
  const caller = 'caller' in applicant ? applicant.caller : NOBODY;
  const variables = policy.get('Version') === '2012-10-17' ? variablesOf(caller) : undefined;
  return asList(policy.get('Statement'), 'Statement').flatMap((json) => {
    const members = membersOf(json, 'A statement', [
      'Sid',
      'Effect',
      'Principal',
      'Action',
      'Condition',
    ]);
    const effect = members.get('Effect');
    if (effect !== 'Allow' && effect !== 'Deny')
      throw new PolicyError('Effect must be Allow or Deny');
    const isDeny = effect === 'Deny';
    const named = members.get('Principal');
    const kinds =
      named === '*' ? new Map([['AWS', '*']]) : membersOf(named, 'Principal', ['AWS', 'Federated']);
    const textsUnder = (kind: string) => (kinds.has(kind) ? asStrings(kinds.get(kind), kind) : []);
    const providers = textsUnder('Federated').map((one) =>
      providerName(one.replace(PROVIDER_ARN, '')),
    );
    // The console of AWS writes an empty Condition into every trust policy.
    const given = members.get('Condition');
    const condition = JSON.stringify(given) === '{}' ? undefined : given;
    const actions = asStrings(members.get('Action'), 'Action').flatMap(actionsMatching);
    if (!isDeny) {
      // By itself, sts:TagSession lets nobody in.
      if (actions.includes('sts:AssumeRoleWithWebIdentity'))
        for (const provider of providers) requireClaims(condition, provider);
      else if (actions.includes('sts:AssumeRole') && providers.length > 0)
        throw new PolicyError(
          'A Federated principal needs the action sts:AssumeRoleWithWebIdentity',
        );
      for (const one of textsUnder('AWS')) requireName(one);
    }
    const readers = (key: string) => signInReader(key, providers);
    const statement = {
      isDeny,
      actions,
      conditions:
        condition === undefined
          ? []
          : conditionsOf(condition, caller, variables, new PolicyRequirements(), readers),
    };
    const coverage =
      kinds.has('AWS') && matchPrincipal(named, caller, isDeny, new PolicyRequirements());
    const applies =
      'caller' in applicant
        ? Boolean(coverage)
        : providers.includes(applicant.provider) || textsUnder('AWS').includes('*');
    return applies && (isDeny || !lacksTagIn(json, variables)) ? statement : [];
  });
}

/** The name by which policies know an issuer. */
export function providerName(issuer: string): string {
  return issuer.replace(/^https?:\/\//, '').replace(/\/$/, '');
}

function actionsMatching(text: string): TrustAction[] {
  const found = trustActionsMatching(text);
  if (found.length === 0)
    throw new PolicyError(`The action ${text} is none of ${TRUST_ACTIONS.join(', ')}`);
  return found;
}

function requireName(principal: string): void {
  if (/:iam::\d{12}:(user|role)\//.test(principal)) return;
  throw new PolicyError(
    `The principal ${principal} names no key or role: write arn:aws:iam::000000000000:user/NAME or role/NAME`,
  );
}

/** Without these conditions, anybody who can get a token of the provider for any purpose could assume the role. */
function requireClaims(condition: unknown, provider: string): void {
  const blocks = condition === undefined ? new Map() : membersOf(condition, 'Condition');
  // A sign-in has one value for each claim, so that the prefixes for sets make no difference.
  const tested = [...blocks.keys()]
    .filter((operator) =>
      /^(ForAllValues:|ForAnyValue:)?String(Equals|EqualsIgnoreCase|Like)$/.test(operator),
    )
    .flatMap((operator) => [...membersOf(blocks.get(operator), operator)])
    .filter(([key, wanted]) => asStrings(wanted, key).every((value) => /[^*?]/.test(value)))
    .map(([key]) => key.toLowerCase());
  for (const key of [`${provider}:aud`, `${provider}:sub`]) {
    if (!tested.includes(key.toLowerCase()))
      throw new PolicyError(
        `An Allow for ${provider} needs a condition StringEquals or StringLike on ${key}, with more than wildcards`,
      );
  }
}

function signInReader(key: string, providers: readonly string[]): Reader {
  const lower = key.toLowerCase();
  const ofClaims = providers.flatMap((name) => [`${name}:aud`, `${name}:iss`, `${name}:sub`]);
  const own = ['sts:ExternalId', 'sts:RoleSessionName', ...ofClaims];
  if (own.some((one) => one.toLowerCase() === lower))
    return ({ signIn }) => [signIn?.get(lower) ?? []].flat();
  if (/^(dynamodb:|aws:resourcetag\/)/.test(lower))
    throw new PolicyError(`The condition key ${key} has no value in a trust policy`);
  return readerOf(key);
}
