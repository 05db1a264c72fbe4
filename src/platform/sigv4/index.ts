/**
 * AWS Signature Version 4, for those who sign requests and for the server that checks them.
 *
 * In: the parts of a request as they are sent, credentials and a time. Out: the canonical request, and its signature.
 * Promised: nothing here reads a clock or knows of access keys.
 */
export {
  canonicalRequest,
  HeaderList,
  type PlainHead,
  type SignedRequest,
} from './canonical-request.ts';
export { digestOf, HEX_DIGITS, isHexOf, writeHex } from './digest.ts';
export { signedHeaders } from './sign.ts';
export {
  ALGORITHM,
  type Credentials,
  isSame,
  SERVICE,
  SigningKey,
  TERMINATOR,
} from './signing-key.ts';
export { TIME_LENGTH, timeOf, timeOfDate, timeText } from './signing-time.ts';
