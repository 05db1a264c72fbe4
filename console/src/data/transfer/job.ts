import { useEffect, useRef, useState } from 'preact/hooks';
import { useAction } from '../../ui/index.ts';

/** Long work in the browser, with a count of what is done. It stops when the user says so, or leaves the screen. */
export function useJob(
  work: (signal: AbortSignal, onCount: (count: number) => void) => Promise<void>,
) {
  const stopper = useRef<AbortController>(undefined);
  const [count, setCount] = useState(0);
  const [outcome, setOutcome] = useState<'done' | 'stopped'>();
  const stop = () => stopper.current?.abort();
  useEffect(() => stop, []);
  const action = useAction(async () => {
    stopper.current = new AbortController();
    const { signal } = stopper.current;
    addEventListener('beforeunload', (event) => event.preventDefault(), { signal });
    setCount(0);
    setOutcome(undefined);
    try {
      await work(signal, setCount);
      setOutcome('done');
    } catch (error) {
      if (!signal.aborted) throw error;
      setOutcome('stopped');
    } finally {
      stop();
    }
  });
  return { ...action, count, outcome, stop };
}
