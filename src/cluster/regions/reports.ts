import { NO_TIMESTAMP } from '../../state/controller/index.ts';
import type { Feed } from './feeds.ts';
import type { Body } from './messages.ts';

/**
 * The report for the peer of a feed. `confirmed` is a timestamp up to which the feed was confirmed before this map was read. It counts only
 * while no backfill is in progress, since a position also advances over records that were lost (U4).
 */
export function reportFor(
  { replication: { members, shared, complete }, peer }: Feed,
  confirmed = NO_TIMESTAMP,
): Body {
  const delivered = peer.copy ? (peer.copy.delivered ?? NO_TIMESTAMP) : confirmed;
  return {
    kind: 'report',
    to: peer.uuid,
    members,
    shared,
    complete,
    delivered,
    heard: peer.complete,
  };
}
