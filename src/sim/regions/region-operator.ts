import { ClusterClient, ControllerClient } from '../../cluster/router/index.ts';
import type { ControllerCommand } from '../../state/controller/index.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import { type RegionClients, TABLE } from './region-clients.ts';
import type { RegionWorlds } from './region-worlds.ts';
import { tableIn } from './replica-check.ts';
import type { RunTimeline } from './timeline.ts';
import type { WriteLedger } from './write-ledger.ts';

export const REGIONS = ['east', 'west', 'north'] as const;

interface RegionOperatorOptions {
  readonly regions: RegionWorlds;
  readonly clients: RegionClients;
  readonly ledger: WriteLedger;
  readonly timeline: RunTimeline;
  readonly random: SimRandom;
}

/**
 * Plays the operator of a global table, who adds, deletes, reshards and rolls back its replicas. It keeps the clients' set of regions
 * current, and records in the ledger which writes an action may lose.
 */
export class RegionOperator {
  /** The number of regions that were removed while they were unreachable. */
  losses = 0;
  /** How often a region was rolled back to a copy of its disk. */
  setBacks = 0;
  readonly #regions: RegionWorlds;
  readonly #clients: RegionClients;
  readonly #ledger: WriteLedger;
  readonly #timeline: RunTimeline;
  readonly #random: SimRandom;

  constructor(options: RegionOperatorOptions) {
    this.#regions = options.regions;
    this.#clients = options.clients;
    this.#ledger = options.ledger;
    this.#timeline = options.timeline;
    this.#random = options.random;
  }

  reshard(world: World): void {
    const random = this.#random;

    const shards = tableIn(world, TABLE)?.shards ?? [];
    if (shards.length === 0) return;
    const at = random.below(shards.length);
    const [shard, next] = [shards[at]?.id ?? 0, shards[at + 1]?.id ?? 0];
    const command = random.pick<ControllerCommand>([
      { kind: 'move-shard', shard, to: 3 - (shards[at]?.group ?? 1) },
      { kind: 'split-shard', shard },
      { kind: 'merge-shards', shard, next },
    ]);
    this.#command(world, command);
  }

  #command(world: World, command: ControllerCommand): void {
    const { node, process } = this.#random.pick(world.machines);
    if (!node || !process) return;
    const controller = new ControllerClient(new ClusterClient(node, process.clock, this.#random));
    process.schedule('io', 0, () => void controller.command(command));
  }

  async add(via: string, region: string): Promise<void> {
    this.#timeline.note(`${via} adds ${region}`);
    const isThere = () => this.#tableIn(region)?.status === 'ACTIVE';
    await this.#repeat(
      via,
      'UpdateTable',
      { ReplicaUpdates: [{ Create: { RegionName: region } }] },
      isThere,
    );
    this.#clients.regions.add(region);
    this.#timeline.note(`${region} is active`);
  }

  /** Sometimes the operator deletes the source as soon as it knows of the new replica. */
  async addBeside(via: string, region: string): Promise<void> {
    let isAdded = false;
    const added = this.add(via, region).then(() => {
      isAdded = true;
    });
    const isCopying = () =>
      this.#tableIn(via)?.replication?.members.some(
        ({ uuid, state }) => state === 'creating' && uuid === this.#tableIn(region)?.uuid,
      ) ?? false;
    if (this.#random.once(3)) await this.#timeline.until(() => isAdded || isCopying());
    if (isCopying()) {
      this.#timeline.count('a source was deleted during a first copy');
      await this.#delete(via);
    }
    await added;
  }

  /** Clients keep writing. The ledger tolerates the loss of a write only if the operator abandons its replica (U9). */
  async deleteWithBacklog(names: readonly string[]): Promise<void> {
    for (const name of names) this.#regions.cut(name, this.#random.pick(REGIONS));
    await this.#timeline.pause(this.#random.between(0, 2_000));
    this.#timeline.count(
      names.length > 1 ? 'two replicas were deleted at once' : 'a replica was deleted',
    );
    const deleted = Promise.all(names.map((name) => this.#delete(name)));
    const [abandoned] = names.length === 1 && this.#random.once(4) ? names : [];
    if (abandoned) {
      await this.#timeline.pause(1_000);
      this.#timeline.count('a backlog was abandoned');
      this.#command(this.#regions.world(abandoned), {
        kind: 'abandon-replica',
        request: `${this.#regions.time.now}`,
        table: TABLE,
      });
    }
    await deleted;
    if (abandoned) this.#ledger.lose(abandoned);
  }

  async #delete(region: string): Promise<void> {
    const world = this.#regions.world(region);
    await this.#repeat(region, 'DeleteTable', {}, () => world.isReady && !this.#tableIn(region));
    this.#clients.regions.delete(region);
    this.#timeline.note(`${region} is deleted`);
  }

  /**
   * The region reaches only one of the others for a while. It is removed while it is unreachable, and its table is deleted when it has
   * found out.
   */
  async lose(region: string, via: string): Promise<void> {
    let uuid: string | undefined;
    const isPeerOf = (name: string) =>
      this.#tableIn(name)?.replication?.peers.some((peer) => peer.uuid === uuid) ?? true;
    // A node that has just restarted may still have the map of the region's previous replica.
    await this.#timeline.until(() => {
      uuid = this.#tableIn(region)?.uuid;
      return uuid !== undefined && REGIONS.every((name) => name === region || isPeerOf(name));
    });
    this.#regions.cut(region, via);
    await this.#timeline.pause(this.#random.between(0, 4_000));
    this.#clients.regions.delete(region);
    this.#ledger.lose(region);
    this.#regions.isolate(region);
    await this.#repeat(
      via,
      'UpdateTable',
      { ReplicaUpdates: [{ Delete: { RegionName: region } }] },
      () => !isPeerOf(via),
    );
    this.losses += 1;
    this.#timeline.note(`${via} has removed ${region}`);
    await this.#delete(region);
  }

  /** A region of one node returns to a copy of its disk, which is so recent that no report shows it. */
  async setBack(region: string): Promise<void> {
    const world = this.#regions.world(region);
    const [machine, ...others] = world.machines;
    const reported = () => {
      const { complete, members } = this.#tableIn(region)?.replication ?? {};
      return machine?.node && members && JSON.stringify([complete, members]);
    };
    const [before, copiedAt] = [reported(), world.time.now];
    if (!machine || others.length > 0 || !before) return;
    const copy = machine.backup();
    await this.#timeline.pause(this.#random.between(0, 1_500));
    if (reported() !== before) return;
    machine.kill();
    machine.restore(copy);
    world.checks.reset();
    this.#ledger.lose(region, copiedAt);
    this.setBacks += 1;
    this.#timeline.note(`${region} is set back by ${Math.round(world.time.now - copiedAt)} ms`);
    world.launch();
  }

  /** Any call may fail, or may have taken effect although it has failed. */
  async #repeat(
    region: string,
    operation: string,
    input: object,
    isDone: () => boolean,
  ): Promise<void> {
    while (!isDone()) {
      await this.#regions.call(region, operation, { TableName: TABLE, ...input });
      await this.#timeline.pause(300);
    }
  }

  #tableIn(region: string) {
    return tableIn(this.#regions.world(region), TABLE);
  }
}
