import type { Replication } from '../../public-types.ts';
import type { Owner, TestControls } from './controls.ts';
import { type DiscardedRecords, discardedText, type TestReport } from './portable.ts';
import { ControlError } from './rule.ts';
import { asObject, type Document } from './seen-request.ts';

/** The members that a command adds to the report. */
type ReportFields = Pick<TestReport, 'id' | 'discarded'>;
type Run = (
  controls: TestControls,
  command: Document,
) => Promise<ReportFields | undefined> | Promise<void>;

const COMMANDS: Readonly<Record<string, readonly [members: readonly string[], run: Run]>> = {
  'add-fault': [
    ['rule'],
    async (controls, { rule }) => ({ id: (await controls.addFault(rule)).id }),
  ],
  'remove-fault': [
    ['id'],
    async (controls, { id }) => {
      if (!(await controls.removeFault(id))) throw new ControlError(`there is no fault ${id}`);
    },
  ],
  'advance-time': [['by'], (controls, { by }) => controls.advanceTime(by)],
  'record-requests': [[], (controls) => controls.keepRequests()],
  'pause-replication': [
    ['region'],
    onReplication((all, { region }) => all.pause(region as string | undefined)),
  ],
  'resume-replication': [
    ['region'],
    onReplication((all, { region }) => all.resume(region as string | undefined)),
  ],
  'delay-replication': [['ms'], onReplication((all, { ms }) => all.setDelay(ms as number))],
  'await-replication': [[], onReplication((all) => all.caughtUp())],
  'await-triggers': [
    ['failIfDiscarded'],
    async ({ owner }, { failIfDiscarded = true }) => {
      if (typeof failIfDiscarded !== 'boolean')
        throw new ControlError('failIfDiscarded must be true or false');
      return { discarded: await awaitTriggers(owner, failIfDiscarded) };
    },
  ],
  reset: [
    [],
    async ({ owner }) => {
      if (!owner.reset) throw new ControlError('reset needs flotilla dev --memory');
      await owner.reset();
    },
  ],
  clear: [
    [],
    (controls) => {
      controls.replication?.reset();
      return controls.clear();
    },
  ],
};

/** Resolves with the records that the triggers have given up. Rejects with `ControlError` if they are behind. */
export async function awaitTriggers(
  owner: Owner,
  failIfDiscarded: boolean,
): Promise<readonly DiscardedRecords[]> {
  if (!owner.awaitTriggers) throw new ControlError('await-triggers needs flotilla dev --template');
  const reason = await owner.awaitTriggers();
  if (reason !== undefined) throw new ControlError(reason);
  const discarded = owner.takeDiscarded?.() ?? [];
  if (failIfDiscarded && discarded.length > 0)
    throw new ControlError(discarded.map(discardedText).join('; '));
  return discarded;
}

/** `Replication` checks its arguments itself, and its errors are meant for users. */
function onReplication(run: (replication: Replication, command: Document) => unknown): Run {
  return async ({ replication }, command) => {
    if (!replication)
      throw new ControlError('this cluster has no other regions: start it with --regions');
    try {
      await run(replication, command);
    } catch (error) {
      throw new ControlError((error as Error).message);
    }
  };
}

/**
 * Runs a command, if there is one, and reports the state with at most `requestsMax` requests. Resolves with the reason instead if the
 * command is refused.
 */
export async function runTestCommand(
  controls: TestControls,
  command: unknown,
  requestsMax = Number.POSITIVE_INFINITY,
): Promise<TestReport | string> {
  let added: ReportFields | undefined;
  if (command !== undefined) {
    const { kind, ...members } = asObject(command);
    const [, [names, run] = []] = Object.entries(COMMANDS).find(([name]) => name === kind) ?? [];
    if (!names || !run) return `kind must be one of ${Object.keys(COMMANDS).join(', ')}`;
    const unknown = Object.keys(members).find((name) => !names.includes(name));
    if (unknown !== undefined)
      return `${kind} has no member ${unknown}, only ${['kind', ...names].join(' and ')}`;
    try {
      added = (await run(controls, members)) as ReportFields | undefined;
    } catch (error) {
      if (error instanceof ControlError) return error.message;
      throw error;
    }
  }
  const { rules, aheadMs, kept } = controls;
  const skipped = Math.max(0, (kept?.requests.length ?? 0) - requestsMax);
  return {
    ...added,
    faults: rules.map((one) => ({ id: one.id, rule: one.rule, hits: one.hits })),
    aheadMs,
    requests: kept?.requests.slice(skipped) ?? null,
    droppedRequests: (kept?.dropped ?? 0) + skipped,
  };
}
