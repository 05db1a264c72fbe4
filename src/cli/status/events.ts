import { setTimeout } from 'node:timers/promises';
import { EVENTS_LIMIT_MAX, eventText } from '../../base/monitor/index.ts';
import type { ClusterEvent, ClusterEvents } from '../../cluster/node/index.ts';
import { ABSENCES } from '../../server/doctor/index.ts';
import { tryParseJson } from '../../tools/client/portable.ts';
import type { AdminFlags } from '../client/connection-flags.ts';
import { fail, notice } from '../output/fail.ts';
import { print, printJson, styled } from '../output/print.ts';
import { EventFollower } from './event-follower.ts';

export interface EventsOptions extends AdminFlags {
  readonly follow?: boolean;
  /** Milliseconds. */
  readonly since?: number;
  readonly node?: readonly string[];
  readonly event?: readonly string[];
  readonly warnings?: boolean;
  readonly limit: number;
}

const FOLLOW_MS = 1_000;
const LEVEL_WIDTH = 'warning'.length;

/** `flotilla events`: prints the recent events of all nodes, and names on stderr the nodes whose events are missing. Its exit code is then 1. */
export async function events(options: EventsOptions): Promise<void> {
  const { admin, since, limit, json, follow } = options;
  const askedAt = performance.now();
  const { status, text } = await admin.ask(pathOf(options, since, limit));
  if (status === 404) fail(`${admin.endpoint} has no events: it does not serve administration`);
  const first =
    eventsIn(status, text) ?? fail(`${admin.endpoint} answers ${status}: ${text.trim()}`);
  const isDocument = json && !follow;
  if (first.more > 0 && !isDocument)
    notice(`${first.more} older events are not shown: raise --limit`);
  const follower = new EventFollower(since === undefined ? undefined : askedAt - since);
  if (isDocument) printJson(first);
  else printEvents(follower.take(first, askedAt), first, options);
  const missing = missingIn(first);
  for (const line of missing) notice(line);
  if (follow) await keepFollowing(follower, missing, options);
  if (missing.length > 0) process.exitCode = 1;
}

/** A failure is reported once, and ends nothing, since the node may only be restarting. */
async function keepFollowing(
  follower: EventFollower,
  noted: readonly string[],
  options: EventsOptions,
): Promise<never> {
  const { admin } = options;
  for (let before = noted; ; ) {
    await setTimeout(FOLLOW_MS);
    const askedAt = performance.now();
    const ms = askedAt - follower.wantedFrom;
    const path = pathOf(options, Number.isFinite(ms) ? ms : undefined, EVENTS_LIMIT_MAX);
    const answer = await admin.send(path).catch(() => undefined);
    if (answer?.status === 400 || answer?.status === 403)
      fail(`${admin.endpoint} answers ${answer.status}: ${answer.text.trim()}`);
    const found = answer && eventsIn(answer.status, answer.text);
    if (found) printEvents(follower.take(found, askedAt), found, options);
    const missing = found ? missingIn(found) : [`${admin.endpoint} gives no events; trying again`];
    for (const line of missing) if (!before.includes(line)) notice(line);
    before = missing;
  }
}

function pathOf(
  { node, event, warnings }: EventsOptions,
  ms: number | undefined,
  limit: number,
): string {
  const query = new URLSearchParams({
    limit: `${limit}`,
    ...(ms !== undefined && { seconds: `${Math.ceil(ms / 1000)}` }),
    ...(node && { node: node.join() }),
    ...(event && { event: event.join() }),
    ...(warnings && { level: 'warning' }),
  });
  return `/_flotilla/events?${query}`;
}

function eventsIn(status: number, text: string): ClusterEvents | undefined {
  const answer: Partial<ClusterEvents> = Object(tryParseJson(text));
  return status === 200 && answer.events && answer.nodes ? (answer as ClusterEvents) : undefined;
}

function missingIn({ nodes }: ClusterEvents): string[] {
  return nodes.flatMap(({ name, state }) =>
    state === 'up' ? [] : `the events of ${name} are missing: it ${ABSENCES[state]}`,
  );
}

function printEvents(
  shown: readonly ClusterEvent[],
  { nodes }: ClusterEvents,
  { json }: EventsOptions,
): void {
  const width = Math.max(...nodes.map(({ name }) => name.length));
  for (const event of shown) {
    if (json) printJson(event);
    else print(render(event, width));
  }
}

function render(event: ClusterEvent, nodeWidth: number): string {
  const { time, node, level } = event;
  const mark = styled(level === 'warning' ? 'yellow' : 'dim', level.padEnd(LEVEL_WIDTH));
  return `${styled('dim', new Date(time).toISOString())}  ${node.padEnd(nodeWidth)}  ${mark}  ${eventText(event)}`;
}
