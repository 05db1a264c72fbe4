import { randomUUID } from 'node:crypto';
import { olderThan, type TestSettings } from '../../base/ports/index.ts';
import { TOKEN_WINDOW_MS } from '../../state/store/index.ts';
import { asString, type SeenRequest } from './seen-request.ts';

const TOKEN_LENGTH_MAX = 36;

/**
 * Lets the ClientRequestTokens of transactions expire with the clock of a test. Replicas remember them by the real time in their logs, so an
 * expired token is replaced by a new one before it reaches the node.
 */
export class RequestTokens {
  /** The tokens that were used since the first advance and have not expired, the oldest first. */
  readonly #live = new Map<string, { readonly alias: string; readonly usedAt: number }>();

  clear(): void {
    this.#live.clear();
  }

  resolve(request: SeenRequest, now: number, settings: TestSettings): SeenRequest {
    const token = asString(request.input['ClientRequestToken']);
    const [firstAdvance] = settings.advances;
    if (!firstAdvance || !token || token.length > TOKEN_LENGTH_MAX) return request;
    const expiredBefore = olderThan(TOKEN_WINDOW_MS, now, settings);
    for (const [name, { usedAt }] of this.#live) {
      if (usedAt >= expiredBefore) break;
      this.#live.delete(name);
    }
    // Requests before the first advance have not passed through here, and may have used the token.
    const mayBeLive = firstAdvance.at > expiredBefore;
    const entry = this.#live.getOrInsertComputed(token, () => ({
      alias: mayBeLive ? token : randomUUID(),
      usedAt: now,
    }));
    return request.with({ ClientRequestToken: entry.alias });
  }
}
