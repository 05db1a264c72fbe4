import { randomUUID } from 'node:crypto';
import { sizeText } from '../../base/bytes/index.ts';
import {
  type ClusterStatus,
  type CompactionAnswer,
  type CompactionPlan,
  type CompactionProgress,
  type CompactionRequest,
  isRunning,
} from '../../cluster/node/index.ts';
import { hostOf, type NodeName, nodesNamed } from '../../state/controller/index.ts';
import { forEach, pause } from '../../tools/client/index.ts';
import type { AdminClient } from '../client/admin-client.ts';
import type { ConnectionFlags } from '../client/connection-flags.ts';
import { fail } from '../output/fail.ts';
import { print, printError, printJson, printPage } from '../output/print.ts';
import { table } from '../output/table.ts';

const PATH = '/_flotilla/compactions';
const POLL_MS = 250;
/** The number of nodes that are asked for their plans, or told to cancel, at a time. */
const NODES_IN_FLIGHT = 32;
/** The progress within a phase is printed at this interval. */
const PRINT_MS = 2_000;
/** A node that misses the status for this long is given up. A busy one may miss a single one. */
const ABSENT_MS_MAX = 15_000;
/** Before the next node begins, the cluster gets this long to be as it was when the plans were made. */
const SETTLE_MS_MAX = ABSENT_MS_MAX;
const INTERRUPTED = 130;

const PHASES: Readonly<Partial<Record<CompactionProgress['phase'], string>>> = {
  'handing-over': 'handing its groups over',
  deleting: 'waiting for deletions',
  'erasing-log': 'erasing the log',
  replacing: 'replacing the file',
};

interface Options extends ConnectionFlags {
  readonly dryRun?: true;
  readonly cancel?: true;
}

interface Result {
  readonly node: NodeName;
  readonly bytesBefore: number;
  readonly bytesAfter: number;
}

interface Placement {
  readonly groups: readonly Pick<ClusterStatus['groups'][number], 'id' | 'lag'>[];
}

/** `flotilla nodes compact`. With `--json`, the progress goes to standard error. */
export async function compactNodes(names: readonly string[], options: Options): Promise<void> {
  const { admin, json } = options;
  const status = await admin.status({ limit: 0 });
  const nodes = chosen(status, names);
  if (options.cancel) return cancelAll(status, nodes, options);
  const plans = await forEach(nodes, NODES_IN_FLIGHT, async (node) => ({
    node,
    ...(await planOf(admin, node)),
  }));
  if (options.dryRun) {
    if (json) printJson(plans);
    else printPage(render(plans));
  }
  const refusal = plans.find((plan) => plan.refusal)?.refusal;
  if (refusal) fail(`refused: ${refusal}`);
  if (options.dryRun) return;
  const compaction = new Compaction(admin, json ? printError : print);
  const results = new Map<NodeName, Result>();
  const covered = new Map<NodeName, readonly number[]>();
  for (let now = status; ; now = await admin.status({ limit: 0 })) {
    const node = nextNode(chosen(now, names), now, covered);
    if (node === undefined) break;
    covered.set(node, groupsOn(node, now));
    const result = await compaction.of(node);
    results.set(node, { ...result, bytesBefore: (results.get(node) ?? result).bytesBefore });
  }
  compaction.close();
  if (json) printJson([...results.values()]);
}

/**
 * `covered` has the groups that each node had before its compaction. A node that has got another replica since then is compacted again,
 * since that may have come with parts of deleted items.
 */
export function nextNode(
  nodes: readonly NodeName[],
  status: Placement,
  covered: ReadonlyMap<NodeName, readonly number[]>,
): NodeName | undefined {
  return (
    nodes.find((node) => !covered.has(node)) ??
    nodes.find((node) => groupsOn(node, status).some((id) => !covered.get(node)?.includes(id)))
  );
}

function groupsOn(node: NodeName, { groups }: Placement): number[] {
  return groups.filter(({ lag }) => node in lag).map(({ id }) => id);
}

/** The nodes of one host follow each other. They share a disk, so that each leaves more room for the next. */
function chosen({ nodes, waiting }: ClusterStatus, names: readonly string[]): NodeName[] {
  if (nodes.length === 0) fail(`the node has no cluster yet: it ${waiting?.message ?? 'waits'}`);
  const named = names.flatMap((name) => {
    const found = nodesNamed(nodes, name);
    return found.length > 0 ? found : fail(`there is no node ${name}`);
  });
  const wanted = [...new Set(names.length > 0 ? named : nodes)];
  const hosts = Map.groupBy(wanted, (node) => hostOf(node));
  return [...hosts.values()].flat().map(({ name }) => name);
}

function ask(admin: AdminClient, request: CompactionRequest): Promise<CompactionAnswer> {
  return admin.answerTo<CompactionAnswer>(PATH, request);
}

async function planOf(admin: AdminClient, node: NodeName): Promise<CompactionPlan> {
  const { plan } = await ask(admin, { kind: 'plan-compaction', node });
  return plan ?? fail(`${admin.endpoint} answers without a plan`);
}

function render(plans: readonly (CompactionPlan & { readonly node: NodeName })[]): string {
  const rows = plans.map(({ node, usedBytes, reusableBytes, neededBytes, freeBytes }) => [
    node,
    ...[usedBytes + reusableBytes, reusableBytes, neededBytes].map(sizeText),
    freeBytes === null ? '' : sizeText(freeBytes),
  ]);
  const notes = plans
    .filter(({ isDeleting }) => isDeleting)
    .map(({ node }) => `${node} is still deleting records: it will gain more, and need less`);
  return [table(['node', 'file', 'gain', 'needs', 'free'], rows), ...notes].join('\n');
}

async function cancelAll(
  status: ClusterStatus,
  nodes: readonly NodeName[],
  { admin, json }: Options,
): Promise<void> {
  const running = status.nodes
    .filter(({ name, compaction }) => nodes.includes(name) && isRunning(compaction))
    .map(({ name }) => name);
  await forEach(running, NODES_IN_FLIGHT, async (node) => {
    await ask(admin, { kind: 'cancel-compaction', node });
  });
  if (json) printJson(running.map((node) => ({ node })));
  else if (running.length === 0) print('no compaction is running');
  else print(`the compaction of ${running.join(', ')} ends after its present step`);
}

/** Runs the compactions of one command. The first signal cancels the one in progress, and a second one exits at once. */
class Compaction {
  readonly #admin: AdminClient;
  readonly #print: (line: string) => void;
  /** That of the present compaction. */
  #id = '';
  #isInterrupted = false;
  #printed = { line: '', phase: '', at: 0 };

  constructor(admin: AdminClient, print: (line: string) => void) {
    this.#admin = admin;
    this.#print = print;
    process.on('SIGINT', this.#interrupt).on('SIGTERM', this.#interrupt);
  }

  readonly #interrupt = () => {
    this.#isInterrupted = true;
    this.close();
  };

  close(): void {
    process.off('SIGINT', this.#interrupt).off('SIGTERM', this.#interrupt);
  }

  async of(node: NodeName): Promise<Result> {
    this.#id = randomUUID();
    await this.#untilAllowed(node);
    this.#exitIfInterrupted();
    await ask(this.#admin, { kind: 'start-compaction', node, id: this.#id });
    const { phase, reason, bytesBefore, bytesAfter = 0 } = await this.#follow(node);
    if (phase !== 'done') {
      this.#exitIfInterrupted();
      fail(`the compaction of ${node} has not been completed, and its data is intact: ${reason}`);
    }
    this.#print(`${node}: compacted from ${sizeText(bytesBefore)} to ${sizeText(bytesAfter)}`);
    return { node, bytesBefore, bytesAfter };
  }

  /** The groups of the node before may be between two leaders. */
  async #untilAllowed(node: NodeName): Promise<void> {
    const until = performance.now() + SETTLE_MS_MAX;
    while (!this.#isInterrupted && performance.now() < until) {
      if (!(await planOf(this.#admin, node)).refusal) return;
      await pause(POLL_MS);
    }
  }

  async #follow(node: NodeName): Promise<CompactionProgress> {
    for (let seenAt = performance.now(), isCancelled = false; ; await pause(POLL_MS)) {
      if (this.#isInterrupted && !isCancelled) {
        await ask(this.#admin, { kind: 'cancel-compaction', node, id: this.#id });
        isCancelled = true;
      }
      const { nodes } = await this.#admin.status({ limit: 0 });
      const { state = 'down', compaction } = nodes.find(({ name }) => name === node) ?? {};
      if (state === 'down') {
        if (performance.now() - seenAt < ABSENT_MS_MAX) continue;
        fail(`node ${node} does not answer: repeat the command when it is back`);
      }
      seenAt = performance.now();
      if (!compaction)
        return fail(`node ${node} has restarted during its compaction: repeat the command`);
      if (compaction.id !== this.#id)
        return fail(`another command has begun to compact ${node}: repeat this one afterwards`);
      if (!isRunning(compaction)) return compaction;
      this.#show(node, compaction);
    }
  }

  #show(node: NodeName, { phase, share, reason }: CompactionProgress): void {
    const detail = share === undefined ? reason : `${Math.floor(100 * share)} %`;
    const line = `${node}: ${PHASES[phase] ?? phase}${detail ? `, ${detail}` : ''}`;
    const [last, at] = [this.#printed, performance.now()];
    if (line === last.line || (phase === last.phase && at - last.at < PRINT_MS)) return;
    this.#printed = { line, phase, at };
    this.#print(line);
  }

  #exitIfInterrupted(): void {
    if (!this.#isInterrupted) return;
    printError('interrupted: all nodes have their data, and none is being compacted');
    process.exit(INTERRUPTED);
  }
}
