import type { Clock } from '../ports/index.ts';
import { HotKeys, type KeyRate } from './hot-keys.ts';
import { type SlowRequest, SlowRequests } from './slow-requests.ts';
import { WriteTimes } from './write-times.ts';

/** The measurements that only the process around a node can know. A member is missing where it does not apply, or the system does not say. */
export interface HostVitals {
  /** The file system of the data directory. */
  readonly disk?: { readonly freeBytes: number; readonly sizeBytes: number } | undefined;
  /** Files and connections of the process. */
  readonly files?: { readonly open: number; readonly max: number } | undefined;
  /** `masterKeys` has ids, which tell nothing about the keys. */
  readonly access?: {
    readonly requiresKeys: boolean;
    readonly requiresTls: boolean;
    readonly masterKeys: readonly string[];
  };
  /** `notAfter` is in milliseconds since 1970. */
  readonly certificates?:
    | readonly { readonly name: string; readonly notAfter: number }[]
    | undefined;
}

/** The measurements that a node reports to the others. */
export interface Vitals extends HostVitals {
  /** The time of the report, in milliseconds since 1970. */
  readonly time: number;
  readonly logWrites: Pick<WriteTimes, 'meanMs' | 'pendingMs'>;
  readonly slowRequests: readonly SlowRequest[];
  readonly hotKeys: readonly KeyRate[];
}

/** All measurements of one node. */
export class Monitor {
  /** How often requests of this node were refused for lack of a resource, by the reason. */
  readonly refusals = new Map<string, number>();
  readonly hotKeys: HotKeys;
  readonly slowRequests: SlowRequests;
  readonly logWrites: WriteTimes;
  readonly host: () => HostVitals;
  readonly #clock: Clock;

  constructor(clock: Clock, host: () => HostVitals = () => ({})) {
    this.hotKeys = new HotKeys(clock);
    this.slowRequests = new SlowRequests(clock);
    this.logWrites = new WriteTimes(clock);
    this.host = host;
    this.#clock = clock;
  }

  vitals(): Vitals {
    const { meanMs, pendingMs } = this.logWrites;
    return {
      ...this.host(),
      time: this.#clock.wall(),
      logWrites: { meanMs, pendingMs },
      slowRequests: this.slowRequests.slowest(),
      hotKeys: this.hotKeys.rates(),
    };
  }
}
