import type { Random } from '../../base/ports/index.ts';
import type { ControllerOutcome, NodeName, OperatorRequest } from '../../state/controller/index.ts';
import { randomHex } from '../backups/index.ts';
import { type AcceptedLoss, forgetNodes, type Node } from '../node/index.ts';
import type { ControllerClient } from '../router/index.ts';

/**
 * The commands of operators, which any node accepts. Each gets a token, so that the controller carries it out once however often it
 * is sent. They resolve with undefined if the controller did not answer in time. Then the command may have been carried out or not.
 */
export class Administration {
  readonly #node: Node;
  readonly #controller: ControllerClient;
  readonly #random: Random;

  constructor(node: Node, controller: ControllerClient, random: Random) {
    this.#node = node;
    this.#controller = controller;
    this.#random = random;
  }

  request(request: OperatorRequest): Promise<ControllerOutcome | undefined> {
    return this.#controller.command({ ...this.#completed(request), request: this.#newToken() });
  }

  /** Adds what the controller's state does not have. */
  #completed(request: OperatorRequest): OperatorRequest {
    const { nodes } = this.#node.map;
    if (request.kind === 'remove-replica')
      return { ...request, time: Math.floor(this.#node.clusterClock.now()) };
    if (request.kind !== 'undrain-node') return request;
    const down = nodes.filter(({ name }) => this.#node.levelOf(name) === undefined);
    return { ...request, down: down.map(({ name }) => name) };
  }

  /** Lets the cluster continue without nodes that are lost permanently. See `forgetNodes` in node/. */
  forgetNodes(
    lost: readonly NodeName[],
    consent: AcceptedLoss,
  ): Promise<ControllerOutcome | undefined> {
    return forgetNodes(this.#node.rescueHost(this.#newToken()), lost, consent);
  }

  #newToken(): string {
    return randomHex(this.#random, 16);
  }
}
