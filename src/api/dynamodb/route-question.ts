import type { Hash64 } from '../../base/bytes/index.ts';
import { parseRouteHeader } from '../../base/hints/index.ts';
import type { Database, ItemAddress, UsedKey } from '../../cluster/router/index.ts';
import type { KeyAttribute, Table } from '../../state/controller/index.ts';

/**
 * A client's question whether its route for a key is still right. An operation reports its keys when it hands them to the database, so
 * that a request which is refused before that, as by a policy, gets no hint (FO5).
 */
export class RouteQuestion {
  readonly #version: string;
  readonly #table: string | undefined;
  readonly #keyChecks: (() => boolean)[] = [];
  #key: UsedKey | undefined;

  constructor(header: string) {
    const { version, table } = parseRouteHeader(header);
    this.#version = version;
    this.#table = table;
  }

  /** `table` has the id of a global index if the key is of one. An operation that runs again reports again, since its table is a new one. */
  uses(
    table: Table,
    hash: Hash64,
    use: 'read' | 'write',
    attributes: readonly KeyAttribute[] = [table.spec.partitionKey],
  ): void {
    this.#key = { table: table.id, attributes, hash, isWrite: use === 'write' };
  }

  usesAll(items: readonly ItemAddress[], use: 'read' | 'write'): void {
    const name = this.#table;
    const meant =
      name === undefined ? items[0] : items.find(({ table }) => table.spec.name === name);
    if (meant) this.uses(meant.table, meant.key.hash, use);
  }

  /** `check` tells whether a policy with conditions would also have allowed any other partition key. It runs only if a hint is due. */
  addKeyCheck(check: () => boolean): void {
    this.#keyChecks.push(check);
  }

  /** Undefined if the client's route is right, or the request has used no key. */
  hintFrom({ hints }: Database): string | undefined {
    const mayUseAllKeys = () => this.#keyChecks.every((check) => check());
    return this.#key && hints?.hintFor(this.#key, this.#version, mayUseAllKeys);
  }
}
