import { useLayoutEffect, useState } from 'preact/hooks';

/** A value that lives outside the components. */
export class Store<T> {
  #value: T;
  readonly #listeners = new Set<() => void>();

  constructor(value: T) {
    this.#value = value;
  }

  get value(): T {
    return this.#value;
  }

  set(value: T): void {
    this.#value = value;
    for (const listener of [...this.#listeners]) listener();
  }

  /** Returns the function that ends the subscription. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}

/** Returns the value, and renders the component again when it changes. */
export function useStore<T>(store: Store<T>): T {
  const [, setSeen] = useState(() => store.value);
  useLayoutEffect(() => {
    const update = () => setSeen(() => store.value);
    update();
    return store.subscribe(update);
  }, [store]);
  return store.value;
}

type Area = 'localStorage' | 'sessionStorage';

/** Reads a value that {@link remember} has stored. A browser may refuse all storage, and the console works without it. */
export function recall(area: Area, name: string): unknown {
  try {
    return JSON.parse(window[area].getItem(`flotilla.${name}`) ?? 'null') ?? undefined;
  } catch {
    return undefined;
  }
}

export function remember(area: Area, name: string, value: unknown): void {
  try {
    if (value === undefined) window[area].removeItem(`flotilla.${name}`);
    else window[area].setItem(`flotilla.${name}`, JSON.stringify(value));
  } catch {
    // The value then lasts until the page is loaded again.
  }
}
