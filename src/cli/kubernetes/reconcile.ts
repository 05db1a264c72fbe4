// The job that is applied together with the StatefulSet, by whichever tool. Each round reads the objects and the cluster anew, and takes the
// steps that are safe at that moment. So the job may be ended at any time, and a later one continues or cancels its work.

import type { ClusterStatus } from '../../cluster/node/index.ts';
import type { CommandAnswer } from '../../server/http/index.ts';
import type { BackupProgress } from '../../state/controller/index.ts';
import { askBackups } from '../backups/backup.ts';
import { type AdminClient, ClusterRefusal } from '../client/admin-client.ts';
import { command } from '../client/connection-flags.ts';
import { duration } from '../options/arguments.ts';
import { Failure } from '../output/fail.ts';
import { print } from '../output/print.ts';
import { AccessKeys } from './access-keys.ts';
import { type Kubernetes, Refusal } from './api.ts';
import { hasHeldPods, releasePods } from './hold.ts';
import { Installation } from './installation.ts';
import { isReady } from './objects.ts';
import type { Obstacle, Outcome } from './obstacle.ts';
import type { Plan } from './plan.ts';
import { provideSecrets } from './prepare.ts';
import { report } from './progress.ts';
import { resize } from './resize.ts';
import { rollOut } from './rollout.ts';
import { publishAuthority, rootClient } from './trust.ts';
import { replaceClaimTemplates, updateClaims } from './volumes.ts';
import { pause } from './waiting.ts';

/** How long a job waits for the StatefulSet of its own plan. A newer plan may have been applied before the job began. */
const APPLY_MS = 10 * 60_000;

/**
 * `flotilla kubernetes reconcile`: resolves when the installation is as the plan says, or when a newer plan was applied. It gives up only if
 * its own plan is never applied.
 */
export async function reconcile(api: Kubernetes, plan: Plan): Promise<void> {
  const job = new Reconciler(api, plan);
  const deadline = performance.now() + APPLY_MS;
  for (let shown: readonly string[] = []; ; await pause()) {
    const began = performance.now();
    const obstacles = await job.round().catch((error: unknown) => [obstacleOf(error)]);
    if (obstacles.length === 0) return;
    const texts = obstacles.map(({ text }) => text);
    if (!job.wasCurrent && began > deadline) throw new Failure(texts.join('; '));
    for (const text of texts) if (!shown.includes(text)) print(text);
    shown = texts;
    // A large or busy cluster is asked less often.
    await pause(Math.min(performance.now() - began, 10_000));
  }
}

export class Reconciler {
  readonly #api: Kubernetes;
  readonly #plan: Plan;
  readonly #admin: AdminClient;
  readonly #keys: AccessKeys;
  readonly #finished = new Set<string>();
  #wasCurrent = false;

  constructor(api: Kubernetes, plan: Plan) {
    this.#api = api;
    this.#plan = plan;
    this.#admin = rootClient(api, plan);
    this.#keys = new AccessKeys(api, plan, this.#admin);
  }

  get wasCurrent(): boolean {
    return this.#wasCurrent;
  }

  /** Resolves with what is left to do. */
  async round(): Promise<readonly Obstacle[]> {
    const [api, plan] = [this.#api, this.#plan];
    const installation = await Installation.read(api, plan);
    const { set, isCurrent } = installation;
    // Pods that are held after this job has begun its work wait for a newer plan.
    if (await releasePods(installation, isCurrent && !this.#wasCurrent))
      return [{ text: 'the StatefulSet gets its pods back' }];
    if (!set) return [{ text: `there is no StatefulSet ${plan.name}` }];
    if (!isCurrent && this.#wasCurrent) {
      print('other values have been applied, and their job goes on');
      return [];
    }
    if (!isCurrent) {
      // Without hooks, Kubernetes has refused the StatefulSet if its claim templates differ.
      await this.#once('templates', () => replaceClaimTemplates(installation));
      return [{ text: 'the StatefulSet lacks these values: if it was refused, apply it again' }];
    }
    this.#wasCurrent = true;
    if (hasHeldPods(installation))
      return [{ text: 'the pods wait for another upgrade: if that has failed, repeat it' }];
    const obstacles = await this.#steps(installation);
    await report(api, plan, set, obstacles);
    if (obstacles.length === 0) print(`${plan.name} is as its values say`);
    return obstacles;
  }

  /** No step waits for another one, since an update may be the repair that a drain needs, and the other way round. */
  async #steps(installation: Installation): Promise<readonly Obstacle[]> {
    const [api, plan, admin] = [this.#api, this.#plan, this.#admin];
    const obstacles: Obstacle[] = [];
    const step = async (work: () => Promise<Outcome> | Promise<void>) => {
      const obstacle = await work().catch(obstacleOf);
      if (obstacle) obstacles.push(obstacle);
    };
    await step(() => this.#once('secrets', () => provideSecrets(installation)));
    if (obstacles.length > 0) return obstacles.map((one) => ({ ...one, needsOperator: true }));
    await step(() => this.#once('trust', async () => void (await admin.trust())));
    await step(() => this.#once('authority', () => publishAuthority(api, plan)));
    const mayAsk = this.#finished.has('trust') && [...installation.pods.values()].some(isReady);
    const answer = mayAsk ? await admin.tryStatus() : 'the cluster does not answer yet';
    const status = typeof answer === 'string' ? undefined : answer;
    await step(() => rollOut(installation, status));
    await step(() => resize(installation, admin, answer));
    await step(() => updateClaims(installation));
    if (!status) return obstacles;
    await step(() => setReplicas(admin, plan, status));
    await step(() => this.#keys.reconcile());
    await step(() => this.#once('schedule', () => setSchedule(admin, plan)));
    return obstacles;
  }

  async #once(name: string, work: () => Promise<void>): Promise<void> {
    if (!this.#finished.has(name)) await work();
    this.#finished.add(name);
  }
}

async function setReplicas(
  admin: AdminClient,
  { replicas }: Plan,
  status: ClusterStatus,
): Promise<Outcome> {
  if (replicas === undefined || replicas === status.replicas) return undefined;
  await command(admin, { kind: 'set-replicas', replicas }, `groups change to ${replicas} replicas`);
  return { text: 'the number of replicas changes' };
}

export async function setSchedule(admin: AdminClient, { schedule }: Plan): Promise<void> {
  if (!schedule) return;
  const { every, keep } = schedule;
  const wanted = { everyMs: duration(every), ...(keep && { keep }) };
  const { schedule: present } = await admin.answerTo<BackupProgress & CommandAnswer>(
    '/_flotilla/backups?progress=true',
  );
  if (present?.everyMs === wanted.everyMs && present.keep === (keep ?? present.keep)) return;
  await askBackups(admin, { kind: 'schedule', schedule: wanted });
  print(`the cluster is backed up every ${every}`);
}

function obstacleOf(error: unknown): Obstacle {
  if (!(error instanceof Failure)) throw error;
  if (error instanceof Refusal && error.status === 409)
    return { text: 'an object has changed meanwhile' };
  const isRefused = error instanceof Refusal ? error.status < 429 : error instanceof ClusterRefusal;
  return { text: error.message, needsOperator: isRefused };
}
