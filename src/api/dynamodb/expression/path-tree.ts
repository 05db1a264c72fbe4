import type { Path } from '../../../state/item/index.ts';
import { type ExpressionReader, showPath } from './reader.ts';

interface Branch {
  /** The first path that came through or ended here. */
  readonly first: Path;
  ends: boolean;
  readonly children: Map<string | number, Branch>;
}

/**
 * The paths that one expression writes or returns. No two may overlap (one is the other's
 * beginning) or conflict (one sees a map where the other sees a list). The work is linear in the
 * paths' length, however many there are.
 */
export class PathTree {
  readonly #root: Branch = { first: [''], ends: false, children: new Map() };

  /** Notes an issue when the path overlaps or conflicts with an earlier one. */
  add(path: Path, reader: ExpressionReader): void {
    const clash = this.insert(path);
    if (clash === undefined || !reader.wants(clash.issue)) return;
    reader.note(clash.issue, clashMessage(clash.issue, clash.other, path));
  }

  /** Returns the earlier path that overlaps or conflicts with this one. */
  insert(path: Path): Clash | undefined {
    let branch = this.#root;
    for (const part of path) {
      if (branch.ends) return { issue: 'overlap', other: branch.first };
      const [sibling] = branch.children;
      if (sibling !== undefined && typeof sibling[0] !== typeof part) {
        return { issue: 'conflict', other: sibling[1].first };
      }
      const next = branch.children.getOrInsertComputed(part, () => ({
        first: path,
        ends: false,
        children: new Map(),
      }));
      branch = next;
    }
    if (branch.first !== path) return { issue: 'overlap', other: branch.first };
    branch.ends = true;
    return undefined;
  }
}

export function clashMessage(issue: Clash['issue'], one: Path, two: Path): string {
  return (
    `Two document paths ${issue} with each other; must remove or rewrite one of these paths; ` +
    `path one: ${showPath(one)}, path two: ${showPath(two)}`
  );
}

interface Clash {
  readonly issue: 'overlap' | 'conflict';
  readonly other: Path;
}
