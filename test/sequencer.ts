import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { readDurations } from './durations.ts';

/** A file without a recorded time is new, or runs only before a release. Either may be long. */
const UNKNOWN_SECONDS = 3_600;

/** Starts the longest files first. A long one that began last would run on while the other cores are idle. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const durations = readDurations();
    const secondsOf = ({ moduleId }: TestSpecification) =>
      durations.get(relative(this.ctx.config.root, moduleId)) ?? UNKNOWN_SECONDS;
    // The files of a project stay together, since they share workers.
    const projects = [...new Set(sorted.map(({ project }) => project))];
    const placeOf = ({ project }: TestSpecification) => projects.indexOf(project);
    return sorted.sort((a, b) => placeOf(a) - placeOf(b) || secondsOf(b) - secondsOf(a));
  }
}
