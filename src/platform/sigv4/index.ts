/**
 * AWS Signature Version 4, for the clients of DynamoDB's API and of S3, for the console, and for the server that checks requests.
 *
 * In: the parts of a request as they are sent, credentials and a time. Out: the canonical request, and its signature.
 * Promised: nothing here reads a clock or knows of access keys.
 */
export {
  canonicalRequest,
  HeaderList,
  type PlainHead,
  type SignedRequest,
  uriEncoded,
} from './canonical-request.ts';
export { digestOf, HEX_DIGITS, isHexOf, writeHex } from './digest.ts';
export { signedHeaders } from './node-signer.ts';
export { ALGORITHM, type Credentials, SERVICE, TERMINATOR } from './sign.ts';
export { isSame, SigningKey } from './signing-key.ts';
export {
  formatSigningTime,
  parseSigningTime,
  signingTimeOfDate,
  TIME_LENGTH,
  timeInRefusal,
} from './signing-time.ts';
