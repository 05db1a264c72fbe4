import type { RegionFailure } from '../../base/ports/index.ts';
import {
  type Ballot,
  isDraining,
  type ReplicaMember,
  replicationOf,
  survivorsOf,
  type Table,
} from '../../state/controller/index.ts';
import { type ClusterClient, ControllerClient } from '../router/index.ts';
import type { Body, Response } from './messages.ts';
import { needsOperator, type RegionLinks } from './region-links.ts';

/**
 * A message is repeated if it fails quickly, since one endpoint may be a load balancer. A request that is outvoted gets as many ballots,
 * since the higher ballot may be that of a request that has ended long ago.
 */
const ATTEMPTS = 3;
const RETRY_MS = 1_000;

const OUTVOTED: Response = { kind: 'outvoted' };
const NO_CONTROLLER: Response = { kind: 'busy', reason: 'the controller does not answer' };

/** Asks another region to delete its replica, provided that some replica has promised to stay (U11). */
export async function askToDelete(
  client: ClusterClient,
  links: RegionLinks,
  table: Table,
  target: ReplicaMember,
): Promise<Response | RegionFailure> {
  const send = (region: string, body: Body) =>
    links.request(region, table, replicationOf(table, links.regions?.own ?? ''), body);
  const ask = (body: Body) => repeated(client, () => send(target.region, body));
  const deleteBy = (ballot: Ballot | undefined) =>
    ask({ kind: 'delete', to: target.uuid, time: client.timeOfDay(), ballot });

  // A replica that is being deleted already only reports that.
  if (target.isDeleting) return deleteBy(undefined);
  let round = table.replication?.promise?.ballot.round ?? 0;
  for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
    const ballot = { round: round + 1, by: table.uuid };
    if (isDraining(table)) {
      // This replica is being deleted, so that another one must promise the ballot.
      const others = survivorsOf(table).filter(({ uuid }) => uuid !== target.uuid);
      const promises = await Promise.all(
        others.map(({ region, uuid: to }) => send(region, { kind: 'stay', to, ballot })),
      );
      if (!promises.some(({ kind }) => kind === 'done')) {
        // No replica would stay. The target is then only removed if it is lost, which lets this replica become an ordinary table again (U9).
        const status = await ask({ kind: 'status', to: target.uuid });
        return status.kind === 'done' ? OUTVOTED : status;
      }
    } else {
      const outcome = await new ControllerClient(client).command({
        kind: 'promise-to-stay',
        table: table.id,
        ballot,
        awaits: target.uuid,
        time: client.timeOfDay(),
      });
      if (outcome?.kind === 'busy' || outcome?.kind === 'no-table') break;
      if (outcome?.kind !== 'done') return NO_CONTROLLER;
    }
    const response = await deleteBy(ballot);
    if (response.kind !== 'outvoted' || response.round === undefined) return response;
    round = response.round;
  }
  return OUTVOTED;
}

async function repeated(
  { clock }: ClusterClient,
  send: () => Promise<Response | RegionFailure>,
): Promise<Response | RegionFailure> {
  const until = clock.monotonic() + RETRY_MS;
  let refusal: Response | RegionFailure | undefined;
  for (let attempt = 1; ; attempt++) {
    const response = await send();
    if (needsOperator(response)) refusal = response;
    else if (response.kind !== 'unreachable') return response;
    if (attempt === ATTEMPTS || clock.monotonic() >= until) return refusal ?? response;
  }
}
