import { background } from './bulk/background/background.ts';
import { bulk } from './bulk/bulk.ts';
import { large } from './bulk/large/large.ts';
import { disk } from './disk.ts';
import { encoding } from './encoding.ts';
import { growth } from './growth.ts';
import type { Suite } from './harness/scenario.ts';
import { idleGroups } from './idle-groups.ts';
import { indexes } from './indexes.ts';
import { largeCluster } from './large-cluster/large-cluster.ts';
import { protection } from './protection.ts';
import { reads } from './reads.ts';
import { replicas } from './replicas.ts';
import { report } from './report/command.ts';
import { requests } from './requests.ts';
import { scaleOut } from './scale-out.ts';
import { steady } from './steady.ts';
import { testSuite } from './test-suite/test-suite.ts';
import { transactions } from './transactions.ts';
import { vectors } from './vectors.ts';
import { volume } from './volume/volume.ts';
import { wide } from './wide/wide.ts';
import { writes } from './writes.ts';

export const BENCH: Suite = {
  script: 'bench',
  usual: 'requests',
  scenarios: {
    requests,
    steady,
    reads,
    writes,
    bulk,
    'bulk-large': large,
    background,
    disk,
    volume,
    vectors,
    transactions,
    indexes,
    protection,
    replicas,
    'scale-out': scaleOut,
    growth,
    'wide-table': wide,
    'large-cluster': largeCluster,
    'idle-groups': idleGroups,
    suite: testSuite,
    encoding,
    report,
  },
};
