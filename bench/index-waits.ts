import { median } from './harness/ratios.ts';
import { PUBLISH, SERVERS, TURNS } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { LONG_TURN_MS } from './harness/turns.ts';
import { loopOn } from './load/loops.ts';
import { Cluster } from './systems/cluster.ts';
import { TAGGED } from './systems/definitions.ts';

const LOADS = [
  { name: 'put, query', connections: 1, puts: true, queries: true },
  { name: 'put, query', connections: 48, puts: true, queries: true },
  { name: 'only puts', connections: 48, puts: true, queries: false },
  { name: 'only queries', connections: 48, puts: false, queries: true },
] as const;

const DEFAULTS = { ...TURNS, ...PUBLISH, ...SERVERS };

export const indexWaits: Scenario<typeof DEFAULTS> = {
  about:
    'What [`--wait-for-indexes`](#what-features-cost) costs. Each client writes an item and queries it in a global index, or does one of the two.',
  defaults: DEFAULTS,
  tiny: ['--seconds 1 --rounds 1 --warm-up 1'],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { TableName } = TAGGED;
  let writes = 0;
  const clusters = [
    await new Cluster(run.build('with'), run.directory, 3, ['--wait-for-indexes']).start(),
    await new Cluster(run.build('without'), run.directory).start(),
  ];
  for (const cluster of clusters) await cluster.alter('CreateTable', TableName, TAGGED);
  await run.warmUp(clusters.map((cluster) => clientsOf(cluster, LOADS[1]).player));
  for (const load of LOADS) {
    const title = `${load.name}, ${load.connections} at once`;
    const all = clusters.map((cluster) => clientsOf(cluster, load));
    await run.inTurns(
      title,
      all.map(({ player }) => player),
      { turnMs: LONG_TURN_MS },
    );
    if (load.puts && load.queries)
      run.record(
        title,
        clusters,
        all.map(({ details }) => [details()]),
      );
  }

  /** The latency of the player is that of the put and the query together. The details tell them apart. */
  function clientsOf(cluster: Cluster, load: (typeof LOADS)[number]) {
    const [putMs, queryMs]: [number[], number[]] = [[], []];
    let stale = 0;
    const player = loopOn(cluster, load.connections, async () => {
      const number = ++writes;
      const timed = async (times: number[], operation: string, parameters: object) => {
        const began = performance.now();
        const body = await cluster.client.send(
          operation,
          JSON.stringify({ TableName, ...parameters }),
          number,
        );
        times.push(performance.now() - began);
        return body;
      };
      const tag = { S: `tag ${number}` };
      if (load.puts)
        await timed(putMs, 'PutItem', { Item: { pk: { S: `item ${number % 10_000}` }, tag } });
      if (!load.queries) return 1;
      const page = await timed(queryMs, 'Query', {
        IndexName: 'by-tag',
        KeyConditionExpression: 'tag = :tag',
        ExpressionAttributeValues: { ':tag': tag },
      });
      if (!page.includes(tag.S)) stale++;
      return 1;
    });
    const details = () => ({
      'put, p50 ms': median(putMs),
      'query, p50 ms': median(queryMs),
      '% stale': (100 * stale) / queryMs.length,
    });
    return { player, details };
  }
}
