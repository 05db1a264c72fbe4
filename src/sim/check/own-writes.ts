/** The process that answered a request, and the times of the request in milliseconds of the world's time. */
export interface AnsweredBy {
  readonly life: string;
  readonly askedAt: number;
  readonly answeredAt: number;
  /** Writes that the process acknowledged before this time may be missing in reads, since the group had no leader for a long time. */
  readonly insistsSince: number;
}

interface AcknowledgedWrite {
  readonly at: number;
  readonly number: number;
}

/**
 * Checks that a read, consistent or not, is never older than a write that the same node acknowledged before the read was requested
 * (D2). It is used on items whose number only grows.
 */
export class OwnWritesCheck {
  /** The acknowledged numbers by process and item, in the order of the responses. */
  readonly #acknowledged = new Map<string, AcknowledgedWrite[]>();

  wrote(key: string, number: number, { life, answeredAt }: AnsweredBy): void {
    const id = `${life}: ${key}`;
    this.#acknowledged.getOrInsert(id, []).push({ at: answeredAt, number });
  }

  /** Returns a description of the fault, or undefined if there is none. */
  saw(key: string, number: number, by: AnsweredBy): string | undefined {
    const { life, askedAt, answeredAt, insistsSince } = by;
    for (const known of this.#acknowledged.get(`${life}: ${key}`) ?? []) {
      if (known.at <= insistsSince || known.at >= askedAt || known.number <= number) continue;
      return `[D2] ${life} read ${key} as ${number} from ${askedAt} to ${answeredAt} ms, and had acknowledged ${known.number} at ${known.at} ms`;
    }
    return undefined;
  }
}

/**
 * Checks that a read of a global index shows each item as the same process has last written it (D3). It is used on items that have one
 * writer, which does not write while it reads.
 */
export class OwnEntriesCheck {
  /** By item: the process that acknowledged its last write, and the value of its entry. Undefined: the item is not in the index. */
  readonly #last = new Map<string, { readonly life: string; readonly value: string | undefined }>();

  wrote(key: string, value: string | undefined, { life }: AnsweredBy): void {
    this.#last.set(key, { life, value });
  }

  /** `entries` has all entries that the index showed of these items. Throws if they are not those of the last writes. */
  saw(entries: readonly (readonly [key: string, value: string])[], by: AnsweredBy): void {
    for (const [key, { life, value }] of this.#last) {
      const found = entries.filter(([other]) => other === key).map(([, shown]) => shown);
      if (life !== by.life || found.join() === (value ?? '')) continue;
      throw new Error(
        `[D3] ${life} showed (${found}) for ${key} in an index at ${by.answeredAt} ms, and had acknowledged (${value ?? ''})`,
      );
    }
  }
}
