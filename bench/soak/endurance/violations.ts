export const ORACLES = {
  writes: 'writes that were lost, repeated or altered',
  balances: 'branches whose balances do not add up',
  indexes: 'differences between indexes and tables',
  regions: 'differences between the regions',
  expiry: 'sessions that expired early or never',
  trigger: 'changes that the trigger missed or got out of order',
  restores: 'restored accounts that differ from their time',
  files: 'failed checks of backups and audit logs',
  faults: 'faults that the doctor did not name',
  health: 'failed checks of the doctor at the end',
  backlogs: 'backlogs that did not drain',
  events: 'events that failed',
} as const;
export type Oracle = keyof typeof ORACLES;

const EXAMPLES_MAX = 10;

/** Counts what each oracle finds, and reports its first examples. */
export class Violations {
  readonly counts: Partial<Record<Oracle, number>> = {};
  readonly #report: (line: string) => void;

  constructor(report: (line: string) => void) {
    this.#report = report;
  }

  add(oracle: Oracle, what: string): void {
    const count = (this.counts[oracle] ?? 0) + 1;
    this.counts[oracle] = count;
    if (count <= EXAMPLES_MAX) this.#report(`VIOLATION (${oracle}): ${what}`);
  }

  /** Counts a rejection as a violation, so that the other checks still run. */
  async attempt(oracle: Oracle, work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
    } catch (error) {
      this.add(oracle, String(error));
    }
  }
}
