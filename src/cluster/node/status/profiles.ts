import type { NodeProfile } from '../../../base/monitor/index.ts';
import type { NodeName } from '../../../state/controller/index.ts';
import { type Asker, askOne, type NoAnswerReason } from '../rpc/answers.ts';
import { json, NOTHING } from '../rpc/codecs.ts';
import type { PeerService } from '../rpc/rpc.ts';

/** The response is null from a node that has not started completely. */
export const PROFILE: PeerService<undefined, NodeProfile | null> = {
  number: 19,
  route: 'relayed',
  timeoutMs: 5_000,
  request: NOTHING,
  response: json(),
};

/** The response of `GET /_flotilla/profiles`. */
export interface ClusterProfiles {
  readonly nodes: readonly ({ readonly name: NodeName } & (
    | { readonly state: NoAnswerReason }
    | ({ readonly state: 'up' } & NodeProfile)
  ))[];
}

export async function collectProfiles(
  asker: Asker,
  names: readonly NodeName[],
): Promise<ClusterProfiles> {
  const asked = names.map(async (name): Promise<ClusterProfiles['nodes'][number]> => {
    const answer = await askOne(asker, name, PROFILE, undefined);
    if (answer.state !== 'up') return answer;
    return answer.response ? { name, state: 'up', ...answer.response } : { name, state: 'slow' };
  });
  return { nodes: await Promise.all(asked) };
}
