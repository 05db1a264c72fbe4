import type { Raft, Term } from '../../raft/index.ts';
import { EARLY_CAMPAIGN_TICKS } from './tuning.ts';

type View = Pick<Raft, 'lastIndex' | 'config' | 'term' | 'leader'>;

/**
 * Lets the preferred leader campaign at once and at each tick, instead of waiting for an election timeout: in a new group until
 * there is a leader, and for a short time after a start. Replicas that have a leader ignore it. A sole voter campaigns when it
 * opens.
 */
export class EarlyCampaign {
  readonly #raft: View;
  readonly #isPreferredLeader: boolean;
  readonly #firstTerm: Term;
  #ticksLeft = EARLY_CAMPAIGN_TICKS;

  constructor(raft: View, isPreferredLeader: boolean) {
    this.#raft = raft;
    this.#isPreferredLeader = isPreferredLeader;
    this.#firstTerm = raft.term;
  }

  /** Counts a tick, and returns whether the replica should campaign now. */
  tick(isOpening: boolean): boolean {
    const { lastIndex, config, term, leader } = this.#raft;
    // Another campaign would end an election that is still waiting for a slow disk.
    if (leader !== 0 || term !== this.#firstTerm) this.#ticksLeft = 0;
    const isEarly = this.#ticksLeft-- > 0 || lastIndex === 0;
    const isAlone = isOpening && config.incoming.length + config.outgoing.length === 1;
    return leader === 0 && ((isEarly && this.#isPreferredLeader) || (isAlone && lastIndex > 0));
  }
}
