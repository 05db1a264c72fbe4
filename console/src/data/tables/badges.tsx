import { Badge, type Tone } from '../../ui/index.ts';
import { type Key, typeName } from './description.ts';

const TONES: Readonly<Record<string, Tone>> = {
  ACTIVE: 'good',
  AVAILABLE: 'good',
  ON: 'good',
  OFF: 'neutral',
  DELETING: 'warning',
};

/** A status of the API, such as `CREATING`, or `ON` and `OFF`. */
export function StatusBadge({ status }: { status: string }) {
  return (
    <Badge dot tone={TONES[status] ?? 'info'}>
      {status.charAt(0) + status.slice(1).toLowerCase()}
    </Badge>
  );
}

/** The partition key or the sort key among these keys. */
export function KeyNames({ keys, partition }: { keys: readonly Key[]; partition: boolean }) {
  const shown = keys.filter((key) => key.isPartition === partition);
  if (shown.length === 0) return <span class="muted">None</span>;
  return (
    <>
      {shown.map(({ name, type }, i) => (
        <span key={name}>
          {i > 0 && ', '}
          {name} <span class="type-name">{typeName(type)}</span>
        </span>
      ))}
    </>
  );
}
