/** The results of a load generator. Latencies are in milliseconds. */
export interface Figures {
  readonly requests: number;
  readonly seconds: number;
  readonly p50: number;
  readonly p99: number;
  readonly errors: number;
  /** One of the errors, if the generator keeps any. */
  readonly failure?: string;
  /** The number of records that the load has added. */
  readonly inserted?: number;
}

/** Finds the line `RESULT {…}` in the output of a load generator. Throws if there is none. */
export function readFigures(output: string): Figures {
  const line = output.split('\n').find((one) => one.startsWith('RESULT '));
  if (!line) throw new Error(`the load generator printed no result: ${output}`);
  return JSON.parse(line.slice('RESULT '.length)) as Figures;
}

/** The successful requests in a second. */
export function rate({ requests, errors, seconds }: Figures): number {
  return (requests - errors) / seconds;
}
