import { type Affinity, AGE_MS_MAX, type Moment, type PoolMember } from '../client/index.ts';
import { type OperationKind, operationKind } from './classify.ts';
import { type SdkRequest, targetOf } from './sdk.ts';

/** The SDK does not say when it gives up a call, so the oldest failed calls are forgotten above this number. */
const FAILED_CALLS_MAX = 10_000;

/** When an attempt was sent. */
export interface SendTime {
  readonly number: number;
  readonly sent: Moment;
  /** The same moment on the cluster's clock, if the pool knows that. */
  clusterTime: number | undefined;
}

/** One call of the application, through all retries of the SDK. */
export interface Call {
  readonly kind: OperationKind;
  /** The number of the last attempt. */
  attempts: number;
  /** How well each member suits it, by the routes that were known when the SDK began its current try. */
  affinity?: Affinity | undefined;
  /** The member to which the last attempt went. */
  last?: PoolMember;
  /** The first attempt that has failed, and may have taken effect nevertheless. */
  undecided?: SendTime;
  /** Whether this client has given up an attempt, so that the SDK alone might not have retried. */
  wasAbandoned?: boolean;
  /** Whether an attempt has ended with a server error, a lost connection or the SDK's timeout, after which the SDK alone would retry. */
  hasFailed?: boolean;
}

/** A retry that only this client has caused counts as a copy (FO1). */
export function retryAgeMsMax({ wasAbandoned, hasFailed }: Call): number {
  return AGE_MS_MAX[wasAbandoned && !hasFailed ? 'copy' : 'retry'];
}

/**
 * Recognizes the retries of a call by their invocation id. The request objects would not do, since a middleware of the application may
 * clone them.
 */
export class Calls {
  /** The calls that the SDK may retry, oldest first. */
  readonly #failed = new Map<string, Call>();

  /** Runs one try of the SDK. */
  async try<T>(request: SdkRequest, work: (call: Call) => Promise<T>): Promise<T> {
    const { headers } = request;
    const id = headers['amz-sdk-invocation-id'] ?? '';
    const number = Number(/attempt=(\d+)/.exec(headers['amz-sdk-request'] ?? '')?.[1] ?? 0);
    const known = number === 1 ? undefined : this.#failed.get(id);
    this.#failed.delete(id);
    const kind = operationKind(targetOf(request));
    const call = known ?? {
      // A custom retry strategy may send no invocation id.
      kind: kind === 'read' || id ? kind : 'anonymous',
      attempts: Math.max(0, number - 1),
    };
    try {
      return await work(call);
    } catch (error) {
      // It refers to the input of the call, whose items may be large, and each try brings its own.
      call.affinity = undefined;
      if (id) this.#failed.set(id, call);
      if (this.#failed.size > FAILED_CALLS_MAX)
        this.#failed.delete(this.#failed.keys().next().value as string);
      throw error;
    }
  }
}
