import { useRef } from 'preact/hooks';
import { hasCode } from '../api/index.ts';
import { type Loaded, useLoad } from '../ui/index.ts';

/**
 * Loads a value again and again while the tab is visible, also after failures. It ends when the key is refused, since each
 * further attempt would only add a refusal to the audit log.
 */
export function usePoll<T>(
  load: (signal: AbortSignal) => Promise<T>,
  refreshMs: number | ((last: T | undefined) => number),
): Loaded<T> {
  const last = useRef<T | undefined>(undefined);
  const attempt = async (signal: AbortSignal): Promise<Omit<Loaded<T>, 'reload'>> => {
    try {
      last.current = await load(signal);
      return { data: last.current, error: undefined };
    } catch (error) {
      return { data: isRefused(error) ? undefined : last.current, error };
    }
  };
  const { data, reload } = useLoad(attempt, [], ({ data: value, error }) => {
    if (isRefused(error)) return undefined;
    return typeof refreshMs === 'number' ? refreshMs : refreshMs(value);
  });
  return { data: data?.data, error: data?.error, reload };
}

function isRefused(error: unknown): boolean {
  return hasCode(error, 'AccessDeniedException', 'MissingAuthenticationTokenException');
}
