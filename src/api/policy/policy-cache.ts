import { type Caller, type Principal, principalId } from './caller.ts';
import { type PolicyKind, type Statement, statementsOf } from './document.ts';

/** In characters of policies, each of which takes some tens of bytes when it is parsed. */
const SIZE_MAX = 2_000_000;
const ENTRY_SIZE = 32;

/**
 * Parsed policies, and the rights that refer to them. Callers choose their sessions and the names in their requests, so that there is one
 * bound for all of it (B2). Beyond it, everything is forgotten together.
 */
export class PolicyCache<Rights> {
  readonly #policies = new Map<string, Map<string, readonly Statement[]>>();
  /** A key or a table that has changed is another object, so that nothing here is ever out of date. */
  #rights = new WeakMap<Caller, WeakMap<object, Map<string, Rights>>>();
  /** The rights that were asked for last. Comparing two objects is faster than two lookups. */
  #latest: { caller: Caller; table: object; rights: Map<string, Rights> } | undefined;
  #size = 0;

  statements(
    text: string,
    kind: PolicyKind,
    { name, isRole, tags }: Principal,
  ): readonly Statement[] {
    const principal = { name, isRole, tags };
    const key = `${kind} ${principalId(principal)}`;
    let statements = this.#policies.get(text)?.get(key);
    if (!statements) {
      this.#grow(ENTRY_SIZE + text.length + key.length);
      statements = statementsOf(text, kind, principal);
      this.#policies.set(text, (this.#policies.get(text) ?? new Map()).set(key, statements));
    }
    // The rights that are made from them may list each one.
    this.#grow(statements.length);
    return statements;
  }

  get(caller: Caller, table: object, key: string): Rights | undefined {
    const latest = this.#latest;
    if (latest?.caller === caller && latest.table === table) return latest.rights.get(key);
    const rights = this.#rights.get(caller)?.get(table);
    this.#latest = rights && { caller, table, rights };
    return rights?.get(key);
  }

  set(caller: Caller, table: object, key: string, rights: Rights): void {
    this.#grow(ENTRY_SIZE);
    const ofCaller = this.#rights.get(caller) ?? new WeakMap<object, Map<string, Rights>>();
    const ofTable = ofCaller.get(table) ?? new Map<string, Rights>();
    this.#rights.set(caller, ofCaller.set(table, ofTable.set(key, rights)));
  }

  #grow(size: number): void {
    this.#size += size;
    if (this.#size <= SIZE_MAX) return;
    this.#size = size;
    this.#policies.clear();
    this.#latest = undefined;
    this.#rights = new WeakMap();
  }
}
