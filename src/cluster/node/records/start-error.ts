/** The data directory or the options do not fit. The message is one line for the operator, and nothing was changed. */
export class StartError extends Error {
  override readonly name = 'StartError';
}
