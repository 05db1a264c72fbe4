import { Draws, itemOf, keyOf } from '../../shapes.ts';

/** The attributes that get an index, in this order. */
export const INDEXED = ['email', 'status'] as const;
export type Indexed = (typeof INDEXED)[number];

const COMMON_STATUS = 'DELIVERED';
const COMMON_SHARE = 0.98;
/** Drawing a whole order takes ten times as long as filling in a pattern. No compression looks as far back as this many orders. */
const PATTERNS = 10_007;
const GAP = '|';

export interface Order extends Readonly<Record<'pk' | 'sk' | Indexed, string>> {
  /** The item, exactly as a node returns it. */
  readonly json: string;
}

/**
 * The orders of a run by their positions in the input, where neighbours belong to different customers. Each has a key, a status and an
 * e-mail address of its own, and shares its other values with every 10 007th order.
 */
export class Orders {
  readonly count: number;
  readonly #stride: number;
  readonly #patterns: string[][] = [];

  constructor(count: number) {
    const gcd = (a: number, b: number): number => (b === 0 ? a : gcd(b, a % b));
    this.count = count;
    this.#stride = Math.ceil(0.618 * Math.min(count, Number.MAX_SAFE_INTEGER / count));
    while (gcd(count, this.#stride) !== 1) this.#stride++;
  }

  /** A revised order has other keys in both indexes. */
  at(position: number, isRevised = false): Order {
    const number = (position * this.#stride) % this.count;
    const key = keyOf(number);
    const [pk, sk, draws] = [key.pk.S, key.sk.S, new Draws(number)];
    const usual = draws.fraction() < COMMON_SHARE ? COMMON_STATUS : draws.status();
    const status = isRevised ? 'REFUNDED' : usual;
    const email = `${isRevised ? 'new.' : ''}${draws.email()}`;
    const [a, b, c, d, e] = this.#patternOf(number % PATTERNS);
    return { pk, sk, status, email, json: `${a}${pk}${b}${sk}${c}${status}${d}${email}${e}` };
  }

  #patternOf(number: number): string[] {
    const gap = { S: GAP };
    this.#patterns[number] ??= JSON.stringify({
      ...itemOf('order', number),
      pk: gap,
      sk: gap,
      status: gap,
      email: gap,
    }).split(GAP);
    return this.#patterns[number];
  }
}
