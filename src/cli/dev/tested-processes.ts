import type { ArnScope } from '../../api/policy/index.ts';
import { NO_TEST } from '../../base/ports/index.ts';
import type { Caller } from '../../base/workers/index.ts';
import { runTestCommand, TestControls } from '../../server/testing/index.ts';
import { pause } from '../../tools/client/index.ts';
import type { TestCalls, TestOwnerCalls } from '../start/processes/test-link.ts';
import { say } from './say.ts';

/** A process that is paused, or still loading, reads its messages later and in their order. It is not waited for any longer. */
const TIMEOUT_MS = 1_000;

type Link = Caller<TestCalls>;

/** The controls for tests of a cluster whose nodes are processes. */
export class TestedProcesses {
  readonly controls: TestControls;
  /** False while a process has not responded in time. */
  readonly #isResponsive = new Map<Link, boolean>();
  #settings = NO_TEST;

  readonly #arnScope: ArnScope;

  constructor(arnScope: ArnScope) {
    this.#arnScope = arnScope;
    this.controls = new TestControls(
      {
        publish: async (settings) => {
          this.#settings = settings;
          await this.#fromAll((link) => link.call('set', settings));
        },
        catchUp: (since) => this.#fromAll((link) => link.call('catchUp', since)),
      },
      say,
    );
  }

  /** Serves the calls of one process. */
  callsOf(link: () => Link): TestOwnerCalls {
    return {
      intercept: (trip, request) =>
        this.controls.intercept({ ...request, arnScope: this.#arnScope }, (passed) =>
          link().call('serve', trip, passed),
        ),
      command: (command, requestsMax) => runTestCommand(this.controls, command, requestsMax),
    };
  }

  /** Connects a process that has just been started. */
  connect(link: Link): void {
    this.#isResponsive.set(link, true);
    void link.call('set', this.#settings);
  }

  /** Called when the link's process has exited. */
  disconnect(link: Link): void {
    this.#isResponsive.delete(link);
  }

  async #fromAll<T>(ask: (link: Link) => Promise<T | undefined>): Promise<T[]> {
    const answered = new AbortController();
    const late = pause(TIMEOUT_MS, answered.signal);
    const note = (link: Link, isResponsive: boolean) => {
      if (this.#isResponsive.has(link)) this.#isResponsive.set(link, isResponsive);
    };
    const answers = [...this.#isResponsive].map(async ([link, isResponsive]) => {
      const answer = ask(link).then(
        (value) => {
          note(link, true);
          return { value };
        },
        () => ({ value: undefined }),
      );
      const found = isResponsive ? await Promise.race([answer, late]) : undefined;
      if (!found && isResponsive) note(link, false);
      return found?.value === undefined ? [] : [found.value];
    });
    return (await Promise.all(answers).finally(() => answered.abort())).flat();
  }
}
