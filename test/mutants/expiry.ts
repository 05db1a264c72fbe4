import type { Mutant } from './mutant.ts';

/** Mistakes of time to live. */
export const EXPIRY_MUTANTS: readonly Mutant[] = [
  {
    name: 'expiry deletes an item that was refreshed meanwhile',
    rule: 'X2',
    file: 'state/store/commands/expire-items.ts',
    from: 'const isRefreshed = !value || expirySecondOf(value, settings, group.layouts) !== second;',
    to: 'const isRefreshed = !value;',
  },
  {
    name: "expiry trusts the leader's own clock",
    rule: 'X1',
    file: 'cluster/jobs/item-expirer.ts',
    from: 'const now = this.#now(schedule.table);',
    to: 'const now = clock.wall();',
  },
  {
    name: 'expiry forgets the items of a shard that arrives',
    rule: 'X3',
    file: 'state/store/sections/items.ts',
    from: 'group.expiry.change(shard, key, state.get(itemKey(key)), value, writes);',
    to: '',
  },
];
