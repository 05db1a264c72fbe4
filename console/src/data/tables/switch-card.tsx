import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { Button, Card, ConfirmDialog, ErrorNotice, toast } from '../../ui/index.ts';
import { StatusBadge } from './badges.tsx';

/** A setting of a table that is on or off. Changing it needs a confirmation. */
export function SwitchCard(props: {
  title: string;
  description: ComponentChildren;
  /** Undefined while it is unknown. */
  isOn: boolean | undefined;
  error?: unknown;
  /** The content of the dialog that turns it on. */
  form: ComponentChildren;
  /** The consequence of turning it off. */
  warning: string;
  actions?: ComponentChildren;
  onSwitch(isOn: boolean): Promise<unknown>;
}) {
  const { title, isOn, error } = props;
  const [wanted, setWanted] = useState<boolean>();
  const verb = (on: boolean) => (on ? 'Turn on' : 'Turn off');
  const name = title.toLowerCase();
  const heading = (
    <span class="row">
      {title}
      {isOn !== undefined && <StatusBadge status={isOn ? 'ON' : 'OFF'} />}
    </span>
  );
  const actions = (
    <>
      {props.actions}
      <Button
        label={`${verb(!isOn)} ${name}`}
        disabled={isOn === undefined}
        onClick={() => setWanted(!isOn)}
      >
        {verb(!isOn)}
      </Button>
    </>
  );
  return (
    <>
      <Card title={heading} description={props.description} actions={actions}>
        {error !== undefined && <ErrorNotice error={error} />}
      </Card>
      {wanted !== undefined && (
        <ConfirmDialog
          title={`${verb(wanted)} ${name}?`}
          action={verb(wanted)}
          danger={!wanted}
          onConfirm={async () => {
            await props.onSwitch(wanted);
            toast(`${title} is ${wanted ? 'on' : 'off'}`);
          }}
          onClose={() => setWanted(undefined)}
        >
          {wanted ? props.form : <p>{props.warning}</p>}
        </ConfirmDialog>
      )}
    </>
  );
}
