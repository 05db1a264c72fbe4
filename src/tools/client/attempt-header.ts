const EXPIRES = /; expires=(\d+)$/;

/** The header `amz-sdk-request`. Nodes refuse the attempt once the cluster's time has passed `expires` (FO1). Those of 0.4.0 ignore that. */
export function attemptHeader(number: number, expires?: number): string {
  return `attempt=${number}${expires === undefined ? '' : `; expires=${Math.floor(expires)}`}`;
}

/** The time in such a header, in milliseconds since the Unix epoch. */
export function expiryOf(header: string): number | undefined {
  const found = EXPIRES.exec(header);
  return found ? Number(found[1]) : undefined;
}
