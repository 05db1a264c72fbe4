import { handle } from '../../src/api/dynamodb/index.ts';
import { utf8, utf8Text } from '../../src/base/bytes/index.ts';
import type { World } from '../../src/sim/index.ts';
import { formedWorld, routerOf } from '../support/world.ts';

export type Answer =
  | { readonly answer: Readonly<Record<string, unknown>> }
  | {
      readonly error: string;
      readonly message: string;
      readonly item?: unknown;
      /** An earlier attempt may have taken effect. */
      readonly isRepeated?: boolean;
    };

/** A database with the API. */
export interface Target {
  /** Whether a read that is not consistent may lack the last writes. */
  readonly mayBeStale?: boolean;
  call(operation: string, body: object): Promise<Answer>;
  /** Lets some time pass. */
  pause(): Promise<void>;
}

const PAUSE_MS = 20;

export const SMALL_SHARDS = { splitBytes: 2_000, splitAfterMs: 200, mergeAfterMs: 2_000 };

/**
 * Three nodes on virtual time. Their shards are so small that they split while requests come, merge again and move. Each request goes
 * through the same node, so that reads that are not consistent see all writes, too.
 */
export class SimulatedTarget implements Target {
  readonly #world: World;

  private constructor(world: World) {
    this.#world = world;
  }

  static async start(seed: number): Promise<SimulatedTarget> {
    return new SimulatedTarget(await formedWorld(seed, { thresholds: SMALL_SHARDS }));
  }

  async call(operation: string, body: object): Promise<Answer> {
    const answer = handle(
      { target: `DynamoDB_20120810.${operation}`, body: utf8(JSON.stringify(body)) },
      { database: routerOf(this.#world, 'n1'), address: 'n1:8000' },
    );
    return answerOf(utf8Text((await this.#world.settle(answer)).body));
  }

  pause(): Promise<void> {
    return this.#world.run(PAUSE_MS);
  }
}

export function answerOf(text: string): Answer {
  const json = JSON.parse(text || '{}') as Record<string, unknown>;
  const type = json['__type'];
  if (typeof type !== 'string') return { answer: json };
  const message = String(json['message'] ?? json['Message']);
  return { error: type.split('#')[1] ?? type, message, item: json['Item'] };
}
