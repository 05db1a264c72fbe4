/**
 * The part of lmdb-js that the writer thread uses, with the types that it really takes. The buffer that `getBinaryFast` returns is
 * overwritten by the next call.
 */
export interface ThreadDatabase {
  transactionSync(write: () => void): void;
  getBinaryFast(key: Uint8Array): Uint8Array | undefined;
  getKeys(options: { start?: Uint8Array; end?: Uint8Array; limit?: number }): Iterable<Uint8Array>;
  put(key: Uint8Array, value: Uint8Array, options?: { readonly append: true }): void;
  remove(key: Uint8Array): void;
  getStats(): { readonly entryCount: number };
  openDB(options: object): ThreadDatabase;
  close(): Promise<void>;
}
