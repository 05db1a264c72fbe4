import { type ByteWriter, utf8 } from '../../../base/bytes/index.ts';
import {
  type ClusterMap,
  type ControllerReply,
  type ControllerRequest,
  type MapChanges,
  type MapVersion,
  type NodeName,
  withChanges,
} from '../../../state/controller/index.ts';
import { json } from '../rpc/codecs.ts';
import type { Endpoint, Rpc } from '../rpc/rpc.ts';
import type { ControllerService } from './controller-service.ts';

/** Maps can be large, so a request names the version that its node has, and the response has only what has changed since. */
interface Asked {
  readonly request: ControllerRequest;
  readonly known: MapVersion;
}

type Answered =
  | Exclude<ControllerReply, { readonly kind: 'map' }>
  | { readonly kind: 'changes'; readonly changes: MapChanges };

const CONTROLLER: Endpoint = { number: 2, route: 'relayed' };
const ASKED = json<Asked>();
const ANSWERED = json<Answered>();
const UNAVAILABLE = { kind: 'unavailable' } as const;

/** Sends requests to the controller's replica on any node. A node that does not serve yet responds that it is not ready. */
export class ControllerRequests {
  readonly #rpc: Rpc;
  readonly #map: () => ClusterMap;
  #controller: ControllerService | undefined;
  #lastChanges: { readonly versions: string; readonly bytes: Uint8Array } | undefined;

  constructor(rpc: Rpc, map: () => ClusterMap) {
    this.#rpc = rpc;
    this.#map = map;
    rpc.receive(CONTROLLER, (payload, respond) => {
      const controller = this.#controller;
      const answer = (reply: Answered) => respond((writer) => ANSWERED.write(writer, reply));
      if (!controller) return answer(UNAVAILABLE);
      const { request, known } = ASKED.read(payload);
      controller.handle(request, (reply) =>
        reply.kind === 'map' ? respond(this.#changes(controller, known, reply.map)) : answer(reply),
      );
    });
  }

  serve(controller: ControllerService): void {
    this.#controller = controller;
  }

  ask = (node: NodeName, request: ControllerRequest, timeoutMs: number): Promise<ControllerReply> =>
    new Promise((resolve) => {
      if (node === this.#rpc.self) {
        if (this.#controller) this.#controller.handle(request, resolve);
        else resolve(UNAVAILABLE);
        return;
      }
      const known = this.#map();
      const asked = { request, known: { number: known.number, digest: known.digest } };
      const write = (writer: ByteWriter) => ASKED.write(writer, asked);
      this.#rpc.send(node, CONTROLLER, write, timeoutMs, (reply) => {
        const answered = typeof reply === 'object' ? ANSWERED.read(reply) : UNAVAILABLE;
        if (answered.kind !== 'changes') resolve(answered);
        else resolve({ kind: 'map', map: withChanges(known, answered.changes) });
      });
    });

  /** All nodes that watch the map ask for the same changes at once, so these are encoded only for the first one. */
  #changes(controller: ControllerService, known: MapVersion, map: ClusterMap) {
    const versions = `${known.number} ${known.digest} ${map.number} ${map.digest}`;
    if (this.#lastChanges?.versions !== versions) {
      const answer: Answered = { kind: 'changes', changes: controller.changesSince(known, map) };
      this.#lastChanges = { versions, bytes: utf8(JSON.stringify(answer)) };
    }
    const { bytes } = this.#lastChanges;
    return (writer: ByteWriter) => writer.raw(bytes);
  }
}
