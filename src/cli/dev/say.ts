import { styled } from '../style.ts';

export function say(text: string): void {
  console.log(styled('dim', '· ') + text);
}
