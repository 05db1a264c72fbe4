import { ACCOUNT } from './arn-scope.ts';

/** The name of the caller that has the master key. No access key may have it. */
export const ROOT = 'root';

/** The identity of the keys that a local cluster is started with. They are not in the map, and are never replaced. */
export const LOCAL_IDENTITY = 0;

/** The sender of a request. Values derived from a caller are cached by object identity, so a changed key needs a new object. */
export interface Caller {
  /** The name of the key, `aws:username`. It stays the same when the key is rotated. */
  readonly name: string;
  /** Distinguishes the key from earlier and later keys of its name, and also stays the same. `root` has none. */
  readonly identity?: number;
  readonly keyId: string;
  /** JSON texts. The first is the key's policy. A second one is a session's, which only narrows the first. */
  readonly policies: readonly string[];
  /** Requests in a second on each node; undefined if there is no limit. */
  readonly rate: number | undefined;
}

/** Where a request came from. */
export interface Source {
  /** The IP address of the other end of the connection, without port. */
  readonly address: string;
  /** Whether the connection has TLS. */
  readonly isSecure: boolean;
  /** Whether the node has been frozen since the connection was opened (S9). */
  readonly isFenced?: (() => boolean) | undefined;
  /** Whether the client has closed the connection, or the node is about to (S11). */
  readonly hasLeft?: (() => boolean) | undefined;
}

export function principalArn(name: string, account = ACCOUNT): string {
  return `arn:aws:iam::${account}:user/${name}`;
}
