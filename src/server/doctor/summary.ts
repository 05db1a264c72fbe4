import type { ClusterStatus } from '../../cluster/node/index.ts';
import { isLarge } from '../../cluster/node/portable.ts';
import { hostOf } from '../../state/controller/index.ts';
import type { Finding } from './finding.ts';

// One fault of a large cluster shows in hundreds of its nodes and in thousands of its groups.

/** More findings of one kind than this are summarized, and so are more elements of an enumeration. */
export const LISTED_MAX = 12;
/** The number of findings that stay as examples. */
const EXAMPLES = 3;

/** A word, a number or a name, without the punctuation after it. */
const WORD = /[\w-]+(?:\.[\w-]+)*/g;
/** A word with a digit, or a hash, which may have only letters. */
const NUMBER = /\d|^[a-f]{16}$/;
/** The beginning of a finding about a table. */
const TABLE = /^table [^\s:]+/;

/**
 * Replaces most findings of a frequent kind by one that counts them and names their tables and hosts. Findings are of one kind if they differ
 * only in numbers and in the names of these. Those of a small cluster stay as they are, unless it has many holes.
 */
export function summarized<Of extends Finding>(
  findings: readonly Of[],
  status: ClusterStatus,
): readonly Of[] {
  if (!isLarge(status) && (status.holes?.length ?? 0) <= LISTED_MAX) return findings;
  const hosts = new Map(
    status.nodes.flatMap((node) =>
      [node.name, hostOf(node)].map((name) => [name, hostOf(node)] as const),
    ),
  );
  const kindOf = ({ state, message }: Finding) =>
    `${state} ${message.replace(TABLE, 'table')}`
      .replace(WORD, (word) => (hosts.has(word) || NUMBER.test(word) ? '#' : word))
      .replace(/\bgroups? #/g, '#')
      .replace(/#(, #)+/g, '#');
  const kinds = Map.groupBy(findings, (one) => kindOf(one));
  const all = [...kinds.values()].flatMap((alike) => {
    if (alike.length <= LISTED_MAX) return alike;
    const rest = alike.slice(EXAMPLES);
    const named = new Set<string>();
    for (const { message } of rest) {
      named.add(TABLE.exec(message)?.[0] ?? '');
      for (const word of message.match(WORD) ?? []) named.add(hosts.get(word) ?? '');
    }
    named.delete('');
    const where = named.size > 0 ? `, which concern ${[...named].join(', ')}` : '';
    const message = `and ${rest.length} more findings like these${where}`;
    return [
      ...alike.slice(0, EXAMPLES),
      { ...(rest[0] as Of), message, advice: '`flotilla doctor --all` lists them.' },
    ];
  });
  return all.map((one) => ({
    ...one,
    message: shortened(one.message),
    ...(one.advice && { advice: shortened(one.advice) }),
  }));
}

/** Leaves out the middle of a long enumeration. Its last element stays, since the sentence may go on after it. */
export function shortened(text: string): string {
  return text
    .split(': ')
    .map((clause) => {
      const parts = clause.split(', ');
      const more = parts.length - LISTED_MAX - 1;
      if (more <= 1) return clause;
      return [...parts.slice(0, LISTED_MAX), `… (${more} more)`, parts.at(-1)].join(', ');
    })
    .join(': ');
}
