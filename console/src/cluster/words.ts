// The forms in which the cluster's screens write numbers and names.
import type { JobPace } from '../../../src/state/controller/index.ts';
import { counted, formatBytes, formatCount } from '../format.ts';

const LIST = new Intl.ListFormat('en-GB');
const CLOCK = new Intl.DateTimeFormat('en', { timeStyle: 'medium', hourCycle: 'h23' });
const LISTED_MAX = 12;

/** As in `n1, n2 and n3`. */
export function listed(names: readonly (string | number)[]): string {
  const more = names.length > LISTED_MAX ? [`${formatCount(names.length - LISTED_MAX)} more`] : [];
  return LIST.format([...names.slice(0, LISTED_MAX).map(String), ...more]);
}

/** As in `The controller and groups 1 and 2`. */
export function groupNames(ids: readonly number[]): string {
  const data = ids.filter((id) => id !== 0);
  const groups = `roup${data.length > 1 ? 's' : ''} ${listed(data)}`;
  if (data.length === ids.length) return `G${groups}`;
  return data.length > 0 ? `The controller and g${groups}` : 'The controller';
}

/** Small rates keep a decimal, so that a trickle does not look like nothing. */
export function formatRate(perSecond: number): string {
  if (perSecond > 0 && perSecond < 0.05) return '<0.1/s';
  const isSmall = perSecond > 0 && perSecond < 10 && !Number.isInteger(perSecond);
  return `${isSmall ? perSecond.toFixed(1) : formatCount(perSecond)}/s`;
}

export function formatMs(ms: number): string {
  if (ms >= 1000) return `${Number((ms / 1000).toFixed(1))} s`;
  return `${Number(ms.toFixed(ms < 1 ? 2 : ms < 10 ? 1 : 0))} ms`;
}

export function formatSeconds(seconds: number): string {
  if (seconds < 90) return `${Math.ceil(seconds)} s`;
  return seconds < 5400 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`;
}

export function formatClock(ms: number): string {
  return CLOCK.format(ms);
}

export function formatShare(share: number): string {
  return `${Math.floor(100 * share)} %`;
}

/** A further sentence, which is empty while the pace is not known. */
export function paceText(pace: JobPace | undefined): string {
  if (!pace) return '';
  const { bytesPerSecond, rowsPerSecond, itemsPerSecond, secondsLeft } = pace;
  const bytes = bytesPerSecond === undefined ? '' : ` at ${formatBytes(bytesPerSecond)}/s`;
  const rows = rowsPerSecond === undefined ? '' : ` at ${counted(rowsPerSecond, 'row')} a second`;
  const items =
    itemsPerSecond === undefined ? '' : ` at ${counted(itemsPerSecond, 'item')} a second`;
  return ` This takes about ${formatSeconds(secondsLeft)} more${bytes}${rows}${items}.`;
}
