// The part of this folder that needs no Node.js, so that the console can use it in a browser. The contract is that of index.ts.
export {
  type Credentials,
  credentialScope,
  derivedKey,
  type Hashes,
  sign,
  type Unsigned,
} from './sign.ts';
