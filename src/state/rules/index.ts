/**
 * The rules by which replicas apply an entry, each with the level that brought it (V3). The level of a group is part of its state and
 * is raised by an entry in its log, so that replicas of different builds apply the same entry in the same way.
 *
 * A row stays for ever, and so does the behaviour below its level. The log of any release may have entries that are not applied yet, and
 * a replica learns only from an election which of them are committed. Only `state/` may import this module.
 */
import type { FeatureLevel } from '../../base/levels/index.ts';

/** The level of a group whose log has not raised it. */
export const FIRST_LEVEL: FeatureLevel = 1;

export const APPLY_RULES = {
  'first-attempts': [2, 'a response is kept for 150 s, and a first attempt is a new request'],
  'overlap-checks': [2, 'a shard cannot move into a range that its new group is still deleting'],
  'count-checks': [2, "a replica stops at the entry that makes a shard's counts negative"],
  'bounded-splits': [2, 'the steps of a split are bounded in bytes'],
  'bounded-updates': [2, 'an update fails as soon as its item grows too large'],
  'level-records': [2, 'the stored state includes the level'],
  'map-deltas': [2, 'the history of configurations is stored as differences'],
  'moves-of-deleted-tables': [2, 'both groups of a move clean up when its table is deleted'],
  'address-swaps': [2, 'nodes may swap their addresses'],

  'scoped-retry-tokens': [3, 'a retry token counts only for its own table and partition'],

  'work-budget': [4, 'conditions and updates have a budget of work'],
  'bound-policies': [4, "an Allow in a table's policy ends with the key that it names"],
  'partial-updates': [4, 'a write parses only the attributes of a large item that it names'],
  'local-index-sizes': [4, 'a shard counts the entries of each local index'],
  'bounded-groups': [4, 'groups are added as the data grows, and stay when a node is drained'],
  'tagged-settings': [4, "a shard refuses its table's settings if it has newer ones"],
  streams: [4, 'a table that has a StreamSpecification gets a stream'],
  'background-limit': [4, 'the map has a limit for background work'],
  'wide-tables': [4, 'a new table has a shard for each node, also in a cluster of more than 8'],
  hosts: [4, 'a host may have several nodes'],

  'wrong-clocks': [5, 'journals and the schedule of backups recover from a wrong clock'],
  'compact-items': [5, 'items are stored in a compact form, and older ones are rewritten'],

  'throughput-history': [6, 'tables count the decreases of their throughput'],
  'compact-changes': [6, 'journals, outboxes and locks keep items in the compact form'],
  'shared-names': [6, 'items share their names even if their attributes or their order differ'],
  'replica-drain': [6, 'a deleted replica keeps its data until the other regions have its writes'],
  'unsent-writes': [6, 'a table remembers the regions that left with writes unsent'],
  'backfill-passes': [6, 'a copy to another region ends although its journal keeps overflowing'],
  'region-messages': [6, 'regions share encryption and warm throughput'],

  'process-ports': [7, 'the map has the ports of `--process-ports`'],
  'deletion-ballots': [7, 'regions that delete each other at the same time leave a replica'],
  'shared-imports': [7, 'all nodes read the objects of an import'],

  receipts: [8, 'a retried operation on a table or backup gets its first response'],
  'replay-sizes': [8, 'a repeated transaction is priced by the items that it wrote or deleted'],
  'leader-chains': [8, 'chains of hand-overs spread the leaders also if no nodes share a host'],

  'map-pieces': [9, 'long lists are stored in pages, and the map lacks the files of backups'],
  'overtaken-items': [9, 'a region serves an item that arrives after its deferred expiry'],
  'shared-exports': [9, 'the source of an export never changes'],
  'five-replicas': [9, 'a cluster may begin with a number of replicas'],
  'bounded-plans': [9, 'plans are short, and a new index of a wide table begins wide'],
  'divided-keys': [9, 'the entries of one partition key of a global index may span shards'],

  'ended-secrets': [10, 'the map remembers revoked and rotated secrets'],
  'guarded-drains': [10, 'a drain waits while the replicas that would remain have no majority'],
  'state-digests': [
    10,
    "the digest of a map is that of the controller's state, and not of its commands",
  ],
  'own-expiry-ids': [10, 'tables whose restores end together have their own ids of time to live'],
  'indexes-at-once': [10, 'a marked write also changes the global indexes in its own group'],

  'small-zeros': [11, 'the number zero counts one byte towards the limit of an updated item'],
  'delete-paths': [11, 'a DELETE through a scalar or a missing attribute is refused'],
  'mistyped-index-keys': [11, 'an update must repair a key that does not fit a global index'],

  'bound-trust': [12, 'an Allow in a trust policy ends with the key or role that it names'],
  'sizes-of-failures': [
    12,
    'an invalid write and each item of a cancelled transaction have a size',
  ],
} as const satisfies Record<string, readonly [FeatureLevel, string]>;

export type ApplyRule = keyof typeof APPLY_RULES;

/** The first level that has the rule. */
export function ruleLevel(rule: ApplyRule): FeatureLevel {
  return APPLY_RULES[rule][0];
}

export function hasRule(level: FeatureLevel, rule: ApplyRule): boolean {
  return level >= APPLY_RULES[rule][0];
}
