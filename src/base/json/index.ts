/**
 * Parses JSON where `JSON.parse` is not enough: it rounds no number, notices a repeated name, and says where a fault is.
 *
 * In: a text, or a window on a file that is still being read. Out: values, or a `SyntaxFault` with its position.
 */
export { ExactNumber, JsonParser, jsonFault, SyntaxFault, wholeText } from './parser.ts';
