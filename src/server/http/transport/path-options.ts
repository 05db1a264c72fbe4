import type { Admission } from '../../../api/admission/index.ts';
import type { Authenticator } from '../../auth/index.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { ByteBudget } from './byte-budget.ts';
import type { HttpLimits } from './limits.ts';
import type { ListenerState } from './source.ts';

/** The options that `FastPath`, `StandardPath` and `DirectPath` share. */
export interface PathOptions extends ListenerState {
  readonly limits: HttpLimits;
  readonly budget: ByteBudget;
  readonly authenticator: Authenticator | undefined;
  readonly admission: Admission<HttpRequest>;
  /** Whether a connection ends with the response that is sent now. Ask once, and only for its last pending response. */
  readonly isClosing: () => boolean;
  readonly timeOfDay?: (() => number) | undefined;
  readonly nextId: (unread?: HttpReply) => string;
  readonly failed: (event: string, error: unknown) => void;
}
