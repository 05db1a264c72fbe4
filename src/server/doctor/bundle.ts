import { grouped } from '../../base/collections/index.ts';
import type {
  ClusterEvents,
  ClusterHistory,
  ClusterProfiles,
  ClusterStatus,
} from '../../cluster/node/index.ts';
import { ABSENCES } from './absences.ts';
import { type CheckFinding, checkStatus, noMapFinding } from './check-status.ts';
import { CHECKS } from './finding.ts';
import { redactedEvents, redactedStatus } from './redaction.ts';
import { LISTED_MAX, shortened } from './summary.ts';

/** A response of the node that was asked, or why there is none, in words that quote nothing. */
export type Fetched<T> = { readonly value: T } | { readonly failure: string };

export interface BundleParts {
  readonly status: Fetched<ClusterStatus>;
  readonly events: Fetched<ClusterEvents>;
  readonly history: Fetched<ClusterHistory>;
  readonly profiles: Fetched<ClusterProfiles>;
}

export interface Bundle {
  /** What a bundle should have, and this one lacks. */
  readonly missing: readonly string[];
  /** What no bundle has. */
  readonly leftOut: readonly string[];
  readonly findings: readonly CheckFinding[] | undefined;
  readonly status: ClusterStatus | undefined;
  readonly events: ClusterEvents | undefined;
  readonly nodes: ClusterProfiles['nodes'] | undefined;
  readonly history: ClusterHistory | undefined;
}

const TITLES: Readonly<Record<keyof BundleParts, string>> = {
  status: 'the status',
  events: 'the events',
  history: 'the history',
  profiles: 'the versions, options and metrics',
};

const LEFT_OUT = [
  'secrets, and everything in a URL but its origin',
  'the keys and values of items, the segments of hot keys, and all but the first digits of hashes',
  'the texts of errors, which may quote keys: the logs and `flotilla status --json` have them',
  'the usage of callers, whose tags may be keys',
  'the comparison of indexes, whose findings name keys',
];

/** Puts together what a bug report needs, from whatever parts could be fetched (O6). */
export function bundleOf(parts: BundleParts): Bundle {
  const fetched = <T>(part: Fetched<T>) => ('value' in part ? part.value : undefined);
  const [raw, events] = [fetched(parts.status), fetched(parts.events)];
  const status = raw && redactedStatus(raw);
  return {
    missing: missingIn(parts),
    leftOut: LEFT_OUT,
    // The findings quote the status, so that they are made from the redacted one.
    findings:
      status &&
      (status.configNumber > 0
        ? checkStatus({ ...status, tables: [] }, CHECKS)
        : [noMapFinding(status)]),
    status,
    events: events && redactedEvents(events),
    nodes: fetched(parts.profiles)?.nodes.map((node) =>
      node.state === 'up'
        ? { ...node, metrics: node.metrics.filter((line) => !line.startsWith('flotilla_caller_')) }
        : node,
    ),
    history: fetched(parts.history),
  };
}

function missingIn(parts: BundleParts): string[] {
  const lacks = new Map<string, string[]>();
  const add = (reason: string, title: string) => lacks.getOrInsert(reason, []).push(title);
  for (const [name, title] of Object.entries(TITLES)) {
    const part = parts[name as keyof BundleParts];
    if ('failure' in part) add(part.failure, title);
    const absent = ('value' in part ? part.value.nodes : []).flatMap(({ name: node, state }) =>
      state === 'up' || state === 'draining' ? [] : [[state, node] as const],
    );
    if (absent.length <= LISTED_MAX)
      for (const [state, node] of absent) add(`${node} ${ABSENCES[state]}`, title);
    else
      for (const [state, nodes] of grouped(absent))
        add(`each of ${shortened(nodes.join(', '))} ${ABSENCES[state]}`, title);
  }
  const { status, events } = parts;
  if ('value' in status && status.value.next !== undefined)
    add('there are too many tables', `the shards of the tables after ${status.value.next}`);
  if ('value' in events && events.value.more > 0)
    add('there are too many events', `the oldest ${events.value.more} events`);
  return Array.from(lacks, ([reason, titles]) => `${titles.join('; ')}: ${reason}`);
}
