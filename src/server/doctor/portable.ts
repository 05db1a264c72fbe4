// The part of this folder that needs no Node.js, so that the console can use it in a browser. The contract is that of index.ts.

export { ABSENCES } from './absences.ts';
export type { Finding } from './finding.ts';
export { type CompareSlice, checkIndex } from './index-checks.ts';
export { causeOf, keyText, namedHotKeys, verdictOf } from './request-words.ts';
