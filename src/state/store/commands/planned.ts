import type { Shards } from '../shards/shards.ts';

/** A command that follows from the controller's map. `config` is the number of that map. */
export interface Planned {
  readonly config: number;
}

/** False: the group has followed a newer map since, so that the command is outdated (C4). */
export function isCurrentPlan({ config }: Planned, shards: Shards): boolean {
  if (config < shards.config) return false;
  shards.follow(config);
  return true;
}
