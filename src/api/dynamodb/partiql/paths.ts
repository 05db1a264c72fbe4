import type { Path } from '../../../state/item/index.ts';
import type { TokenReader } from './reader.ts';
import type { Expression } from './syntax.ts';

const LIST_INDEX_MAX = 0x7fff_ffff;
/** Elements of a document path, as in the expressions of other operations. */
const PATH_MAX = 32;

/** Reads `.b`, `['b']` and `[3]` after a path. Any expression may appear in the brackets, as far as the grammar goes. */
export function readPathTail(
  reader: TokenReader,
  begun: Expression,
  readExpression: () => Expression,
): Expression {
  const steps: (string | number)[] = [];
  for (;;) {
    if (reader.acceptSymbol('.')) {
      steps.push(reader.expectName('Invalid path dot component').text);
    } else if (reader.acceptSymbol('[')) {
      const step = readExpression();
      reader.expectSymbol(']', 'RIGHT_BRACKET');
      steps.push(stepOf(reader, step));
    } else {
      break;
    }
  }
  if (steps.length === 0) return begun;
  if (begun.kind !== 'path') {
    reader.noteProblem('Unexpected path component', begun.at);
    return begun;
  }
  const path: Path = [...begun.path, ...steps];
  if (path.length > PATH_MAX) {
    reader.noteProblem(
      `The document path has too many nesting elements; nesting levels: ${path.length}`,
    );
  }
  return { ...begun, path };
}

function stepOf(reader: TokenReader, step: Expression): string | number {
  if (step.kind === 'string') return step.text;
  const isInteger = step.kind === 'number' && /^-?\d+$/.test(step.text);
  const index = isInteger ? Number(step.text) : Number.NaN;
  if (index >= 0 && index <= LIST_INDEX_MAX) return index;
  const problem = isInteger
    ? `List index is not within the allowable range; index: [${step.text}]`
    : 'Unexpected path component';
  reader.noteProblem(problem, step.at);
  return 0;
}
