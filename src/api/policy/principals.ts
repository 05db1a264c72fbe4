import { type Principal, principalArn } from './caller.ts';
import type { PolicyRequirements } from './grammar.ts';
import { asStrings, membersOf, PolicyError } from './json.ts';

/** The kinds of principals beside `AWS`. None of them is a key. */
const OTHER_KINDS = ['Service', 'Federated', 'CanonicalUser'];

const WHOLE_ACCOUNT = /^(\d{12}|arn:aws[\w-]*:iam::\d{12}:root)$/;
const USER = /^arn:aws[\w-]*:iam::\d{12}:user\/([^*?$]+)$/;
const ROLE = /^arn:aws[\w-]*:iam::\d{12}:role\/(?:[^*?$]*\/)?([^*?$/]+)$/;
const SESSION = /^arn:aws[\w-]*:sts::\d{12}:(?:assumed-role\/([^*?$/]+)|federated-user)\/[^*?$]+$/;

/** How the `Principal` of a statement covers a key: as one of many, by its name, or not at all. */
export type PrincipalMatch = 'anybody' | 'named' | undefined;

/** As in AWS, an Allow for the account leaves the decision to the policies of its keys, and a Deny for it meets all of them. */
export function matchPrincipal(
  json: unknown,
  caller: Principal,
  isDeny: boolean,
  needs: PolicyRequirements,
): PrincipalMatch {
  if (json === '*') return 'anybody';
  if (json === undefined) throw new PolicyError('Principal is missing');
  const members = membersOf(json, 'Principal', ['AWS', ...OTHER_KINDS]);
  const found = [...members].flatMap(([kind, given]) =>
    asStrings(given, 'Principal').map((text) =>
      kind === 'AWS' ? coverageBy(text, caller, isDeny, needs) : undefined,
    ),
  );
  return found.includes('anybody') ? 'anybody' : found.find((one) => one !== undefined);
}

function coverageBy(
  text: string,
  caller: Principal,
  isDeny: boolean,
  needs: PolicyRequirements,
): PrincipalMatch {
  if (text === '*') return 'anybody';
  const user = USER.exec(text)?.[1];
  if (WHOLE_ACCOUNT.test(text)) return isDeny ? 'anybody' : undefined;
  const role = ROLE.exec(text)?.[1];
  if (role !== undefined) {
    needs.roles.add(role);
    return caller.isRole && role === caller.name ? 'named' : undefined;
  }
  // The holder of a session chooses its name. An Allow for one would be open to all, and a Deny has to meet all.
  const session = SESSION.exec(text);
  if (session) return isDeny && caller.isRole && session[1] === caller.name ? 'named' : undefined;
  if (user === undefined) {
    throw new PolicyError(
      `The principal ${text} is unknown: that of a key is ${principalArn({ name: 'NAME' })}`,
    );
  }
  needs.keys.add(user);
  return !caller.isRole && user === caller.name ? 'named' : undefined;
}
