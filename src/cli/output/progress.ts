import { sizeText } from '../../base/bytes/index.ts';
import type { CopyProgress } from '../../cluster/node/index.ts';

/** For example "1 row" and "2 rows". */
export function pluralized(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

export function timeText(seconds: number): string {
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3_600).toFixed(1)} h`;
}

/** For example "3 replicas and 1.2 GiB left, 48.0 MiB/s, about 26 s". */
export function progressText(
  { groups, bytesLeft, bytesPerSecond, secondsLeft, withoutRoom }: CopyProgress,
  noun = 'replica',
): string {
  const left = `${pluralized(groups, noun)} and ${sizeText(bytesLeft)} left`;
  if (withoutRoom) return `${left}, but the disk has no room for group ${withoutRoom.join(', ')}`;
  if (secondsLeft === null) return left;
  return `${left}, ${sizeText(bytesPerSecond)}/s, about ${timeText(secondsLeft)}`;
}

export function resizingText(progress: CopyProgress): string {
  return `the number of replicas is changing: ${progressText(progress, 'group')}`;
}
