import { broken } from './invariant.ts';
import type { Config, Entry, Index, Member } from './types.ts';

interface Change {
  readonly index: Index;
  readonly config: Config;
}

/**
 * The configurations in a log. The last one is in force from the moment when its entry is appended, committed or not (thesis §4.3,
 * G11). If its entry is overwritten, the one before it is in force again.
 */
export class Configs {
  /** Oldest first, never empty. The first one was in force before the entries in memory. */
  #changes: Change[];

  /** `config` was in force at `index`. If the entries after it contain configurations, the last of these is in force. */
  constructor(index: Index, config: Config, entries: readonly Entry[]) {
    this.#changes = [{ index, config }];
    this.append(entries);
  }

  get current(): Config {
    return (this.#changes.at(-1) as Change).config;
  }

  /**
   * The index of the entry that has the current configuration. For the one that was given at the start, it is the index that was
   * given with it.
   */
  get index(): Index {
    return (this.#changes.at(-1) as Change).index;
  }

  /** The configuration before the current one, if it is known. */
  get previous(): Config | undefined {
    return this.#changes.at(-2)?.config;
  }

  /** The configuration that was in force at this entry; see `Raft.configAt`. */
  at(index: Index): Config {
    const change = this.#changes.findLast((known) => known.index <= index);
    return (change ?? (this.#changes[0] as Change)).config;
  }

  /** Returns true if the current configuration has changed. */
  append(entries: readonly Entry[]): boolean {
    let changed = false;
    for (const { index, kind, data } of entries) {
      if (kind !== 'config') continue;
      this.#changes.push({ index, config: decodeConfig(data) });
      changed = true;
    }
    return changed;
  }

  /** Forgets the configurations of the entries from `index` on, which were removed. Returns true if the current one has changed. */
  truncateFrom(index: Index): boolean {
    const { length } = this.#changes;
    this.#changes = this.#changes.filter((change, i) => i === 0 || change.index < index);
    return this.#changes.length < length;
  }

  /** A snapshot has replaced everything up to `index`. The entries after it up to `lastIndex` are kept. */
  installed(index: Index, config: Config, lastIndex: Index): void {
    const kept = this.#changes.filter(
      (change) => change.index > index && change.index <= lastIndex,
    );
    this.#changes = [{ index, config }, ...kept];
  }

  /** Forgets configurations that are not needed for any index from `index` on. */
  forgetBefore(index: Index): void {
    const first = this.#changes.findLastIndex((change) => change.index <= index);
    if (first > 0) this.#changes = this.#changes.slice(first);
  }
}

/** The data of a `config` entry: JSON in ASCII. */
export function encodeConfig({ incoming, outgoing, learners, plan }: Config): Uint8Array {
  const text = JSON.stringify({ incoming, outgoing, learners, plan });
  return Uint8Array.from(text, (letter) => {
    const unit = letter.charCodeAt(0);
    if (unit >= 0x80) throw broken('incarnation', { text });
    return unit;
  });
}

export function decodeConfig(data: Uint8Array): Config {
  const config = JSON.parse(String.fromCharCode(...data)) as Config;
  const lists: readonly unknown[] = [config.incoming, config.outgoing, config.learners];
  if (!lists.every(isMembers) || !Number.isSafeInteger(config.plan))
    throw broken('configuration', { config: JSON.stringify(config) });
  return config;
}

function isMembers(list: unknown): list is readonly Member[] {
  return (
    Array.isArray(list) &&
    list.every(({ id, incarnation }) => Number.isSafeInteger(id) && typeof incarnation === 'string')
  );
}
