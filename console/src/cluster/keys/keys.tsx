import { useState } from 'preact/hooks';
import { hasCode, settings } from '../../api/index.ts';
import { formatTime } from '../../format.ts';
import { href } from '../../router.ts';
import { Badge, Button, Card, EmptyState, Notice, useLoad } from '../../ui/index.ts';
import { Awaited, RefreshError } from '../parts.tsx';
import { formatRate, listed } from '../words.ts';
import { type AccessKey, type Change, listKeys, nameOfPolicy } from './api.ts';
import { EditDialog, isOwn, RevokeDialog, RotateDialog, SecretDialog } from './dialogs.tsx';

type Asked =
  | { readonly kind: 'create' }
  | { readonly kind: 'edit' | 'rotate' | 'revoke'; readonly key: AccessKey };

export function Keys() {
  const loaded = useLoad(listKeys, []);
  const [asked, setAsked] = useState<Asked>();
  const [change, setChange] = useState<Change>();
  const { error } = loaded;
  if (hasCode(error, 'AccessDeniedException') && error.message.includes('--master-key')) {
    return (
      <Card flush>
        <EmptyState icon="key" title="This cluster runs without access keys">
          It takes requests with any credentials. To require keys, create a master key with{' '}
          <code>flotilla keys master</code>, and start each node with <code>--master-key</code> and{' '}
          <code>--auth</code>.
        </EmptyState>
      </Card>
    );
  }
  if (hasCode(error, 'MissingAuthenticationTokenException')) {
    return (
      <Card flush>
        <EmptyState
          icon="lock"
          title="Sign in to see the access keys"
          actions={
            <Button variant="primary" href={href(['sign-in'])}>
              Sign in
            </Button>
          }
        >
          This needs a key, although {settings().node} runs without <code>--auth</code>.
        </EmptyState>
      </Card>
    );
  }
  const shared = {
    onClose: () => setAsked(undefined),
    onDone(done: Change) {
      setChange(done);
      loaded.reload();
    },
  };
  const create = (
    <Button variant="primary" icon="plus" onClick={() => setAsked({ kind: 'create' })}>
      Create key
    </Button>
  );
  const { unreached = [], unrecorded } = change ?? {};
  return (
    <>
      <RefreshError value={loaded} />
      {unreached.length > 0 && (
        <Notice tone="warning" title={`The change has not reached ${listed(unreached)}`}>
          A node learns of it when it is back, and may accept the keys as they were until then.
        </Notice>
      )}
      {unrecorded && (
        <Notice tone="warning" title="The backup store has no record of the change yet">
          A restore after a total loss could undo it: {unrecorded}
        </Notice>
      )}
      <Awaited value={loaded} right="flotilla:ListKeys">
        {(keys) =>
          keys.length === 0 ? (
            <Card flush>
              <EmptyState icon="key" title="There are no access keys yet" actions={create}>
                Give each program and each person a key of their own, with only the rights that they
                need.
              </EmptyState>
            </Card>
          ) : (
            <Card
              title="Access keys"
              description="Programs sign their requests with these keys, and people sign in with them."
              actions={create}
              flush
            >
              <KeyList keys={keys} onAsk={setAsked} />
            </Card>
          )
        }
      </Awaited>
      {asked?.kind === 'create' && <EditDialog {...shared} />}
      {asked?.kind === 'edit' && <EditDialog accessKey={asked.key} {...shared} />}
      {asked?.kind === 'rotate' && <RotateDialog accessKey={asked.key} {...shared} />}
      {asked?.kind === 'revoke' && <RevokeDialog accessKey={asked.key} {...shared} />}
      {!asked && change?.credentials && (
        <SecretDialog
          credentials={change.credentials}
          onClose={() => setChange({ unreached, unrecorded })}
        />
      )}
    </>
  );
}

const ACTIONS = [
  ['edit', 'Edit'],
  ['rotate', 'Rotate'],
  ['revoke', 'Revoke'],
] as const;

function KeyList({ keys, onAsk }: { keys: readonly AccessKey[]; onAsk(asked: Asked): void }) {
  return (
    <ul class="lines" aria-label="Access keys">
      {keys.map((key) => (
        <li key={key.name} class="access-key">
          <div>
            <div class="row">
              <strong>{key.name}</strong>
              {key.trust && <Badge>Role</Badge>}
              <Badge>{nameOfPolicy(key.policy)}</Badge>
              {key.rate > 0 && <Badge>at most {formatRate(key.rate)}</Badge>}
              {isOwn(key) && <Badge tone="info">You</Badge>}
            </div>
            <p class="field-hint">Secret from {formatTime(Date.parse(key.rotatedAt))}</p>
          </div>
          <div>
            {key.ids.map(({ accessKeyId, expiresAt }) => (
              <p key={accessKeyId}>
                <span class="mono">{accessKeyId}</span>{' '}
                {expiresAt && (
                  <span class="field-hint">until {formatTime(Date.parse(expiresAt))}</span>
                )}
              </p>
            ))}
          </div>
          <span class="row">
            {ACTIONS.map(([kind, text]) => (
              <Button
                key={kind}
                small
                label={`${text} ${key.name}`}
                onClick={() => onAsk({ kind, key })}
              >
                {text}
              </Button>
            ))}
          </span>
        </li>
      ))}
    </ul>
  );
}
