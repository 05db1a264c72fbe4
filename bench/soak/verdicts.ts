import { row } from '../harness/tables.ts';

interface Verdict {
  readonly what: string;
  readonly measured: string;
  readonly target: string;
  readonly holds: boolean;
}

const WHAT_COLUMN = 58;

/** The targets of a run, and whether it has reached them. */
export class Verdicts {
  readonly #all: Verdict[] = [];

  /** `value` must not be above `most`. NaN stands for a value that could not be measured, and misses the target. */
  atMost(what: string, value: number, most: number, unit: string, digits = 0): void {
    const measured = Number.isNaN(value) ? 'none' : `${value.toFixed(digits)} ${unit}`;
    const target = `<= ${most.toFixed(digits)} ${unit}`;
    this.#all.push({ what, measured, target, holds: value <= most });
  }

  atLeast(what: string, value: number, least: number, unit: string): void {
    const [measured, target] = [`${value} ${unit}`, `>= ${least} ${unit}`];
    this.#all.push({ what, measured, target, holds: value >= least });
  }

  equal(what: string, value: number, right: number): void {
    this.#all.push({ what, measured: `${value} `, target: `= ${right} `, holds: value === right });
  }

  /** Prints the verdicts, and returns whether all hold. */
  print(): boolean {
    console.log();
    row(['verdict'], ['measured', 'target', ''], WHAT_COLUMN);
    for (const { what, measured, target, holds } of this.#all) {
      row([what], [measured, target, holds ? 'holds' : 'MISSED'], WHAT_COLUMN);
    }
    return this.#all.every(({ holds }) => holds);
  }
}
