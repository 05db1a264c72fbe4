/**
 * A source of random bits. In production they are cryptographic. In the simulator, each subsystem has a stream of its own from the
 * seed.
 */
export interface Random {
  /** Returns a random integer in [0, 2^32) with equal probabilities. */
  uint32(): number;
  /** Fills `target` with random bytes. */
  fill(target: Uint8Array): void;
}
