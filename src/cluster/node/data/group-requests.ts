import type { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import { STEPS, type Step, Trace } from '../../../base/monitor/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import { ATTEMPT_MS } from '../../../base/timing/index.ts';
import type { NodeName } from '../../../state/controller/index.ts';
import {
  type AttemptId,
  type GroupReply,
  type GroupRequest,
  readGroupReply,
  readGroupRequest,
  writeGroupReply,
  writeGroupRequest,
} from '../../../state/store/index.ts';
import { BOOLEAN, json } from '../rpc/codecs.ts';
import type { Endpoint, PeerService, Rpc } from '../rpc/rpc.ts';
import type { DataService } from './data-service.ts';
import type { Reply } from './lock-queue.ts';

export const GROUP: Endpoint = { number: 1, route: 'relayed' };
const PART_OF_SHARD: Endpoint = { ...GROUP, route: 'bulk' };
const WITHDRAW: PeerService<AttemptId, boolean> = {
  number: 23,
  route: 'relayed',
  timeoutMs: ATTEMPT_MS,
  request: json(),
  response: BOOLEAN,
};
/** A reply may follow the spans of its request, each of which begins with this byte. No reply has it as its number. */
const SPAN = 255;
const NO_LEADER: GroupReply = { kind: 'not-leader', leader: '' };

/**
 * Sends requests to the data groups of any node. A node that does not serve yet responds that it is not ready, so that the sender
 * need not wait for a timeout.
 */
export class GroupRequests {
  readonly #rpc: Rpc;
  #data: DataService | undefined;

  constructor(rpc: Rpc, clock: Clock) {
    this.#rpc = rpc;
    rpc.receive(GROUP, (payload, respond) => {
      const trace = new Trace(clock);
      this.#handle(readGroupRequest(payload), trace, (reply) =>
        respond((writer) => {
          for (let span = trace.last; span; span = span.before)
            writer.u8(SPAN).text(span.step).varint(Math.floor(span.ms));
          writeGroupReply(writer, reply);
        }),
      );
    });
  }

  serve(data: DataService): void {
    this.#data = data;
    this.#rpc.serve(WITHDRAW, (command) => {
      data.proposer.withdrawals.add(command);
      return true;
    });
  }

  withdraw(node: NodeName, command: AttemptId): void {
    void this.#rpc.ask(node, WITHDRAW, command);
  }

  ask(
    node: NodeName,
    request: GroupRequest,
    timeoutMs: number,
    trace?: Trace,
  ): Promise<GroupReply> {
    return new Promise((resolve) => {
      if (node === this.#rpc.self) {
        this.#handle(request, trace, resolve);
        return;
      }
      const write = (writer: ByteWriter) => writeGroupRequest(writer, request);
      const endpoint = request.kind === 'part' ? PART_OF_SHARD : GROUP;
      this.#rpc.send(node, endpoint, write, timeoutMs, (reply) => {
        if (reply === 'down') resolve(NO_LEADER);
        else if (reply === 'congested') resolve({ kind: 'overloaded', reason: 'network' });
        else if (reply === 'too-large') resolve({ kind: 'overloaded', isTooLarge: true });
        else resolve(reply ? readReply(reply, node, trace) : { kind: 'unknown' });
        trace?.endSpan(typeof reply === 'object' ? 'answer' : 'silence', node);
      });
    });
  }

  #handle(request: GroupRequest, trace: Trace | undefined, reply: Reply): void {
    if (this.#data) this.#data.handle(request, reply, trace);
    else reply(NO_LEADER);
  }
}

function readReply(reader: ByteReader, node: NodeName, trace: Trace | undefined): GroupReply {
  let code = reader.u8();
  const hasSpans = code === SPAN;
  for (; code === SPAN; code = reader.u8()) {
    const [step, ms] = [reader.text(), reader.varint()];
    // A later release may have more steps.
    if (step in STEPS) trace?.add(step as Step, ms, node);
  }
  const reply = readGroupReply(reader, code);
  // A node that sends no spans still says when a request has waited in vain.
  if (reply.kind === 'locked' && !hasSpans) trace?.endSpan('lock', node);
  return reply;
}
