/** The data directory or the options are unusable. The message is one line for the operator, and nothing was changed. */
export class StartError extends Error {
  override readonly name = 'StartError';
}
