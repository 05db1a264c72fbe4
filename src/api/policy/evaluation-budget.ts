/** A step takes about as long as comparing one character. */
const STEPS_MAX = 10_000_000;

export class BudgetSpentError extends Error {}

/**
 * The work that policies may cause for one request (J2). It grows with the product of the sizes of policy and request, and the holder of any
 * key chooses both, by making a session.
 */
export class EvaluationBudget {
  #left = STEPS_MAX;

  /** Throws `BudgetSpentError` if the steps are used up. */
  spend(steps: number): void {
    this.#left -= steps;
    if (this.#left < 0) throw new BudgetSpentError();
  }
}
