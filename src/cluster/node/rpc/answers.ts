import { type FeatureLevel, supports } from '../../../base/levels/index.ts';
import type { NodeName } from '../../../state/controller/index.ts';
import type { PeerService, Rpc } from './rpc.ts';

/** `down`: no node reaches it. `slow`: it is connected, and has not answered in time. `old`: its release lacks the service. */
export type NoAnswerReason = 'down' | 'slow' | 'old';

export type Answer<Response> = { readonly name: NodeName } & (
  | { readonly state: 'up'; readonly response: Response }
  | { readonly state: NoAnswerReason }
);

export interface Asker {
  readonly rpc: Rpc;
  /** Undefined for a node to which there is no connection. */
  readonly levelOf: (node: NodeName) => FeatureLevel | undefined;
}

/** Asks one node, and says why there is no response. It needs neither a map nor a majority. */
export async function askOne<Request, Response>(
  { rpc, levelOf }: Asker,
  name: NodeName,
  service: PeerService<Request, Response>,
  request: Request,
): Promise<Answer<Response>> {
  const response = await rpc.ask(name, service, request);
  if (response !== undefined) return { name, state: 'up', response };
  const level = levelOf(name);
  if (level === undefined) return { name, state: 'down' };
  return { name, state: service.feature && !supports(level, service.feature) ? 'old' : 'slow' };
}
