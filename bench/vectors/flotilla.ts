import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { Agent, request } from 'node:http';
import { DynamoDBClient, SearchVectorsCommand } from '@aws-sdk/client-dynamodb';
import { processorSeconds, sleep } from '../harness/proc.ts';
import { stop } from '../harness/processes.ts';
import { sdkHeaders } from '../load/sdk-request.ts';
import { argumentsOf, type FlotillaOptions, launchNode } from '../systems/flotilla.ts';
import { until } from '../systems/system.ts';
import { DIMENSIONS, type Images, type Searched, TOP_K } from './images.ts';

const TableName = 'images';
const IndexName = 'by-pixels';
const BATCH = 25;
const LOADERS = 4;
const THROTTLED_MS = 100;
/** A node has settled when it uses at most this share of a core for so long. */
const SETTLED_SHARE = 0.3;
const SETTLED_SECONDS = 10;
const MEMORY_SAMPLE_MS = 100;
const NUMBERS = Array.from({ length: 256 }, (_, pixel) => `{"N":"${pixel}"}`);

const listOf = (image: Uint8Array) => `[${Array.from(image, (pixel) => NUMBERS[pixel]).join()}]`;

/** One node on disk, with a table of images. Searches are timed through the AWS SDK. */
export class VectorNode {
  /** The most anonymous memory that the process has had, which is what `--memory-limit` bounds. */
  peakBytes = 0;
  readonly #process: ChildProcess;
  readonly #port: number;
  readonly #agent = new Agent({ keepAlive: true });
  readonly #sdk: DynamoDBClient;
  readonly #sampler = setInterval(() => this.#sampleMemory(), MEMORY_SAMPLE_MS);

  private constructor(process: ChildProcess, port: number) {
    this.#process = process;
    this.#port = port;
    this.#sdk = new DynamoDBClient({
      endpoint: `http://127.0.0.1:${port}`,
      region: 'local',
      credentials: { accessKeyId: 'bench', secretAccessKey: 'bench' },
      maxAttempts: 1,
    });
  }

  static async start(
    directory: string,
    { name, tree, firstPort }: FlotillaOptions,
    memoryGib: number,
  ): Promise<VectorNode> {
    const args = [
      ...argumentsOf(1, directory, firstPort, [1]),
      '--memory-limit',
      `${memoryGib}GiB`,
    ];
    const node = new VectorNode(launchNode(name, tree, [], args), firstPort + 1);
    await until(`${name} answers`, async () => (await node.#send('ListTables', '{}')).isDone);
    return node;
  }

  get processorSeconds(): number {
    return processorSeconds([this.#process.pid ?? 0]);
  }

  /** Replaces the table by an empty one. */
  async createTable(): Promise<void> {
    const name = JSON.stringify({ TableName });
    await this.#send('DeleteTable', name);
    while ((await this.#send('DescribeTable', name)).isDone) await sleep(THROTTLED_MS);
    const index = {
      IndexName,
      VectorAttribute: { AttributeName: 'v' },
      Dimensions: DIMENSIONS,
      DistanceFunction: 'EUCLIDEAN',
      Projection: { ProjectionType: 'KEYS_ONLY' },
    };
    const table = {
      TableName,
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      BillingMode: 'PAY_PER_REQUEST',
      VectorIndexes: [index],
    };
    await this.#call('CreateTable', JSON.stringify(table));
    await until('the table is active', async () =>
      (await this.#call('DescribeTable', name)).includes('"TableStatus":"ACTIVE"'),
    );
  }

  /** Writes the images with these ids, and resolves when the index has them all and a search has been answered. */
  async load(images: Images, from: number, to: number): Promise<void> {
    let next = from;
    const loader = async () => {
      while (next < to) {
        const puts = Array.from({ length: Math.min(BATCH, to - next) }, () => {
          const id = next++;
          return `{"PutRequest":{"Item":{"id":{"N":"${id}"},"v":{"L":${listOf(images.at(id))}}}}}`;
        });
        for (let items = `{"${TableName}":[${puts.join()}]}`; items !== '{}'; ) {
          const response = await this.#call('BatchWriteItem', `{"RequestItems":${items}}`);
          items = JSON.stringify(JSON.parse(response).UnprocessedItems);
          if (items !== '{}') await sleep(THROTTLED_MS);
        }
      }
    };
    await Promise.all(Array.from({ length: LOADERS }, loader));
    for (;;) {
      const { Table } = JSON.parse(
        await this.#call('DescribeTable', `{"TableName":"${TableName}"}`),
      );
      if (Table.VectorIndexes[0].ItemCount === to) break;
      await sleep(THROTTLED_MS);
    }
    await this.warm(images.at(0));
  }

  /** Resolves when the cache is so full that a search is answered. */
  async warm(query: Uint8Array): Promise<void> {
    await this.#call('SearchVectors', searchOf(query));
  }

  /** Resolves when the splits and moves after a load have ended. The scrub goes on. */
  async settle(): Promise<void> {
    for (let before = 0; this.processorSeconds - before > SETTLED_SHARE * SETTLED_SECONDS; ) {
      before = this.processorSeconds;
      await sleep(1000 * SETTLED_SECONDS);
    }
  }

  async search(queries: readonly Uint8Array[]): Promise<Searched> {
    const searched: Searched = { found: [], ms: [] };
    for (const query of queries) {
      const SearchVector = Array.from(query, (pixel) => ({ N: String(pixel) }));
      const command = new SearchVectorsCommand({ TableName, IndexName, SearchVector, TopK: TOP_K });
      const began = performance.now();
      const { SearchResults = [] } = await this.#sdk.send(command);
      searched.ms.push(performance.now() - began);
      searched.found.push(SearchResults.map(({ Item }) => Number(Item?.['id']?.N)));
    }
    return searched;
  }

  /** The latencies of GetItem during so many milliseconds, while another client searches for the queries without a pause, if there are any. */
  async readBeside(queries: readonly Uint8Array[], durationMs: number): Promise<number[]> {
    const end = performance.now() + durationMs;
    const searches = queries.map(searchOf);
    const searcher = async () => {
      for (let i = 0; searches.length > 0 && performance.now() < end; i++)
        await this.#call('SearchVectors', searches[i % searches.length] as string);
    };
    const ms: number[] = [];
    const reader = async () => {
      for (let id = 0; performance.now() < end; id++) {
        const began = performance.now();
        await this.#call('GetItem', JSON.stringify({ TableName, Key: { id: { N: String(id) } } }));
        ms.push(performance.now() - began);
        // Without a pause, most reads would fall between two searches.
        await sleep(2);
      }
    };
    await Promise.all([searcher(), reader()]);
    return ms;
  }

  stop(): Promise<void> {
    clearInterval(this.#sampler);
    return stop(this.#process);
  }

  #sampleMemory(): void {
    if (process.platform !== 'linux') return;
    const status = readFileSync(`/proc/${this.#process.pid}/status`, 'utf8');
    const [, kib = 0] = /RssAnon:\s*(\d+)/.exec(status) ?? [];
    this.peakBytes = Math.max(this.peakBytes, 1024 * Number(kib));
  }

  /** Repeats a request that is throttled or not answered in time, as SDKs do. */
  async #call(operation: string, body: string): Promise<string> {
    for (;;) {
      const { isDone, text } = await this.#send(operation, body);
      if (isDone) return text;
      if (!/#(ThrottlingException|InternalServerError)"/.test(text))
        throw new Error(`${operation}: ${text}`);
      await sleep(THROTTLED_MS);
    }
  }

  #send(operation: string, body: string): Promise<{ isDone: boolean; text: string }> {
    const headers = sdkHeaders(operation, this.#port, { length: body.length });
    const options = { host: '127.0.0.1', port: this.#port, method: 'POST', agent: this.#agent };
    return new Promise((resolve, reject) => {
      const sent = request({ ...options, headers }, (response) => {
        let text = '';
        response.on('data', (chunk: Buffer) => {
          text += chunk;
        });
        response.on('end', () => resolve({ isDone: response.statusCode === 200, text }));
      });
      sent.on('error', reject).end(body);
    });
  }
}

function searchOf(query: Uint8Array): string {
  return `{"TableName":"${TableName}","IndexName":"${IndexName}","TopK":${TOP_K},"SearchVector":${listOf(query)}}`;
}
