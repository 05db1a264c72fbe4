import type { Run } from '../../harness/run.ts';
import { BYTES, MICROSECONDS } from '../cost.ts';
import { COLD, ELECTIONS, HOT_KEY, OF_DEVICE, WARM } from './reads.ts';
import { COPIED, FAILED, MB_PER_SECOND, PEERS_GROWTH } from './replace.ts';
import type { State, StepRecord } from './state.ts';
import { STEPS, type Step } from './steps.ts';

export const PEAK_MIB = 'peak MiB of a node';
/** The most that a step may cost for each item, and that a restart may take as a whole, as multiples of the smaller run. */
const GROWTH_MAX = { cost: 1.5, restart: 2 };
const RESTART = { seconds: 5, mib: 700 };

/** Records the figures of all steps, and gives the verdicts. */
export function judge(run: Run, state: State, diskBytesMax: number, smaller?: State): void {
  const { checks, targets } = run;
  for (const [name, { title, restarts }] of Object.entries<Step>(STEPS)) {
    const record = state.steps[name];
    if (!record?.figures) continue;
    const { isInterrupted, isExact, figures, load } = record;
    const { requests, throttled, worstMs, errors } = load;
    const sample = { ...figures, requests, throttled, 'worst latency, ms': worstMs };
    run.record(
      isInterrupted ? `${title} (interrupted)` : title,
      [{ name: 'Flotilla' }],
      [[sample]],
    );
    checks.equal(`${title}: wrong counts or checksums`, Number(!isExact), 0);
    checks.equal(`${title}: errors of clients`, errors + (figures[FAILED] ?? 0), 0);
    if (restarts) {
      targets.atMost(title, trusted(record, 'seconds'), RESTART.seconds, 's', 1);
      targets.atMost(`${title}: memory`, trusted(record, PEAK_MIB), RESTART.mib, 'MiB');
    }
    if (!smaller || name === 'reads') continue;
    for (const unit of restarts ? ['seconds'] : [MICROSECONDS, BYTES]) {
      const ratio = trusted(record, unit) / trusted(smaller.steps[name], unit);
      targets.atMost(
        `${title}: ${unit} ÷ smaller`,
        ratio,
        GROWTH_MAX[restarts ? 'restart' : 'cost'],
        '',
        2,
      );
    }
  }
  const ofReads = (unit: string) => trusted(state.steps['reads'], unit);
  const share = ofReads(COLD) / Math.min(ofReads(OF_DEVICE), ofReads(WARM));
  targets.atLeast('cold reads, of the device or of warm reads', 100 * share, 50, '%');
  targets.atMost(`cold reads: ${HOT_KEY}`, ofReads(HOT_KEY), 1.5, '', 2);
  targets.equal('cold reads: elections', ofReads(ELECTIONS), 0);
  const ofReplacing = (unit: string) => trusted(state.steps['replace'], unit);
  targets.atLeast(`a node replaced: ${MB_PER_SECOND}`, ofReplacing(MB_PER_SECOND), 30);
  targets.atMost(`a node replaced: ${COPIED}`, ofReplacing(COPIED), 1.3, '', 2);
  targets.atMost(`a node replaced: ${PEERS_GROWTH}`, ofReplacing(PEERS_GROWTH), 25);
  targets.atMost('peak disk use', state.peakDiskBytes / 1e9, diskBytesMax / 1e9, 'GB', 1);
}

function trusted(record: StepRecord | undefined, unit: string): number {
  return (record?.isInterrupted ? undefined : record?.figures?.[unit]) ?? Number.NaN;
}
