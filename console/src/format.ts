// Numbers and times for people.

const COUNT = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const TIME = new Intl.DateTimeFormat('en', {
  dateStyle: 'medium',
  timeStyle: 'medium',
  hourCycle: 'h23',
});
const UNITS = ['B', 'KB', 'MB', 'GB', 'TB', 'PB'];

export function formatCount(count: number): string {
  return COUNT.format(count);
}

/** As in `1 item` and `1,200 items`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${formatCount(count)} ${count === 1 ? one : many}`;
}

/** A KB has 1 024 bytes, as in DynamoDB's limits. */
export function formatBytes(bytes: number): string {
  const power = Math.min(Math.floor(Math.log2(Math.max(1, bytes)) / 10), UNITS.length - 1);
  const value = bytes / 1024 ** power;
  return `${value.toFixed(power === 0 || value >= 100 ? 0 : 1)} ${UNITS[power]}`;
}

/** In the browser's time zone. */
export function formatTime(ms: number): string {
  return TIME.format(ms);
}
