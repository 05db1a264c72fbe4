import { derived } from '../../base/collections/index.ts';
import type { TriggerReport, TriggerVitals } from '../../base/monitor/index.ts';
import { checkpointTablesIn } from '../../cluster/backups/index.ts';
import type { Node } from '../../cluster/node/index.ts';
import { performance } from '../../platform/timers/index.ts';
import { clientOn, errorSummary, type Send } from '../../tools/client/index.ts';

/** The pause after a measurement is this long, or as long as the measurement if that is more. */
const PAUSE_MS = 10_000;
/** This bounds the status and the series of the metrics. The triggers with the largest lags are kept. */
const REPORTS_MAX = 1_000;
const RETRIES = { pauseMsFirst: 100, pauseMsMax: 1_000, waitMsMax: 10_000 };

/**
 * Measures all triggers while this node leads the controller, until the returned function is called. Triggers are clients, and one that
 * does not run reports nothing. So the node reads their checkpoints, in each table that has the key of a checkpoint table.
 */
export function watchTriggers(node: Node, sendHere: Send): () => void {
  const stopped = new AbortController();
  const send: Send = async (target, text) => {
    stopped.signal.throwIfAborted();
    return sendHere(target, text);
  };
  const tables = () => checkpointTablesOf(node.map.tables);
  let vitals: TriggerVitals = {};
  let dueAt = 0;
  const measure = async () => {
    const { triggerStatuses } = await import('../../tools/triggers/index.ts');
    const client = clientOn({ send }, { ...RETRIES, stopping: stopped.signal });
    const reports: TriggerReport[] = [];
    const now = () => node.clusterClock.now();
    for (const table of tables())
      for (const { report } of await triggerStatuses(client, table, { now })) reports.push(report);
    return reports.sort((a, b) => (b.lagSeconds ?? 0) - (a.lagSeconds ?? 0)).slice(0, REPORTS_MAX);
  };
  let isMeasuring = false;
  const renew = async () => {
    const began = performance.now();
    isMeasuring = true;
    vitals = await measure().then(
      (reports) => ({ reports }),
      (error: unknown) => ({ ...vitals, error: errorSummary(error) }),
    );
    isMeasuring = false;
    dueAt = performance.now() + Math.max(PAUSE_MS, performance.now() - began);
  };
  node.onChange(() => {
    if (isMeasuring || stopped.signal.aborted) return;
    if (!node.leadsController || tables().length === 0) [vitals, dueAt] = [{}, 0];
    else if (performance.now() >= dueAt) void renew();
  });
  node.monitor.triggers = () => {
    if (tables().length === 0) return undefined;
    return node.leadsController ? vitals : {};
  };
  return () => stopped.abort();
}

const checkpointTablesOf = derived(checkpointTablesIn);
