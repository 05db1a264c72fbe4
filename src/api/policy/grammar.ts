/**
 * Collects what a policy needs of the cluster while it is parsed. Builds of level 3 deny everything under a policy that they cannot read, so
 * that one with the wider grammar of level 4 must not be stored while such a build may come back (V3).
 */
export class Needs {
  /** The first part that only the wider grammar has, in words. */
  wider: string | undefined;
  /** Whether it names the action of other regions, which builds below level 5 cannot read. */
  replicates = false;
  /** The keys that are named as principals. */
  readonly keys = new Set<string>();
  /** The values with which conditions compare the account or the ARN of the caller. */
  readonly principalValues: string[] = [];

  widerFor(part: string): void {
    this.wider ??= part;
  }
}
