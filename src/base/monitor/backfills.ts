/** How far a node is with a new global index, in the shards that it leads. The numbers are estimates. */
export interface BackfillReport {
  /** The id of the index's table. */
  readonly index: number;
  /** The work of the present round, of which the controller does not know yet, as a share of the table's hashes. */
  readonly share: number;
  readonly itemsLeft: number;
  /** The average since the node has begun. */
  readonly itemsPerSecond: number;
}
