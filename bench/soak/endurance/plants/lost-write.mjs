// Preloaded into a node by `--plant lost-write`: it acknowledges one update of an order without making the change.
const LOST_UPDATE = 10;

const { parse } = JSON;
let updates = 0;
JSON.parse = (text, reviver) => {
  const value = parse(text, reviver);
  const isUpdate = value?.TableName === 'orders' && value.UpdateExpression;
  if (!isUpdate || ++updates !== LOST_UPDATE) return value;
  console.error(`planted: an update of ${JSON.stringify(value.Key)} is lost`);
  return { TableName: value.TableName, Key: value.Key };
};
