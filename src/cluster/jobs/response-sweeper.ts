import { supports } from '../../base/levels/index.ts';
import { encodeCommand } from '../../state/store/index.ts';
import type { JobContext } from './job-context.ts';
import type { JobRunner } from './job-runner.ts';
import type { LocalNode } from './local-node.ts';

/** Lets stored responses expire in groups that get no writes, whose session time would not advance otherwise (S1). */
export class ResponseSweeper {
  readonly #node: LocalNode;
  readonly #runner: JobRunner;

  constructor(node: LocalNode, context: JobContext) {
    this.#node = node;
    this.#runner = context.runner;
  }

  run(changed?: unknown): void {
    if (changed) return;
    for (const group of this.#node.led()) {
      if (!supports(group.level, 'response-release') || !group.haveResponsesExpired()) continue;
      const command = encodeCommand({ kind: 'release-responses', session: undefined });
      this.#runner.begin(group.id, () => group.propose(command));
    }
  }
}
