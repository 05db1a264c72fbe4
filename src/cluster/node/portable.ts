// The part of this folder that the console uses, without the node itself. The contract is that of index.ts.

export {
  awaitedText,
  faultTolerance,
  membersOf,
  type Quorum,
  toleratedVoterFailures,
} from './quorum/quorum.ts';
export { drainObstacle, quorumsIn, quorumsNeeding, toleranceOf } from './report/tolerance.ts';
export { groupsByNode, hasMajority, missingVoters } from './report/voters.ts';
export { isBusy, isLarge } from './status/brief.ts';
