import { printPage, styled } from '../output/print.ts';

export function say(text: string): void {
  printPage(styled('dim', '· ') + text.replaceAll('\n', '\n  '));
}
