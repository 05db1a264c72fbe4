import { recall, remember, Store } from '../store.ts';
import type { Signer } from './sign.ts';

export interface Session {
  readonly signer?: Signer;
  /** Why the last session ended, unless the user signed out. */
  readonly ended?: string;
}

const recalled = recall('sessionStorage', 'signer') as Signer | undefined;

/** The tab keeps the signer, so that a reload does not sign out. The secret itself is kept nowhere. */
export const session = new Store<Session>(recalled?.keys ? { signer: recalled } : {});

export function beginSession(signer: Signer): void {
  remember('sessionStorage', 'signer', signer);
  session.set({ signer });
}

export function endSession(reason?: string): void {
  remember('sessionStorage', 'signer', undefined);
  remember('sessionStorage', 'statements', undefined);
  session.set(reason === undefined ? {} : { ended: reason });
}
