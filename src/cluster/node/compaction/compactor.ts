import { InvariantError } from '../../../base/invariant/index.ts';
import { hostOf, type NodeName } from '../../../state/controller/index.ts';
import { DISK_RESERVE_BYTES } from '../../../storage/engine/index.ts';
import type { NodeOptions } from '../options.ts';
import type { ClusterStatus } from '../report/cluster-status.ts';
import { type CompactionProgress, isRunning } from '../report/compaction-progress.ts';
import { json } from '../rpc/codecs.ts';
import type { PeerService, Rpc } from '../rpc/rpc.ts';
import type { DiskUsage } from './disk-usage.ts';
import { type CompactionPlan, clusterRefusal, planOf } from './plan.ts';
import { type CompactedNode, type CompactedParts, CompactionRun } from './run.ts';

/** `start` may be repeated with its `id`. `cancel` without an `id` concerns any compaction of the node. */
export type CompactionRequest = { readonly node: NodeName } & (
  | { readonly kind: 'plan-compaction' }
  | { readonly kind: 'start-compaction'; readonly id: string }
  | { readonly kind: 'cancel-compaction'; readonly id?: string | undefined }
);

export interface CompactionAnswer {
  readonly outcome: 'done' | 'refused' | 'unavailable';
  /** It is empty if the outcome is `done`. */
  readonly reason: string;
  /** Only in the response to `plan-compaction`. */
  readonly plan?: CompactionPlan;
}

const COMPACT: PeerService<CompactionRequest, CompactionAnswer> = {
  number: 22,
  route: 'relayed',
  timeoutMs: 5_000,
  request: json(),
  response: json(),
};

const DONE: CompactionAnswer = { outcome: 'done', reason: '' };

/** Takes an operator's requests about compactions, passes them to the node concerned, and runs those of this node. */
export class Compactor {
  readonly #options: NodeOptions;
  readonly #owner: CompactedNode;
  readonly #parts: CompactedParts & { readonly rpc: Rpc };
  #run: CompactionRun | undefined;
  /** A start that comes after its own cancellation does nothing. */
  #cancelledId: string | undefined;
  #isStopped = false;

  constructor(
    options: NodeOptions,
    owner: CompactedNode,
    parts: CompactedParts & { readonly rpc: Rpc },
  ) {
    this.#options = options;
    this.#owner = owner;
    this.#parts = parts;
  }

  /** That of the last compaction in this process. */
  get progress(): CompactionProgress | undefined {
    return this.#run?.progress;
  }

  serve(): void {
    this.#parts.rpc.serve(COMPACT, (request) => this.#answer(request));
  }

  /** Any node takes the requests for all. */
  async request(request: CompactionRequest): Promise<CompactionAnswer> {
    const { node } = request;
    const { rpc, replicas } = this.#parts;
    if (!replicas.roster.nodes.some(({ name }) => name === node))
      return refused(`there is no node ${node}`);
    const answer = await rpc.ask(node, COMPACT, request);
    return answer ?? { outcome: 'unavailable', reason: `node ${node} does not answer` };
  }

  /** The node is stopping. Its engine deletes the copy when it closes. */
  stop(): void {
    this.#isStopped = true;
    this.#run?.cancel('the node stops');
  }

  async #answer(request: CompactionRequest): Promise<CompactionAnswer> {
    if (request.kind === 'cancel-compaction') {
      this.#cancelledId = request.id;
      if (request.id === undefined || request.id === this.progress?.id)
        this.#run?.cancel('an operator has cancelled it');
      return DONE;
    }
    const plan = await this.#plan().catch((error: unknown) => {
      // The caller is told of a disk that fails. If that lasts, the log notices it.
      if (error instanceof InvariantError) throw error;
      return error instanceof Error ? error.message : String(error);
    });
    if (typeof plan === 'string') return { outcome: 'unavailable', reason: plan };
    if (request.kind === 'plan-compaction') return { ...DONE, plan };
    if (request.id === this.progress?.id) return DONE;
    if (plan.refusal) return refused(plan.refusal);
    // These may have changed while the plan was made.
    if (request.id === this.#cancelledId) return refused('the compaction was cancelled');
    if (isRunning(this.progress)) return refused(`node ${request.node} is being compacted`);
    if (this.#isStopped) return refused(`node ${request.node} is stopping`);
    this.#start(request.id).catch(this.#options.fatal);
    return DONE;
  }

  async #plan(): Promise<CompactionPlan> {
    const { self } = this.#parts.rpc;
    const status = await this.#owner.status();
    const plan = planOf(self, await this.#room(status), this.#isDeleting);
    const refusal = clusterRefusal(self, status) ?? this.#options.engine.copyObstacle();
    return { ...plan, refusal: refusal ?? plan.refusal };
  }

  /** Measures the room. `status` has the files of the host's other processes, which change little while this one is compacted. */
  async #room({ nodes }: ClusterStatus): Promise<DiskUsage> {
    const { log, rpc } = this.#parts;
    const { engine, disk } = this.#options;
    const host = nodes.find(({ name }) => name === rpc.self)?.host ?? rpc.self;
    const siblings = nodes.filter((node) => node.name !== rpc.self && hostOf(node) === host);
    // The free space may be measured before a segment is gone, or after a new one has begun.
    const segmentsBefore = log.wholeSegments;
    const [freeBytes, copyRoom] = await Promise.all([
      disk.freeBytes(log.directory),
      engine.copyRoom(log.directory),
    ]);
    const { usage } = engine;
    return {
      freeBytes,
      engine: usage && copyRoom && { ...usage, ...copyRoom },
      siblings: siblings.map(({ vitals }) => vitals?.engine),
      segmentBytes: log.segmentBytes,
      segments: Math.max(segmentsBefore, log.wholeSegments),
      reserveBytes: this.#options.limits?.diskReserveBytes ?? DISK_RESERVE_BYTES,
    };
  }

  get #isDeleting(): boolean {
    const { states, replicas } = this.#parts;
    const { tables } = this.#owner.map();
    const living = new Set(tables.flatMap(({ id, status }) => (status === 'DELETING' ? [] : id)));
    const hasShards = [...replicas.allData()].some(({ machine }) =>
      [...machine.shards()].some(({ table }) => !living.has(table)),
    );
    return hasShards || states.hiddenRecords > 0 || states.hasOldStates;
  }

  async #rival(): Promise<NodeName | undefined> {
    const { self } = this.#parts.rpc;
    const { nodes } = await this.#owner.status();
    return nodes.find(({ name, compaction }) => name !== self && isRunning(compaction))?.name;
  }

  async #start(id: string): Promise<void> {
    const [options, node] = [this.#options, this.#owner];
    const { events } = options.monitor;
    const gauge = async () => {
      const status = await node.status();
      return () => this.#room(status);
    };
    const { self } = this.#parts.rpc;
    const rival = () => this.#rival();
    const run = new CompactionRun({ ...this.#parts, options, node, self, gauge, rival }, id);
    this.#run = run;
    events.record(
      'compaction-began',
      'this node is being compacted, and transfers its leadership meanwhile',
    );
    await run.run();
    const { phase, reason, bytesBefore, bytesAfter = bytesBefore } = run.progress;
    const fields = { phase, bytesBefore, bytesAfter };
    if (phase === 'failed')
      events.record('compaction-failed', 'the compaction has failed', { fields, detail: reason });
    else {
      const sizes = `the engine's file had ${bytesBefore} bytes, and has ${bytesAfter}`;
      events.record('compaction-ended', `the compaction is ${phase}: ${reason ?? sizes}`, {
        fields,
      });
    }
  }
}

function refused(reason: string): CompactionAnswer {
  return { outcome: 'refused', reason };
}
