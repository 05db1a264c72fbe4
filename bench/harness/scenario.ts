import type { Need } from './needs.ts';
import type { Defaults, Options } from './options.ts';
import type { Run } from './run.ts';

/** A benchmark or a soak run. The help, the tables of README.md and the runs of `.ci/nightly` are made from these declarations. */
export interface Scenario<Given extends Defaults = Defaults> {
  /** What it does and judges, in Markdown. Links are those of README.md. */
  readonly about: string;
  readonly defaults: Given;
  /** The arguments of some short runs. They show whether the scenario works and the data is right, and their figures mean nothing. */
  readonly tiny: readonly string[];
  /** What every run needs. Options may need more. */
  readonly needs?: readonly Need[];
  play(run: RunOf<Given>): Promise<void>;
}

export type RunOf<Given> = Run<Options<Given>>;

/** The scenarios of one script of package.json. */
export interface Suite {
  readonly script: 'bench' | 'soak';
  readonly scenarios: Readonly<Record<string, Scenario>>;
  /** The scenario that runs if none is named. */
  readonly usual?: string;
}
