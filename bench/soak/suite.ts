import type { Suite } from '../harness/scenario.ts';
import { away } from './away.ts';
import { bursts } from './bursts.ts';
import { catchUp } from './catch-up.ts';
import { endurance } from './endurance/endurance.ts';
import { expiry } from './expiry.ts';
import { fewKeys } from './few-keys.ts';
import { grow } from './grow.ts';
import { hosts } from './hosts.ts';
import { idle } from './idle.ts';
import { neighbours } from './neighbours/neighbours.ts';
import { overload } from './overload/overload.ts';
import { races } from './races.ts';
import { reconnect } from './reconnect.ts';
import { regions } from './regions/regions.ts';
import { upgradeReplica } from './regions/upgrade-replica.ts';
import { rolling } from './rolling.ts';
import { shardMove } from './shard-move.ts';
import { sickNode } from './sick-node/sick-node.ts';
import { twoDown } from './sick-node/two-down.ts';
import { steady } from './steady.ts';
import { transactions } from './transactions/faults.ts';
import { hotItem } from './transactions/hot-item.ts';
import { upgrade } from './upgrade.ts';

export const SOAK: Suite = {
  script: 'soak',
  scenarios: {
    'catch-up': catchUp,
    away,
    rolling,
    reconnect,
    'sick-node': sickNode,
    'two-down': twoDown,
    grow,
    hosts,
    'shard-move': shardMove,
    'few-keys': fewKeys,
    upgrade,
    'upgrade-replica': upgradeReplica,
    regions,
    transactions,
    'hot-item': hotItem,
    races,
    idle,
    steady,
    expiry,
    bursts,
    overload,
    neighbours,
    endurance,
  },
};
