/** The table of what features cost, from the parts `writes`, `indexes`, `transactions`, `protection` and `replicas`. */
import { median } from '../harness/ratios.ts';
import { table } from '../harness/tables.ts';
import { withOrigin } from './parts.ts';
import { ALL_FEATURES, RATE, RELATIVE, type Report, roundsOf } from './report.ts';

export function featuresOf({
  writes,
  indexes,
  transactions,
  protection,
  replicas,
}: Report): string {
  const rateOfOrders = (title: string) => median(roundsOf(writes, title, RATE));
  const ofOrders = (title: string) =>
    ['puts of orders', rateOfOrders(title) / rateOfOrders('PutItem, bare table')] as const;
  const ofPuts = (title: string, part = indexes) =>
    ['puts of 256 bytes', median(roundsOf(part, title, RELATIVE))] as const;
  const ofTransactions = (title: string) => ofPuts(`${title}, 66 connections`, transactions);
  const ofReads = (title: string) =>
    [
      'consistent reads',
      median(roundsOf(protection, `consistent reads, ${title}`, RELATIVE)),
    ] as const;
  const rateWith = (count: number) =>
    median(roundsOf(replicas, 'PutItem', RATE, `${count} replicas`));
  const features = {
    'point-in-time recovery': ofOrders('PutItem with recovery'),
    'a stream with both images': ofOrders('PutItem with a stream'),
    'two global indexes that project everything': ofOrders('PutItem with two indexes'),
    'recovery, that stream and those indexes together': ofOrders(ALL_FEATURES),
    'one global index of keys only': ofPuts('one index'),
    'three global indexes of keys only': ofPuts('three indexes'),
    'a transaction of 2 items in one shard': ofTransactions('2 items in one shard'),
    'a transaction of 2 items across groups': ofTransactions('2 items across groups'),
    'a transaction of 25 items in one shard': ofTransactions('25 items in one shard'),
    'a transaction of 25 items across groups': ofTransactions('25 items across groups'),
    'five replicas instead of three, on five nodes': [
      'puts of orders',
      rateWith(5) / rateWith(3),
    ] as const,
    authentication: ofReads('authentication'),
    TLS: ofReads('TLS'),
    'authentication and TLS': ofReads('both'),
  };
  const rows = Object.entries(features)
    .filter(([, [, ratio]]) => Number.isFinite(ratio))
    .map(([feature, [requests, ratio]]) => [feature, requests, ratio.toFixed(2)]);
  const runs = [writes, indexes, transactions, protection, replicas].flatMap((run) => run ?? []);
  return withOrigin(table(['feature', 'requests'], ['rate ÷ without the feature'], rows), runs);
}
