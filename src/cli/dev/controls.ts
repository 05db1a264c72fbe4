import type {
  DevCommand,
  DevControls,
  DevNodeState,
  DevState,
  NodeAction,
} from '../../server/http/index.ts';
import type { SeparateKeys } from '../../server/library/index.ts';
import type { DevNodes } from './nodes.ts';
import { SampleLoad } from './sample-load.ts';

const EVENTS_MAX = 20;

/** The states of a node in which each action is possible. */
const POSSIBLE: Record<NodeAction, readonly DevNodeState[]> = {
  'kill-node': ['running', 'starting', 'paused'],
  'pause-node': ['running'],
  'resume-node': ['paused'],
  'restart-node': ['running', 'killed'],
};

/** Carries out the commands of the console's buttons. */
export class Controls implements DevControls {
  readonly #nodes: DevNodes;
  readonly #keys: SeparateKeys | undefined;
  #events: DevState['events'] = [];
  #load: SampleLoad | undefined;
  #isStarting = false;

  constructor(nodes: DevNodes, keys?: SeparateKeys) {
    this.#keys = keys;
    this.#nodes = nodes;
  }

  state(): DevState {
    return {
      isInMemory: this.#nodes.isInMemory,
      nodes: this.#nodes.all.map(({ name }) => ({ name, state: this.#nodes.stateOf(name) })),
      events: this.#events,
      keys: this.#keys?.list(),
      load: this.#load?.state() ?? null,
    };
  }

  async run(command: DevCommand): Promise<string | undefined> {
    switch (command.kind) {
      case 'start-load':
        return this.#startLoad();
      case 'stop-load':
        await this.#load?.stop();
        return undefined;
      case 'check-writes':
        return this.#load ? this.#load.check() : 'the sample load has not run yet';
      default:
        return this.#act(command.kind, command.node);
    }
  }

  #act(kind: NodeAction, node: string): string | undefined {
    if (!this.#nodes.all.some(({ name }) => name === node)) return `there is no node ${node}`;
    const state = this.#nodes.stateOf(node);
    if (!POSSIBLE[kind].includes(state)) return `${node} is ${state}`;
    if (kind === 'pause-node' && process.platform === 'win32' && !this.#nodes.isInMemory) {
      return 'Windows cannot pause a process';
    }
    this.#nodes.begin(kind, node);
    this.#events = [...this.#events, { time: Date.now(), kind, node }].slice(-EVENTS_MAX);
    return undefined;
  }

  async #startLoad(): Promise<string | undefined> {
    if (this.#isStarting || this.#load?.isRunning) return 'the sample load runs already';
    this.#isStarting = true;
    // Its table is about to be replaced, so that a further check would report losses.
    this.#load?.close();
    this.#load = undefined;
    const load = new SampleLoad(this.#nodes.all.map(({ endpoint }) => endpoint));
    const reason = await load.start();
    if (reason === undefined) this.#load = load;
    else load.close();
    this.#isStarting = false;
    return reason;
  }
}
