import { useEffect, useRef, useState } from 'preact/hooks';
import type { ListedIndex } from '../../../src/cluster/service/index.ts';
import type { Finding } from '../../../src/server/doctor/portable.ts';
import { type CompareSlice, checkIndex } from '../../../src/server/doctor/portable.ts';
import { admin } from '../api/index.ts';
import { counted, formatCount } from '../format.ts';
import { Badge, Button, Card, ErrorNotice, useAction } from '../ui/index.ts';
import { Awaited, Sentence } from './parts.tsx';
import { usePoll } from './poll.ts';

type Found = Finding & { readonly check: string };

/** For these findings, every leader compares all its shards with the map. */
const REFRESH_MS = 10_000;
const ITEMS_COMPARED = 2_000;
const INDEXES_PATH = '/_flotilla/indexes';

/** In the order in which findings are listed. */
const STATES = {
  problem: ['bad', 'Problem'],
  unknown: ['warning', 'Unknown'],
  warning: ['warning', 'Warning'],
  ok: ['good', 'OK'],
  skipped: ['neutral', 'Skipped'],
} as const;

export function Doctor() {
  const loaded = usePoll(
    (signal) => admin<{ findings: Found[] }>('GET', '/_flotilla/findings', undefined, { signal }),
    REFRESH_MS,
  );
  return (
    <Awaited value={loaded} right="flotilla:GetStatus">
      {({ findings }) => (
        <>
          <Card
            title={summaryOf(findings)}
            description={
              <>
                These are the checks of <code>flotilla doctor</code>. They are repeated every{' '}
                {REFRESH_MS / 1000} seconds and change nothing.
              </>
            }
            actions={
              <Button icon="refresh" onClick={loaded.reload}>
                Check again
              </Button>
            }
            flush
          >
            <Findings findings={findings} />
          </Card>
          <Indexes />
        </>
      )}
    </Awaited>
  );
}

function summaryOf(findings: readonly Found[]): string {
  const parts = ['problem', 'warning'].flatMap((state) => {
    const { length } = findings.filter((one) => one.state === state);
    return length > 0 ? counted(length, state) : [];
  });
  const isComplete = findings.every(({ state }) => state !== 'unknown');
  return (
    parts.join(' and ') || (isComplete ? 'No problems found' : 'Some checks could not be made')
  );
}

function Findings({ findings }: { findings: readonly Found[] }) {
  const ordered = Object.keys(STATES).flatMap((one) =>
    findings.filter(({ state }) => state === one),
  );
  return (
    <ul class="lines">
      {ordered.map(({ check, state, message, advice }) => (
        <li key={`${check} ${message}`} class="finding">
          <Badge tone={STATES[state][0]}>{STATES[state][1]}</Badge>
          <strong>{check === 'ttl' ? 'TTL' : check}</strong>
          <div>
            <p>
              <Sentence text={message} />
            </p>
            {advice && (
              <p class="muted">
                <Sentence text={advice} />
              </p>
            )}
          </div>
        </li>
      ))}
    </ul>
  );
}

/** The comparison reads items, so it runs only on request, and ends when the user leaves. */
function Indexes() {
  const [findings, setFindings] = useState<readonly Found[]>([]);
  const left = useRef(new AbortController());
  useEffect(() => () => left.current.abort(), []);
  const comparison = useAction(async () => {
    const options = { signal: left.current.signal };
    const compare: CompareSlice = (slice) =>
      admin('POST', INDEXES_PATH, slice, { ...options, isRead: true });
    const add = (found: Finding) => setFindings((all) => [...all, { check: 'indexes', ...found }]);
    setFindings([]);
    const { indexes } = await admin<{ indexes: ListedIndex[] }>(
      'GET',
      INDEXES_PATH,
      undefined,
      options,
    );
    if (indexes.length === 0) add({ state: 'ok', message: 'no table has an active index' });
    for (const index of indexes) add(await checkIndex(index, compare, ITEMS_COMPARED));
  });
  return (
    <Card
      title="Indexes"
      description={`Compare the first ${formatCount(ITEMS_COMPARED)} items of each table with its indexes. This takes a few seconds for each index.`}
      actions={
        <Button icon="search" busy={comparison.isBusy} onClick={comparison.run}>
          Compare indexes
        </Button>
      }
      flush
    >
      {(findings.length > 0 || comparison.error !== undefined) && (
        <>
          <ErrorNotice error={comparison.error} />
          <Findings findings={findings} />
        </>
      )}
    </Card>
  );
}
