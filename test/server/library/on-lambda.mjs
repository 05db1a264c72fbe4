import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { withFailover } from 'flotilla/client';

const [config, endpoints] = JSON.parse(process.argv[2]);
const client = withFailover(new DynamoDB(config), { endpoints });
const TableName = 'Ships';
await client.putItem({ TableName, Item: { id: { S: 'vasa' } } });
const { Item } = await client.getItem({
  TableName,
  Key: { id: { S: 'vasa' } },
  ConsistentRead: true,
});
console.log(Item.id.S);
client.destroy();
