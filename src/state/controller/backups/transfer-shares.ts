import { headWith } from '../backup-state.ts';
import type { TransferJob, TransferShare, TransferSharing } from '../backup-types.ts';
import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command } from '../command.ts';
import type { NodeName } from '../types.ts';
import { transfersOf, withJob } from './transfers.ts';

// The nodes take the shares of an import or an export one after the other. Any of these commands may come twice, or an hour late (P11).

const UNREAD: TransferShare = {
  counts: { items: 0, bytes: 0, errors: 0 },
  done: 0,
  renewals: 0,
  isRead: false,
};
const OTHER_CHECKPOINT = 'The share has another checkpoint';

/** Whether the node has a share of this job, or would get one. */
export function hasShareFor({ sharing, end }: TransferJob, node: NodeName): boolean {
  return sharing !== undefined && !end && shareFor(sharing, node) !== undefined;
}

export function takeShare(state: ControllerState, { id, node }: Command<'take-share'>): Change {
  return withSharing(state, id, (sharing) => {
    const index = shareFor(sharing, node);
    if (index === undefined) return 'No share is free';
    const share = sharing.shares[index] ?? UNREAD;
    return withShare(sharing, index, { ...share, node, renewals: share.renewals + 1 });
  });
}

/** If two nodes work on one share, only one of them commits its checkpoint. */
export function advanceShare(
  state: ControllerState,
  { id, share: index, from, set, listing }: Command<'advance-share'>,
): Change {
  return withSharing(state, id, (sharing) => {
    const share = sharing.shares[index];
    if (!share || share.isRead || share.checkpoint?.name !== from) return OTHER_CHECKPOINT;
    const next = { ...share, ...set, renewals: share.renewals + 1 };
    const listed = { ...sharing, ...(listing && { listing }) };
    return withShare(listed, index, set.isRead ? released(next) : next);
  });
}

export function releaseShare(
  state: ControllerState,
  { id, node, renewals }: Command<'release-share'>,
): Change {
  return withSharing(state, id, (sharing) => {
    const share = sharing.shares.find((one) => one.node === node);
    const isHeld = share && share.renewals === (renewals ?? share.renewals);
    return isHeld ? withoutLease(sharing, node) : 'The node has no such lease';
  });
}

/** A node that has fallen behind misses files that later checkpoints have replaced, which says nothing about the node or the store. */
export function declineTransfer(
  state: ControllerState,
  { id, node, failure, at }: Command<'decline-import'>,
): Change {
  return withSharing(state, id, (sharing) => {
    const { shares, declinedBy } = sharing;
    if (at && shares[at.share]?.checkpoint?.name !== at.from) return OTHER_CHECKPOINT;
    if (declinedBy.includes(node)) return 'The node has declined before';
    return { ...withoutLease(sharing, node), declinedBy: [...declinedBy, node], failure };
  });
}

function shareFor(
  { listing, shares, declinedBy }: TransferSharing,
  node: NodeName,
): number | undefined {
  if (declinedBy.includes(node)) return undefined;
  const own = shares.findIndex((share) => share.node === node);
  if (own >= 0) return own;
  const free = shares.findIndex((share) => share.node === undefined && !share.isRead);
  if (free >= 0) return free;
  const count = listing?.shares ?? 1;
  const isToCollect = shares.length === count && shares.every(({ isRead }) => isRead);
  return shares.length < count || isToCollect ? shares.length : undefined;
}

/** `change` returns a string to refuse the command with it. */
function withSharing(
  { map }: ControllerState,
  id: string,
  change: (sharing: TransferSharing) => TransferSharing | string,
): Change {
  const transfers = transfersOf(map);
  const job = transfers.jobs.find((one) => one.id === id);
  if (!job?.sharing || job.end) return refused('It reads no files any more');
  const sharing = change(job.sharing);
  if (typeof sharing === 'string') return refused(sharing);
  const sum = (of: (share: TransferShare) => number) =>
    sharing.shares.reduce((total, share) => total + of(share), 0);
  const counts = {
    items: sum((share) => share.counts.items),
    bytes: sum((share) => share.counts.bytes),
    errors: sum((share) => share.counts.errors),
  };
  const next = {
    ...job,
    sharing,
    counts,
    done: Math.min(
      1,
      sum(({ done }) => done),
    ),
  };
  return { ...DONE, head: headWith(map, { transfers: withJob(transfers, next) }) };
}

function withShare(sharing: TransferSharing, index: number, share: TransferShare): TransferSharing {
  return { ...sharing, shares: sharing.shares.toSpliced(index, 1, share) };
}

function withoutLease(sharing: TransferSharing, node: NodeName): TransferSharing {
  const shares = sharing.shares.map((share) => (share.node === node ? released(share) : share));
  return { ...sharing, shares };
}

function released({ node: _, ...share }: TransferShare): TransferShare {
  return share;
}
