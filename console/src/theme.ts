import { recall, remember, Store, useStore } from './store.ts';

export type Theme = 'light' | 'dark';

const system = matchMedia('(prefers-color-scheme: dark)');
const theme = new Store(apply());
system.addEventListener('change', () => theme.set(apply()));

/** The tokens of styles/tokens.css already have their new values when this changes, so that a canvas can read them. */
export function useTheme(): Theme {
  return useStore(theme);
}

/** Choosing the system's theme means following the system again. */
export function chooseTheme(chosen: Theme): void {
  remember('localStorage', 'theme', chosen === systemTheme() ? undefined : chosen);
  theme.set(apply(chosen));
}

function systemTheme(): Theme {
  return system.matches ? 'dark' : 'light';
}

function apply(chosen = recall('localStorage', 'theme')): Theme {
  const applied = chosen === 'light' || chosen === 'dark' ? chosen : systemTheme();
  document.documentElement.dataset['theme'] = applied;
  return applied;
}
