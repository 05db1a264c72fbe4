import { readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import { startCluster } from '../../../src/index.ts';
import { sizeOfItem } from '../../../src/state/item/index.ts';
import { itemOf } from '../../../src/tools/transfer/index.ts';
import { type ClusterNode, ProcessCluster, until } from '../../process/processes.ts';
import { blockWith } from '../../support/manual.ts';
import { DIGITS_38, EVERY_TYPE } from '../formats/samples.ts';
import { clientOf, itemsIn, Shell, type Typed } from './support.ts';

/** The folder of `duckdb`, and of a `python` that has pyarrow. */
const TOOLS = process.env['PARQUET_TOOLS'];
const PATH = `${TOOLS}:${process.env['PATH']}`;
const recipe = (text: string) => blockWith('import-export.md', text).trim();

async function outputOf(shell: Shell, script: string): Promise<string> {
  const { code, stdout, stderr } = await shell.run(script);
  expect(code, stderr).toBe(0);
  return stdout;
}

async function duckDb(shell: Shell, sql: string): Promise<Typed[]> {
  writeFileSync(shell.path('query.sql'), `SET autoinstall_known_extensions = false;\n${sql}`);
  return JSON.parse((await outputOf(shell, 'duckdb -bail -json warehouse.db < query.sql')) || '[]');
}

test.skipIf(!TOOLS)(
  '[M9] DuckDB equals a Scan after a feed with writes, expiry and kills',
  { timeout: 240_000 },
  async () => {
    const cluster = await ProcessCluster.create(3);
    onTestFinished(() => cluster.stop());
    const [first, , victim] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
    const [master, store] = ['master.key', 'store'].map((name) =>
      join(dirname(first.directory), name),
    ) as [string, string];
    const endpoint = `http://127.0.0.1:${first.httpPort}`;
    const root = new Shell({ FLOTILLA_ENDPOINT: endpoint });
    await outputOf(root, `mkdir ${store}; flotilla keys master ${master}`);
    cluster.nodeArguments = [
      '--auth',
      '--master-key',
      master,
      '--backup-store',
      store,
      '--archive-interval',
      '1s',
    ];
    for (const node of cluster.nodes) cluster.startNode(node);
    await until('the level has risen', async () =>
      (await root.run(`flotilla status --master-key ${master}`)).stdout.includes(
        `, level ${NEWEST_LEVEL}`,
      ),
    );
    const { accessKeyId, secretAccessKey } = JSON.parse(
      await outputOf(root, `flotilla keys create etl --policy admin --json --master-key ${master}`),
    );
    const client = clientOf({ endpoint, credentials: { accessKeyId, secretAccessKey } });
    onTestFinished(() => client.close());
    const shell = new Shell({
      PATH,
      FLOTILLA_ENDPOINT: endpoint,
      AWS_ACCESS_KEY_ID: accessKeyId,
      AWS_SECRET_ACCESS_KEY: secretAccessKey,
    });

    const TableName = 'orders';
    const keyOf = (i: number) => `${['acme', 'bolt', 'core'][i % 3]}#${i}`;
    const rows = Array.from({ length: 6_000 }, (_, i) =>
      JSON.stringify({ pk: keyOf(i), id: keyOf(i), total: i }),
    );
    writeFileSync(shell.path('rows.jsonl'), rows.join('\n'));
    await outputOf(shell, 'flotilla import rows.jsonl --table orders --create pk');
    await client.call('UpdateTimeToLive', {
      TableName,
      TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' },
    });
    await client.call('UpdateContinuousBackups', {
      TableName,
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
    });
    const feed = recipe('--feed orders-feed');
    const yesterday = /as of (\S+)/.exec(await outputOf(shell, feed))?.[1] ?? '';
    await duckDb(shell, recipe('CREATE OR REPLACE VIEW'));

    let [isWriting, writes] = [true, 0];
    const write = async () => {
      for (; isWriting; writes++) {
        const pk = { S: keyOf((writes * 7_919) % 7_000) };
        const expires = writes % 5 === 0 && { expires: { N: `${Math.ceil(Date.now() / 1000)}` } };
        const Item = {
          pk,
          id: pk,
          total: { N: `${writes}.25` },
          Total: { S: 'x' },
          lines: { L: [pk] },
          ...expires,
        };
        await (writes % 4 === 3
          ? client.call('DeleteItem', { TableName, Key: { pk } })
          : client.call('PutItem', { TableName, Item }));
      }
    };
    const writing = write();
    const isRunning = () =>
      readdirSync(shell.path('orders-feed/_runs')).some((name) => name.includes('partial'));
    for (const killsNode of [false, true]) {
      const killed = shell.start(`exec ${feed}`);
      await until('the run has begun', isRunning);
      await killed.end('SIGKILL');
      const overlapping = Promise.all([outputOf(shell, feed), outputOf(shell, feed)]);
      if (killsNode) await cluster.process(victim).end('SIGKILL');
      expect(await duckDb(shell, 'SELECT sign(count(*)) AS has FROM orders')).toEqual([{ has: 1 }]);
      await overlapping;
    }
    isWriting = false;
    await writing;
    const scan = async () => [...(await itemsIn(client, TableName)).values()];
    await until('the items have expired', async () =>
      (await scan()).every((item) => !item['expires']),
    );
    await outputOf(shell, feed);

    const items = await scan();
    const byKey = (list: readonly Typed[]) => new Map(list.map((row) => [row['pk'], row]));
    const expected = items.map(({ pk, total, Total }) => ({
      pk: Object(pk).S,
      total: Number(Object(total).N),
      other: Total ? 'x' : null,
      line: Total ? Object(pk).S : null,
    }));
    const present = await duckDb(
      shell,
      'SELECT pk, total::DOUBLE AS total, Total_2 AS other, lines->>0 AS line FROM orders',
    );
    expect(present).toHaveLength(items.length);
    expect(byKey(present)).toEqual(byKey(expected));
    const doubled =
      "FROM read_parquet('orders-feed/*.parquet', union_by_name = true) SELECT _key GROUP BY _key, _time HAVING count(*) > 1";
    expect(await duckDb(shell, `SELECT count(*) AS n FROM (${doubled})`)).toEqual([{ n: 0 }]);
    const storage = await duckDb(shell, recipe('AS tenant'));
    expect(storage).toHaveLength(3);
    for (const { tenant, ...sums } of storage) {
      const own = items.filter(({ pk }) => Object(pk).S.startsWith(`${tenant}#`));
      expect([sums['items'], Number(sums['bytes'])]).toEqual([
        own.length,
        own.reduce((sum, item) => sum + sizeOfItem(itemOf(item)), 0),
      ]);
    }

    await outputOf(shell, recipe('--output acme.parquet').replace('24h', yesterday));
    expect(
      await duckDb(shell, "SELECT count(*) AS n, max(total) AS most FROM 'acme.parquet'"),
    ).toEqual([{ n: 2_000, most: 5_997 }]);
    writeFileSync(shell.path('sum.py'), recipe('pq.read_table'));
    expect(await outputOf(shell, 'python sum.py')).toBe('2000 5997000\n');
  },
);

const DUCKDB_ROWS = `SELECT i::VARCHAR AS id, 9007199254740993 AS big, ${DIGITS_38}::DECIMAL(38,1) AS wide, -1.50::DECIMAL(4,2) AS price, 0.1::FLOAT AS ratio,
  TIMESTAMP '2026-01-31 12:00:00.000001' AS local, TIMESTAMPTZ '2026-01-31 12:00:00Z' AS utc, DATE '2026-01-31' AS day, TIME '12:00:01' AS noon,
  '00112233-4455-6677-8899-aabbccddeeff'::UUID AS uuid, [i, NULL] AS list, {a: 'x', b: NULL::INT, c: [{d: true}]} AS struct, MAP {'__proto__': 1, 'b': NULL} AS map,
  '{"n": ${DIGITS_38}}'::JSON AS json, '\\xFF'::BLOB AS blob, NULL AS nothing, 'p' || (i % 2) AS part FROM range(5000) t(i)`;
const PYARROW = `
import datetime as d, decimal, uuid, pyarrow as pa, pyarrow.parquet as pq
n, noon = 5000, d.datetime(2026, 1, 31, 12)
same = lambda value, type=None: pa.array([value] * n, type)
table = pa.table({
  "id": [str(i) for i in range(n)], "big": same(2**53 + 1), "wide": same(decimal.Decimal("${DIGITS_38}")), "price": same(decimal.Decimal("-1.50")),
  "ratio": same(0.1, pa.float32()), "local": same(noon.replace(microsecond=1)), "utc": same(noon, pa.timestamp("us", "UTC")), "day": same(noon.date()),
  "noon": same(d.time(12, 0, 1)), "uuid": same(uuid.UUID("00112233-4455-6677-8899-aabbccddeeff").bytes, pa.uuid()), "list": [[i, None] for i in range(n)],
  "struct": same({"a": "x", "b": None, "c": [{"d": True}]}), "map": same([("__proto__", 1), ("b", None)], pa.map_(pa.string(), pa.int32())),
  "json": same('{"n": ${DIGITS_38}}', pa.json_()), "blob": same(b"\\xff"), "nothing": same(None), "part": pa.array([f"p{i % 2}" for i in range(n)]).dictionary_encode()})
pq.write_table(table, "default.parquet")
pq.write_table(table, "v2.parquet", compression="zstd", data_page_version="2.0", data_page_size=2000, write_page_checksum=True, use_dictionary=False)
pq.write_table(table, "small.parquet", compression="gzip", row_group_size=999, use_compliant_nested_type=False)
pq.write_to_dataset(table, "dataset", partition_cols=["part"], compression="brotli")
pq.write_table(table, "lz4.parquet", compression="lz4")
pq.write_table(pa.table({"id": ["0"], "at": [noon]}), "spark.parquet", use_deprecated_int96_timestamps=True)
pq.write_table(pq.read_table("every.parquet"), "every-pyarrow.parquet")
`;

test.skipIf(!TOOLS)(
  'the files of DuckDB and pyarrow are imported exactly, or the cause is named',
  { timeout: 240_000 },
  async () => {
    await using cluster = await startCluster({ nodes: 1 });
    const { endpoint } = cluster.clientConfig;
    const client = clientOf({ endpoint });
    onTestFinished(() => client.close());
    const shell = new Shell({ PATH, FLOTILLA_ENDPOINT: endpoint });
    const imported = async (path: string) => {
      await outputOf(shell, `flotilla import ${path} --table ${path} --create id`);
      return itemsIn(client, path);
    };
    writeFileSync(shell.path('every.json'), JSON.stringify(EVERY_TYPE));
    const every = await imported('every.json');
    writeFileSync(shell.path('write.py'), PYARROW);
    await outputOf(shell, 'flotilla export every.json --output every.parquet; python write.py');
    await duckDb(
      shell,
      `CREATE TABLE t AS ${DUCKDB_ROWS};
    COPY t TO 'duck.parquet';
    COPY t TO 'duck-v2.parquet' (PARQUET_VERSION v2, COMPRESSION zstd);
    COPY t TO 'duck-parts' (FORMAT parquet, PARTITION_BY part, COMPRESSION gzip);
    COPY (SELECT '0' AS id, 'nan'::DOUBLE AS v) TO 'nan.parquet';
    COPY (SELECT '0' AS id, INTERVAL 1 DAY AS v) TO 'interval.parquet';`,
    );
    const expected = new Map(
      Array.from({ length: 5_000 }, (_, i) => [
        `${i}`,
        {
          id: { S: `${i}` },
          big: { N: '9007199254740993' },
          wide: { N: DIGITS_38 },
          price: { N: '-1.5' },
          ratio: { N: '0.1' },
          local: { S: '2026-01-31T12:00:00.000001' },
          utc: { S: '2026-01-31T12:00:00.000000Z' },
          day: { S: '2026-01-31' },
          noon: { S: '12:00:01.000000' },
          uuid: { S: '00112233-4455-6677-8899-aabbccddeeff' },
          list: { L: [{ N: `${i}` }, { NULL: true }] },
          struct: { M: { a: { S: 'x' }, c: { L: [{ M: { d: { BOOL: true } } }] } } },
          map: { M: { ['__proto__']: { N: '1' }, b: { NULL: true } } },
          json: { M: { n: { N: DIGITS_38 } } },
          blob: { B: '/w==' },
          part: { S: `p${i % 2}` },
        },
      ]),
    );
    for (const path of [
      'duck.parquet',
      'duck-v2.parquet',
      'duck-parts',
      'default.parquet',
      'v2.parquet',
      'small.parquet',
      'dataset',
    ]) {
      const items = await imported(path);
      expect(items.size).toBe(expected.size);
      for (const [id, item] of expected) expect(items.get(id), path).toEqual(item);
    }
    expect(await imported('every-pyarrow.parquet')).toEqual(every);
    expect((await imported('spark.parquet')).get('0')).toMatchObject({
      at: { S: '2026-01-31T12:00:00.000000000Z' },
    });
    expect(
      await duckDb(
        shell,
        `SELECT n::VARCHAR AS n, ss, _other->>'$.null.NULL' AS "isNull" FROM 'every.parquet'`,
      ),
    ).toEqual([{ n: DIGITS_38, ss: ['', 'x'], isNull: 'true' }]);
    for (const [name, cause] of Object.entries({
      lz4: 'compressed with LZ4',
      nan: 'no number NaN',
      interval: 'type INTERVAL',
    }))
      expect(
        await shell.run(`flotilla import ${name}.parquet --table refused --create id`),
      ).toMatchObject({ code: 1, stderr: expect.stringContaining(cause) });
  },
);
