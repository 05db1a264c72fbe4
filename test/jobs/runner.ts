import { BackgroundBudget } from '../../src/budgets/index.ts';
import { JobRunner, type RunnerOptions } from '../../src/jobs/job-runner.ts';
import { Monitor } from '../../src/monitor/index.ts';
import type { Clock } from '../../src/ports/index.ts';

/** A runner for the job under test. By default, every failure is thrown. */
export function runnerOn(clock: Clock, options: Partial<RunnerOptions> = {}) {
  const fail = (error: unknown) => {
    throw error;
  };
  const report = new Monitor(clock).job('test');
  const runner = new JobRunner(report, {
    clock,
    background: new BackgroundBudget(clock),
    isStopped: () => false,
    notice: fail,
    fatal: fail,
    ...options,
  });
  return { runner, report };
}
