import { Store, useStore } from '../store.ts';
import { Icon, type IconName } from './icon.tsx';

const SHOWN_MS = 5_000;
const SHOWN_MAX = 3;

interface Toast {
  readonly id: number;
  readonly text: string;
  readonly icon: IconName;
}

const toasts = new Store<readonly Toast[]>([]);
let lastId = 0;

/** Reports a success or a hint for a few seconds. An error belongs beside its cause, where it stays. */
export function toast(text: string, icon: IconName = 'check'): void {
  const id = ++lastId;
  toasts.set([...toasts.value, { id, text, icon }].slice(-SHOWN_MAX));
  setTimeout(() => toasts.set(toasts.value.filter((one) => one.id !== id)), SHOWN_MS);
}

export function Toasts() {
  return (
    <div class="toasts" role="status">
      {useStore(toasts).map(({ id, text, icon }) => (
        <div key={id} class="toast">
          <Icon name={icon} />
          {text}
        </div>
      ))}
    </div>
  );
}
