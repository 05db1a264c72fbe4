import { type ApiClient, type ApiRefusal, forEach, isRefusal } from '../client/index.ts';
import { membersOf, objectsOf } from '../formats/index.ts';
import { setSettings } from './apply.ts';
import type { DeclaredTable } from './declare.ts';
import { errorAt } from './error-at.ts';
import { type DeclaredReplica, hasMembers } from './replica-definitions.ts';
import { settingsOf } from './settings.ts';

const TABLES_IN_FLIGHT = 8;
const BUSY = 'ResourceInUse';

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
  await forEach(tables, TABLES_IN_FLIGHT, async ({ name, replicas = [] }) => {
    const failed = (region: string) => (error: unknown) => {
      throw errorAt(`the table ${name} cannot get a replica in ${region}`, error);
    };
    const own = replicas.find(({ region }) => region === first);
    const others = replicas.filter((replica) => replica !== own);
    let created = 0;
    for (const replica of others) {
      const there = apis.get(replica.region) as ApiClient;
      const isNew = await createReplica(api, name, replica).catch(failed(replica.region));
      const { regional: input, recoveryDays = 0 } = replica;
      const all = settingsOf({ input: isNew ? input : {}, timeToLive: undefined, recoveryDays });
      const set = Object.entries(all).filter(([, value]) => value !== undefined);
      if (set.length > 0)
        await setSettings(there, name, Object.fromEntries(set)).catch(failed(replica.region));
      if (isNew) created += 1;
    }
    if (!own || created < others.length || !hasMembers(own.overrides)) return;
    const Update = { RegionName: own.region, ...own.overrides };
    await api
      .call('UpdateTable', { TableName: name, ReplicaUpdates: [{ Update }] }, BUSY)
      .catch(failed(own.region));
  });
}

/** Resolves with false if the replica existed. */
async function createReplica(
  api: ApiClient,
  TableName: string,
  { region: RegionName, overrides }: DeclaredReplica,
): Promise<boolean> {
  const status = async () => {
    const { Replicas } = membersOf((await api.call('DescribeTable', { TableName }))['Table']);
    return objectsOf(Replicas).find((replica) => replica['RegionName'] === RegionName)?.[
      'ReplicaStatus'
    ];
  };
  const isNew = (await status()) === undefined;
  if (isNew) {
    await api
      .call('UpdateTable', {
        TableName,
        ReplicaUpdates: [{ Create: { RegionName, ...overrides } }],
      })
      .catch((error: unknown) => {
        // A call that is repeated after an error is refused if the first one took effect.
        if (!isRefusal(error, 'Validation') || !(error as ApiRefusal).wasRepeated) throw error;
      });
  }
  const backoff = api.backoff();
  while ((await status()) !== 'ACTIVE')
    if (!(await backoff.pause())) throw new Error('it does not become active');
  return isNew;
}
