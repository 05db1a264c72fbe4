import type { ExpiryDelay, IndexChoice } from '../../../base/ports/index.ts';
import type { FaultRule } from '../../../public-types.ts';
import type { KeySchemas } from '../key-schemas.ts';
import type { Outcome, SeenRequest, Serve } from '../seen-request.ts';
import type { StandIns } from '../stand-ins.ts';
import { type Target, targetsOf } from '../targets.ts';

/** The context that a rule can use while it is active. */
export interface RuleContext {
  /** The fault is a part of `strict`, and may do only what DynamoDB's reference allows. */
  readonly isStrict: boolean;
  readonly schemas: KeySchemas;
  readonly standIns: StandIns;
  /** A time in milliseconds that never goes back, and that moves with the clock of the test. */
  now(): number;
  /** Ends early if the rule is removed. */
  pause(ms: number): Promise<void>;
  /** Like `pause`, but it also ends when the test moves the clock. */
  elapse(ms: number): Promise<void>;
  /** Resolves when these indexes get no more changes. Removing the rule releases them, too. */
  hold(choice: IndexChoice): Promise<{ release(): Promise<void> }>;
  /** Lets items expire late for as long as the rule is active. It must be called while the rule begins. */
  delayExpiry(delay: ExpiryDelay): void;
}

/** One request that has reached a rule, with an operation and at least one target that the rule has chosen. */
export interface MatchedRequest {
  readonly request: SeenRequest;
  readonly targets: readonly Target[];
  readonly chosen: readonly [Target, ...Target[]];
  /** Decides whether the fault happens now, and counts the hit. It must be called only if the fault can happen to this request. */
  strikes(): boolean;
  /** Counts a hit of a fault that has begun earlier. */
  count(): void;
  /** A seeded number from 0 to below 1. */
  random(): number;
  /** Passes a request on to the later rules, and then to the node. */
  next(request: SeenRequest): Promise<Outcome>;
  readonly serve: Serve;
}

export type Stage = (passage: MatchedRequest) => Outcome | Promise<Outcome>;

export type RuleMember = Exclude<keyof FaultRule, 'fault'>;

export interface FaultKind {
  /** The members that its rules may have, and those that they must have. */
  readonly members: readonly RuleMember[];
  readonly needs?: readonly RuleMember[];
  /** The operations to which it can happen. The default is all. */
  readonly operations?: readonly string[];
  /** Resolves when the rule is in force. */
  begin(rule: FaultRule, surroundings: RuleContext): Stage | Promise<Stage>;
}

export const HOW_OFTEN = ['skip', 'times', 'probability', 'seed'] as const;
export const COMMON = ['operation', 'table', 'index', 'key', ...HOW_OFTEN] as const;

export const SINGLE_WRITES = ['PutItem', 'UpdateItem', 'DeleteItem'];
export const TRANSACTIONS = ['TransactWriteItems', 'TransactGetItems', 'ExecuteTransaction'];
export const STATEMENTS = ['ExecuteStatement', 'BatchExecuteStatement', 'ExecuteTransaction'];
export const WRITES = [...SINGLE_WRITES, 'BatchWriteItem', 'TransactWriteItems', ...STATEMENTS];
export const READS = [
  'GetItem',
  'BatchGetItem',
  'Query',
  'Scan',
  'SearchVectors',
  'TransactGetItems',
];
export const ON_ITEMS = [...READS, ...WRITES];

/** PartiQL has the same operations for both. */
export function isWrite(request: SeenRequest): boolean {
  if (!STATEMENTS.includes(request.operation)) return WRITES.includes(request.operation);
  return targetsOf(request).some((target) => target.isWrite);
}
