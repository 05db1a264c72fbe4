import { NAMED_POLICIES, namedPolicyOf } from '../../../../src/api/policy/index.ts';
import { admin } from '../../api/index.ts';

const PATH = '/_flotilla/keys';

export interface AccessKey {
  readonly name: string;
  readonly policy: string;
  /** Requests a second on each node; 0 is no limit. */
  readonly rate: number;
  /** Only a role has a trust policy. */
  readonly trust?: string;
  readonly rotatedAt: string;
  readonly ids: readonly { readonly accessKeyId: string; readonly expiresAt: string | null }[];
}

export interface Change {
  readonly credentials?: { readonly accessKeyId: string; readonly secretAccessKey: string };
  /** The nodes that have not confirmed it. */
  readonly unreached?: readonly string[];
  /** Why the backup store does not know yet that a secret has ended. */
  readonly unrecorded?: string | undefined;
}

export async function listKeys(signal: AbortSignal): Promise<readonly AccessKey[]> {
  return (await admin<{ keys: AccessKey[] }>('GET', PATH, undefined, { signal })).keys;
}

export function changeKey(request: object): Promise<Change> {
  return admin('POST', PATH, request);
}

/** The text of a policy that has a name. */
export function policyNamed(name: string): string | undefined {
  return NAMED_POLICIES.get(name);
}

export function nameOfPolicy(policy: string): string {
  return namedPolicyOf(policy) ?? 'custom';
}
