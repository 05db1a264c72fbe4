/** The actions of a request, for the audit log. It has names of actions, tables and indexes, and nothing of any item. */
export class AuditTrail {
  /** The actions, without their prefix, by the ARNs of their resources. A table that does not exist has none. */
  readonly resources = new Map<string, Set<string>>();
  /** The number of refusals. A batch of statements succeeds as a whole even if it has some. */
  denials = 0;

  note(resource: string, action?: string): void {
    const actions = this.resources.get(resource) ?? new Set();
    this.resources.set(resource, action === undefined ? actions : actions.add(action));
  }
}
