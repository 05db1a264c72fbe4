import { inspect } from 'node:util';
import { checkedArnScope } from '../../api/policy/index.ts';
import { defaultNotice } from '../../base/options/index.ts';
import type { Cluster } from '../../public-types.ts';
import { REPLICATION_FACTORS } from '../../state/controller/index.ts';
import { declareTables } from '../../tools/tables/index.ts';
import { StartError } from '../startup/index.ts';
import type { LocalOptions } from './local-cluster.ts';
import { LocalRegions, regionNamesOf } from './local-regions.ts';

/** A port that was free a moment ago may have been taken by the cluster of another worker of the test runner. */
const STARTS_MAX = 5;

/** See `startCluster`. The API listens on `host`, which is the loopback address by default. */
export async function startLocalCluster(options: LocalOptions, host?: string): Promise<Cluster> {
  const { nodes: count = 3, port } = options;
  const { notice = defaultNotice } = options;
  if (!Number.isInteger(count) || count < 1 || count > 9) {
    throw new RangeError(`nodes must be 1 to 9, not ${count}`);
  }
  if (options.replicas !== undefined && !REPLICATION_FACTORS.includes(options.replicas))
    throw new RangeError(`replicas must be 3 or 5, not ${inspect(options.replicas)}`);
  if (![undefined, 200, 400].includes(options.rootStatus))
    throw new RangeError(
      `rootStatus must be 200 or 400, not ${JSON.stringify(options.rootStatus)}`,
    );
  checkedArnScope(options);
  const [region] = regionNamesOf(options);
  const { strict = false } = options;
  if (typeof strict !== 'boolean' && !(Number.isSafeInteger(strict) && strict >= 0)) {
    throw new RangeError(`strict must be true, false or a seed from 0, not ${inspect(strict)}`);
  }
  const tables = await declareTables({ ...options, region }, notice);
  const start = async () => {
    const cluster = await LocalRegions.layOut(count, tables, options, host);
    try {
      await cluster.start();
      return cluster.handle();
    } catch (error) {
      await cluster.stop().catch(() => {});
      throw error;
    }
  };
  return port === undefined ? withFreePorts(start) : start();
}

/** Repeats a start that has chosen its ports itself, if one of them was taken meanwhile. */
export async function withFreePorts<T>(start: () => Promise<T>): Promise<T> {
  for (let starts = 1; ; starts++) {
    try {
      return await start();
    } catch (error) {
      const isTaken = error instanceof StartError && error.message.endsWith('the port is in use');
      if (!isTaken || starts === STARTS_MAX) throw error;
    }
  }
}
