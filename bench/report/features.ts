/** The table of what features cost, from the parts `writes`, `indexes`, `transactions`, `protection` and `replicas`. */
import { meanRatio } from '../harness/ratios.ts';
import { table } from '../harness/tables.ts';
import { withOrigin } from './parts.ts';
import { ALL_FEATURES, type Published, RATE, type Report, roundsOf } from './report.ts';

/** The requests that were compared, and the ratios of their rate and processor time. */
type Cells = readonly [requests: string, rate: number, time: number];

/** Compares rows of one run with its row `without`. */
function against(requests: string, run: Published | undefined, without: string) {
  return (title: string): Cells => {
    const ratio = (unit: string) =>
      meanRatio(roundsOf(run, title, unit), roundsOf(run, without, unit));
    return [requests, ratio(RATE), ratio('µs')];
  };
}

export function featuresOf({
  writes,
  indexes,
  transactions,
  protection,
  replicas,
}: Report): string {
  const ofOrders = against('puts of orders', writes, 'PutItem, bare table');
  const ofPuts = against('puts of 256 bytes', indexes, 'no index');
  const ofTransactions = (title: string) =>
    against(
      'puts of 256 bytes',
      transactions,
      'PutItem, 66 connections',
    )(`${title}, 66 connections`);
  const ofReads = (title: string) =>
    against(
      'consistent reads',
      protection,
      'consistent reads, neither',
    )(`consistent reads, ${title}`);
  const ofFive = (unit: string) =>
    meanRatio(
      roundsOf(replicas, 'PutItem', unit, '5 replicas'),
      roundsOf(replicas, 'PutItem', unit, '3 replicas'),
    );
  const features: Record<string, Cells> = {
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
    'five replicas instead of three, on five nodes': ['puts of orders', ofFive(RATE), ofFive('µs')],
    authentication: ofReads('authentication'),
    TLS: ofReads('TLS'),
    'authentication and TLS': ofReads('both'),
  };
  const rows = Object.entries(features)
    .filter(([, [, rate]]) => Number.isFinite(rate))
    .map(([feature, [requests, ...ratios]]) => [
      feature,
      requests,
      ...ratios.map((one) => one.toFixed(2)),
    ]);
  const runs = [writes, indexes, transactions, protection, replicas].flatMap((run) => run ?? []);
  const headings = ['rate ÷ without the feature', 'processor time ÷ without'];
  return withOrigin(table(['feature', 'requests'], headings, rows), runs);
}
