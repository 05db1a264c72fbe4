import { derived } from '../../base/collections/index.ts';
import { hrefOf, type ListedNode, type NodeList } from './node-list.ts';
import type { Moment } from './write-age.ts';

/** A member gets only probes for this long after a failure. The time doubles while failures keep coming. */
const PROBATION_MS_FIRST = 5_000;
const PROBATION_MS_MAX = 30_000;

/** The reasons to avoid a member. Each outweighs all lesser ones together. */
export const PENALTY = { probation: 1, alias: 2, unready: 4, slow: 8, down: 16 } as const;

/** The names of the machines and of the processes that are ready. Each list is compared with all members. */
const readyIn = derived(({ nodes, processes = [] }: NodeList) => {
  const namesOf = (entries: readonly ListedNode[]) =>
    new Set(entries.filter(({ ready }) => ready).map(({ name }) => name));
  return { nodes: namesOf(nodes), processes: namesOf(processes) };
});

/** A client's state for one endpoint. Times are monotonic milliseconds. */
export class PoolMember {
  readonly url: URL;
  /** Whether the user has named it. */
  readonly isSeed: boolean;
  /** Its last response to a probe. */
  list: NodeList | undefined;
  /** Whether a probe of it has ended, with or without a response. */
  wasProbed = false;
  /** The status of its last response. */
  status: number | undefined;
  /** When the last probe was sent that got a response from it, or a list from a node that has vouched for it. */
  listedAt: Moment | undefined;
  /** The entry of that list for the machine that has responded, or for the process if this is its own port. Hints have the same name. */
  entry: ListedNode | undefined;
  /** Whether it is the own port of a process. */
  isProcess = false;
  /** Whether its last list has its address in its own entry. */
  hasOwnAddress = false;
  /** Whether the last list of a node had this process as ready and connected. */
  isListedAsReady = false;
  /** The number of the pool's last choice that fell on it. */
  chosenAt = 0;
  /** Whether it is a load balancer, a second name or a shared port, for nodes that are also reached by their own addresses. */
  isAlias = false;
  isReady = true;
  isReadyForPeers = true;
  /** `slow` and `down` last until a probe is answered in time. */
  state: 'up' | 'slow' | 'down' = 'up';
  failedAt = Number.NEGATIVE_INFINITY;
  probationEnd = Number.NEGATIVE_INFINITY;
  /** Until then it ranks as in probation, although it has not failed. */
  avoidedUntil = Number.NEGATIVE_INFINITY;
  /** The number of attempts of calls that wait for its responses, and when the last one has succeeded. */
  inFlight = 0;
  servedAt = Number.NEGATIVE_INFINITY;
  /** The probe in flight. */
  probe: { readonly sentAt: number; isLate: boolean } | undefined;
  #probationMs = 0;

  constructor(url: URL, isSeed: boolean) {
    this.url = url;
    this.isSeed = isSeed;
  }

  penalty(now: number): number {
    return (
      (now < Math.max(this.probationEnd, this.avoidedUntil) ? PENALTY.probation : 0) +
      (this.isAlias ? PENALTY.alias : 0) +
      (this.isReady && this.isReadyForPeers ? 0 : PENALTY.unready) +
      (this.state === 'up' ? 0 : PENALTY[this.state])
    );
  }

  fail(state: 'slow' | 'down', now: number): void {
    if (now - this.probationEnd > PROBATION_MS_MAX) this.#probationMs = PROBATION_MS_FIRST;
    else if (this.state === 'up')
      this.#probationMs = Math.min(2 * this.#probationMs, PROBATION_MS_MAX);
    if (this.state !== 'down') this.state = state;
    this.failedAt = now;
    this.probationEnd = now + this.#probationMs;
  }

  /** Takes the list of a response, or undefined if that had none. */
  setList(list: NodeList | undefined): void {
    const process = list?.processes?.find(({ name }) => name === list.processName);
    this.list = list;
    this.isProcess = this.#isAt(process);
    this.entry = this.isProcess ? process : list?.nodes.find(({ name }) => name === list.node);
    this.hasOwnAddress = this.#isAt(this.entry);
  }

  /** Whether the node that has written this list considers it ready. */
  isReadyIn(list: NodeList): boolean {
    const names = readyIn(list)[this.isProcess ? 'processes' : 'nodes'];
    return this.entry !== undefined && names.has(this.entry.name);
  }

  /** Whether its last list has the address of the other member. */
  lists(other: PoolMember): boolean {
    return other.entryIn(this.list) !== undefined;
  }

  /** The entry that has its address, whoever responds there. */
  entryIn(list: NodeList | undefined): ListedNode | undefined {
    return [...(list?.nodes ?? []), ...(list?.processes ?? [])].find((entry) => this.#isAt(entry));
  }

  #isAt(entry: ListedNode | undefined): boolean {
    return entry !== undefined && hrefOf(this.url.protocol, entry.address) === this.url.href;
  }

  /** The processes of a machine often fail together. */
  isSameMachine(other: PoolMember): boolean {
    return this === other || (this.list !== undefined && this.list.node === other.list?.node);
  }
}

export function isUsable({ state, isReady }: PoolMember): boolean {
  return state === 'up' && isReady;
}
