export interface Subject {
  readonly name: string;
  /** The processes of its servers. */
  readonly pids: readonly number[];
}

/** For whole jobs, which cannot take short turns. Measures one subject at a time, and begins each round with another one. */
export async function inRounds<One, Figures>(
  subjects: readonly One[],
  rounds: number,
  measure: (subject: One, round: number) => Promise<Figures>,
): Promise<Figures[][]> {
  const figures = subjects.map((): Figures[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const turn of subjects.keys()) {
      const at = (round + turn) % subjects.length;
      figures[at]?.push(await measure(subjects[at] as One, round));
    }
  }
  return figures;
}
