import type { Suite } from '../harness/scenario.ts';
import { catchUp } from './catch-up.ts';
import { endurance } from './endurance/endurance.ts';
import { expiry } from './expiry.ts';
import { overload } from './overload/overload.ts';
import { regions } from './regions/regions.ts';
import { rolling } from './rolling.ts';
import { sickNode } from './sick-node/sick-node.ts';
import { transactions } from './transactions/faults.ts';
import { upgrade } from './upgrade.ts';

export const SOAK: Suite = {
  script: 'soak',
  scenarios: {
    'catch-up': catchUp,
    rolling,
    'sick-node': sickNode,
    upgrade,
    regions,
    transactions,
    expiry,
    overload,
    endurance,
  },
};
