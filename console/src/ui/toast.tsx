import { Store, useStore } from '../store.ts';
import { Icon } from './icon.tsx';

const SHOWN_MS = 5_000;
const SHOWN_MAX = 3;

const toasts = new Store<readonly { readonly id: number; readonly text: string }[]>([]);
let lastId = 0;

/** Reports a success for a few seconds. An error belongs beside its cause, where it stays. */
export function toast(text: string): void {
  const id = ++lastId;
  toasts.set([...toasts.value, { id, text }].slice(-SHOWN_MAX));
  setTimeout(() => toasts.set(toasts.value.filter((one) => one.id !== id)), SHOWN_MS);
}

export function Toasts() {
  return (
    <div class="toasts" role="status">
      {useStore(toasts).map(({ id, text }) => (
        <div key={id} class="toast">
          <Icon name="check" />
          {text}
        </div>
      ))}
    </div>
  );
}
