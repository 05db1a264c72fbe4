import type { ClusterMap, GroupId } from '../../../state/controller/index.ts';
import type { StateDigest } from '../../../state/store/index.ts';
import type { Replica } from '../../group/index.ts';
import type { ControllerRequests } from '../controller/controller-requests.ts';
import type { Levels } from '../members/levels.ts';
import { STATUS } from '../report/node-report.ts';
import { json, NOTHING, VARINT } from '../rpc/codecs.ts';
import type { PeerService, Rpc } from '../rpc/rpc.ts';
import { BrokenReplicas, causeText } from './broken-replicas.ts';
import type { RescueHost } from './forget.ts';
import { inventoryHere } from './inventory.ts';
import { fetchInventory, INVENTORY, InventoryParts } from './inventory-parts.ts';
import { OwnFaults, type OwnFaultsOptions } from './own-faults.ts';
import { RESCUE, rescueHere, SURVEY, surveyHere } from './rescue.ts';
import { type Difference, StateComparison } from './state-comparison.ts';

const DIGESTS: PeerService<GroupId, readonly StateDigest[]> = {
  number: 6,
  route: 'relayed',
  timeoutMs: 2_000,
  request: VARINT,
  response: json(),
};

/** Notifies a node that its replica differs from the majority (S3). The response is ignored: a difference that remains is found again. */
const DIFFERENCE: PeerService<Difference, undefined> = {
  number: 7,
  route: 'relayed',
  timeoutMs: 2_000,
  request: json(),
  response: NOTHING,
};

export interface RepairOptions extends Omit<OwnFaultsOptions, 'comparison'> {
  readonly rpc: Rpc;
  readonly askController: ControllerRequests['ask'];
  readonly levels: Levels;
  readonly map: () => ClusterMap;
}

/** Assembles the parts that find replicas which cannot be trusted, on this node and on others. */
export class Repair {
  readonly broken: BrokenReplicas;
  readonly comparison: StateComparison;
  readonly faults: OwnFaults;
  readonly #options: RepairOptions;

  constructor(options: RepairOptions) {
    const { self, replicas, rpc } = options;
    const { clock, fatal } = options.node;
    this.#options = options;
    this.broken = new BrokenReplicas({
      self,
      replicas,
      clock,
      ask: (node) => rpc.ask(node, STATUS, []),
      fatal,
    });
    this.comparison = new StateComparison({
      self,
      replicas,
      clock,
      ask: (node, group) => rpc.ask(node, DIGESTS, group),
      tell: (node, difference) => void rpc.ask(node, DIFFERENCE, difference),
    });
    this.faults = new OwnFaults({ ...options, comparison: this.comparison });
  }

  /** The replicas are open. From now on the node serves requests about them. */
  serve(): void {
    const { rpc, replicas, levels, map, node } = this.#options;
    rpc.serve(DIGESTS, (group) => this.comparison.digestsOf(group));
    rpc.serve(DIFFERENCE, (difference) => void this.faults.onDifference(difference));
    rpc.serve(RESCUE, ({ group, first }) => rescueHere(replicas, group, node.clock, first));
    const inventories = new InventoryParts(node.clock, (request) =>
      inventoryHere(replicas, map(), node.monitor, request),
    );
    rpc.serve(INVENTORY, (request, from) => inventories.answer(request, from));
    rpc.serve(SURVEY, (isBrief) => {
      const known = { supported: levels.supported[1], recorded: levels.known };
      return surveyHere(replicas, { levels: known, cached: map().number }, isBrief);
    });
  }

  rescueHost(own: Pick<RescueHost, 'attempt' | 'startedAt' | 'commandBytesMax'>): RescueHost {
    const { rpc, askController, peers, replicas, node } = this.#options;
    return {
      ...own,
      clock: node.clock,
      roster: replicas.roster,
      connected: () => peers.up(),
      isHeard: (name) => rpc.isHeard(name),
      survey: (name, isBrief) => rpc.ask(name, SURVEY, isBrief),
      inventory: (name, request) =>
        fetchInventory((part) => rpc.ask(name, INVENTORY, part), request),
      rescue: async (name, group, first) =>
        (await rpc.ask(name, RESCUE, { group, first })) ?? false,
      command: (name, command) =>
        askController(name, { kind: 'command', command }, RESCUE.timeoutMs),
    };
  }

  tick(): void {
    this.comparison.tick();
    this.broken.tick();
  }

  /** A replica of this node has stopped by itself (V7). */
  onBroken(replica: Replica, error: unknown): void {
    const { replicas, node } = this.#options;
    const detail = causeText(replica, error instanceof Error ? error.message : String(error));
    const message = `replica ${replica.id} of group ${replica.group} has stopped, and the other groups go on`;
    replicas.onBroken(replica, `${message}: ${detail}`);
    node.monitor.events.record('replica-stopped', message, {
      fields: { groups: [replica.group] },
      detail,
    });
    node.onBroken?.(error);
  }
}
