import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { call, type Finished, FlotillaProcess, type ProcessCluster, until } from './processes.ts';

export const SECRET = 'a-secret-of-the-deleted-table';

export function compactAt(port: number, ...args: readonly string[]): FlotillaProcess {
  return new FlotillaProcess([
    'nodes',
    'compact',
    ...args,
    '--endpoint',
    `http://127.0.0.1:${port}`,
  ]);
}

/** Repeats the command while it fails before it begins, because a group is between two leaders or a node has answered too late. */
export async function compactWhenAllowed(port: number, ...args: readonly string[]) {
  const isPremature = ({ stdout, stderr }: Finished) =>
    stdout === '' &&
    /^flotilla: (refused: group \d+ could not lose|unavailable:) node /.test(stderr);
  let finished: Finished | undefined;
  await until('the compaction is allowed', async () => {
    finished = await compactAt(port, ...args).finished;
    return !isPremature(finished);
  });
  return finished ?? expect.unreachable();
}

/** Creates a table whose keys and values have the secret. Every fiftieth item takes several pages. */
export async function fillWithSecrets(cluster: ProcessCluster, table: string, items: number) {
  await cluster.createTable(table);
  const itemOf = (i: number) => ({
    pk: { S: `${SECRET} ${i}` },
    v: { S: SECRET.repeat(i % 50 === 0 ? 1_000 : 60) },
  });
  for (let at = 0; at < items; at += 25) {
    const requests = Array.from({ length: 25 }, (_, i) => ({
      PutRequest: { Item: itemOf(at + i) },
    }));
    const { status } = await call(cluster.nodes[0]?.httpPort ?? 0, 'BatchWriteItem', {
      RequestItems: { [table]: requests },
    });
    expect(status).toBe(200);
  }
}

export function filesWithSecret(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => {
    const path = join(directory, name);
    try {
      return statSync(path).isFile() && readFileSync(path).includes(SECRET);
    } catch (error) {
      // The links of the lock lead nowhere, and a running node renames files.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
      throw error;
    }
  });
}

/** A compaction is refused while members change, and that begins only a moment after the processes of a host have joined. */
export async function untilSpread(cluster: ProcessCluster, processes: number): Promise<void> {
  await until('each process leads a group, and no group changes', async () => {
    const { groups } = await cluster.status();
    const leaders = new Set(groups.map(({ leader }) => leader));
    return (
      leaders.size === processes && groups.every(({ changing, leader }) => leader && !changing)
    );
  });
}
