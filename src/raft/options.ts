import { checkOptionNames } from '../base/options/index.ts';
import { broken } from './invariant.ts';
import type { StoredLog } from './raft-log.ts';
import type {
  Config,
  Entry,
  HardState,
  Incarnation,
  Index,
  LogPosition,
  ReplicaId,
} from './types.ts';

export interface RaftOptions {
  readonly id: ReplicaId;
  readonly incarnation: Incarnation;
  /** The configuration at `compacted`. It is empty for a replica that waits for its first snapshot. */
  readonly config: Config;
  readonly hardState: HardState;
  /** Every durable entry above `compacted`, without a gap. */
  readonly entries: readonly Entry[];
  /** The position of the last entry that is no longer in the log, or {0, 0} if the log is complete. */
  readonly compacted: LogPosition;
  /** Describes the entries up to `compacted` that the host can still read back from its log. By default there are none. */
  readonly stored?: StoredLog | undefined;
  /** The last entry whose effect is in the host's durable state: from `compacted.index` to the last entry. */
  readonly applied: Index;
  /**
   * The minimum time without a leader before a replica campaigns, in ticks. The actual timeout is random, up to half as long again.
   * It must be several heartbeats long, so that one lost heartbeat does not start an election. A leader that has lost its quorum
   * continues for this long before it steps down.
   */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** A leader that has had nothing to do for this many ticks lets its group sleep (quiescence.ts). 0 turns this off. */
  readonly quiesceTicks: number;
  /** Whether a replica asks if it could win before it raises its term (thesis §9.6). */
  readonly preVote: boolean;
  /**
   * Whether a leader steps down if it has not heard from a quorum for `electionTicks`, and replicas that hear a leader ignore vote
   * requests (R3).
   */
  readonly checkQuorum: boolean;
  /** Whether a new leader appends an empty entry, so that entries of earlier terms can be committed at once (R9, paper §8). */
  readonly appendEmptyEntry: boolean;
  /** The maximum size of the entries in one append message, in bytes. A single larger entry is sent alone. */
  readonly appendBytesMax: number;
  /**
   * The maximum size of the entries in flight to one follower, in bytes (R4). Below the bandwidth-delay product, the connection
   * is not used fully.
   */
  readonly inflightBytesMax: number;
  /**
   * The maximum size of the leader's entries that are not committed, or not on its own disk yet, in bytes. Beyond it, proposals are
   * refused (R5, G17).
   */
  readonly uncommittedBytesMax: number;
  /** Returns a random integer in [0, n), n ≥ 1, with equal probabilities. It is the only source of randomness. */
  readonly randomBelow: (n: number) => number;
  /** False for a replica without its first snapshot. It does not vote, campaign or acknowledge until a snapshot is installed. */
  readonly canVote: boolean;
  /**
   * How often the log of this replica has been damaged; 0 for an intact one. After damage, the replica does not know which votes
   * and acknowledgements it has given. It therefore follows and serves reads, but it does not vote or count in any quorum. It may
   * start with a state and without a log.
   */
  readonly quarantine: number;
  /**
   * The members as far as the host knows them. A replica that has lost its configuration with its state reports to these, since
   * its group may sleep. By default there are none.
   */
  readonly contacts?: readonly ReplicaId[] | undefined;
  /**
   * While it returns true, the replica saves the host work that no proposal or read waits for. Followers learn a new commit index with
   * the next append or heartbeat, and the hard state gets it once a tick. By default the host is never busy.
   */
  readonly isBusy?: (() => boolean) | undefined;
}

interface Rule {
  readonly holds: (value: unknown) => boolean;
  /** Completes the sentence "the option … must be …". */
  readonly mustBe: string;
  /** A value to start with, as source text. */
  readonly suggested: string;
}

const SWITCH = { holds: (value: unknown) => typeof value === 'boolean', mustBe: 'true or false' };
const COUNT = { holds: isCount, mustBe: 'a whole number, 0 or more' };
const POSITIVE = {
  holds: (value: unknown) => isCount(value) && value > 0,
  mustBe: 'a whole number, 1 or more',
};

/** The rules of all options that are required. The suggested values suit ticks of 100 ms. */
export const OPTION_RULES: {
  readonly [Name in keyof RaftOptions as undefined extends RaftOptions[Name] ? never : Name]: Rule;
} = {
  id: { ...POSITIVE, suggested: '1' },
  incarnation: {
    holds: (value) => typeof value === 'string' && value !== '',
    mustBe: 'a text that is not empty',
    suggested: "'0000000000000001'",
  },
  config: {
    holds: isConfig,
    mustBe:
      '{ incoming, outgoing, learners, plan }, three lists of { id, incarnation } and a number',
    suggested:
      "{ incoming: [{ id: 1, incarnation: '0000000000000001' }], outgoing: [], learners: [], plan: 0 }",
  },
  hardState: {
    holds: (value) => hasCounts(value, ['term', 'vote', 'commit']),
    mustBe: '{ term, vote, commit }, whole numbers',
    suggested: '{ term: 0, vote: 0, commit: 0 }',
  },
  entries: {
    holds: (value) => Array.isArray(value) && value.every(isEntry),
    mustBe: 'a list of { index, term, kind, data }, with the kind and the bytes that Ready gave',
    suggested: '[]',
  },
  compacted: {
    holds: (value) => hasCounts(value, ['index', 'term']),
    mustBe: '{ index, term }, whole numbers',
    suggested: '{ index: 0, term: 0 }',
  },
  applied: { ...COUNT, suggested: '0' },
  electionTicks: { ...POSITIVE, suggested: '10' },
  heartbeatTicks: { ...POSITIVE, suggested: '2' },
  quiesceTicks: { ...COUNT, suggested: '0' },
  preVote: { ...SWITCH, suggested: 'true' },
  checkQuorum: { ...SWITCH, suggested: 'true' },
  appendEmptyEntry: { ...SWITCH, suggested: 'true' },
  appendBytesMax: { ...POSITIVE, suggested: '256 * 1024' },
  inflightBytesMax: { ...POSITIVE, suggested: '2 * 1024 * 1024' },
  uncommittedBytesMax: { ...POSITIVE, suggested: '32 * 1024 * 1024' },
  randomBelow: {
    holds: (value) => typeof value === 'function',
    mustBe: 'a function',
    suggested: '(n) => Math.floor(Math.random() * n)',
  },
  canVote: { ...SWITCH, suggested: 'true' },
  quarantine: { ...COUNT, suggested: '0' },
};

const KNOWN: Readonly<Record<keyof RaftOptions, unknown>> = {
  ...OPTION_RULES,
  stored: true,
  contacts: true,
  isBusy: true,
};

/** Throws for an unknown option. Throws if options are missing, and names all of them. Throws for a value that would cause a broken invariant later. */
export function checkOptions(options: RaftOptions): void {
  checkOptionNames('Raft', options, KNOWN);
  const given = options as unknown as Readonly<Record<string, unknown>>;
  const rules = Object.entries(OPTION_RULES);
  const missing = rules.filter(([name]) => given[name] === undefined);
  if (missing.length > 0) {
    const lines = missing.map(([name, { suggested }]) => `\n  ${name}: ${suggested},`);
    throw new Error(`raft: missing options, with values to begin with:${lines.join('')}`);
  }
  for (const [name, { holds, mustBe }] of rules) {
    if (!holds(given[name])) {
      throw broken(`the option ${name} must be ${mustBe}`, { [name]: formatValue(given[name]) });
    }
  }
  const { electionTicks, heartbeatTicks, quiesceTicks } = options;
  if (electionTicks <= heartbeatTicks) {
    throw broken('the option electionTicks must be more than heartbeatTicks', {
      electionTicks,
      heartbeatTicks,
    });
  }
  // Every member must have had time to respond since the group woke up.
  if (quiesceTicks !== 0 && quiesceTicks <= 2 * heartbeatTicks) {
    throw broken('the option quiesceTicks must be 0, or more than twice heartbeatTicks', {
      quiesceTicks,
      heartbeatTicks,
    });
  }
}

/**
 * Checks that `randomBelow(n)` returned an integer in [0, n). With other values, replicas might campaign at the same time
 * repeatedly, or never.
 */
export function checkDrawn(drawn: number, n: number): void {
  if (isCount(drawn) && drawn < n) return;
  throw broken('the option randomBelow must give whole numbers in [0, n)', { n, drawn });
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function hasCounts(value: unknown, names: readonly string[]): boolean {
  return isRecord(value) && names.every((name) => isCount(value[name]));
}

function isEntry(value: unknown): boolean {
  if (!isRecord(value)) return false;
  const { kind, data } = value;
  return (kind === 'normal' || kind === 'empty' || kind === 'config') && ArrayBuffer.isView(data);
}

function isConfig(value: unknown): boolean {
  if (!isRecord(value) || !isCount(value['plan'])) return false;
  return [value['incoming'], value['outgoing'], value['learners']].every(
    (list) => Array.isArray(list) && list.every(isMember),
  );
}

function isMember(value: unknown): boolean {
  if (!isRecord(value)) return false;
  const { id, incarnation } = value;
  return isCount(id) && id > 0 && typeof incarnation === 'string';
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}

const SHOWN_MAX = 200;

/** Formats a value for an error message. For a list, only the first wrong entry is shown, since a whole log would not help. */
function formatValue(value: unknown): string {
  if (Array.isArray(value)) return formatValue(value.find((entry) => !isEntry(entry)));
  const text = isRecord(value) ? JSON.stringify(value, plain) : String(value);
  return text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text;
}

/** A log may supply its indexes as bigints, which JSON cannot represent. */
function plain(_: string, value: unknown): unknown {
  return typeof value === 'bigint' ? `${value}n` : value;
}
