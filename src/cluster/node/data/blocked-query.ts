import type { Clock } from '../../../base/ports/index.ts';
import { ATTEMPT_MS } from '../../../base/timing/index.ts';
import type { Blocked, GroupReply } from '../../../state/store/index.ts';

/** A blocked query is also polled at this interval, since its shard may have moved or the leadership may be lost. */
const POLL_MS = 25;

/** Calls `step` again until it has a reply, at most once a turn, or until the sender's attempt has timed out. */
export function whileBlocked(
  clock: Clock,
  blocked: Blocked,
  step: () => GroupReply | Blocked | 'more',
  reply: (reply: GroupReply) => void,
): void {
  const until = clock.monotonic() + ATTEMPT_MS;
  let isLooking = false;
  const look = () => {
    const outcome = step();
    const isBlocked = outcome === 'more' || outcome.kind === 'blocked';
    timer.cancel();
    if (isBlocked && clock.monotonic() < until) {
      isLooking = false;
      timer = clock.after(POLL_MS, wake);
      return;
    }
    stopListening();
    reply(isBlocked ? { kind: 'unknown' } : outcome);
  };
  // Progress is reported while an entry is applied, when the state must not be read.
  const wake = () => {
    if (!isLooking) clock.endOfTurn(look);
    isLooking = true;
  };
  let timer = clock.after(POLL_MS, wake);
  const stopListening = blocked.onProgress(wake);
}
