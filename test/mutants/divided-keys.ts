import type { Mutant } from './mutant.ts';

/** Mistakes around the partition keys that span the shards of a global index. */
export const DIVIDED_KEY_MUTANTS: readonly Mutant[] = [
  {
    name: 'divided keys: router and group find the shard of an entry by its hash alone',
    worlds: 'dividedKeys',
    rule: 'I12',
    file: 'state/item/bound.ts',
    from: 'if (order !== 0 || !bound.rest) return order < 0;',
    to: 'if (order !== 0 || !bound.rest || bound.rest.length > 0) return order < 0;',
  },
  {
    name: 'divided keys: an entry that equals a bound belongs to the shard below',
    worlds: 'dividedKeys',
    rule: 'I12',
    file: 'state/item/bound.ts',
    from: 'bound.rest) < 0;',
    to: 'bound.rest) <= 0;',
  },
  {
    name: 'divided keys: the probe for a moved copy lies below a long bound',
    worlds: 'dividedKeys',
    rule: 'C11',
    file: 'cluster/jobs/shards/shard-copies.ts',
    from: 'parseBound(hashStart)',
    to: 'parseBound(hashStart.slice(0, 16))',
  },
  {
    name: 'divided keys: a page reads a shard up to the end of the key',
    worlds: 'dividedKeys',
    rule: 'I12',
    file: 'cluster/router/page-parts.ts',
    from: 'route.end ? boundKey(id, route.end) : tableEnd(id)',
    to: 'route.end && !route.end.rest ? boundKey(id, route.end) : tableEnd(id)',
  },
  {
    name: 'divided keys: a hint has an empty range',
    worlds: 'dividedKeys',
    rule: 'I12',
    file: 'cluster/router/route-hints.ts',
    from: 'if (range[0] === range[1]) continue;',
    to: '',
  },
  {
    name: 'divided keys: the status shows a long bound',
    worlds: 'dividedKeys',
    rule: 'I12',
    file: 'state/item/hash-range.ts',
    from: 'hashEnd: hashOfBound(hashEnd),',
    to: 'hashEnd,',
  },
];
