import { BackgroundBudget } from '../../../src/base/budgets/index.ts';
import { EventLog, Monitor } from '../../../src/base/monitor/index.ts';
import type { Clock } from '../../../src/base/ports/index.ts';
import { WorkerPool } from '../../../src/base/workers/index.ts';
import { ROUTINES } from '../../../src/cluster/jobs/index.ts';
import { JobRunner, type RunnerOptions } from '../../../src/cluster/jobs/job-runner.ts';
import { SIM_TOOLS } from '../../../src/sim/store/sim-store.ts';

/** A runner for the job under test. By default, every failure is thrown. */
export function runnerOn(clock: Clock, options: Partial<RunnerOptions> = {}) {
  const fail = (error: unknown) => {
    throw error;
  };
  const report = new Monitor(clock).job('test');
  const runner = new JobRunner(report, {
    clock,
    background: new BackgroundBudget(clock),
    workers: new WorkerPool({
      clock,
      workers: undefined,
      workersMax: 1,
      priority: 'lowest',
      table: ROUTINES,
      tools: SIM_TOOLS,
      minimumRate: () => 1,
    }),
    isStopped: () => false,
    events: new EventLog(clock, fail),
    fatal: fail,
    ...options,
  });
  return { runner, report };
}
