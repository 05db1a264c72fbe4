import { median } from './harness/ratios.ts';
import { PUBLISH, SERVERS, TIMING } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { closedLoop } from './load/loops.ts';
import { Cluster } from './systems/cluster.ts';
import { TAGGED } from './systems/definitions.ts';

const LOADS = [
  { name: 'put, query', connections: 1, puts: true, queries: true },
  { name: 'put, query', connections: 48, puts: true, queries: true },
  { name: 'only puts', connections: 48, puts: true, queries: false },
  { name: 'only queries', connections: 48, puts: false, queries: true },
] as const;

const DEFAULTS = { ...TIMING, ...PUBLISH, ...SERVERS };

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
  await run.warmUp(clusters, (cluster, seconds) => measure(cluster, LOADS[1], seconds));
  for (const load of LOADS)
    await run.compare(`${load.name}, ${load.connections} at once`, clusters, (cluster) =>
      measure(cluster, load, run.options.seconds),
    );

  async function measure({ client }: Cluster, load: (typeof LOADS)[number], seconds: number) {
    const [putMs, queryMs]: [number[], number[]] = [[], []];
    let stale = 0;
    const loops = await closedLoop(load.connections, seconds, async () => {
      const number = ++writes;
      const timed = async (times: number[], operation: string, parameters: object) => {
        const began = performance.now();
        const body = await client.send(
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
    return {
      'a second': loops / seconds,
      ...(load.puts && { 'put, p50 ms': median(putMs) }),
      ...(load.queries && { 'query, p50 ms': median(queryMs) }),
      ...(load.puts && load.queries && { '% stale': (100 * stale) / loops }),
    };
  }
}
