import { type ApiClient, forEach, reasonOf } from '../tools/client/index.ts';
import {
  carryOut,
  checkDefinition,
  declareTables,
  Ignored,
  type Plan,
  planOf,
  type Step,
  StepFailure,
} from '../tools/tables/index.ts';
import { backfillLines } from './backup-status.ts';
import { fetchRegion, fetchStatus } from './endpoint.ts';
import { print, printJson, styled } from './print.ts';
import { counted, timeText } from './progress.ts';
import { type ClusterFlags, INTERRUPTED, Session } from './transfer/session.ts';

const TABLES_IN_FLIGHT = 8;
const STATUS_MS = 2_000;
const EXTRAS = ['policy', 'encryption', 'replicas'] as const;

/** The kinds of ignored settings without which a table would not be what was declared. */
const NEEDED: Readonly<Record<string, RegExp>> = {
  policy: /^ResourcePolicy|^ReplicaStreamSpecification/,
  tags: /^Tags/,
  encryption: /^SSESpecification$/,
  unreadable: /^(unreadable resource|macro)$/,
};

interface ApplyFlags extends ClusterFlags {
  readonly parameters?: Readonly<Record<string, string>>;
  readonly dryRun?: boolean;
  readonly allowDelete?: readonly string[];
  readonly without?: readonly string[];
}

/** `flotilla apply`. Nothing is changed unless the plans of all tables can be carried out. */
export function apply(template: string, flags: ApplyFlags): Promise<void> {
  const work = async (api: ApiClient, session: Session) => {
    const tables = await declared(template, flags, session);
    session.showProgress(() => 'waiting for tables that are being created, restored or deleted');
    const plans = await forEach(tables, TABLES_IN_FLIGHT, (table) => planOf(api, table, flags));
    session.endProgress();
    if (flags.json) printJson(jsonOf(plans), 2);
    else print(...plans.flatMap(linesOf));
    refuseUnless(plans, flags, session);
    const pending = plans.filter(({ steps }) => steps.length > 0);
    if (pending.length === 0) return session.notice('there is nothing to do');
    if (flags.dryRun) return session.notice('this is a dry run, so nothing was changed');
    await forEach(pending, TABLES_IN_FLIGHT, (plan) => checkDefinition(api, plan));
    for (const plan of pending) await carryOutShown(api, plan, flags, session);
    session.notice(
      `changed ${counted(pending.length, 'table')}; all are now as ${template} declares them`,
    );
  };
  return Session.onCluster(flags, work, explain);
}

async function declared(template: string, flags: ApplyFlags, session: Session) {
  const { parameters, without = [] } = flags;
  const region = await fetchRegion(flags.endpoint);
  const extras = EXTRAS.filter((extra) => !without.includes(extra));
  const ignored = new Ignored();
  const declaration = { template, parameters, region, regions: [region], extras };
  const tables = await declareTables(declaration, session.notice, ignored);
  for (const [name, kinds] of Object.entries(NEEDED)) {
    const missing = without.includes(name) ? [] : ignored.list(kinds);
    if (missing.length > 0)
      throw new Error(
        `${template} has parts that cannot be applied: ${missing.join('; ')}. Correct them, or add --without ${name}`,
      );
  }
  return tables;
}

function refuseUnless(
  plans: readonly Plan[],
  { allowDelete = [] }: ApplyFlags,
  session: Session,
): void {
  const losses = plans.flatMap(({ steps }) => steps.map(({ loss }) => loss?.name));
  const needless = allowDelete.filter((name) => !losses.includes(name));
  if (needless.length > 0)
    session.notice(`this plan does not need --allow-delete ${needless.join(',')}`);
  const stuck = plans.find(({ obstacle }) => obstacle !== undefined);
  if (stuck) throw new Error(`nothing was changed: ${stuck.table.name}: ${stuck.obstacle}`);
  const unallowed = plans.flatMap((plan) => plan.unallowed);
  if (unallowed.length > 0)
    throw new Error(
      `nothing was changed, since the steps with ! delete something. To take them, add --allow-delete ${unallowed.join(',')}`,
    );
}

async function carryOutShown(
  api: ApiClient,
  plan: Plan,
  flags: ApplyFlags,
  session: Session,
): Promise<void> {
  const { name } = plan.table;
  let [text, began, askedAt] = ['', 0, 0];
  let backfill: string | undefined;
  // Only the status knows how far an index is, and the key may have no right to that.
  const askStatus = async () => {
    askedAt = Number.POSITIVE_INFINITY;
    const { backfills } = await fetchStatus(flags.endpoint, { limit: 0 });
    [backfill] = backfillLines(backfills?.filter(({ table }) => table === name));
    askedAt = performance.now();
  };
  const begin = (step: Step) => {
    [text, began, backfill] = [`${name}: ${step.text}`, performance.now(), undefined];
    session.endProgress();
    session.notice(text);
    session.showProgress(() => {
      if (performance.now() - askedAt > STATUS_MS) askStatus().catch(() => {});
      return (
        backfill ?? `${text}: ${timeText(Math.round((performance.now() - began) / 1000))} so far`
      );
    });
  };
  await carryOut(api, plan.table, flags, begin);
  session.endProgress();
}

function linesOf({ table, steps }: Plan): string[] {
  if (steps.length === 0) return [styled('dim', `${table.name}: no change`)];
  const lines = steps.map(({ text, loss }) =>
    loss ? styled('red', `  ! ${text}: ${loss.what}`) : `    ${text}`,
  );
  return [`${table.name}:`, ...lines];
}

function jsonOf(plans: readonly Plan[]): object {
  return {
    tables: plans.map(({ table, steps }) => ({
      name: table.name,
      steps: steps.map(({ text, call, loss }) => ({
        text,
        operation: call?.[0],
        deletes: loss?.name,
      })),
    })),
  };
}

function explain(error: unknown): string {
  if (error === INTERRUPTED)
    return 'interrupted: the cluster finishes the step that it has begun, and the same command takes the others';
  const setting = error instanceof StepFailure ? error.step.setting : undefined;
  const reason = reasonOf(error).replace(/\.$/, '');
  return setting ? `${reason}. Correct that, or add --without ${setting}` : reason;
}
