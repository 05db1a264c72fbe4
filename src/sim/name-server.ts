import { LOOKUPS_MAX, type OnAddresses } from '../base/names/index.ts';
import type { Clock } from '../base/ports/index.ts';

export interface LookupFault {
  /** The machine that asks. By default, these are all. */
  readonly machine?: string | undefined;
  /** The name that is asked for. By default, these are all. */
  readonly host?: string | undefined;
  /** The time until the lookup ends, in milliseconds. */
  readonly ms: number;
  readonly fails?: boolean;
}

/** Tells which machine has a host name. Without a fault, it answers at once. */
export class NameServer {
  readonly faults = new Set<LookupFault>();
  readonly #machineOf: (host: string) => string;

  constructor(machineOf: (host: string) => string) {
    this.#machineOf = machineOf;
  }

  /** Returns the resolver of one process. As in libuv, a lookup waits for one of a few threads, and cannot be cancelled. */
  on(machine: string, clock: Clock): (host: string, done: OnAddresses<string>) => void {
    const waiting: (() => void)[] = [];
    let busy = 0;
    const lookUp = (host: string, done: OnAddresses<string>) => {
      if (busy === LOOKUPS_MAX) return void waiting.push(() => lookUp(host, done));
      const fault = [...this.faults].find(
        (one) => (one.machine ?? machine) === machine && (one.host ?? host) === host,
      );
      if (!fault) return done([this.#machineOf(host)]);
      busy++;
      clock.after(fault.ms, () => {
        busy--;
        while (busy < LOOKUPS_MAX && waiting.length > 0) waiting.shift()?.();
        if (fault.fails) done([], Object.assign(new Error('no answer'), { code: 'EAI_AGAIN' }));
        else done([this.#machineOf(host)]);
      });
    };
    return lookUp;
  }
}
