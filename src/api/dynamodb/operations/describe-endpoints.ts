import { structure } from '../decode/collections.ts';
import { jsonBytes } from '../encode/body.ts';
import { operation } from './operation.ts';

const EVERY_INTERFACE = /^(0\.0\.0\.0|\[::\]):/;

/** Every node takes every request, so each names itself. One that listens on every interface takes the name by which it was reached. */
export const describeEndpoints = operation(
  'DescribeEndpoints',
  structure('DescribeEndpointsRequest', {}),
  async (_parameters, { address, host }) => {
    const Address = host && EVERY_INTERFACE.test(address) ? host : address;
    return jsonBytes({ Endpoints: [{ Address, CachePeriodInMinutes: 1440 }] });
  },
);
