import { NAMED_POLICIES, policyMistake, providerName } from '../../api/policy/index.ts';
import type { ReplicationFactor } from '../../state/controller/index.ts';
import { Failure } from '../output/fail.ts';
import type { Claim, Resource, Strings } from './objects.ts';

/** The annotation of the StatefulSet with the id of the plan that was applied last. */
export const PLAN_ID = 'flotilla/plan';

/** What the values of the chart ask for, as its templates give it to the jobs. The chart's schema has checked the forms. */
export interface Plan {
  /** It differs for other values, and for each revision of a release. */
  readonly id: string;
  /** The name of the StatefulSet. */
  readonly name: string;
  /** The URL of the service. */
  readonly endpoint: string;
  /** The domain in which each pod has its name. */
  readonly podDomain: string;
  /** Without these two, a cluster keeps what it has. */
  readonly size?: number;
  readonly replicas?: ReplicationFactor;
  readonly replaceEmptyVolumes: boolean;
  readonly deleteDrainedClaims: boolean;
  /** The claim templates of the StatefulSet. */
  readonly claims: readonly Claim[];
  /** For the objects that the jobs make. */
  readonly labels: Strings;
  readonly annotations: Strings;
  readonly masterKey: { readonly secret: string; readonly isGenerated: boolean };
  readonly tls: {
    readonly secret: string;
    /** The ConfigMap from which clients get the CA. */
    readonly configMap: string;
    /** It is missing if others issue the certificate. `cluster` is the cluster's name in a new CA. */
    readonly issuer?: {
      readonly secret: string;
      readonly cluster: string;
      readonly hosts: readonly string[];
    };
  };
  readonly keys: readonly DeclaredKey[];
  /** The region in the secrets of the keys. */
  readonly region: string;
  /** Without `keep`, the cluster keeps as many backups as before. */
  readonly schedule?: { readonly every: string; readonly keep?: number | null };
}

export interface DeclaredKey {
  readonly name: string;
  readonly secret: string;
  /** The name of a policy, or a document of IAM, as an object or in JSON. */
  readonly policy?: string | object;
  readonly rate?: number;
  readonly revoked?: boolean;
  /** These make the key a role, which has no secret. Each is `NAME` in the release's namespace, or `NAMESPACE/NAME`. */
  readonly serviceAccounts?: readonly string[];
}

export function metadataOf({ labels, annotations }: Plan, name: string): Resource['metadata'] {
  return { name, labels, annotations };
}

/** The JSON of a key's policy. Throws if it has a mistake. */
export function policyOf({ name, policy = '' }: DeclaredKey): string {
  const text =
    typeof policy === 'string' ? (NAMED_POLICIES.get(policy) ?? policy) : JSON.stringify(policy);
  const mistake = policyMistake(text);
  if (mistake !== undefined) throw new Failure(`accessKeys.${name}.policy: ${mistake}`);
  return JSON.stringify(JSON.parse(text));
}

/** The trust policy of a role for service accounts. Their tokens must be meant for the host of the service, so that no other cluster takes them. */
export function trustOf(
  serviceAccounts: readonly string[],
  { endpoint }: Plan,
  api: { readonly issuer: string; readonly namespace: string },
): string {
  const provider = providerName(api.issuer);
  const subjects = serviceAccounts.map(
    (name) =>
      `system:serviceaccount:${name.includes('/') ? name.replace('/', ':') : `${api.namespace}:${name}`}`,
  );
  const StringEquals = {
    [`${provider}:aud`]: new URL(endpoint).hostname,
    [`${provider}:sub`]: subjects,
  };
  const Principal = { Federated: provider };
  return JSON.stringify({
    Statement: {
      Effect: 'Allow',
      Principal,
      Action: 'sts:AssumeRoleWithWebIdentity',
      Condition: { StringEquals },
    },
  });
}
