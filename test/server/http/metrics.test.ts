import { readFileSync, writeFileSync } from 'node:fs';
import { afterEach, expect, test } from 'vitest';
import { Histogram } from '../../../src/base/monitor/index.ts';
import { auditMetrics } from '../../../src/server/http/audited.ts';
import {
  type Administration,
  HttpCounters,
  type Metric,
  nodeMetrics,
} from '../../../src/server/http/index.ts';
import { certificateMetrics } from '../../../src/server/http/metrics/certificate-metrics.ts';
import { counter, exposition, gauge, histogram } from '../../../src/server/http/metrics/metric.ts';
import { withTable } from '../../support/generated.ts';
import { createTable, drain, formedWorld, put, routerOf } from '../../support/world.ts';
import { post, RawClient, startTestServer, type TestServer } from './helpers.ts';

const servers: TestServer[] = [];
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => server.close()));
});

async function start(options: Parameters<typeof startTestServer>[0]): Promise<TestServer> {
  const server = await startTestServer(options);
  servers.push(server);
  return server;
}

const administration: Administration = {
  status: () => Promise.reject(new TypeError('no other node may be asked')),
  metrics: () => [gauge('flotilla_groups', 'Groups.', 3)],
  command: () => Promise.resolve(undefined),
};

/** The samples of GET /metrics by their names with labels. Every line must have the form of Prometheus. */
async function scrape({ address }: TestServer): Promise<Readonly<Record<string, number>>> {
  const answer = await fetch(`http://${address}/metrics`);
  expect(answer.status).toBe(200);
  expect(answer.headers.get('content-type')).toBe('text/plain; version=0.0.4; charset=utf-8');
  const text = await answer.text();
  expect(text.endsWith('\n')).toBe(true);
  const samples: Record<string, number> = {};
  let family = '';
  for (const line of text.slice(0, -1).split('\n')) {
    const comment = /^# (?:HELP (\w+) \S.*|TYPE (\w+) (?:counter|gauge|histogram))$/.exec(line);
    if (comment) {
      family = comment[1] ?? comment[2] ?? '';
      continue;
    }
    const [, name = '', labels = '', value] =
      /^(\w+)((?:\{\w+="[^"]*"(?:,\w+="[^"]*")*\})?) (\S+)$/.exec(line) ?? [];
    expect({
      line,
      family: name.replace(/(?<=_duration_seconds)_(bucket|sum|count)$/, ''),
    }).toEqual({ line, family });
    samples[name + labels] = Number(value);
  }
  expect(Object.values(samples)).not.toContain(Number.NaN);
  return samples;
}

async function ask(server: TestServer, text: string): Promise<RawClient> {
  const client = new RawClient(server.port).send(text);
  await client.until((received) => received.includes('\r\n\r\n'));
  return client;
}

test.each([true, false])(
  'requests are counted by operation and outcome, fast path: %s',
  async (fastPath) => {
    const server = await start({ administration, fastPath });
    const clients = [
      await ask(server, post('ListTables', '{}')),
      await ask(server, post('ListTables', '{}', ['Origin: http://localhost'])),
      await ask(server, post('ListTables', '{"Limit":0}')),
      await ask(server, post('PutItem', '{"TableName":"tab","Item":{"pk":{"S":"a"}}}')),
      await ask(server, post('UpdateTable', '{}')),
      await ask(server, post('Made"Up', '{}')),
      await ask(server, post('ListTables', '{}').replace('x-amz-json-1.0', 'x-amz-json-1.1')),
    ];
    const samples = await scrape(server);
    expect(samples).toMatchObject({
      'flotilla_api_requests_total{operation="ListTables",outcome="success"}': 3,
      'flotilla_api_requests_total{operation="ListTables",outcome="ValidationException"}': 1,
      'flotilla_api_requests_total{operation="PutItem",outcome="success"}': 0,
      'flotilla_api_requests_total{operation="PutItem",outcome="ResourceNotFoundException"}': 1,
      'flotilla_api_requests_total{operation="UpdateTable",outcome="ValidationException"}': 1,
      'flotilla_api_requests_total{operation="",outcome="UnknownOperationException"}': 1,
      'flotilla_api_request_duration_seconds_count{operation="ListTables"}': 4,
      flotilla_http_failures_total: 0,
      flotilla_groups: 3,
    });
    // That of the scrape is open, too.
    expect(samples['flotilla_http_connections']).toBe(clients.length + 1);
    expect(samples['process_resident_memory_bytes']).toBeGreaterThan(1_000_000);
    expect(Math.abs((samples['process_start_time_seconds'] ?? 0) - Date.now() / 1000)).toBeLessThan(
      3_600,
    );
    for (const client of clients) {
      client.socket.destroy();
      await client.untilClosed();
    }
    await expect.poll(async () => (await scrape(server))['flotilla_http_connections']).toBe(1);
  },
);

test('the page on monitoring has every metric, and no other', async () => {
  const world = await formedWorld(1);
  const { node } = world.machine('n1');
  const metrics = [
    ...(node ? nodeMetrics(node) : []),
    ...auditMetrics({ written: 0, lost: 0, isBehind: false }),
    ...certificateMetrics([{ name: 'node', subject: 'n1', notBefore: 0, notAfter: 0 }]),
  ];
  const server = await start({ administration: { ...administration, metrics: () => metrics } });
  const text = await (await fetch(`http://${server.address}/metrics`)).text();
  const rows = Array.from(
    text.matchAll(/^# HELP (\w+) (.*)\n# TYPE \1 (\w+)$/gm),
    ([, name = '', help = '', type]) => {
      // The page gives this rule instead of a column.
      const other = name.endsWith('_duration_seconds') ? 'histogram' : 'gauge';
      expect(type, name).toBe(name.endsWith('_total') ? 'counter' : other);
      return [`\`${name}\``, help];
    },
  );
  expect(rows).toHaveLength(text.split('# TYPE ').length - 1);
  const page = readFileSync('docs/monitoring.md', 'utf8');
  const head = ['metric', 'meaning'];
  const generated = withTable(page, 'metrics', [head, head.map(() => '---'), ...rows]);
  if (process.env['UPDATE_DOCS'] === '1') writeFileSync('docs/monitoring.md', generated);
  else expect(page).toBe(generated);
});

test('what the node failed to process is counted', async () => {
  const handle = () => Promise.reject(new TypeError('a fault'));
  const server = await start({ administration, handle });
  (await ask(server, post('ListTables', '{}'))).socket.destroy();
  expect(await scrape(server)).toMatchObject({ flotilla_http_failures_total: 1 });
});

test('a listener for administration alone shows what the one of the API has counted', async () => {
  const counters = new HttpCounters();
  const api = await start({ counters });
  const admin = await start({ counters, administration });
  (await ask(api, post('ListTables', '{}'))).socket.destroy();
  expect((await fetch(`http://${api.address}/metrics`)).status).toBe(404);
  expect(await scrape(admin)).toMatchObject({
    'flotilla_api_requests_total{operation="ListTables",outcome="success"}': 1,
  });
});

test('a node knows its groups, and its part of each table', async () => {
  const world = await formedWorld(1);
  const table = await createTable(world, 'tab');
  for (let i = 0; i < 20; i++) await world.settle(put(routerOf(world, 'n1'), table, `k${i}`, 'v'));
  const ofNodes = world.machines.map(({ name, node }) => {
    if (!node) throw new Error(`${name} does not run`);
    return nodeMetrics(node);
  });
  const sum = (name: string) =>
    ofNodes
      .flatMap((metrics) => metrics.filter((metric: Metric) => metric.name === name))
      .flatMap(({ samples }) => samples)
      .reduce((total, { value }) => total + value, 0);
  const groups = sum('flotilla_groups_led');
  expect(groups).toBeGreaterThan(1);
  expect(sum('flotilla_groups')).toBe(3 * groups);
  expect(sum('flotilla_groups_leaderless')).toBe(0);
  expect(sum('flotilla_replicas_stopped')).toBe(0);
  expect(sum('flotilla_table_items')).toBe(20);
  // The names and values of `pk` and `v`: k0 to k9, and k10 to k19.
  expect(sum('flotilla_table_size_bytes')).toBe(10 * (2 + 2 + 1 + 1) + 10 * (2 + 3 + 1 + 1));
});

test('labels are escaped', async () => {
  const samples = [{ labels: { a: '"\\\n', b: '' }, value: 0.5 }];
  expect(await exposition([counter('x_total', 'Some.', samples), gauge('y', 'None.', [])])).toBe(
    '# HELP x_total Some.\n# TYPE x_total counter\nx_total{a="\\"\\\\\\n",b=""} 0.5\n' +
      '# HELP y None.\n# TYPE y gauge\n',
  );
});

test('a gauge with many samples has the lines that a counter would have', async () => {
  const samples = Array.from({ length: 501 }, (_, value) => ({
    labels: { a: `"\\\n${value}`, b: '' },
    value,
  }));
  const [direct, usual] = [gauge, counter].map((make) => exposition([make('x', 'Some.', samples)]));
  expect(await direct).toBe((await usual)?.replace('counter', 'gauge'));
});

test('a bucket of a histogram has all durations up to its bound', async () => {
  const durations = new Histogram();
  for (const ms of [0.5, 1, 1.5, 19_997]) durations.add(ms);
  const text = await exposition([histogram('x', 'Some.', [{ labels: {}, durations }])]);
  expect(text.split('\n')).toEqual(
    expect.arrayContaining([
      'x_bucket{le="0.00025"} 0',
      'x_bucket{le="0.001"} 2',
      'x_bucket{le="10"} 3',
      'x_bucket{le="+Inf"} 4',
      'x_sum 20',
      'x_count 4',
    ]),
  );
});

test('many samples are written in several turns, each once and under one head', async () => {
  const samples = Array.from({ length: 1_001 }, (_, value) => ({
    labels: { n: `${value}` },
    value,
  }));
  const text = exposition([gauge('x', 'Some.', samples)]);
  expect(await Promise.race([text, drain()])).toBeUndefined();
  const lines = samples.map(({ value }) => `x{n="${value}"} ${value}\n`);
  expect(await text).toBe(`# HELP x Some.\n# TYPE x gauge\n${lines.join('')}`);
});
