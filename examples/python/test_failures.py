import json, os, unittest, urllib.request
import boto3

ENDPOINT = os.environ["AWS_ENDPOINT_URL"]
session = boto3.Session("any", "any", region_name="local")
ships = session.resource("dynamodb", endpoint_url=ENDPOINT).Table("ships-test")


def control(kind=None, **members):
    body = kind and json.dumps({"kind": kind, **members}).encode()
    headers = {"Content-Type": "application/json"}
    request = urllib.request.Request(ENDPOINT + "/_flotilla/test", body, headers)
    return json.load(urllib.request.urlopen(request))


class Ships(unittest.TestCase):
    def tearDown(self):
        control("clear")

    def test_a_throttled_write_is_repeated(self):
        control("record-requests")
        control("add-fault", rule={"fault": "throttle", "key": {"id": "vasa"}, "times": 2})
        ships.put_item(Item={"id": "vasa"})
        errors = [request.get("error") for request in control()["requests"]]
        self.assertEqual(errors, 2 * ["ProvisionedThroughputExceededException"] + [None])
