/** Collects what a policy needs of the cluster while it is parsed. */
export class PolicyRequirements {
  /** The keys that are named as principals. */
  readonly keys = new Set<string>();
  /** The values with which conditions compare the account or the ARN of the caller. */
  readonly principalValues: string[] = [];
}
