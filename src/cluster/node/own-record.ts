import type { NodeRecord } from '../../state/controller/index.ts';
import type { NodeOptions } from './options.ts';

/** The record that the map is to have for the node. */
export function recordOf({ identity, http, peer, zone, processOf: host }: NodeOptions): NodeRecord {
  const { name, incarnation } = identity;
  return { name, incarnation, http, peer, zone, ...(host !== undefined && { host }) };
}
