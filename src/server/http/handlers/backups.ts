import { mayAdminister } from '../../../api/policy/index.ts';
import { StoreError } from '../../../base/ports/index.ts';
import { BackupRefusal, isBackupFailure } from '../../../cluster/backups/index.ts';
import { errorReply, jsonReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { AdminService } from '../service.ts';
import { readBackupRequest } from './backup-request.ts';
import { answerReply, malformed, unreadable } from './commands.ts';

/** Everything in the store, or with `progress=true` only the work in progress, which needs no store. */
export function listBackups({ query }: HttpRequest, service: AdminService): Promise<HttpReply> {
  const backups = backupsIn(service);
  return replyTo(
    new URLSearchParams(query).get('progress') === 'true' ? backups.progress() : backups.list(),
  );
}

export async function changeBackups(
  request: HttpRequest,
  service: AdminService,
): Promise<HttpReply> {
  const refusal = unreadable(request);
  if (refusal) return refusal;
  const read = readBackupRequest(request.body);
  if (typeof read === 'string') return malformed(read);
  // The route needs the right to take backups. A restore shows their items, and brings back keys that may have been revoked.
  const restores = read.kind === 'restore-table' || read.kind === 'restore-keys';
  const needed = [
    ...(restores ? ['flotilla:RestoreBackups'] : []),
    ...(read.kind === 'restore-keys' ? ['flotilla:ChangeKeys'] : []),
    ...(read.kind === 'delete' || read.kind === 'schedule' ? ['flotilla:DeleteBackups'] : []),
  ];
  const lacked = needed.find((action) => !mayAdminister(request.caller, action, request.source));
  const reply = lacked
    ? errorReply(
        'AccessDeniedException',
        `The key ${request.caller?.name} is not authorized to perform: ${lacked}`,
        403,
      )
    : await replyTo(backupsIn(service).run(read));
  return { ...reply, command: read };
}

function backupsIn({ administration }: AdminService) {
  if (!administration.backups) throw new Error('this listener has no backups');
  return administration.backups;
}

async function replyTo(work: Promise<object>): Promise<HttpReply> {
  try {
    return jsonReply(200, { outcome: 'done', reason: '', ...(await work) });
  } catch (error) {
    if (!isBackupFailure(error)) throw error;
    const isUnavailable =
      error instanceof StoreError ||
      (error instanceof BackupRefusal && error.kind === 'unavailable');
    return answerReply({
      outcome: isUnavailable ? 'unavailable' : 'refused',
      reason: error.message,
    });
  }
}
