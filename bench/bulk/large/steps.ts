import type { Sample } from '../../harness/comparison.ts';
import { sleep } from '../../harness/proc.ts';
import { keysIn } from '../../load/keys.ts';
import { indexNameOf, patiently } from '../operator.ts';
import type { Source } from './checksums.ts';
import { coldStart, type Read } from './cold-start.ts';
import type { LightLoad, Use } from './light-load.ts';
import { INDEXED } from './orders.ts';
import { measureReads } from './reads.ts';
import { replace } from './replace.ts';
import { type Scene, TABLE } from './scene.ts';

/** How long clients go on after a restart, so that errors after it can show. */
const AFTER_RESTART_MS = 3000;
const ALL = ['table', ...INDEXED] as const;

export interface Step {
  readonly title: string;
  readonly use: Use;
  /** The table and the indexes that exist after the step, and are checked. */
  readonly sources: readonly Source[];
  /** Whether it is a restart, which is judged by its seconds and repeated as a whole if it was interrupted. */
  readonly restarts?: true;
  /** Does the work, or the rest of it. It may return figures of its own, also for the seconds that count. */
  work(scene: Scene, load: LightLoad): Promise<Sample> | Promise<void>;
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
  crash: {
    title: 'one node killed, cold cache',
    use: 'revise',
    sources: ALL,
    restarts: true,
    work: (scene, load) => restart(scene, load, [scene.replaced]),
  },
  restart: {
    title: 'all nodes killed, cold cache',
    use: 'revise',
    sources: ALL,
    restarts: true,
    work: restart,
  },
  reads: {
    title: 'random reads, cold cache',
    use: 'none',
    sources: ['table'],
    async work(scene, load) {
      await restart(scene, load);
      return measureReads(scene);
    },
  },
  replace: { title: 'a node replaced', use: 'revise', sources: ALL, work: replace },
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

async function restart(
  scene: Scene,
  load: LightLoad,
  nodes = scene.cluster.running,
): Promise<Sample> {
  const { tables } = await patiently(() => scene.cluster.status(''));
  const reads = tables.flatMap(({ name, shards }) =>
    shards.flatMap((shard) => keysIn(shard, 1)).map((key) => readOf(name, key)),
  );
  load.excusedUntil = Number.POSITIVE_INFINITY;
  const seconds = await coldStart(scene.cluster, nodes, reads);
  load.excusedUntil = performance.now();
  scene.save();
  await sleep(AFTER_RESTART_MS);
  return { seconds };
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
