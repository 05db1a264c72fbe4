import { StartError } from '../../cluster/node/index.ts';
import { systemErrorCode } from '../../platform/system/index.ts';

/** The reason of an error in words for an operator, in one line. */
export function systemErrorText(error: unknown): string {
  if (!Error.isError(error)) return String(error);
  switch (systemErrorCode(error)) {
    case 'EADDRINUSE':
      return 'the port is in use';
    case 'EADDRNOTAVAIL':
    case 'ENOTFOUND':
      return 'it is not an address of this machine';
    case 'EACCES':
      return 'path' in error ? `permission denied for ${error.path}` : 'permission denied';
    case 'EROFS':
      return 'the file system is read-only';
    case 'ENOTDIR':
    case 'EEXIST':
      return 'it is not a directory';
    default:
      return error.message;
  }
}

export function cannotListen(address: string, error: unknown): StartError {
  return new StartError(`cannot listen on ${address}: ${systemErrorText(error)}`);
}
