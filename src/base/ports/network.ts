/** A byte stream to another process. Bytes arrive in order and completely, or the connection breaks. */
export interface Connection {
  /** The number of bytes that `send` has accepted and the network has not taken yet. The caller uses it to limit its queue. */
  readonly bufferedBytes: number;
  /** Sends the chunks in order as one write. Does nothing if the connection is closed. The bytes must not change afterwards. */
  send(chunks: readonly Uint8Array[]): void;
  /** Stops calling `onData` until it is resumed, so that a slow reader slows its peer down instead of buffering data. */
  pause(): void;
  resume(): void;
  /** Closes the connection at once. `onClose` follows. */
  close(): void;
}

export interface ConnectionHandler {
  onOpen(): void;
  /** The chunk may be a view of a larger buffer. Data that is needed after the call must be copied. */
  onData(chunk: Uint8Array): void;
  /**
   * Called exactly once, as the last event. With `refused`, no process listens there, which means that the peer's process has
   * exited. With `handshake`, one listens, but TLS with it has failed.
   */
  onClose(reason: 'closed' | 'refused' | 'failed' | 'handshake'): void;
}

export interface Listener {
  /** The address to which others connect, with the port that was actually assigned. */
  readonly address: string;
  close(): Promise<void>;
}

/** A host name whose lookup is slow or fails. */
export interface LookupTrouble {
  readonly host: string;
  /** Continues "the lookup of HOST". */
  readonly reason: string;
  /** Whether an earlier lookup has given an address, which is used meanwhile. */
  readonly isKnown: boolean;
}

/** Byte streams between nodes. Addresses have the form `host:port`. */
export interface Network {
  /**
   * Starts to listen. `accept` is called for each incoming connection and returns its handler, whose `onOpen` follows. Rejects with
   * the reason if the address is not available, for example because it is in use or not local.
   */
  listen(address: string, accept: (connection: Connection) => ConnectionHandler): Promise<Listener>;
  /** Starts to connect. `onOpen` or `onClose` follows, never within this call. While a lookup is in trouble, it uses the last known address. */
  connect(address: string, handler: ConnectionHandler): Connection;
  /** Looks up all addresses for which the host name of an address stands, with its port. They are none if no lookup has ever succeeded. */
  resolve(address: string, done: (addresses: readonly string[]) => void): void;
  /** Returns the trouble with the host name of an address, if any. It starts a lookup if there was none yet, or one was in trouble a while ago. */
  watchName(address: string): LookupTrouble | undefined;
}
