import { invariant } from '../../base/invariant/index.ts';
import { partsCopied } from './backups/backups.ts';
import type { CopiedParts } from './backups/copied-parts.ts';
import { rangeLoaded, withRestores } from './backups/restores.ts';
import { placeDirectory } from './backups/store-claims.ts';
import type { Change, ControllerState } from './change.ts';
import type { Command, ControllerCommand, ControllerOutcome, Reports } from './command.ts';
import { shardsMoved } from './placement/assignment.ts';
import { membersSettled } from './placement/members.ts';
import { addNode } from './placement/nodes.ts';
import { stateAfter } from './placement/steps.ts';
import { shardsGone, shardsServing } from './tables/catalogue.ts';
import { indexFilled } from './tables/indexes.ts';
import { shardsReshaped } from './tables/resharding.ts';
import { segmentsSettled } from './tables/streams.ts';
import { lookupOf } from './tables/table-lookup.ts';
import type { ClusterMap, ShardId, Table, TableId } from './types.ts';

// Every shard, group or node sends certain commands, so that thousands may arrive at once. These are **reports**. The controller's leader
// gathers those of one kind into a batch, which costs about as much as one of them, and makes one map (C17).

interface ReportKind<Of extends ControllerCommand['kind']> {
  /** The reports of a batch that have the same subject are decided together. Without this, each is decided alone. */
  readonly subjectOf?: (report: Command<Of>, map: ClusterMap) => number | string | undefined;
  /** Its outcome is that of all reports, unless it is a `batch`. */
  readonly decide: (state: ControllerState, reports: Reports<Of>, parts: CopiedParts) => Change;
}

function tableOf({ shard }: { readonly shard: ShardId }, { tables }: ClusterMap) {
  return lookupOf(tables).withShard(shard)?.id;
}

type Kind =
  | 'shard-serving'
  | 'shard-gone'
  | 'shard-moved'
  | 'shard-reshaped'
  | 'part-copied'
  | 'range-loaded'
  | 'index-filled'
  | 'segments-settled'
  | 'members-settled'
  | 'add-node'
  | 'place-directory';

const REPORTS: { readonly [Of in Kind]: ReportKind<Of> } = {
  'shard-serving': {
    subjectOf: tableOf,
    decide: (state, reports) => withRestores(state, shardsServing(state, reports)),
  },
  'shard-gone': { subjectOf: tableOf, decide: shardsGone },
  'shard-moved': { subjectOf: tableOf, decide: shardsMoved },
  'shard-reshaped': { subjectOf: tableOf, decide: shardsReshaped },
  'part-copied': { subjectOf: ({ table, copy }) => `${table} ${copy}`, decide: partsCopied },
  'range-loaded': { subjectOf: ({ table }) => table, decide: rangeLoaded },
  'index-filled': {
    subjectOf: ({ index }) => index,
    decide: (state, reports) => withRestores(state, indexFilled(state, reports)),
  },
  'segments-settled': {
    subjectOf: ({ stream, isOn }) => `${stream} ${isOn}`,
    decide: segmentsSettled,
  },
  'members-settled': { subjectOf: () => 0, decide: membersSettled },
  'add-node': { decide: (state, [report]) => addNode(state, report) },
  'place-directory': { decide: (state, [report]) => placeDirectory(state, report) },
};

/** Whether the command may be part of a batch. One that a client's call has caused may not, since it may leave a receipt. */
export function isReport(command: ControllerCommand): boolean {
  return Object.hasOwn(REPORTS, command.kind) && !command.call;
}

/** Each row is given reports of its own kind only, which the type of a lookup cannot express. */
function rowOf(kind: Kind): ReportKind<Kind> {
  return REPORTS[kind] as unknown as ReportKind<Kind>;
}

export function decideReport(
  state: ControllerState,
  report: Command<Kind>,
  parts: CopiedParts,
): Change {
  const change = rowOf(report.kind).decide(state, [report], parts);
  return { ...change, outcome: outcomeAt(change.outcome, 0) };
}

export function decideBatch(
  state: ControllerState,
  { commands }: Command<'batch'>,
  parts: CopiedParts,
): Change {
  const reports = commands as readonly Command<Kind>[];
  const [first] = reports;
  invariant(
    first !== undefined && reports.every((one) => isReport(one) && one.kind === first.kind),
    'a batch must have reports of one kind',
  );
  const { subjectOf, decide } = rowOf(first.kind);
  const bySubject = new Map<unknown, number[]>();
  for (const [at, report] of reports.entries()) {
    const subject = subjectOf ? subjectOf(report, state.map) : at;
    bySubject.getOrInsert(subject, []).push(at);
  }
  const outcomes = new Array<ControllerOutcome>(reports.length);
  const tables = new Map<TableId, Table | undefined>();
  const copied: NonNullable<Change['parts']>[number][] = [];
  let [now, hasHead] = [state, false];
  for (const places of bySubject.values()) {
    const own = places.map((at) => reports[at]) as unknown as Reports<Kind>;
    const change = decide(now, own, parts);
    for (const [i, at] of places.entries()) outcomes[at] = outcomeAt(change.outcome, i);
    for (const { id, next } of change.tables ?? []) tables.set(id, next);
    copied.push(...(change.parts ?? []));
    hasHead ||= change.head !== undefined;
    now = stateAfter(now, change);
  }
  return {
    outcome: { kind: 'batch', outcomes },
    ...(hasHead && { head: now }),
    tables: Array.from(tables, ([id, next]) => ({ id, next })),
    parts: copied,
  };
}

/** The outcome of one report among those that were decided together. */
export function outcomeAt(outcome: ControllerOutcome, at: number): ControllerOutcome {
  return outcome.kind === 'batch' ? (outcome.outcomes[at] as ControllerOutcome) : outcome;
}
