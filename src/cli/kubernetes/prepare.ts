import { REPLICAS, type ReplicationFactor } from '../../state/controller/index.ts';
import type { Asked } from '../endpoint.ts';
import { Kubernetes } from './api.ts';
import { order } from './cluster.ts';
import { handToHelm, releaseSize } from './ownership.ts';
import { type Claim, Pods, type StatefulSet } from './pods.ts';
import { checkShrink, shrink, tidyUp } from './resize.ts';
import { ensureSecrets, type SecretsOptions } from './secrets.ts';

/** The annotation with the value `replicas` that the cluster was given last. */
const CHOSEN_REPLICAS = 'flotilla/replicas';
const HELM_RELEASE = 'meta.helm.sh/release-name';

export interface PrepareOptions extends Asked, SecretsOptions {
  readonly serviceAccount: string;
  readonly size: number;
  /** The operator has given no size. */
  readonly assumed?: true;
  readonly replicas: ReplicationFactor;
  readonly timeout: number;
}

/** `flotilla kubernetes prepare`: does what must be done before Helm changes a StatefulSet. It asks the cluster only if that has to change. */
export async function prepare(name: string, options: PrepareOptions): Promise<void> {
  const { endpoint, size, timeout } = options;
  const api = new Kubernetes(options.serviceAccount);
  const pods = new Pods(api, name);
  const set = await api.get<StatefulSet>('statefulsets', name);
  const claims = await pods.claims();
  await checkMasterKey(api, claims, options);
  if (!set) checkKeptClaims(pods, claims, size);
  await ensureSecrets(api, options);
  if (!set) return;

  const { annotations = {} } = set.metadata;
  const isOfHelm = HELM_RELEASE in annotations;
  const resizing = { pods, endpoint, from: set.spec.replicas, to: size, timeout };
  const isLower = size < resizing.from;
  // `helm template` cannot look up the size. A rollback, in contrast, means the size of its revision.
  if (isLower && options.assumed && !isOfHelm)
    throw new Error(
      `${name} has ${resizing.from} pods: set the value size, which would be ${size} otherwise`,
    );
  // A number that was set with `nodes replicas` stays as long as the value does.
  const isChanged = options.replicas !== Number(annotations[CHOSEN_REPLICAS] ?? REPLICAS);
  const replicas = isChanged ? options.replicas : undefined;

  await tidyUp(resizing, claims);
  if (isLower) await checkShrink(resizing, replicas);
  if (replicas !== undefined) {
    await order(endpoint, { kind: 'set-replicas', replicas });
    // If the upgrade fails from here on, the next one must see that the former value is a change.
    const metadata = { annotations: { [CHOSEN_REPLICAS]: `${replicas}` } };
    await api.patch('statefulsets', name, { metadata });
    console.log(`groups change to ${replicas} replicas`);
  }
  if (isLower) await shrink(resizing);
  await releaseSize(api, name);
  if (isOfHelm) return;
  await handToHelm(api, 'statefulsets', name);
  await handToHelm(api, 'configmaps', name);
  await handToHelm(api, 'poddisruptionbudgets', name);
  for (const service of [name, `${name}-peers`]) await handToHelm(api, 'services', service);
}

async function checkMasterKey(
  api: Kubernetes,
  claims: readonly Claim[],
  { masterKeySecret }: PrepareOptions,
): Promise<void> {
  if (masterKeySecret === undefined || claims.length === 0) return;
  if (await api.get('secrets', masterKeySecret)) return;
  throw new Error(
    `there are volume claims, but no secret ${masterKeySecret}. A new master key could not read their access keys: restore the secret, or delete the claims`,
  );
}

/** Without some of its pods, a cluster that is installed again could lack majorities, or would give up their replicas. */
function checkKeptClaims(pods: Pods, claims: readonly Claim[], size: number): void {
  const last = claims.find(({ mark }) => mark !== 'empty')?.ordinal ?? -1;
  if (last < size) return;
  throw new Error(
    `the claim ${pods.claimOf(last)} may hold data: install with size=${last + 1}, and lower the size afterwards`,
  );
}
