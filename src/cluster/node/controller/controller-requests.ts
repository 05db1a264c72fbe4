import { ByteReader, type ByteWriter } from '../../../base/bytes/index.ts';
import type { Buggify, Clock } from '../../../base/ports/index.ts';
import { REQUEST_TIMEOUT_MS } from '../../../base/timing/index.ts';
import {
  type ClusterMap,
  type ControllerReply,
  type ControllerRequest,
  type MapVersion,
  type NodeName,
  withDelta,
} from '../../../state/controller/index.ts';
import type { ParseOnce } from '../options.ts';
import { json } from '../rpc/codecs.ts';
import { allParts, PART_ATTEMPTS } from '../rpc/long-replies.ts';
import type { Endpoint, Rpc } from '../rpc/rpc.ts';
import type { ControllerService } from './controller-service.ts';
import { type DeltaCursor, type DeltaMessage, DeltaMessages } from './delta-messages.ts';

type RequestBody =
  /** Maps can be large, so a request names the version that its node has, and the response has only what has changed since. */
  | { readonly request: ControllerRequest; readonly known: MapVersion }
  /** The next message of a long delta. */
  | { readonly cursor: DeltaCursor };

type ReplyBody = Exclude<ControllerReply, { readonly kind: 'map' }> | DeltaMessage;

const CONTROLLER: Endpoint = { number: 2, route: 'relayed' };
const ASKED = json<RequestBody>();
const ANSWERED = json<ReplyBody>();
const UNAVAILABLE = { kind: 'unavailable' } as const;

export interface RequestsOptions {
  readonly rpc: Rpc;
  readonly clock: Clock;
  readonly buggify: Buggify;
  readonly map: () => ClusterMap;
  /** See `NodeOptions`. */
  readonly parseOnce?: ParseOnce | undefined;
}

/** Sends requests to the controller's replica on any node. A node that does not serve yet responds that it is not ready. */
export class ControllerRequests {
  readonly #options: RequestsOptions;
  readonly #messages: DeltaMessages;
  #controller: ControllerService | undefined;
  /** A node fetches one long delta at a time, and goes on when the request that began it has timed out. */
  #fetching: Promise<void> | undefined;
  /** The result of that, until the node has taken this map or a newer one. */
  #fetched: ClusterMap | undefined;

  constructor(options: RequestsOptions) {
    this.#options = options;
    this.#messages = new DeltaMessages(options.clock, options.buggify);
    options.rpc.receive(CONTROLLER, (payload, respond) => {
      const controller = this.#controller;
      const answer = (reply: ReplyBody | Uint8Array) =>
        respond((writer) =>
          reply instanceof Uint8Array ? writer.raw(reply) : ANSWERED.write(writer, reply),
        );
      if (!controller) return answer(UNAVAILABLE);
      const asked = ASKED.read(payload);
      if ('cursor' in asked) return answer(this.#messages.next(asked.cursor) ?? UNAVAILABLE);
      const { request, known } = asked;
      controller.handle(request, (reply) => {
        if (reply.kind !== 'map') return answer(reply);
        const { map } = reply;
        const deltaOf = () => controller.recentWith(known, map).deltaSince(known, map);
        answer(this.#messages.first(known, map, deltaOf));
      });
    });
  }

  serve(controller: ControllerService): void {
    this.#controller = controller;
  }

  ask = (node: NodeName, request: ControllerRequest, timeoutMs: number): Promise<ControllerReply> =>
    new Promise((resolve) => {
      if (node !== this.#options.rpc.self) this.#askPeer(node, request, timeoutMs, resolve);
      else if (this.#controller) this.#controller.handle(request, resolve);
      else resolve(UNAVAILABLE);
    });

  #askPeer(
    node: NodeName,
    request: ControllerRequest,
    timeoutMs: number,
    resolve: (reply: ControllerReply) => void,
  ): void {
    const { clock, map } = this.#options;
    if (this.#fetched && this.#fetched.number <= map().number) this.#fetched = undefined;
    const known = this.#fetched ?? map();
    const { number, digest } = known;
    const endsAt = clock.monotonic() + timeoutMs;
    this.#send(node, { request, known: { number, digest } }, timeoutMs, (answered) => {
      if (answered.kind !== 'delta') return resolve(answered);
      if (!answered.next) return resolve({ kind: 'map', map: withDelta(known, answered) });
      this.#fetching ??= this.#fetch(node, known, answered).finally(() => {
        this.#fetching = undefined;
      });
      // The map is seconds old when it is complete, so the request is repeated with it.
      const timer = clock.after(Math.max(0, endsAt - clock.monotonic()), () =>
        resolve(UNAVAILABLE),
      );
      void this.#fetching.then(() => {
        timer.cancel();
        const leftMs = Math.floor(endsAt - clock.monotonic());
        const newest = Math.max(this.#fetched?.number ?? 0, map().number);
        if (leftMs > 0 && newest > number) this.#askPeer(node, request, leftMs, resolve);
        else resolve(UNAVAILABLE);
      });
    });
  }

  async #fetch(node: NodeName, known: ClusterMap, first: DeltaMessage): Promise<void> {
    const parts = await allParts(first, async (cursor) => {
      const answered = await new Promise<ReplyBody>((resolve) =>
        this.#send(node, { cursor }, REQUEST_TIMEOUT_MS / PART_ATTEMPTS, resolve),
      );
      return answered.kind === 'delta' ? answered : undefined;
    });
    if (parts)
      this.#fetched = withDelta(known, { ...first, lists: parts.flatMap(({ lists }) => lists) });
  }

  #send(
    node: NodeName,
    asked: RequestBody,
    timeoutMs: number,
    settle: (answered: ReplyBody) => void,
  ): void {
    const write = (writer: ByteWriter) => ASKED.write(writer, asked);
    this.#options.rpc.send(node, CONTROLLER, write, timeoutMs, (reply) =>
      settle(typeof reply === 'object' ? this.#read(reply) : UNAVAILABLE),
    );
  }

  #read(reply: ByteReader): ReplyBody {
    const { parseOnce } = this.#options;
    if (!parseOnce) return ANSWERED.read(reply);
    return parseOnce(reply.raw(reply.remaining), (bytes) => ANSWERED.read(new ByteReader(bytes)));
  }
}
