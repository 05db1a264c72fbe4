import { access, constants } from 'node:fs/promises';
import { StartError } from '../../cluster/node/index.ts';
import {
  type DirectoryLock,
  DirectoryLockedError,
  lockDirectory,
  makeDirectories,
  nodeClock,
} from '../../platform/system/index.ts';
import { AuditFiles, AuditLog } from '../audit/index.ts';
import type { Audit } from '../http/index.ts';
import type { AuditOptions, ServerOptions } from './options.ts';
import { isWithin } from './paths.ts';
import { systemErrorText } from './system-errors.ts';

/** Opens the audit log of a node. Rejects with `StartError` if its directory cannot be used. */
export async function openAudit(
  { directory, budgetBytes, scope, isStrict, hasKeys }: AuditOptions,
  options: ServerOptions,
): Promise<Audit & { close(): Promise<void> }> {
  // With these lines, the node's own log can prove that the audit log was not rewritten.
  const tell = ({ seq, hash }: AuditFiles['head']) =>
    options.notice(`record ${seq} of the audit log has the hash ${hash}`);
  let lock: DirectoryLock | undefined;
  let files: AuditFiles;
  try {
    if (options.directory && (await isWithin(directory, options.directory)))
      throw new Error('it must be outside the data directory');
    makeDirectories(directory);
    await access(directory, constants.W_OK);
    lock = await lockDirectory(directory, options.notice);
    files = await AuditFiles.open({ directory, budgetBytes, node: options.name, onFull: tell });
  } catch (error) {
    await lock?.release();
    const reason =
      error instanceof DirectoryLockedError ? 'another process uses it' : systemErrorText(error);
    throw new StartError(`the audit log cannot be in ${directory}: ${reason}`);
  }
  if (files.head.seq > 0) tell(files.head);
  const log = new AuditLog({ files, clock: nodeClock, warn: options.warn });
  log.record({ event: 'start', scope, tornBytes: files.tornBytes || undefined });
  const close = async () => {
    await log.close();
    tell(files.head);
    await lock.release();
  };
  return { log, scope, isStrict, hasKeys, close };
}
