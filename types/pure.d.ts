// What the pure rooms may use of the host beyond ECMAScript: text codecs and cloning, which exist and behave alike in Node.js and
// in browsers. Everything else (timers, clocks, randomness, files, sockets) reaches them through the ports.
declare class TextEncoder {
  encode(text: string): Uint8Array;
  encodeInto(text: string, target: Uint8Array): { read: number; written: number };
}
declare class TextDecoder {
  constructor(label?: 'utf-8', options?: { fatal?: boolean; ignoreBOM?: boolean });
  decode(bytes: Uint8Array): string;
}

/** Copies a value as a message between processes is copied. */
declare function structuredClone<Value>(value: Value): Value;
