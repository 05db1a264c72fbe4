// A club keeps its members with Dynamoose, which makes the table from the schema.
import assert from 'node:assert/strict';
import dynamoose from 'dynamoose';
import { configuration, eventually, hasGlobalIndexes } from './connection.mjs';

dynamoose.aws.ddb.set(new dynamoose.aws.ddb.DynamoDB(configuration));

const schema = new dynamoose.Schema(
  {
    club: { type: String, hashKey: true },
    id: { type: Number, rangeKey: true },
    name: {
      type: String,
      required: true,
      index: { name: 'by-name', type: 'local', project: ['paid'] },
    },
    town: {
      type: String,
      ...(hasGlobalIndexes && { index: { name: 'by-town', type: 'global', rangeKey: 'id' } }),
    },
    paid: { type: Boolean, default: false },
    skills: { type: Set, schema: [String] },
    address: { type: Object, schema: { street: String, rooms: { type: Array, schema: [Number] } } },
    joined: Date,
  },
  { timestamps: true },
);
const Member = dynamoose.model('dynamoose-members', schema);
const table = new dynamoose.Table('dynamoose-members', [Member], {
  initialize: false,
  create: true,
  throughput: 'ON_DEMAND',
  waitForActive: { enabled: true, check: { timeout: 20_000, frequency: 50 } },
});
await table.initialize();

const joined = new Date('2026-03-01T12:00:00Z');
const ada = {
  club: 'chess',
  id: 1,
  name: 'Ada',
  town: 'Oslo',
  skills: new Set(['endgames', 'openings']),
  address: { street: 'Main', rooms: [1, 2] },
  joined,
};
const created = await Member.create(ada);
assert.equal(created.paid, false);
await assert.rejects(Member.create(ada), { name: 'ConditionalCheckFailedException' });
await assert.rejects(Member.create({ club: 'chess', id: 2 }), { name: 'ValidationError' });

const members = Array.from({ length: 24 }, (_, i) => ({
  club: 'chess',
  id: i + 2,
  name: `Member ${String.fromCharCode(65 + ((i * 5) % 24))}`,
  town: i % 3 === 0 ? 'Oslo' : 'Rome',
  paid: i % 2 === 0,
}));
assert.deepEqual((await Member.batchPut(members)).unprocessedItems, []);

const read = await Member.get({ club: 'chess', id: 1 }, { consistent: true });
assert.deepEqual(read.joined, joined);
assert.deepEqual(read.skills, ada.skills);
assert.deepEqual(read.address, ada.address);

const ids = (found) => found.map(({ id }) => id);
const page = await Member.query('club').eq('chess').where('id').ge(5).limit(6).exec();
assert.deepEqual(ids(page), [5, 6, 7, 8, 9, 10]);
const rest = await Member.query('club')
  .eq('chess')
  .where('id')
  .ge(5)
  .startAt(page.lastKey)
  .all()
  .exec();
assert.deepEqual(
  ids(rest),
  Array.from({ length: 15 }, (_, i) => i + 11),
);
const byName = await Member.query('club')
  .eq('chess')
  .using('by-name')
  .where('name')
  .beginsWith('Member')
  .filter('paid')
  .eq(true)
  .sort('descending')
  .exec();
assert.deepEqual(
  byName.map(({ name }) => name),
  members
    .filter(({ paid }) => paid)
    .map(({ name }) => name)
    .sort()
    .reverse(),
);

const key = { club: 'chess', id: 1 };
const updated = await Member.update(
  key,
  { $SET: { town: 'Rome' }, $ADD: { skills: ['blitz'] }, $REMOVE: ['joined'] },
  { condition: new dynamoose.Condition().where('town').eq('Oslo') },
);
assert.deepEqual(
  [updated.town, updated.skills, updated.joined],
  ['Rome', new Set(['blitz', 'endgames', 'openings']), undefined],
);
const lost = Member.update(
  key,
  { town: 'Bonn' },
  { condition: new dynamoose.Condition().where('town').eq('Oslo') },
);
await assert.rejects(lost, { name: 'ConditionalCheckFailedException' });

read.paid = true;
await read.save();
assert.equal((await Member.get(key)).paid, true);
const some = await Member.batchGet([key, { club: 'chess', id: 5 }, { club: 'go', id: 5 }]);
assert.deepEqual(ids(some).sort(), [1, 5]);
const paid = await Member.scan('paid').eq(true).and().where('id').lt(10).parallel(3).all().exec();
assert.deepEqual(
  ids(paid).sort((a, b) => a - b),
  [1, 2, 4, 6, 8],
);
assert.equal((await Member.scan().count().exec()).count, 25);

if (hasGlobalIndexes) {
  const romans = await eventually(
    () => Member.query('town').eq('Rome').using('by-town').sort('descending').limit(3).exec(),
    (found) => found.count === 3,
  );
  assert.deepEqual(ids(romans), [25, 24, 22]);
}

// Two members move together, if both are still in Rome.
const couple = [3, 4].map((id) => ({ club: 'chess', id }));
const inRome = () => ({ condition: new dynamoose.Condition().where('town').eq('Rome') });
const move = () =>
  dynamoose.transaction(
    couple.map((one) => Member.transaction.update(one, { town: 'Bonn' }, inRome())),
  );
await move();
await assert.rejects(move(), { name: 'TransactionCanceledException' });
const moved = await dynamoose.transaction(couple.map((one) => Member.transaction.get(one)));
assert.deepEqual(
  moved.map(({ town }) => town),
  ['Bonn', 'Bonn'],
);

await Member.batchDelete(members.map(({ club, id }) => ({ club, id })));
await Member.delete(key);
assert.equal((await Member.scan().exec()).count, 0);
const { ddb } = dynamoose.aws;
await ddb().deleteTable({ TableName: 'dynamoose-members' });
await assert.rejects(Member.get(key), { name: 'ResourceNotFoundException' });

// Day tickets expire. Dynamoose switches time to live on, and adds the attribute to each item.
const Ticket = dynamoose.model('dynamoose-tickets', { id: String });
await new dynamoose.Table('dynamoose-tickets', [Ticket], {
  initialize: false,
  create: true,
  throughput: 'ON_DEMAND',
  waitForActive: { enabled: true, check: { timeout: 20_000, frequency: 50 } },
  expires: { ttl: 2_000, attribute: 'until' },
}).initialize();
await Ticket.create({ id: 'day' });
await Ticket.create({ id: 'year', until: new Date(Date.now() + 365 * 86_400_000) });
const tickets = async () => ids(await Ticket.scan().consistent().exec()).sort();
assert.deepEqual(await tickets(), ['day', 'year']);
assert.deepEqual(await eventually(tickets, ({ length }) => length === 1), ['year']);
await ddb().deleteTable({ TableName: 'dynamoose-tickets' });
