import { useState } from 'preact/hooks';
import { session } from '../../api/index.ts';
import { recall, remember } from '../../store.ts';

const STATEMENTS_MAX = 30;

/** The statements that were run, the newest first. They may contain data, so those of a user who is signed in end with the session. */
export function useHistory() {
  const area = session.value.signer ? 'sessionStorage' : 'localStorage';
  const [statements, setStatements] = useState<readonly string[]>(() => {
    const stored = recall(area, 'statements');
    return Array.isArray(stored) ? stored.map(String) : [];
  });
  const store = (next: readonly string[]) => {
    setStatements(next);
    remember(area, 'statements', next);
  };
  return {
    statements,
    add: (statement: string) =>
      store([...new Set([statement, ...statements])].slice(0, STATEMENTS_MAX)),
    clear: () => store([]),
  };
}
