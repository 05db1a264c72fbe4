export const CHECKS = [
  'nodes',
  'groups',
  'redundancy',
  'shards',
  'levels',
  'clocks',
  'disks',
  'files',
  'certificates',
  'access',
  'ttl',
  'backups',
  'regions',
  'size',
  'indexes',
] as const;

export type CheckName = (typeof CHECKS)[number];

export interface Finding {
  /** Only a problem makes the command fail. */
  readonly state: 'ok' | 'skipped' | 'warning' | 'problem';
  readonly message: string;
  /** The remedy for a warning or a problem. */
  readonly advice?: string;
}

export function ok(message: string): Finding {
  return { state: 'ok', message };
}

export function skipped(message: string): Finding {
  return { state: 'skipped', message };
}

export function warning(message: string, advice: string): Finding {
  return { state: 'warning', message, advice };
}

export function problem(message: string, advice: string): Finding {
  return { state: 'problem', message, advice };
}

/** The findings, or the message that all is well if there are none. */
export function orOk(findings: readonly Finding[], message: string): readonly Finding[] {
  return findings.length > 0 ? findings : [ok(message)];
}
