import type { ChildProcess } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { launch, run, stop, type Tool } from '../harness/processes.ts';
import { until } from '../systems/system.ts';
import { type DataSet, type Searched, TOP_K } from './data-sets.ts';

export const POSTGRES: Tool = {
  command: 'postgres',
  install: 'postgresql pgvector',
  installer: 'micromamba install -c conda-forge',
};

/** PostgreSQL refuses to run as root. */
const NOBODY = 65534;
/** Everything stays in memory, also the graph while it is built. */
const SETTINGS = ['shared_buffers=2GB', 'maintenance_work_mem=2GB', 'max_wal_size=4GB', 'jit=off'];

/** PostgreSQL with pgvector. Its client is psql, whose own time is smaller than that of any driver for Node.js. */
export class Pgvector {
  readonly #server: ChildProcess;
  readonly #directory: string;
  readonly #port: number;

  private constructor(server: ChildProcess, directory: string, port: number) {
    this.#server = server;
    this.#directory = directory;
    this.#port = port;
  }

  static async start(directory: string, port: number): Promise<Pgvector> {
    const data = join(directory, 'postgres');
    mkdirSync(data);
    const isRoot = process.getuid?.() === 0;
    if (isRoot) {
      chmodSync(directory, 0o711);
      chownSync(data, NOBODY, NOBODY);
    }
    const user = [`--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups'];
    const asUser = (command: string, args: readonly string[]) =>
      isRoot ? (['setpriv', [...user, command, ...args]] as const) : ([command, args] as const);
    await run(...asUser('initdb', ['-D', data, '-U', 'bench', '-A', 'trust']), {}, directory);
    const settings = [...SETTINGS, 'listen_addresses=127.0.0.1', 'unix_socket_directories='];
    const args = ['-D', data, '-p', String(port), ...settings.flatMap((one) => ['-c', one])];
    const started = new Pgvector(
      launch('PostgreSQL', ...asUser('postgres', args)),
      directory,
      port,
    );
    await until('PostgreSQL answers', async () => (await started.#script('SELECT 1;')) !== '');
    await started.#script('CREATE EXTENSION vector;');
    return started;
  }

  /** Loads the vectors with a binary COPY, and builds an HNSW index with the default settings. Resolves with the seconds of both. */
  async load(vectors: DataSet): Promise<{ readonly copy: number; readonly index: number }> {
    const file = join(this.#directory, 'vectors.copy');
    writeFileSync(file, copyFormat(vectors));
    // By default such vectors are stored out of line, which makes a scan several times slower.
    await this.#script(`DROP TABLE IF EXISTS vectors;
      CREATE TABLE vectors (id int PRIMARY KEY, v vector(${vectors.dimensions}) STORAGE PLAIN);`);
    const output = await this.#script(`\\timing on
      \\copy vectors FROM '${file}' WITH (FORMAT binary)
      CREATE INDEX ON vectors USING hnsw (v vector_l2_ops);`);
    await this.#script('VACUUM ANALYZE vectors; CHECKPOINT;');
    const [copy = 0, index = 0] = timesIn(output).map((ms) => ms / 1000);
    return { copy, index };
  }

  /** `efSearch` is the effort of HNSW. Without it, the table is scanned. */
  async search(queries: readonly Float32Array[], efSearch?: number): Promise<Searched> {
    const selects = queries.map(
      (query) =>
        `SELECT array(SELECT id FROM vectors ORDER BY v <-> '[${query.join()}]' LIMIT ${TOP_K});`,
    );
    const setting = efSearch
      ? `SET enable_seqscan = off; SET hnsw.ef_search = ${efSearch};`
      : 'SET enable_indexscan = off;';
    // A new connection has yet to map the pages of the shared buffers.
    const warming = efSearch ? selects : selects.slice(0, 2);
    const output = await this.#script([setting, ...warming, '\\timing on', ...selects].join('\n'));
    const found = Array.from(output.matchAll(/^\{(.*)\}$/gm), ([, ids = '']) =>
      ids.split(',').map(Number),
    );
    return { found: found.slice(warming.length), ms: timesIn(output) };
  }

  stop(): Promise<void> {
    return stop(this.#server);
  }

  #script(text: string): Promise<string> {
    const file = join(this.#directory, 'script.sql');
    writeFileSync(file, text);
    const server = ['-h', '127.0.0.1', '-p', String(this.#port), '-U', 'bench', '-d', 'postgres'];
    return run('psql', [...server, '-XAtq', '-v', 'ON_ERROR_STOP=1', '-f', file], { LC_ALL: 'C' });
  }
}

function timesIn(output: string): number[] {
  return Array.from(output.matchAll(/^Time: ([\d.]+) ms/gm), ([, ms]) => Number(ms));
}

/** The binary format of COPY: a header, the fields of each row with their lengths, and -1. */
function copyFormat(vectors: DataSet): Buffer {
  const header = Buffer.from('PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0', 'latin1');
  const rows = Array.from({ length: vectors.count }, (_, id) => {
    const row = Buffer.alloc(18 + 4 * vectors.dimensions);
    row.writeInt16BE(2, 0);
    row.writeInt32BE(4, 2);
    row.writeInt32BE(id, 6);
    row.writeInt32BE(4 + 4 * vectors.dimensions, 10);
    row.writeInt16BE(vectors.dimensions, 14);
    for (const [i, value] of vectors.at(id).entries()) row.writeFloatBE(value, 18 + 4 * i);
    return row;
  });
  return Buffer.concat([header, ...rows, Buffer.of(0xff, 0xff)]);
}
