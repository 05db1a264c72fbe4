// The part of this folder that the console uses, without the node itself. The contract is that of index.ts.

export { isBusy, isLarge } from './status/brief.ts';
export { awaitedText, membersOf, type Quorum, spareIn, spareVoters } from './status/quorum.ts';
export { drainObstacle, quorumsIn, quorumsNeeding, toleranceOf } from './status/tolerance.ts';
export { groupsByNode, hasMajority, missingVoters } from './status/voters.ts';
