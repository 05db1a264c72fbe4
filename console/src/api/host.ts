import { bytesToHex } from '@noble/hashes/utils.js';
import type { Host } from '../../../src/tools/client/portable.ts';

/** A browser has six connections to a node, and some must stay free for what the user does next. */
export const CALLS_IN_FLIGHT = 4;

export const BROWSER: Host = {
  now: () => performance.now(),
  wall: Date.now,
  pause,
  newId: newInvocationId,
};

export function newInvocationId(): string {
  return bytesToHex(crypto.getRandomValues(new Uint8Array(16)));
}

export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise<void>((resolve) => setTimeout(resolve, ms)).then(() =>
    signal?.throwIfAborted(),
  );
}
