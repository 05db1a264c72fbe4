import { sleep } from '../../harness/proc.ts';
import { keysIn } from '../../soak/keys.ts';
import { coldStart, type Read } from '../../soak/large/cold-start.ts';
import { indexNameOf, patiently } from '../operator.ts';
import type { Source } from './checksums.ts';
import type { LightLoad, Use } from './light-load.ts';
import { INDEXED } from './orders.ts';
import { type Scene, TABLE } from './scene.ts';

/** How long clients go on after a restart, so that errors after it can show. */
const AFTER_RESTART_MS = 3000;
const ALL = ['table', ...INDEXED] as const;

export interface Step {
  readonly title: string;
  readonly use: Use;
  /** The table and the indexes that exist after the step, and are checked. */
  readonly sources: readonly Source[];
  /** Does the work, or the rest of it. It may return the seconds that count. */
  work(scene: Scene, load: LightLoad): Promise<unknown>;
}

export const STEPS = {
  import: {
    title: 'import',
    use: 'none',
    sources: ['table'],
    work: ({ operator }) => operator.importTable(TABLE),
  },
  email: {
    title: 'index on the e-mail address',
    use: 'revise',
    sources: ['table', 'email'],
    work: ({ operator }) => operator.addIndex(TABLE, 'email'),
  },
  status: {
    title: 'index on the status',
    use: 'revise',
    sources: ALL,
    work: ({ operator }) => operator.addIndex(TABLE, 'status'),
  },
  backup: {
    title: 'backup',
    // The clients change no order, since the check could not tell which changes the backup has.
    use: 'rewrite',
    sources: ALL,
    work({ operator, state }) {
      state.revisedInBackup = state.revised;
      return operator.backUp(TABLE);
    },
  },
  restart: { title: 'all nodes killed, cold cache', use: 'revise', sources: ALL, work: restart },
  replace: {
    title: 'a node replaced',
    use: 'revise',
    sources: ALL,
    async work(scene) {
      await scene.join();
      await scene.operator.drain(scene.replaced.name);
    },
  },
  delete: {
    title: 'table deleted',
    use: 'none',
    sources: [],
    work: ({ operator }) => operator.deleteTable(TABLE),
  },
  restore: {
    title: 'restore with both indexes',
    use: 'none',
    sources: ALL,
    work({ operator, state }) {
      state.revised = state.revisedInBackup;
      return operator.restore(TABLE, TABLE);
    },
  },
} satisfies Record<string, Step>;

async function restart(scene: Scene, load: LightLoad): Promise<number> {
  const { tables } = await patiently(() => scene.cluster.status(''));
  const reads = tables.flatMap(({ name, shards }) =>
    shards.flatMap((shard) => keysIn(shard, 1)).map((key) => readOf(name, key)),
  );
  load.excusedUntil = Number.POSITIVE_INFINITY;
  const seconds = await coldStart(scene.cluster, 'SIGKILL', reads);
  load.excusedUntil = performance.now();
  scene.save();
  await sleep(AFTER_RESTART_MS);
  return seconds;
}

/** The status names an index as `table/index`. */
function readOf(name: string, key: string): Read {
  const [TableName, IndexName] = name.split('/');
  const attribute = INDEXED.find((one) => indexNameOf(one) === IndexName) ?? 'pk';
  return [
    'Query',
    {
      TableName,
      IndexName,
      ConsistentRead: IndexName === undefined,
      KeyConditionExpression: '#key = :key',
      ExpressionAttributeNames: { '#key': attribute },
      ExpressionAttributeValues: { ':key': { S: key } },
    },
  ];
}
