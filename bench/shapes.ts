/**
 * Items as applications have them, in five shapes, as DynamoDB's JSON. An item depends only on its shape and number.
 *
 * Every shape has the keys `pk` and `sk`, the strings `status` and `updatedAt`, and the number `total`, which is
 * spread evenly from 0 to 1 000. The same filter, projection and update therefore fit all of them.
 */

export type Value =
  | { readonly S: string }
  | { readonly N: string }
  | { readonly B: string }
  | { readonly BOOL: boolean }
  | { readonly L: readonly Value[] }
  | { readonly M: Item };

export type Item = Readonly<Record<string, Value>>;

export const ITEMS_PER_PARTITION = 50;

const HEX = '0123456789abcdef';
const CAPITALS = 'ABCDEFGHJKLMNPQRSTUVWXYZ0123456789';
const SYLLABLES = (
  'an ber cor da el fin gar hol in jo ka lin mar nor o pe qui ros san ter ul ven wil ya zen ' +
  'bri cla dor est fa gle ham is lo mi ne pra ri sto tu'
).split(' ');
const STATUSES = ['PENDING', 'PAID', 'PACKED', 'SHIPPED', 'DELIVERED', 'RETURNED'];
const YEAR_START_MS = Date.UTC(2025, 0, 1);
const YEAR_MS = 365 * 86_400_000;

/** Draws values from a seed, by the generator Mulberry32. */
export class Draws {
  #state: number;

  constructor(seed: number) {
    this.#state = Math.imul(seed + 1, 0x9e3779b1);
  }

  fraction(): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), this.#state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  }

  /** A whole number from `min` to `max`, both included. */
  between(min: number, max: number): number {
    return min + Math.floor(this.fraction() * (max - min + 1));
  }

  pick<T>(choices: ArrayLike<T>): T {
    return choices[this.between(0, choices.length - 1)] as T;
  }

  shuffled<T>(all: readonly T[]): T[] {
    const ranked = all.map((one) => ({ one, rank: this.fraction() }));
    return ranked.sort((a, b) => a.rank - b.rank).map(({ one }) => one);
  }

  sortKey(): string {
    return `ORDER#${this.code(CAPITALS, 12)}`;
  }

  code(alphabet: string, length: number): string {
    return Array.from({ length }, () => this.pick(alphabet)).join('');
  }

  uuid(): string {
    return [8, 4, 4, 4, 12].map((length) => this.code(HEX, length)).join('-');
  }

  word(): string {
    return Array.from({ length: this.between(1, 3) }, () => this.pick(SYLLABLES)).join('');
  }

  name(words: number): string {
    const capitalize = (word: string) => word.charAt(0).toUpperCase() + word.slice(1);
    return Array.from({ length: words }, () => capitalize(this.word())).join(' ');
  }

  email(): string {
    return `${this.word()}.${this.word()}${this.between(1, 99)}@example.com`;
  }

  date(): string {
    return new Date(YEAR_START_MS + this.between(0, YEAR_MS)).toISOString();
  }

  price(max: number): string {
    return String(this.between(0, max * 100 - 1) / 100);
  }

  status(): string {
    return this.pick(STATUSES);
  }
}

const vocabularyDraws = new Draws(-2);
const VOCABULARY = Array.from({ length: 5000 }, () => vocabularyDraws.word());

/** Sentences in which a few words are frequent and most are rare, as in a natural language. */
function prose(draws: Draws, length: number): string {
  let text = '';
  while (text.length < length) {
    const rank = Math.floor(VOCABULARY.length ** draws.fraction()) - 1;
    text += `${VOCABULARY[rank]}${draws.between(0, 11) === 0 ? '. ' : ' '}`;
  }
  return text.slice(0, length);
}

function orderLine(draws: Draws): Value {
  return {
    M: {
      sku: { S: `SKU-${draws.code(CAPITALS, 8)}` },
      name: { S: draws.name(draws.between(2, 3)) },
      quantity: { N: String(draws.between(1, 9)) },
      unitPrice: { N: draws.price(200) },
      category: { S: draws.pick(['books', 'garden', 'kitchen', 'clothing', 'toys', 'audio']) },
      giftWrap: { BOOL: draws.between(0, 9) === 0 },
    },
  };
}

/** With the common ones, an order has 12 short attributes, two small maps, and a list of 2 to 8 maps. */
function order(draws: Draws): Item {
  return {
    orderId: { S: draws.uuid() },
    customerName: { S: draws.name(2) },
    email: { S: draws.email() },
    createdAt: { S: draws.date() },
    currency: { S: draws.pick(['USD', 'EUR', 'GBP', 'JPY']) },
    tax: { N: draws.price(100) },
    isPriority: { BOOL: draws.between(0, 4) === 0 },
    shippingAddress: {
      M: {
        street: { S: `${draws.between(1, 9999)} ${draws.name(2)} Street` },
        city: { S: draws.name(1) },
        postalCode: { S: draws.code('0123456789', 5) },
        country: { S: draws.pick(['US', 'DE', 'GB', 'JP', 'FR', 'BR']) },
      },
    },
    payment: {
      M: {
        method: { S: draws.pick(['card', 'invoice', 'wallet', 'transfer']) },
        last4: { S: draws.code('0123456789', 4) },
        transactionId: { S: `txn_${draws.code(CAPITALS, 20)}` },
      },
    },
    lines: { L: Array.from({ length: draws.between(2, 8) }, () => orderLine(draws)) },
  };
}

function flat(draws: Draws): Item {
  return { owner: { S: draws.name(2) }, isActive: { BOOL: draws.between(0, 1) === 0 } };
}

function text(draws: Draws): Item {
  return { body: { S: prose(draws, draws.between(700, 1100)) } };
}

function binary(draws: Draws): Item {
  const bytes = Uint8Array.from({ length: draws.between(700, 1100) }, () => draws.between(0, 255));
  return { payload: { B: Buffer.from(bytes).toString('base64') } };
}

/** No name in `members` occurs in a second item. */
function ids(draws: Draws): Item {
  const member = (): [string, Value] => [
    draws.uuid(),
    { M: { score: { N: String(draws.between(0, 9999)) }, nick: { S: draws.word() } } },
  ];
  return {
    members: { M: Object.fromEntries(Array.from({ length: draws.between(8, 18) }, member)) },
  };
}

const SHAPES = { order, flat, text, binary, ids };

export type Shape = keyof typeof SHAPES;

export const SHAPE_NAMES = Object.keys(SHAPES) as Shape[];

/** The key of item `number`. Neighbouring numbers share a partition key. */
export function keyOf(number: number): { pk: { S: string }; sk: { S: string } } {
  const partition = Math.floor(number / ITEMS_PER_PARTITION);
  return {
    pk: { S: `CUSTOMER#${new Draws(-3 - partition).code(HEX, 6)}${partition.toString(16)}` },
    sk: { S: new Draws(number ^ 0x40000000).sortKey() },
  };
}

export function itemOf(shape: Shape, number: number): Item {
  const draws = new Draws(number);
  return {
    ...keyOf(number),
    status: { S: draws.status() },
    total: { N: draws.price(1000) },
    updatedAt: { S: draws.date() },
    ...SHAPES[shape](draws),
  };
}
