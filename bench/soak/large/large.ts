import { giveUp } from '../../harness/processes.ts';
import type { Stage } from '../stage.ts';
import { cachedKey } from './cached-key.ts';
import { coldReads } from './cold-reads.ts';
import { inMemory, manyGroups } from './comparisons.ts';
import { crash } from './crash.ts';
import { diskUse } from './disk-use.ts';
import { replace } from './replace.ts';
import { fill, type Row } from './scene.ts';

/** In the order in which they run. Each finds the cluster filled and serving, and leaves it so. A new row is a file and a line here. */
const ROWS: Readonly<Record<string, Row>> = {
  'disk-use': diskUse,
  crash,
  'cold-reads': coldReads,
  'cached-key': cachedKey,
  replace,
};

/** These come last, and start small clusters of their own. */
const COMPARISONS = { 'in-memory': inMemory, 'many-groups': manyGroups };

/** From this size on, a node that is restarted gets a quarter of it as its memory, page cache included. */
const LIMITED_FROM_BYTES = 2e9;

/** Three nodes store `--gigabytes` each. The rows measure what must not depend on that size. */
export async function large(stage: Stage): Promise<void> {
  const names = Object.keys({ ...ROWS, ...COMPARISONS });
  const { rows = names } = stage.options;
  const unknown = rows.find((name) => !names.includes(name));
  if (unknown) giveUp(`--rows ${unknown}: the rows are ${names.join(', ')}`);
  const needsData = rows.some((name) => name in ROWS);
  const scene = needsData ? await fill(stage) : undefined;
  if (scene && scene.itemBytes >= LIMITED_FROM_BYTES)
    stage.cluster.memoryBytes = scene.itemBytes / 4;
  for (const [name, row] of Object.entries(ROWS)) {
    if (scene && rows.includes(name)) await row(scene);
  }
  await Promise.all(stage.cluster.nodes.map((node) => stage.cluster.terminate(node)));
  for (const [name, compare] of Object.entries(COMPARISONS)) {
    if (rows.includes(name)) await compare(stage);
  }
}
