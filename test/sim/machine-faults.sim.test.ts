import { DAMAGE, DISK_FAULTS } from '../../src/sim/faults/disk-faults.ts';
import { PROCESS_FAULTS } from '../../src/sim/faults/process-faults.ts';
import { UNEQUAL_DISKS } from '../../src/sim/faults/unequal-disks.ts';
import { describeFaults } from './one-fault.ts';

describeFaults('processes that end or stall', PROCESS_FAULTS, {
  upgrade: { drawn: { beginsOld: true } },
  // The suspension lasts until all others have forgotten the requests of the machine.
  suspend: { seed: 3, minutes: 5 },
  // The world needs a time between two changes of addresses in which requests are answered.
  readdress: { minutes: 1 },
});
describeFaults(
  'disks that fail or lie',
  { ...DISK_FAULTS, ...DAMAGE },
  {
    restore: { minutes: 1 },
    double: { minutes: 1 },
    'damage-snapshot': { nodes: 5, with: ['move-replica'] },
    misread: { seed: 7, minutes: 1, with: ['partition', 'pause'] },
  },
);
describeFaults('unequal disks', UNEQUAL_DISKS, {
  'small-disk': {
    drawn: { streams: 'from-the-start', journalBytesMin: 8_000, hasLargeItems: false },
  },
});
