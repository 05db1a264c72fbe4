import {
  CONTROLLER_GROUP,
  type GroupId,
  type GroupRecord,
  type NodeName,
  recordChanges,
  recordWith,
  replicaNodesOf,
} from '../../../state/controller/index.ts';
import type { LinkNeeds } from '../../wire/index.ts';

/** Knows which nodes hold replicas, and which of them share a group with this one. Its work grows with the groups that change. */
export class ReplicaHolders {
  readonly #self: NodeName;
  /** The number of replicas on each node that has any. */
  readonly #counts = new Map<NodeName, number>();
  readonly #own = new Map<GroupId, GroupRecord>();
  #groups: readonly GroupRecord[] | undefined;
  #holders: ReadonlySet<NodeName> | undefined;

  constructor(self: NodeName) {
    this.#self = self;
  }

  /** The nodes with replicas. It stays the same object while they stay the same. */
  get holders(): ReadonlySet<NodeName> {
    this.#holders ??= new Set(this.#counts.keys());
    return this.#holders;
  }

  get interests(): LinkNeeds {
    const partners = new Set([...this.#own.values()].flatMap(replicaNodesOf));
    partners.delete(this.#self);
    return { partners, isLookout: this.#own.has(CONTROLLER_GROUP) };
  }

  /** Returns whether {@link interests} may have changed. */
  follow(groups: readonly GroupRecord[]): boolean {
    let isNews = this.#groups === undefined;
    const before = this.#groups ?? [];
    const { changed, gone } = recordChanges(before, groups);
    this.#groups = groups;
    for (const group of changed) this.#count(group, 1);
    for (const id of [...gone, ...changed.map((group) => group.id)]) {
      const old = recordWith(before, id);
      if (old) this.#count(old, -1);
      if (this.#own.delete(id)) isNews = true;
    }
    for (const group of changed) {
      if (!replicaNodesOf(group).includes(this.#self)) continue;
      this.#own.set(group.id, group);
      isNews = true;
    }
    return isNews;
  }

  #count(group: GroupRecord, step: 1 | -1): void {
    for (const name of replicaNodesOf(group)) {
      const before = this.#counts.get(name) ?? 0;
      if (before + step === 0) this.#counts.delete(name);
      else this.#counts.set(name, before + step);
      if (before === 0 || before + step === 0) this.#holders = undefined;
    }
  }
}
