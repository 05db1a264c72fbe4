/** A batch or a transaction has no more items. A statement may name more, which are then left out. */
const KEYS_MAX = 100;
/** A longer value is refused later. */
const KEY_LENGTH_MAX = 2_048;

/** The actions of a request, for the audit log. It has names of actions, tables and indexes, and of items at most their keys. */
export class AuditTrail {
  /** The actions, without their prefix, by the ARNs of their resources. A table that does not exist has none. */
  readonly resources = new Map<string, Set<string>>();
  /** Only with `--audit-keys`: the values of the key attributes that the request names, by the same ARNs. */
  readonly keys: Map<string, (readonly string[])[]> | undefined;
  /** The number of refusals. A batch of statements succeeds as a whole even if it has some. */
  denials = 0;

  constructor(hasKeys = false) {
    this.keys = hasKeys ? new Map() : undefined;
  }

  note(resource: string, action?: string): void {
    const actions = this.resources.getOrInsert(resource, new Set());
    if (action !== undefined) actions.add(action);
  }

  /** `key` has the partition key, and then the sort key if the request names one. */
  noteKey(resource: string, key: readonly string[]): void {
    const known = this.keys?.getOrInsert(resource, []);
    if (known && known.length < KEYS_MAX)
      known.push(key.map((text) => text.slice(0, KEY_LENGTH_MAX)));
  }
}
