import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { fromCondaForge, MONGOD, type Tool } from '../harness/needs.ts';
import { run } from '../harness/processes.ts';
import { poll } from '../systems/cluster.ts';
import { launchMember } from '../systems/mongodb.ts';
import { connectTo, hostOf, startReplicaSet, urlOf } from '../systems/replica-set.ts';
import { Servers, until } from '../systems/system.ts';
import type { Round } from './round.ts';

const [DATABASE, COLLECTION, RESTORED, INDEX] = ['bench', 'orders', 'restored', 'by-email'];
const REPLACED = 2;

export const MONGODB_TOOLS: readonly Tool[] = [
  MONGOD,
  ...['mongoimport', 'mongodump', 'mongorestore'].map((tool) =>
    fromCondaForge(tool, 'mongo-tools'),
  ),
];

/** Gzipped objects with a document on each line. */
export interface Documents {
  readonly folder: string;
  readonly inflatedBytes: number;
}

interface Member {
  readonly _id: number;
  readonly host: string;
  readonly priority: number;
}

export async function startMongoDbRound(
  directory: string,
  firstPort: number,
  input: Documents,
): Promise<Round> {
  const { nodes, ports, first } = await startReplicaSet(directory, firstPort);
  const [admin, database] = [first.db('admin'), first.db(DATABASE)];
  const clients = await Promise.all(ports.map(connectTo));
  const [uri, dump] = [`--uri=${urlOf(firstPort + 1)}`, join(directory, 'dump')];
  const workers = availableParallelism();

  /** A change is refused while the one before it is not complete. */
  const reconfigure = (change: (members: Member[]) => Member[]) =>
    until('MongoDB has other members', async () => {
      type Config = { config: { version: number; members: Member[] } };
      const { config } = await admin.command<Config>({ replSetGetConfig: 1 });
      const next = { ...config, version: config.version + 1, members: change(config.members) };
      await admin.command({ replSetReconfig: next });
      return true;
    });
  const untilInSync = () =>
    poll('all members are in sync', async () => {
      type Status = { members: { stateStr: string }[] };
      const { members } = await admin.command<Status>({ replSetGetStatus: 1 });
      return members.every(({ stateStr }) => /^(PRIM|SECOND)ARY$/.test(stateStr));
    });

  await untilInSync();
  return {
    get pids() {
      return new Servers('MongoDB', nodes).pids;
    },
    pipedBytes: { import: input.inflatedBytes },
    work: {
      import: () =>
        run('sh', [
          ...['-c', 'gzip -dc "$0"/*.gz | mongoimport "$@"', input.folder],
          ...[
            uri,
            `--db=${DATABASE}`,
            `--collection=${COLLECTION}`,
            `--numInsertionWorkers=${workers}`,
          ],
        ]),
      backup: () =>
        run('mongodump', [
          uri,
          `--db=${DATABASE}`,
          `--collection=${COLLECTION}`,
          '--gzip',
          `--out=${dump}`,
        ]),
      async replace() {
        const _id = nodes.length;
        const port = firstPort + _id + 1;
        nodes.push(launchMember(_id + 1, directory, firstPort));
        const client = await connectTo(port);
        await client.db('admin').command({ ping: 1 });
        await reconfigure((members) => [...members, { _id, host: hostOf(port), priority: 0 }]);
        await untilInSync();
        await reconfigure((members) => members.filter((member) => member._id !== REPLACED));
        await clients.splice(REPLACED, 1, client)[0]?.close();
      },
      index: () =>
        database.command({
          createIndexes: COLLECTION,
          indexes: [{ key: { email: 1 }, name: INDEX }],
        }),
      restore: () =>
        run('mongorestore', [
          ...[uri, '--gzip', `--dir=${dump}`, `--numInsertionWorkersPerCollection=${workers}`],
          ...[`--nsFrom=${DATABASE}.${COLLECTION}`, `--nsTo=${DATABASE}.${RESTORED}`],
        ]),
      delete: () => database.command({ drop: COLLECTION }),
      // These are the commands that updateMany and deleteMany send.
      update: () =>
        database.command({
          update: COLLECTION,
          updates: [
            { q: { region: { $exists: false } }, u: { $set: { region: 'eu' } }, multi: true },
          ],
          writeConcern: { w: 'majority' },
        }),
      erase: () =>
        database.command({
          delete: COLLECTION,
          deletes: [{ q: { email: { $exists: true } }, limit: 0 }],
          writeConcern: { w: 'majority' },
        }),
    },
    async flush() {
      // When all members have acknowledged this write, they have everything before it.
      await database.command({
        insert: 'marks',
        documents: [{}],
        writeConcern: { w: clients.length },
      });
      await Promise.all(clients.map((client) => client.db('admin').command({ fsync: 1 })));
    },
    async count(row) {
      // The last member is the new one after a replacement. Without a query, it would answer from its statistics.
      const { n } = await (clients.at(-1) ?? first).db(DATABASE).command<{ n: number }>({
        count: row === 'restore' || row === 'delete' ? RESTORED : COLLECTION,
        query: { email: { $gte: '' }, ...(row === 'update' && { region: 'eu' }) },
        ...(row === 'index' && { hint: INDEX }),
      });
      return n;
    },
    async end() {
      await Promise.all([first, ...clients].map((client) => client.close()));
      await new Servers('MongoDB', nodes).stop();
    },
  };
}
