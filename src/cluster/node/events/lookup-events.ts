import type { EventLog } from '../../../base/monitor/index.ts';
import { lookupText, type Peers } from '../../wire/index.ts';

/** Logs when the lookup of a peer's host name becomes slow or fails, and when it works again (F51). */
export class LookupEvents {
  readonly #events: EventLog;
  readonly #peers: Pick<Peers, 'lookupTroubles'>;
  readonly #logged = new Set<string>();

  constructor(events: EventLog, peers: Pick<Peers, 'lookupTroubles'>) {
    this.#events = events;
    this.#peers = peers;
  }

  tick(): void {
    const troubles = this.#peers.lookupTroubles;
    for (const [host, trouble] of troubles) {
      if (this.#logged.has(host)) continue;
      this.#logged.add(host);
      const outcome = trouble.isKnown ? 'its last known address is used' : 'no address is known';
      this.#record('lookup-failing', host, `${lookupText(trouble)}, and ${outcome}`);
    }
    for (const host of this.#logged) {
      if (troubles.has(host)) continue;
      this.#logged.delete(host);
      this.#record('lookup-recovered', host, `the lookup of ${host} is no longer in trouble`);
    }
  }

  #record(event: 'lookup-failing' | 'lookup-recovered', host: string, message: string): void {
    this.#events.record(event, message, { fields: { hostName: host }, subject: 'lookups' });
  }
}
