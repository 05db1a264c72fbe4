import type { ClusterStatus } from '../../../cluster/node/index.ts';
import { CHECKS, checkStatus, noMapFinding } from '../../doctor/index.ts';
import { jsonReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { AdminService } from '../service.ts';
import { mayScan } from './may-scan.ts';

/** The findings of `flotilla doctor`, without the comparison of indexes, which takes long and needs another right. */
export async function findings(
  request: HttpRequest,
  { administration }: AdminService,
): Promise<HttpReply> {
  const page = { limit: 0, holes: true } as const;
  const status = (await administration.status(
    page,
    mayScan(request, administration),
  )) as ClusterStatus;
  const found = status.configNumber > 0 ? checkStatus(status, CHECKS) : [noMapFinding(status)];
  const healthy = found.every(({ state }) => state !== 'problem');
  return jsonReply(200, { healthy, findings: found });
}
