"""Creates, fills and deletes tables under the key in the first argument, once a line has come in. Prints the seconds of its first call."""
import sys, time
import boto3

key, endpoint = sys.argv[1:]
client = boto3.Session(key, "secret", region_name="us-east-1").client("dynamodb", endpoint_url=endpoint)
print("ready", flush=True)
sys.stdin.readline()
began = time.monotonic()
assert client.list_tables()["TableNames"] == ["seeded"]
first = time.monotonic() - began
for _ in range(2):
    for name in ("orders", "users"):
        client.create_table(
            TableName=name,
            KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
            BillingMode="PAY_PER_REQUEST",
        )
        ids = {"shared", *(f"{key} {i}" for i in range(9))}
        for one in ids:
            client.put_item(TableName=name, Item={"id": {"S": one}, "owner": {"S": key}})
        items = client.scan(TableName=name)["Items"]
        assert {(item["id"]["S"], item["owner"]["S"]) for item in items} == {(one, key) for one in ids}, items
    for name in ("orders", "users"):
        client.delete_table(TableName=name)
        client.get_waiter("table_not_exists").wait(TableName=name, WaiterConfig={"Delay": 0.05, "MaxAttempts": 1000})
print(first)
