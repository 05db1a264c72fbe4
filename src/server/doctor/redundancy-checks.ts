import type { ClusterStatus } from '../../cluster/node/index.ts';
import { toleranceOf } from '../../cluster/node/portable.ts';
import { countHosts, REPLICAS } from '../../state/controller/index.ts';
import { type Finding, ok, warning } from './finding.ts';

/** The zones that a finding names. */
const ZONES_NAMED = 5;

/** Says what else the cluster can lose right now (O8). The checks of nodes and groups name the causes. */
export function checkRedundancy(status: ClusterStatus): readonly Finding[] {
  return [toleranceFinding(status), ...resizingFindings(status)];
}

function toleranceFinding(status: ClusterStatus): Finding {
  const { hosts, vitalZones } = toleranceOf(status);
  if (hosts <= 0) {
    return warning(
      'the cluster can lose no further host',
      'Stop no node unless you accept an outage. The other findings give the reason.',
    );
  }
  const ofHosts = `the cluster can lose any ${hosts} further host${hosts > 1 ? 's' : ''}`;
  const zones = new Set(status.nodes.map(({ zone }) => zone));
  if (vitalZones.length === 0) return ok(`${ofHosts}, or any one zone`);
  if (zones.size === 1) return ok(`${ofHosts}, but not its only zone`);
  const named =
    vitalZones.length > ZONES_NAMED ? [...vitalZones.slice(0, ZONES_NAMED), 'others'] : vitalZones;
  return ok(`${ofHosts}, but not the zone ${named.join(' or ')}`);
}

function resizingFindings({ nodes, replicas = REPLICAS, resizing }: ClusterStatus): Finding[] {
  const hosts = countHosts(nodes.filter(({ drain }) => !drain));
  const findings: Finding[] = [];
  if (replicas > REPLICAS && hosts < replicas) {
    findings.push(
      warning(
        `${replicas} replicas need ${replicas} hosts, and the cluster has ${hosts}`,
        `Start further hosts with --join and empty directories, or run \`flotilla nodes replicas ${REPLICAS}\`.`,
      ),
    );
  }
  if (resizing) {
    const { groups, withoutRoom } = resizing;
    findings.push(
      warning(
        `${groups} ${groups > 1 ? 'groups have' : 'group has'} yet to change to ${Math.min(replicas, hosts)} replicas`,
        withoutRoom
          ? `A disk has no room for group ${withoutRoom.join(', ')}: enlarge it, or add nodes.`
          : '`flotilla status` shows the progress. Groups may wait for nodes that are down.',
      ),
    );
  }
  return findings;
}
