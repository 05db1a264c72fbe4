import time

import boto3

# An application would create its client like this.
client = boto3.client("dynamodb")


def ids(table):
    return sorted(item["id"] for item in table.scan(ConsistentRead=True)["Items"])


def test_an_order_is_billed_although_invoices_are_throttled(flotilla):
    flotilla.add_fault("throttle", table="invoices", times=2)
    flotilla.table("orders").put_item(Item={"id": "a"})
    flotilla.await_triggers()
    assert flotilla.control()["faults"][0]["hits"] == 2
    assert ids(flotilla.table("invoices")) == ["a", "first"]


def test_an_invoice_outlives_its_order(flotilla):
    flotilla.table("orders").put_item(Item={"id": "b", "expires": int(time.time()) + 86400})
    flotilla.advance_time("2d")
    assert ids(flotilla.table("orders")) == []
    assert ids(flotilla.table("invoices")) == ["b", "first"]


def test_each_test_begins_with_the_seed_items(flotilla):
    state = flotilla.control()
    assert (state["faults"], state["aheadMs"]) == ([], 0)
    assert ids(flotilla.table("invoices")) == ["first"]


def test_a_client_without_options_uses_the_cluster(flotilla):
    assert client.meta.endpoint_url == flotilla.endpoint
    assert boto3.Session().get_credentials().access_key == "any"
    assert client.list_tables()["TableNames"] == ["invoices", "orders"]
