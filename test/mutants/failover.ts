import type { Mutant } from './mutant.ts';

const file = 'test/worlds/failover-client.test.ts';
const ROUTING = 'test/worlds/routing.test.ts';
const ALL_FAULTS = { file, name: 'under all faults' };

/** Mistakes of the failover client, and of what nodes do for it. */
export const FAILOVER_MUTANTS: readonly Mutant[] = [
  {
    // This is what 0.4.0 did.
    name: 'a client that wakes copies writes of any age before it reads their responses',
    rule: 'FO1',
    file: 'tools/failover/race.ts',
    from: 'this.#cancelWatch = afterResponses(timers, ms, watch);',
    to: 'AGE_MS_MAX.copy = Infinity; this.#cancelWatch = timers.after(ms, watch);',
    test: ALL_FAULTS,
  },
  {
    name: 'a client lets the SDK retry a write of any age',
    rule: 'FO1',
    file: 'tools/client/write-age.ts',
    from: 'retry: REMEMBERED_MS.usual - TRANSIT_MS,',
    to: 'retry: Infinity,',
    test: ALL_FAULTS,
  },
  {
    name: 'a client measures the age of a write by the monotonic clock alone',
    rule: 'FO1',
    file: 'tools/client/write-age.ts',
    from: ', to.wall - from.wall)',
    to: ')',
    test: { file, name: 'gives up a write whose response is lost' },
  },
  {
    name: 'a node executes an attempt that has expired',
    rule: 'FO1',
    file: 'server/http/handlers/api.ts',
    from: 'if (attempt !== undefined && hasExpired(attempt, api)) return EXPIRED;',
    to: '',
    test: ALL_FAULTS,
  },
  {
    name: 'a client takes every node with its cluster id for its own',
    rule: 'FO2',
    file: 'tools/client/running-cluster.ts',
    from: ' && processesIn(list).some((id) => this.#processes.has(id));',
    to: ';',
    test: ALL_FAULTS,
  },
  {
    name: 'a client stays with a first seed that is cut off from its peers',
    rule: 'FO2',
    file: 'tools/client/running-cluster.ts',
    from: 'return !this.#hasWorked;',
    to: 'return false;',
    test: { file, name: 'if the first seed is cut off from its peers' },
  },
  {
    name: 'a client uses other nodes without asking its endpoint for the cluster',
    rule: 'FO2',
    file: 'tools/client/endpoint-lease.ts',
    from: 'return elapsedMs(this.#renewedAt, moment) <',
    to: 'return 0 <',
    test: { file, name: 'the endpoint decides which cluster gets the calls' },
  },
  {
    name: 'a client signs for all nodes with the one offset of the SDK',
    rule: 'FO3',
    file: 'tools/failover/middleware.ts',
    from: 'config.signer = withAttemptDates(config.signer);',
    to: '',
    test: { file, name: 'no call fails while the clock' },
  },
  {
    name: 'a process executes a request that names another one',
    rule: 'FO2',
    file: 'server/http/handlers/api.ts',
    from: 'isMisdirected(attempt, api))',
    to: 'false)',
    test: { file: ROUTING, name: 'takes over the port of a running process' },
  },
  {
    name: 'the version of a route says nothing of its replicas',
    rule: 'FO5',
    file: 'cluster/router/route-hints.ts',
    from: "hash32(utf8(sorted.join(' ')), 0)",
    to: '0',
    test: { file: ROUTING, name: 'hears of a new replica' },
  },
  {
    name: 'a client sends a request to the owner of its key, however sick that is',
    rule: 'FO5',
    file: 'tools/client/node-pool.ts',
    from: 'of this.#healthiest(isExcluded))',
    to: 'of this.#usable.filter((one) => !isExcluded(one)))',
    test: { file: ROUTING, name: 'leaves a leader that it cannot reach' },
  },
];
