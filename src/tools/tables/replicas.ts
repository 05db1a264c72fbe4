import { type ApiClient, type ApiRefusal, forEach, isRefusal } from '../client/index.ts';
import { membersOf, objectsOf } from '../formats/index.ts';
import type { DeclaredTable } from './declare.ts';
import { errorAt } from './error-at.ts';

const TABLES_IN_FLIGHT = 8;

/** Gives the tables the replicas that they lack, one after the other. Resolves when all are active. */
export async function createReplicas(
  api: ApiClient,
  tables: readonly DeclaredTable[],
): Promise<void> {
  await forEach(tables, TABLES_IN_FLIGHT, async ({ name, replicas = [] }) => {
    for (const region of replicas) {
      await createReplica(api, name, region).catch((error: unknown) => {
        throw errorAt(`the table ${name} cannot get a replica in ${region}`, error);
      });
    }
  });
}

async function createReplica(api: ApiClient, TableName: string, RegionName: string): Promise<void> {
  const status = async () => {
    const { Replicas } = membersOf((await api.call('DescribeTable', { TableName }))['Table']);
    return objectsOf(Replicas).find((replica) => replica['RegionName'] === RegionName)?.[
      'ReplicaStatus'
    ];
  };
  if ((await status()) === undefined) {
    await api
      .call('UpdateTable', { TableName, ReplicaUpdates: [{ Create: { RegionName } }] })
      .catch((error: unknown) => {
        // A call that is repeated after an error is refused if the first one took effect.
        if (!isRefusal(error, 'Validation') || !(error as ApiRefusal).wasRepeated) throw error;
      });
  }
  const backoff = api.backoff();
  while ((await status()) !== 'ACTIVE')
    if (!(await backoff.pause())) throw new Error('it does not become active');
}
