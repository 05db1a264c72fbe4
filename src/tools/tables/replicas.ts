import { type ApiClient, forEach } from '../client/index.ts';
import { membersOf } from '../formats/index.ts';
import { setSettings, takeSteps } from './apply.ts';
import type { DeclaredTable } from './declare.ts';
import { failingAt } from './error-at.ts';
import { describeTable } from './live-table.ts';
import { planReplicas } from './plan.ts';
import { type DeclaredReplica, hasMembers, withoutUndefined } from './replica-definitions.ts';
import { type Settings, settingsOf } from './settings.ts';
import { update } from './step.ts';

const TABLES_IN_FLIGHT = 8;

/**
 * Gives the tables of the first region the replicas that they lack, one after the other, and resolves when all are active. Existing replicas
 * keep their settings, but get the recovery that is declared. `apis` has a client for each region.
 */
export async function createReplicas(
  apis: ReadonlyMap<string, ApiClient>,
  tables: readonly DeclaredTable[],
): Promise<void> {
  const [[first, api] = []] = apis;
  if (!api) return;
  await forEach(tables, TABLES_IN_FLIGHT, async ({ name, input, replicas = [] }) => {
    const failed = (region: string) =>
      failingAt(`the table ${name} cannot get a replica in ${region}`);
    const own = replicas.find(({ region }) => region === first);
    let areNew = true;
    for (const replica of replicas.filter((one) => one !== own)) {
      const there = apis.get(replica.region) as ApiClient;
      if (!(await addReplica(api, there, name, replica).catch(failed(replica.region))))
        areNew = false;
    }
    if (!own || !areNew || !hasMembers(own.overrides)) return;
    const ReplicaUpdates = [{ Update: { RegionName: own.region, ...own.overrides } }];
    const step = update(input, 'override the settings of this region', { ReplicaUpdates });
    await takeSteps(api, async () => [step]).catch(failed(own.region));
  });
}

/** Resolves with false if the replica existed. */
async function addReplica(
  api: ApiClient,
  there: ApiClient,
  name: string,
  replica: DeclaredReplica,
) {
  const plan = async () => planReplicas(membersOf(await describeTable(api, name)), [replica]);
  const isNew = (await plan()).some(({ call }) => call);
  await takeSteps(api, plan);
  for (const backoff = api.backoff(); (await plan()).length > 0; )
    if (!(await backoff.pause())) throw new Error('it does not become active');
  const { regional, recoveryDays } = replica;
  const settings = withoutUndefined(settingsOf({ input: isNew ? regional : {}, recoveryDays }));
  if (hasMembers(settings)) await setSettings(there, name, settings as Settings);
  return isNew;
}
