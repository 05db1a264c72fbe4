import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RELEASED } from '../support/released.ts';

export const PROJECT = join(import.meta.dirname, '../..');
/** The last release that had only a manifest. */
export const FORMER_COMMIT = RELEASED[8];

const { version } = JSON.parse(readFileSync(join(PROJECT, 'package.json'), 'utf8'));
export const IMAGE = { present: `flotilla:${version}`, former: 'flotilla:0.6.0' } as const;

/** A path in the only folder that may be written inside the namespaces. */
export function inWork(...parts: readonly string[]): string {
  return join(process.env['WORK'] as string, ...parts);
}

export function formerSources(): string {
  return inWork('released');
}
