import { isLoopbackOrUnspecified } from '../../../base/addresses/index.ts';
import { structure } from '../decode/collections.ts';
import { jsonBytes } from '../encode/body.ts';
import { operation } from '../request/operation.ts';

/** Every node takes every request, so each names itself. One whose address tells a remote caller nothing takes the name by which it was reached. */
export const describeEndpoints = operation(
  'DescribeEndpoints',
  structure('DescribeEndpointsRequest', {}),
  async (_parameters, { address, host, source }) => {
    const isRemote = source !== undefined && !isLoopbackOrUnspecified(source.address);
    const Address = isLoopbackOrUnspecified(address) && (host || isRemote) ? host : address;
    return jsonBytes({ Endpoints: Address ? [{ Address, CachePeriodInMinutes: 1440 }] : [] });
  },
);
