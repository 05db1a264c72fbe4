import type { ErrorName } from '../../api/dynamodb/index.ts';

/** The reason why a request has no caller. SDKs depend on the names, and on the words about the time, to correct their clocks. */
export class AuthFailure {
  readonly error: ErrorName;
  readonly message: string;

  constructor(error: ErrorName, message: string) {
    this.error = error;
    this.message = message;
  }
}

export const incomplete = (message: string) =>
  new AuthFailure('IncompleteSignatureException', message);
export const invalid = (message: string) => new AuthFailure('InvalidSignatureException', message);

export const UNSIGNED = new AuthFailure(
  'MissingAuthenticationTokenException',
  'Request is missing Authentication Token',
);
export const UNKNOWN_KEY = new AuthFailure(
  'UnrecognizedClientException',
  'The security token included in the request is invalid.',
);
export const EXPIRED = new AuthFailure(
  'ExpiredTokenException',
  'The security token included in the request is expired',
);
export const TOO_LONG = new AuthFailure(
  'UnrecognizedClientException',
  'The session would last longer than its access key allows: make a shorter one, or raise --max-session of the key.',
);
export const MISMATCH = invalid(
  'The request signature we calculated does not match the signature you provided. Check your AWS Secret Access Key and signing method.',
);
/** The key may be valid, and another node may know it. */
export const UNDECIDED = new AuthFailure(
  'InternalServerError',
  'This node cannot check the access key now: try again',
);
/** It can be retried, since another node may have the master key. */
export const lacksMaster = (id: string) =>
  new AuthFailure(
    'InternalServerError',
    `This node cannot check the access key, because it lacks the master key ${id}: its operator should run flotilla doctor`,
  );
