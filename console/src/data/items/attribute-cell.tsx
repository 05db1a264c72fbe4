import { previewOf } from '../values/preview.ts';
import { ValueCell } from '../values/value-cell.tsx';
import type { AttributeValue } from '../values/wire.ts';
import type { Differences } from './differences.ts';
import { identifierIn, Shortened } from './shortened.tsx';

/** A value in a column that is `width` pixels wide. With `onOpen`, it is the button that opens its row. */
export function AttributeCell(props: {
  value: AttributeValue | undefined;
  isKey: boolean;
  width: number;
  differences?: (() => Differences) | undefined;
  onOpen: (() => void) | undefined;
}) {
  const { value, isKey, width, differences, onOpen } = props;
  const text = identifierIn(value, isKey);
  const shortened = text !== undefined && (
    <Shortened text={text} width={width} differences={differences} />
  );
  if (onOpen) {
    return (
      <button type="button" class="link identifier" title={text} aria-label={text} onClick={onOpen}>
        {shortened || (value && previewOf(value).trim()) || 'Open'}
      </button>
    );
  }
  if (!shortened) return <ValueCell value={value} />;
  return (
    <span class={`identifier value-${value?.type}`} title={text}>
      {shortened}
    </span>
  );
}
