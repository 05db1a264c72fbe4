import { useState } from 'preact/hooks';
import { dynamodb } from '../../api/index.ts';
import { SelectField } from '../../ui/index.ts';
import type { TableProps } from '../tables/description.ts';
import { SwitchCard } from '../tables/switch-card.tsx';

const VIEWS = [
  ['NEW_AND_OLD_IMAGES', 'The old and the new item'],
  ['NEW_IMAGE', 'The new item'],
  ['OLD_IMAGE', 'The old item'],
  ['KEYS_ONLY', 'Only the key'],
] as const;

export function StreamCard({ table, reload }: TableProps) {
  const [view, setView] = useState<(typeof VIEWS)[number][0]>('NEW_AND_OLD_IMAGES');
  const { StreamEnabled: isOn = false, StreamViewType } = table.StreamSpecification ?? {};
  const content = isOn && VIEWS.find(([one]) => one === StreamViewType)?.[1].toLowerCase();
  return (
    <SwitchCard
      title="Stream"
      description={`Keeps every change of an item for 24 hours${content ? `, with ${content}` : ''}.`}
      isOn={isOn}
      form={<SelectField label="Each record has" options={VIEWS} value={view} onChange={setView} />}
      warning="Consumers get no further changes. The present records can be read for 24 hours."
      onSwitch={(StreamEnabled) =>
        dynamodb('UpdateTable', {
          TableName: table.TableName,
          StreamSpecification: { StreamEnabled, StreamViewType: StreamEnabled ? view : undefined },
        }).then(reload)
      }
    />
  );
}
