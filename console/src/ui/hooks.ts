import { useCallback, useEffect, useRef, useState } from 'preact/hooks';

export interface Loaded<T> {
  /** The last result. It stays while a refresh runs or fails. */
  readonly data: T | undefined;
  /** Undefined unless the last attempt has failed. */
  readonly error: unknown;
  reload(): void;
}

/**
 * Loads a value, and loads it again when one of the `inputs` changes. With `refreshMs`, it is refreshed so long after each response,
 * but not while the tab is hidden. A function there may end the refreshes by returning undefined.
 */
export function useLoad<T>(
  load: (signal: AbortSignal) => Promise<T>,
  inputs: readonly (string | number | boolean | undefined)[],
  refreshMs?: number | ((data: T) => number | undefined),
): Loaded<T> {
  const key = JSON.stringify(inputs);
  const [state, setState] = useState<{ key: string; data?: T | undefined; error?: unknown }>();
  const [round, setRound] = useState(0);
  const latest = useRef({ load, refreshMs });
  latest.current = { load, refreshMs };

  useEffect(() => {
    const ended = new AbortController();
    const { signal } = ended;
    let timer: number | undefined;
    let waitMs: number | undefined;
    const run = async () => {
      const { load, refreshMs } = latest.current;
      if (typeof refreshMs === 'number') waitMs = refreshMs;
      try {
        const data = await load(signal);
        if (signal.aborted) return;
        setState({ key, data });
        if (typeof refreshMs === 'function') waitMs = refreshMs(data);
      } catch (error) {
        if (signal.aborted) return;
        setState((old) => ({ key, data: old?.key === key ? old.data : undefined, error }));
      }
      if (waitMs !== undefined) timer = window.setTimeout(runIfVisible, waitMs);
    };
    const runIfVisible = () => {
      if (!document.hidden) void run();
      else document.addEventListener('visibilitychange', runIfVisible, { once: true, signal });
    };
    void run();
    return () => {
      ended.abort();
      clearTimeout(timer);
    };
  }, [key, round]);

  const reload = useCallback(() => setRound((count) => count + 1), []);
  const current = state?.key === key ? state : undefined;
  return { data: current?.data, error: current?.error, reload };
}

export interface Action<Args extends unknown[]> {
  /** Does nothing while the action runs. */
  run(...args: Args): void;
  readonly isBusy: boolean;
  readonly error: unknown;
}

/** The state of something that a user starts, such as saving a form. */
export function useAction<Args extends unknown[]>(
  act: (...args: Args) => Promise<unknown> | undefined,
): Action<Args> {
  const [state, setState] = useState<{ isBusy: boolean; error?: unknown }>({ isBusy: false });
  const isRunning = useRef(false);
  const run = async (args: Args) => {
    if (isRunning.current) return;
    isRunning.current = true;
    setState({ isBusy: true });
    try {
      await act(...args);
      setState({ isBusy: false });
    } catch (error) {
      setState({ isBusy: false, error });
    } finally {
      isRunning.current = false;
    }
  };
  return { run: (...args) => void run(args), isBusy: state.isBusy, error: state.error };
}
