import { ACCOUNT, REGION } from '../policy/index.ts';

export { ACCOUNT, REGION };

export function tableArn(name: string): string {
  return `arn:aws:dynamodb:${REGION}:${ACCOUNT}:table/${name}`;
}
