// The part of this folder that the console uses, without the node itself. The contract is that of index.ts.

export { isBusy, isLarge } from './status/brief.ts';
export { spareVoters, spareWithout, toleranceOf, unreliableIn } from './status/tolerance.ts';
export { groupsByNode, hasMajority, missingVoters } from './status/voters.ts';
