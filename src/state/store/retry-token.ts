/**
 * Identifies one request of a client, however often the client sends it and through which router (S1). It is a hash of 128 bits over the
 * request and the id that the client gave it.
 */
export type RetryToken = Uint8Array;
export const RETRY_TOKEN_BYTES = 16;

/** One attempt of a client to send a request. */
export interface ClientAttempt {
  readonly token: RetryToken;
  /** The client says that this is its first attempt. If the token is known already, it belongs to another request. */
  readonly isFirst: boolean;
  /** Set instead of `isFirst` for a signed request, which may be a recording (A8). It is in no command. */
  readonly isFirstOrReplay?: true;
}
