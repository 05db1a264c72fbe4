import { useEffect, useRef } from 'preact/hooks';
import { endSession, loadSettings, session, settings } from '../api/index.ts';
import { href, navigate, useRoute } from '../router.ts';
import { useStore } from '../store.ts';
import { chooseTheme, useTheme } from '../theme.ts';
import {
  Button,
  Card,
  EmptyState,
  ErrorState,
  Icon,
  LazyPage,
  Page,
  Toasts,
  useLoad,
} from '../ui/index.ts';
import { KeyChoice } from './key-choice.tsx';
import logo from './logo.svg';
import { OutageBanner } from './outage-banner.tsx';
import { SCREENS } from './screens.ts';
import { SignIn } from './sign-in.tsx';

export function App() {
  const started = useLoad(() => loadSettings().then(settings), []);
  const { signer } = useStore(session);
  const { path } = useRoute();
  // A node without --auth still needs a key for the list of keys, so `#/sign-in` is always there.
  const asksForKey = path[0] === 'sign-in';
  useEffect(() => {
    if (asksForKey && signer) navigate(href([]), { replace: true });
  }, [asksForKey, signer]);
  if (!started.data) {
    return (
      <main class="centered">
        <h1 class="visually-hidden">Flotilla</h1>
        {started.error !== undefined && <ErrorState error={started.error} retry={started.reload} />}
      </main>
    );
  }
  return !signer && (started.data.requiresKeys || asksForKey) ? <SignIn /> : <Shell />;
}

function Shell() {
  const { path } = useRoute();
  const screen = SCREENS.find((one) => path.length === 0 || one.path === path[0]);
  const main = useRef<HTMLElement>(null);
  const place = path.join('/');
  useEffect(() => {
    scrollTo(0, 0);
    // The link that had the focus may be gone with its screen.
    if (document.activeElement === document.body) main.current?.focus({ preventScroll: true });
  }, [place]);
  return (
    <div class="shell">
      <header class="sidebar">
        <button type="button" class="button skip" onClick={() => main.current?.focus()}>
          Skip to content
        </button>
        <a class="brand" href={href([])}>
          <img src={logo} alt="" width={28} height={28} />
          Flotilla
        </a>
        <nav class="navigation" aria-label="Main">
          {SCREENS.map((one) => (
            <a
              key={one.path}
              href={href([one.path])}
              aria-current={one === screen ? 'page' : undefined}
            >
              <Icon name={one.icon} size={18} />
              {one.label}
            </a>
          ))}
        </nav>
        {settings().isDev && <KeyChoice />}
        <Account />
      </header>
      <main ref={main} tabIndex={-1}>
        {screen?.path !== 'cluster' && <OutageBanner />}
        {screen ? (
          <LazyPage key={screen.path} title={screen.label} load={() => screen.load()} props={{}} />
        ) : (
          <NotFound />
        )}
        <Toasts />
      </main>
    </div>
  );
}

function Account() {
  const { node, version, isDev } = settings();
  const { signer } = useStore(session);
  const other = useTheme() === 'dark' ? 'light' : 'dark';
  return (
    <div class="account">
      <div class="account-text">
        <strong class="truncate">{isDev ? 'Local cluster' : `Node ${node}`}</strong>
        <span class="muted truncate" title={signer?.accessKeyId}>
          {signer?.accessKeyId ?? `Version ${version}`}
        </span>
      </div>
      <Button
        variant="quiet"
        icon={other === 'dark' ? 'moon' : 'sun'}
        label={`Switch to the ${other} theme`}
        onClick={() => chooseTheme(other)}
      />
      {signer && (
        <Button variant="quiet" icon="exit" label="Sign out" onClick={() => endSession()} />
      )}
    </div>
  );
}

function NotFound() {
  return (
    <Page title="Not found">
      <Card flush>
        <EmptyState
          icon="search"
          title="The console has no such page"
          actions={<Button href={href([])}>Go to the start</Button>}
        />
      </Card>
    </Page>
  );
}
