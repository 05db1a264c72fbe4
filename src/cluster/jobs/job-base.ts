import {
  type GroupId,
  recordWith,
  type Table,
  type TableId,
} from '../../state/controller/index.ts';
import type { JobContext } from './job-context.ts';
import type { LedGroup, LocalNode } from './local-node.ts';

/** The base class of jobs and their parts. Map and leaders may change during a task, so each step looks up its table and its group again. */
export abstract class JobBase {
  protected readonly node: LocalNode;
  protected readonly context: JobContext;

  constructor(node: LocalNode, context: JobContext) {
    this.node = node;
    this.context = context;
  }

  /** The table as the node's map has it now. */
  protected table(id: TableId): Table | undefined {
    return recordWith(this.node.map.tables, id);
  }

  /** Undefined if this node does not lead the group. */
  protected led(id: GroupId): LedGroup | undefined {
    return Iterator.from(this.node.led()).find((group) => group.id === id);
  }
}
