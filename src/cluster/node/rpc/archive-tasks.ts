import type { DataFile, FileRef, GroupId, NodeName } from '../../../state/controller/index.ts';
import type { HashRange } from '../../../state/item/index.ts';
import type {
  AcknowledgedPosition,
  ArchiveSegment,
  ArchiveState,
} from '../../../state/store/index.ts';
import { json } from './codecs.ts';
import type { PeerService, Rpc } from './rpc.ts';

/** A segment as its group has reported it, together with the group's timestamp at that moment. */
export interface ReportedSegment {
  readonly group: GroupId;
  readonly stamp: number;
  readonly segment: ArchiveSegment;
}

/** Work for an archive that any node can do: it writes sorted records to the archive's folder. */
export type ArchiveTask =
  /** `allowance` is the number of bytes of records that it may read. */
  | {
      readonly kind: 'drain';
      readonly segments: readonly ReportedSegment[];
      readonly allowance: number;
    }
  /** `inputs` has the files of each run that reach into the range. */
  | {
      readonly kind: 'merge';
      readonly inputs: readonly (readonly DataFile[])[];
      readonly range: HashRange;
    };

/** The first request about a task has the `order`. The later ones only ask for the result, and renew the lease. */
export interface TaskRequest {
  /** The name prefix of its files, which is never used for another attempt. */
  readonly owner: string;
  readonly order?: { readonly folder: string; readonly task: ArchiveTask | FileCheck } | undefined;
}

/** The task of verifying the checksum of a file. It writes nothing, and so has no receipt. */
interface FileCheck {
  readonly kind: 'check';
  readonly file: FileRef;
}

/** The `receipt` is a document in the archive's folder with the result of the task. */
export type TaskState = 'running' | { readonly receipt?: FileRef } | { readonly failure: string };

/** Asks a node to close a timestamp in those of the groups that it leads, and to report their states. */
export interface SurveyRequest {
  readonly stamp: number;
  readonly groups: readonly {
    readonly group: GroupId;
    readonly acknowledged: readonly AcknowledgedPosition[];
  }[];
}

export type SurveyResponse = readonly (readonly [GroupId, ArchiveState])[];

/** A node responds after this long if the task is still running. */
export const TASK_POLL_MS = 1_000;

const TASK: PeerService<TaskRequest, TaskState> = {
  number: 24,
  route: 'direct',
  timeoutMs: 4 * TASK_POLL_MS,
  request: json(),
  response: json(),
};

const SURVEY: PeerService<SurveyRequest, SurveyResponse> = {
  number: 25,
  route: 'direct',
  timeoutMs: 2 * TASK_POLL_MS,
  request: json(),
  response: json(),
};

const STORE: PeerService<null, boolean> = {
  number: 27,
  route: 'direct',
  timeoutMs: 4 * TASK_POLL_MS,
  request: json(),
  response: json(),
};

/** The part of a node that works for the archiver of the controller's leader. Its methods must not reject. */
export interface ArchiveWorker {
  work(request: TaskRequest): Promise<TaskState>;
  survey(request: SurveyRequest): Promise<SurveyResponse>;
}

/** Lets the controller's leader give work for the archives to other nodes. Requests resolve with undefined if the node does not answer. */
export class ArchiveTasks {
  /** The jobs set this when they start. */
  worker: ArchiveWorker | undefined;
  /** Tries now whether this node can use the backup store. The jobs set this, too. */
  probeStore: () => Promise<boolean> = async () => false;
  readonly #rpc: Rpc;

  constructor(rpc: Rpc) {
    this.#rpc = rpc;
    rpc.serve(TASK, (request) => this.worker?.work(request) ?? { failure: 'it is starting' });
    rpc.serve(SURVEY, (request) => this.worker?.survey(request) ?? []);
    rpc.serve(STORE, () => this.probeStore());
  }

  /** Has another node {@link probeStore}. */
  askForStore(node: NodeName): Promise<boolean | undefined> {
    return this.#rpc.ask(node, STORE, null);
  }

  ask(node: NodeName, request: TaskRequest): Promise<TaskState | undefined> {
    return this.#rpc.ask(node, TASK, request);
  }

  survey(node: NodeName, request: SurveyRequest): Promise<SurveyResponse | undefined> {
    return this.#rpc.ask(node, SURVEY, request);
  }
}
