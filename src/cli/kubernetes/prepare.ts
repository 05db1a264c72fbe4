import { parse } from 'smol-toml';
import { Failure } from '../output/fail.ts';
import { ignoringStatus, type Kubernetes } from './api.ts';
import { holdPods } from './hold.ts';
import { Installation } from './installation.ts';
import { annotationOf } from './objects.ts';
import { handToHelm } from './ownership.ts';
import { type Plan, policyOf } from './plan.ts';
import { pausedAt } from './rollout.ts';
import { ensureSecrets } from './secrets.ts';
import { replaceClaimTemplates } from './volumes.ts';

/** The annotation of the pods with their configuration file. */
const SETTINGS = 'flotilla/settings';
const HELM_RELEASE = 'meta.helm.sh/release-name';

export interface PrepareOptions {
  /** The configuration that the pods are about to get. */
  readonly settings: string;
  /** Helm is about to take over objects that kubectl has made. */
  readonly takeover?: true;
}

/**
 * `flotilla kubernetes prepare`: does what is best done before the objects of the chart are applied. It never asks the cluster, so that it is
 * short, and refuses no rollback because a pod is down.
 */
export async function prepare(api: Kubernetes, plan: Plan, options: PrepareOptions): Promise<void> {
  const { name } = plan;
  const installation = await Installation.read(api, plan);
  for (const key of plan.keys) if (!key.revoked) policyOf(key);
  // A rollback repeats the hook of its revision.
  const isTakeover = options.takeover && annotationOf(installation.set, HELM_RELEASE) === undefined;
  if (isTakeover) checkNothingIsLost(installation, options.settings);
  await provideSecrets(installation);
  // Helm 3 removes the size whenever it compares with a revision of 0.7.0, as after an upgrade that it gave up on, or a refused rollback.
  // No job can tell with which one it compares. But Helm has made the ConfigMap only in a release that has had such a revision.
  const mayLoseSize = annotationOf(installation.members, HELM_RELEASE) !== undefined;
  if (mayLoseSize || !installation.set) await holdPods(installation);
  if (installation.isCurrent) return;
  await replaceClaimTemplates(installation);
  await ignoringStatus(404, api.patch('statefulsets', name, { spec: pausedAt(installation.size) }));
  if (!isTakeover) return;
  await handToHelm(api, 'statefulsets', name);
  await handToHelm(api, 'poddisruptionbudgets', name);
  for (const suffix of ['', '-peers', '-ready']) await handToHelm(api, 'services', name + suffix);
  for (const suffix of ['-renewal', '-drill']) await handToHelm(api, 'cronjobs', name + suffix);
}

/** Makes the secrets, but no master key for data that has had another one. */
export async function provideSecrets(installation: Installation): Promise<void> {
  const { api, plan, set, members } = installation;
  const { secret, isGenerated } = plan.masterKey;
  // Without hooks, the first claim is made before the secrets.
  const since = set?.metadata.creationTimestamp;
  const hasData = [...installation.claims().values()].some(
    ({ metadata: { creationTimestamp = '' }, status }) =>
      status?.phase !== 'Pending' && (members || since === undefined || creationTimestamp < since),
  );
  if (isGenerated && hasData && !(await api.get('secrets', secret)))
    throw new Failure(
      `there are volume claims, but no secret ${secret}. A new master key could not read their access keys: restore the secret, or delete the claims`,
    );
  await ensureSecrets(api, plan);
}

/** A cluster that is taken over must not lose a setting such as its backup store unnoticed. */
function checkNothingIsLost({ set }: Installation, settings: string): void {
  const former = parse(set?.spec.template?.metadata?.annotations?.[SETTINGS] ?? '');
  const wanted = parse(settings);
  const lost = Object.keys(former).filter((key) => !(key in wanted));
  if (lost.length > 0)
    throw new Failure(
      `the pods have the settings ${lost.join(', ')}, which the values lack: set them there, or first remove them from the manifest`,
    );
}
