import type { Table } from '../../state/controller/index.ts';
import { isRewritable } from '../../state/store/index.ts';
import { JobBase } from './job-base.ts';
import type { LedGroup } from './local-node.ts';
import { ShardSteps } from './shards/shard-steps.ts';

/**
 * Rewrites the items that were stored as JSON before their group reached the level of the compact form. It takes one shard of each group
 * at a time, at the pace of other background work. The shard's record has the progress, so that the next leader continues there.
 */
export class ItemRewriter extends JobBase {
  readonly #steps = new ShardSteps(this.context);

  run(changed?: readonly Table[]): void {
    if (changed) return;
    for (const group of this.node.led())
      if (dueIn(group)) this.context.runner.begin(group.id, () => this.#rewrite(group));
  }

  async #rewrite(group: LedGroup): Promise<void> {
    for (let due = dueIn(group); due; due = dueIn(group))
      if (!(await this.#steps.scan(group, { shard: due.id, epoch: due.epoch }, 'rewrite-items')))
        return;
  }
}

function dueIn(group: LedGroup) {
  return Iterator.from(group.shards()).find((shard) => isRewritable(shard));
}
