import type { ApiClient } from '../../../../src/tools/client/index.ts';
import { Ledger } from './ledger.ts';
import { type Contents, embeddingOf, numberIn, numeric, VECTOR_INDEX } from './tables.ts';
import { type Call, type Context, revise, scan } from './workload.ts';

const TableName = 'products';
const TOP = 5;
const FINAL_SEARCHES = 50;
/** The index computes with 32-bit floats, and distances are in the thousands. */
const SCORE_ERROR_MAX = 0.01;

/** Products get new embeddings, and are searched by them. */
export class Products {
  writes = 0;
  readonly #context: Context;
  readonly #ledger: Ledger;

  constructor(context: Context, contents: Contents) {
    this.#context = context;
    this.#ledger = new Ledger(contents, context.violations);
  }

  update(): Call {
    const { client, random } = this.#context;
    const call = revise(client, this.#ledger, random.below(this.#ledger.contents.count));
    if (call) this.writes += 1;
    return call;
  }

  /** Resolves with the scores, each of which must be that of its item. */
  async search(vector = embeddingOf(this.#context.random.uint32(), 0)): Promise<number[]> {
    const { SearchResults = [] } = await this.#context.client.searchVectors({
      TableName,
      IndexName: VECTOR_INDEX,
      SearchVector: vector.map(numeric),
      TopK: TOP,
    });
    const scores = SearchResults.map(({ Score }) => Number(Score));
    const embeddings = SearchResults.map(({ Item }) =>
      embeddingOf(numberIn(Item, 'id'), numberIn(Item, 'revision')),
    );
    this.#compare(scores, vector, embeddings);
    return scores;
  }

  /** Checks the table, and compares searches with a brute-force search of it. */
  async verify(api: ApiClient): Promise<void> {
    const stored = await this.#ledger.checkTable(scan(api, TableName));
    const all = Array.from({ length: stored.end }, (_, id) => embeddingOf(id, stored.get(id)));
    for (const vector of all.slice(0, FINAL_SEARCHES))
      this.#compare(await this.search(vector), vector, all);
  }

  #compare(scores: number[], vector: number[], candidates: number[][]): void {
    const best = candidates
      .map((other) => Math.hypot(...other.map((value, i) => value - (vector[i] as number))))
      .sort((a, b) => a - b)
      .slice(0, TOP);
    const isClose = (score: number, i: number) =>
      Math.abs(score - (best[i] as number)) <= SCORE_ERROR_MAX;
    if (scores.length !== TOP || !scores.every(isClose))
      this.#context.violations.add(
        'indexes',
        `a search has the scores ${scores} instead of ${best}`,
      );
  }
}
