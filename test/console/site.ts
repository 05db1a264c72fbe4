// A real node for the tests of the data screens.
import { dirname, join } from 'node:path';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import {
  type ClusterNode,
  call,
  FlotillaProcess,
  isReadyAt,
  ProcessCluster,
  until,
} from '../process/processes.ts';

export type Wire = Record<string, unknown>;

export class Site {
  readonly cluster: ProcessCluster;
  readonly port: number;
  readonly origin: string;
  readonly #node: ClusterNode;
  readonly #master: string;

  private constructor(cluster: ProcessCluster) {
    this.cluster = cluster;
    this.#node = cluster.nodes[0] as ClusterNode;
    this.#master = join(dirname(this.#node.directory), 'master.key');
    this.port = this.#node.httpPort;
    this.origin = `http://127.0.0.1:${this.port}`;
  }

  /** One node with a backup store, which serves every client. */
  static async start(): Promise<Site> {
    const site = new Site(await ProcessCluster.create(1));
    const store = join(dirname(site.#node.directory), 'backups');
    site.cluster.nodeArguments = ['--backup-store', store, '--archive-interval', '1s'];
    site.cluster.startNode(site.#node);
    const level = async () => {
      const response = await fetch(`${site.origin}/_flotilla/status?limit=0`);
      return ((await response.json()) as { level: number }).level;
    };
    const hasRisen = async () => (await level().catch(() => 0)) === NEWEST_LEVEL;
    await until('the level has risen', hasRisen);
    await site.cluster.ready();
    return site;
  }

  async kill(): Promise<void> {
    await this.cluster.process(this.#node).end('SIGKILL');
  }

  async restart(): Promise<void> {
    this.cluster.startNode(this.#node);
    await this.cluster.ready();
  }

  /** Restarts the node with `--auth`. */
  async protect(...more: string[]): Promise<void> {
    await Promise.all([
      this.cluster.process(this.#node).end('SIGTERM'),
      new FlotillaProcess(['keys', 'master', this.#master]).finished,
    ]);
    const protection = ['--auth', '--master-key', this.#master, ...more];
    this.cluster.startWith(this.#node, [...this.cluster.argumentsOf(this.#node), ...protection]);
    await until('the node is ready', () => isReadyAt(this.origin));
  }

  /** Runs a command of a protected node, and returns its output. */
  async asRoot(...args: string[]): Promise<string> {
    const target = ['--endpoint', this.origin, '--master-key', this.#master];
    const { code, stdout, stderr } = await new FlotillaProcess([...args, ...target]).finished;
    if (code !== 0) throw new Error(stderr);
    return stdout;
  }

  /** Throws unless the operation succeeds. */
  async call<T = Wire>(operation: string, input: object): Promise<T> {
    const { status, body } = await call(this.port, operation, input);
    if (status !== 200) throw new Error(`${operation}: ${JSON.stringify(body)}`);
    return body as T;
  }

  /** Creates a table with the partition key `pk` and these items. */
  async table(TableName: string, ...items: Wire[]): Promise<void> {
    await this.cluster.createTable(TableName);
    for (const Item of items) await this.call('PutItem', { TableName, Item });
  }

  async item(TableName: string, pk: string): Promise<Wire | undefined> {
    const input = { TableName, Key: { pk: { S: pk } }, ConsistentRead: true };
    return (await this.call<{ Item?: Wire }>('GetItem', input)).Item;
  }
}

/** The attributes are in the order and form in which a node returns them. */
export const EVERY_TYPE = JSON.parse(`{
  "text": {"S": "a \\"quoted\\" 'line'\\r\\n\\u0000\\u2028 $HOME \\ud83d\\udea2"},
  "empty": {"S": ""},
  "large": {"N": "12345678901234567890123456789012345678"},
  "small": {"N": "-0.00000000010000000000000000000000000000000000001"},
  "bytes": {"B": "AP+A"},
  "yes": {"BOOL": true},
  "nothing": {"NULL": true},
  "strings": {"SS": ["1", "a"]},
  "numbers": {"NS": ["0.1", "9007199254740993"]},
  "binaries": {"BS": ["AA==", "/w=="]},
  "list": {"L": [{"L": []}, {"M": {}}, {"SS": ["x"]}, {"B": ""}]},
  "lookalike": {"M": {"$set": {"L": [{"N": "1"}]}}},
  "B": {"M": {"S": {"S": "x"}}},
  "a.b": {"S": "dotted"}
}`) as Wire;
