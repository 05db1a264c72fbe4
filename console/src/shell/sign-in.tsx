import { useEffect, useState } from 'preact/hooks';
import { hasCode, session, settings, signIn } from '../api/index.ts';
import { useStore } from '../store.ts';
import { Button, ErrorNotice, Notice, TextField, useAction } from '../ui/index.ts';
import logo from './logo.svg';

export function SignIn() {
  const [accessKeyId, setId] = useState('');
  const [secret, setSecret] = useState('');
  const [token, setToken] = useState('');
  const [region, setRegion] = useState('');
  const { ended } = useStore(session);
  const { run, isBusy, error } = useAction(() =>
    signIn({
      accessKeyId: accessKeyId.trim(),
      secretAccessKey: secret.trim(),
      sessionToken: token.trim(),
      region: region.trim() || 'local',
    }),
  );
  useEffect(() => {
    document.title = 'Sign in · Flotilla';
  }, []);
  const isMalformed = /[^!-~]/.test(accessKeyId.trim());
  return (
    <main class="centered">
      <form
        class="card sign-in"
        onSubmit={(event) => {
          event.preventDefault();
          if (!isMalformed) run();
        }}
      >
        <div class="sign-in-head">
          <img src={logo} alt="" width={44} height={44} />
          <h1>Sign in to Flotilla</h1>
          <p class="muted">You can do what the policy of your access key allows.</p>
        </div>
        {ended && error === undefined && <Notice tone="warning">{ended}</Notice>}
        <TextField
          label="Access key ID"
          autocomplete="username"
          autofocus
          required
          error={isMalformed ? 'An access key ID has only letters and digits.' : undefined}
          value={accessKeyId}
          onChange={setId}
        />
        <TextField
          label="Secret access key"
          type="password"
          autocomplete="current-password"
          hint="The secret signs requests in this tab. It is never sent or stored."
          required
          value={secret}
          onChange={setSecret}
        />
        <details>
          <summary>Session token and region</summary>
          <div class="stack">
            <TextField
              label="Session token"
              type="password"
              hint="Only for temporary credentials."
              value={token}
              onChange={setToken}
            />
            <TextField
              label="Region"
              placeholder="local"
              hint="Only if the node runs with --auth-region."
              value={region}
              onChange={setRegion}
            />
          </div>
        </details>
        <Refusal error={error} />
        <Button type="submit" variant="primary" busy={isBusy}>
          Sign in
        </Button>
        <p class="field-hint">
          An administrator creates keys with <code>flotilla keys create</code>. This is node{' '}
          {settings().node}.
        </p>
      </form>
    </main>
  );
}

function Refusal({ error }: { error: unknown }) {
  if (hasCode(error, 'UnrecognizedClientException')) {
    return <Notice tone="bad">This access key is unknown, or it was revoked.</Notice>;
  }
  if (hasCode(error, 'InvalidSignatureException') && error.message.includes('does not match')) {
    return <Notice tone="bad">The secret does not belong to this access key.</Notice>;
  }
  return <ErrorNotice error={error} />;
}
