import { DEFAULT_ARN_SCOPE } from '../../api/policy/index.ts';
import { host, listOf, partOfArns, webSites } from './arguments.ts';

// The options that `dev` and `start` share.

export const CORS_ORIGINS = [
  '--cors-origins <list>',
  'web sites whose pages may call the API from a browser: http://HOST:PORT,…',
  webSites,
] as const;

export const CONSOLE_HOSTS = [
  '--console-hosts <list>',
  'further host names under which browsers may open the console, such as that of a proxy: NAME,…',
  listOf(host),
] as const;

export const ENFORCE_THROUGHPUT = [
  '--enforce-throughput',
  'refuse requests above the throughput of their table, as DynamoDB does',
] as const;

export const REGION = [
  '--region <name>',
  'region in ARNs',
  partOfArns('region'),
  DEFAULT_ARN_SCOPE.region,
] as const;

export const ACCOUNT = [
  '--account <digits>',
  'account in ARNs',
  partOfArns('account'),
  DEFAULT_ARN_SCOPE.account,
] as const;
