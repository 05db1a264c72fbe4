// The part of this folder that needs no Node.js, so that the console can use it in a browser. The contract is that of index.ts.
export type {
  DevCommand,
  DevState,
  KeyChoice,
  LoadState,
  NodeAction,
} from './dev-controls.ts';
