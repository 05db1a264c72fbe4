/** Why a message has no response. It may have been carried out or not. */
export interface RegionFailure {
  /** `refused`: the other region does not accept this one's key for the table. `busy`: one of its nodes has throttled or failed the message. */
  readonly kind: 'unreachable' | 'refused' | 'busy';
  readonly reason: string;
  /** The peer is misconfigured, as with a wrong endpoint or certificate authority. The message had no effect, and retries do not help. */
  readonly isUnserved?: true;
  /** The time in the refusal, in milliseconds since the Unix epoch. A clock that is far off invalidates signatures. */
  readonly time?: number | undefined;
}

/** The transport to the clusters of other regions. Messages may be lost, delayed or duplicated. */
export interface Regions {
  /** The name of this cluster's region. */
  readonly own: string;
  /** The regions that the operator has named. No other is ever contacted. */
  readonly peers: readonly string[];
  /** Set if all regions run in one process, and so have one clock. A test may delay their messages. */
  readonly local?: { readonly delayMs: number };
  /** Sends a message to some node of a peer, and to the others if that fails. It never rejects, and always resolves. */
  send(region: string, message: Uint8Array): Promise<Uint8Array | RegionFailure>;
}
