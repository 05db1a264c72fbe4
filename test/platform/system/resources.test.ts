import { expect, test } from 'vitest';
import { availableResources, withinControlGroups } from '../../../src/platform/system/resources.ts';

const GIB = 1024 ** 3;
const MACHINE = { cores: 16, memoryBytes: 64 * GIB };
const SECOND_VERSION = '30 25 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw\n';

function within(files: Readonly<Record<string, string>>) {
  return withinControlGroups(MACHINE, (path) => files[path]);
}

test('in version 2, the lowest limit of the group and its ancestors counts, in whole cores', () => {
  expect(
    within({
      '/proc/self/mountinfo': SECOND_VERSION,
      '/proc/self/cgroup': '0::/system.slice/flotilla.service\n',
      '/sys/fs/cgroup/system.slice/cpu.max': '350000 100000\n',
      '/sys/fs/cgroup/system.slice/memory.max': 'max\n',
      '/sys/fs/cgroup/system.slice/flotilla.service/cpu.max': 'max 100000\n',
      '/sys/fs/cgroup/system.slice/flotilla.service/memory.max': `${4 * GIB}\n`,
    }),
  ).toEqual({ cores: 3, memoryBytes: 4 * GIB });
});

test('a container with half a core and a namespace of its own has one core', () => {
  expect(
    within({
      '/proc/self/mountinfo': SECOND_VERSION,
      '/proc/self/cgroup': '0::/\n',
      '/sys/fs/cgroup/cpu.max': '50000 100000\n',
      '/sys/fs/cgroup/memory.high': `${GIB}\n`,
    }),
  ).toEqual({ cores: 1, memoryBytes: GIB });
});

test('in version 1, a container finds its limits at the root of each mount', () => {
  const files = {
    '/proc/self/mountinfo':
      '40 30 0:31 /docker/c1 /sys/fs/cgroup/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct\n' +
      '41 30 0:32 /docker/c1 /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n',
    '/proc/self/cgroup': '5:memory:/docker/c1\n3:cpu,cpuacct:/docker/c1\n',
    '/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us': '400000\n',
    '/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us': '100000\n',
    '/sys/fs/cgroup/memory/memory.limit_in_bytes': `${2 * GIB}\n`,
  };
  expect(within(files)).toEqual({ cores: 4, memoryBytes: 2 * GIB });
  expect(
    within({
      ...files,
      '/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us': '-1\n',
      '/sys/fs/cgroup/memory/memory.limit_in_bytes': '9223372036854771712\n',
    }),
  ).toEqual(MACHINE);
});

test('without control groups, the whole machine is available', () => {
  expect(within({})).toEqual(MACHINE);
  expect(availableResources().cores).toBeGreaterThanOrEqual(1);
});

test.each([
  ['0-15', '0-15', 8],
  ['2-4,9', '0-15', 4],
  ['0-127', '0-1,4-6', 5],
])(
  'with the cores %s allowed and %s online, a pod gets %d, whatever libuv makes of its weight',
  (allowed, online, cores) => {
    const files: Record<string, string> = {
      '/proc/self/mountinfo': SECOND_VERSION,
      '/proc/self/cgroup': '0::/\n',
      '/proc/self/status': `Name:\tnode\nCpus_allowed:\tffff\nCpus_allowed_list:\t${allowed}\n`,
      '/sys/devices/system/cpu/online': `${online}\n`,
      '/sys/fs/cgroup/cpu.max': '800000 100000\n',
      '/sys/fs/cgroup/cpu.weight': '39\n',
    };
    expect(withinControlGroups({ ...MACHINE, cores: 3 }, (path) => files[path]).cores).toBe(cores);
  },
);
