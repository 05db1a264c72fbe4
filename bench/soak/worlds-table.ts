/** The content of docs/internals/worlds.md: what happened in a run of many worlds. */
export interface WorldsSummary {
  /** The day in ISO 8601. */
  readonly date: string;
  readonly commit: string;
  readonly worlds: number;
  /** The simulated time with faults of each world. */
  readonly minutes: number;
  /** The seeds of the worlds that were not clean. */
  readonly failures: readonly number[];
  readonly simulatedHours: number;
  readonly realMinutes: number;
  /** How often each event happened, in all worlds together. */
  readonly occurred: ReadonlyMap<string, number>;
  /** The events that were expected and did not happen. */
  readonly never: readonly string[];
}

interface Section {
  readonly title: string;
  /** The names of all events of this section begin with it. */
  readonly prefix: string;
  readonly text: string;
}

const SECTIONS: readonly Section[] = [
  {
    title: 'Faults',
    prefix: 'fault: ',
    text: 'What was done to the cluster. `flotilla sim --faults NAME` runs a world with one fault alone.',
  },
  {
    title: 'Rare paths made common',
    prefix: 'buggify: ',
    text: 'How often the simulator took a rare path at a place in the code that offers one (`src/base/ports/buggify.ts`).',
  },
  {
    title: 'The world outside',
    prefix: 'outside: ',
    text: 'Wrong clocks, stores and directories, in one world of seven.',
  },
  { title: 'Raft', prefix: 'raft: ', text: 'Messages by type, and other events.' },
  { title: 'Network', prefix: 'network: ', text: 'Faults of single connections and messages.' },
  {
    title: 'Answers to clients',
    prefix: 'answered: ',
    text: 'Requests that were answered, by operation.',
  },
  {
    title: 'Other rare events',
    prefix: '',
    text: 'Events that the simulator noticed in the nodes.',
  },
];

export function worldsTable(summary: WorldsSummary): string {
  const { worlds, minutes, failures, simulatedHours, realMinutes, occurred, never } = summary;
  const lines = [
    '# Simulated clusters',
    '',
    'This page counts what happened in one long run of the simulator. Each world is a cluster of three or five nodes with',
    `clients. It runs for ${60 * minutes} simulated seconds under all faults, then everything is repaired and the cluster must come to`,
    'rest. The simulator checks the [rules](rules.md) after every event, and [testing.md](testing.md#the-simulator) explains',
    'how. A large number shows that a path is well tested.',
    '',
    `\`npm run soak -- --seeds ${worlds} --minutes ${minutes} --write\` writes this page.`,
    '',
    '| run | |',
    '| --- | ---: |',
    `| date | ${summary.date} |`,
    `| commit | ${summary.commit} |`,
    `| worlds | ${worlds} |`,
    `| failures | ${failures.map((seed) => `seed ${seed}`).join(', ') || 'none'} |`,
    `| simulated time | ${simulatedHours.toFixed(1)} hours |`,
    `| real time | ${realMinutes.toFixed(0)} minutes |`,
    '',
    'The cause of a failure is fixed, and a test then names the seed.',
  ];
  let rest = [...occurred].sort(([a], [b]) => (a < b ? -1 : 1));
  for (const { title, prefix, text } of SECTIONS) {
    const own = rest.filter(([what]) => what.startsWith(prefix));
    rest = rest.filter(([what]) => !what.startsWith(prefix));
    lines.push('', `## ${title}`, '', text, '', '| what | count |', '| --- | ---: |');
    for (const [what, count] of own) lines.push(`| ${what.slice(prefix.length)} | ${count} |`);
  }
  if (never.length > 0) lines.push('', `Expected, and did not happen: ${never.join(', ')}.`);
  return `${lines.join('\n')}\n`;
}
