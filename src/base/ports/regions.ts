/** Why a message has no response. It may have been carried out or not. */
export interface RegionFailure {
  /** `refused`: the other region does not accept this one's key for the table. */
  readonly kind: 'unreachable' | 'refused';
  readonly reason: string;
  /** Something has answered that takes no messages of regions, so that this one had no effect. */
  readonly isUnserved?: true;
}

/** The way to the clusters of other regions. Messages may be lost, late or doubled. */
export interface Regions {
  /** The name of this cluster's region. */
  readonly own: string;
  /** The regions that the operator has named. No other is ever contacted. */
  readonly peers: readonly string[];
  /** Sends a message to some node of a peer. It never rejects, and always ends. */
  send(region: string, message: Uint8Array): Promise<Uint8Array | RegionFailure>;
}
