import { useEffect, useRef, useState } from 'preact/hooks';
import { counted } from '../format.ts';
import { askBeforeLeaving } from '../router.ts';
import { toast, useAction } from '../ui/index.ts';

/** Long work in the browser, with a count of what is done. It stops when the user says so, or confirms to leave the screen. */
export function useJob(
  name: 'import' | 'export',
  work: (signal: AbortSignal, onCount: (count: number) => void) => Promise<void>,
) {
  const stopper = useRef<AbortController>(undefined);
  const [count, setCount] = useState(0);
  const [outcome, setOutcome] = useState<'done' | 'stopped'>();
  const stop = () => stopper.current?.abort();
  const latestCount = useRef(0);
  latestCount.current = count;
  // The screen may also go without a question, as when a session ends.
  useEffect(
    () => () => {
      if (stopper.current?.signal.aborted === false)
        toast(`The ${name} was stopped after ${counted(latestCount.current, 'item')}`, 'warning');
      stop();
    },
    [],
  );
  const action = useAction(async () => {
    stopper.current = new AbortController();
    const { signal } = stopper.current;
    askBeforeLeaving(`Leaving this page stops the ${name}. Leave anyway?`, signal);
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
