import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The one code block of a page of docs/ that has this text. */
export function blockWith(page: string, text: string): string {
  const content = readFileSync(join(import.meta.dirname, '../../docs', page), 'utf8');
  const blocks = [...content.matchAll(/^```\w*\n(.*?)^```$/gms)].map(([, block = '']) => block);
  const [found, ...others] = blocks.filter((block) => block.includes(text));
  if (found === undefined || others.length > 0)
    throw new Error(`${page} has no single block with ${text}`);
  return found;
}
