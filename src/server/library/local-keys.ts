// The option `keys` of a local cluster.
import { NAMED_POLICIES, policyMistake, ROOT } from '../../api/policy/index.ts';
import { nodeClock, nodeRandom } from '../../platform/system/index.ts';
import { isMembers } from '../../tools/formats/index.ts';
import { localAuthenticator } from '../auth/index.ts';
import type { ServerOptions } from '../startup/index.ts';
import { OF_MAIN, signerOf } from './key-requests.ts';

/** The JSON of each key's policy, by the name of the key. */
export type Policies = Readonly<Record<string, string>>;

/** Throws a TypeError that names the key with a mistake. `optionName` is what the error calls the option. */
export function policiesOf(keys: unknown, optionName = 'keys'): Policies {
  if (!isMembers(keys))
    throw new TypeError(`${optionName} must be an object with a policy for the name of each key`);
  const policies = Object.entries(keys).map(([name, given]) => {
    const wrong = (reason: string) => new TypeError(`${optionName}: ${name}: ${reason}`);
    if ([...OF_MAIN, ROOT].includes(name)) throw wrong('this name is reserved');
    if (!/^[\w+.@-]{1,64}$/.test(name)) throw wrong('a name has 1 to 64 letters, digits or _+.@-');
    const text = isMembers(given) ? JSON.stringify(given) : NAMED_POLICIES.get(`${given}`);
    if (text === undefined)
      throw wrong(`a policy is an object, or one of ${[...NAMED_POLICIES.keys()].join(', ')}`);
    const mistake = policyMistake(text);
    if (mistake !== undefined) throw wrong(mistake);
    return [name, text];
  });
  return Object.fromEntries(policies);
}

/**
 * The keys of the manual and unsigned requests keep all rights, so that the test can set the scene, and the console and the commands work.
 * Every other key is checked, so that a misspelt one is refused.
 */
export function localKeysOf(policies: Policies): ServerOptions['localKeys'] {
  return {
    authenticator: localAuthenticator(policies, nodeClock, nodeRandom),
    checks(request) {
      const [key] = signerOf(request);
      return key !== undefined && !OF_MAIN.includes(key);
    },
  };
}
