import json, os, urllib.request, uuid
import boto3, pytest

ENDPOINT = os.environ["AWS_ENDPOINT_URL"]


@pytest.fixture
def key():
    return uuid.uuid4().hex


@pytest.fixture
def ships(key):
    session = boto3.Session(key, "any", region_name="us-east-1")
    return session.resource("dynamodb", endpoint_url=ENDPOINT).create_table(
        TableName="ships",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )


def control(key, kind, **members):
    url = f"{ENDPOINT}/_flotilla/test?key={key}&region=us-east-1"
    body = json.dumps({"kind": kind, **members}).encode()
    request = urllib.request.Request(url, body, {"Content-Type": "application/json"})
    return json.load(urllib.request.urlopen(request))


@pytest.mark.parametrize("name", ["vasa", "fram"])
def test_a_test_has_its_own_items_and_faults(key, ships, name):
    control(key, "add-fault", rule={"fault": "throttle", "times": 1})
    assert ships.put_item(Item={"id": name})["ResponseMetadata"]["RetryAttempts"] == 1
    assert ships.scan()["Items"] == [{"id": name}]
