import { row } from './tables.ts';

const WHAT_COLUMN = 62;

/** Checks of what must always hold, such as data, and targets for what depends on the machine, such as speed. */
export class Judges {
  readonly checks = new Verdicts('check', 'FAILED');
  readonly targets = new Verdicts('target', 'MISSED');
}

export class Verdicts {
  readonly #kind: string;
  readonly #otherwise: string;
  readonly #all: { what: string; measured: string; bound: string; holds: boolean }[] = [];

  constructor(kind: string, otherwise: string) {
    this.#kind = kind;
    this.#otherwise = otherwise;
  }

  /** NaN stands for a value that could not be measured, and never holds. */
  atMost(what: string, value: number, most: number, unit = '', digits = 0): void {
    this.#add(what, value <= most, value, `<= ${most.toFixed(digits)}`, unit, digits);
  }

  atLeast(what: string, value: number, least: number, unit = '', digits = 0): void {
    this.#add(what, value >= least, value, `>= ${least.toFixed(digits)}`, unit, digits);
  }

  equal(what: string, value: number, right: number): void {
    this.#add(what, value === right, value, `= ${right}`, '', 0);
  }

  /** Prints the verdicts, and returns the number of those that do not hold. */
  print(): number {
    if (this.#all.length === 0) return 0;
    console.log();
    row([this.#kind], ['measured', 'bound', ''], WHAT_COLUMN);
    for (const { what, measured, bound, holds } of this.#all)
      row([what], [measured, bound, holds ? 'holds' : this.#otherwise], WHAT_COLUMN);
    return this.#all.filter(({ holds }) => !holds).length;
  }

  #add(what: string, holds: boolean, value: number, bound: string, unit: string, digits: number) {
    const measured = Number.isNaN(value) ? 'none' : `${value.toFixed(digits)} ${unit}`;
    this.#all.push({ what, measured, bound: `${bound} ${unit}`, holds });
  }
}
