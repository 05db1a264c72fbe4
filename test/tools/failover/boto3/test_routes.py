import json
import re

import flotilla_client as flotilla
import pytest
from conftest import REPOSITORY

VECTORS = re.findall(r"^\| `([\[{].*)` \| `(\w+)` \| `(\w{16})` \|$", (REPOSITORY / "docs/internals/routing.md").read_text("utf-8"), re.M)
# Its hash is 7fa09ea6c795411c.
KEY = flotilla.Key("Ships", None, {"pk": {"S": "a"}})


def hint(*ranges, version="v", table=1):
    ranges = [[start.ljust(16, "0"), end and end.ljust(16, "0")] for start, end in ranges]
    routes = [{"version": version, "nodes": ["a"], "ranges": ranges}]
    return json.dumps({"id": table, "key": [{"name": "pk", "type": "S"}], "routes": routes})


def test_the_vectors_of_the_manual():
    assert len(VECTORS) >= 13
    for text, data, hashed in VECTORS:
        values = json.loads(text if text[0] == "[" else f"[{text}]")
        key = [(at, *value) for at, value in enumerate(values)]
        assert (flotilla.key_bytes(key, values).hex(), flotilla.key_hash(key, values)) == (data, hashed)


@pytest.mark.parametrize("spellings", ["0 -0 0.00 0e9 .0", "1200 1.2E+3 1200. .12e4 120000e-2", "-0.05 -5e-2 -.050"])
def test_spellings_of_a_number(spellings):
    assert len(set(map(flotilla.number_bytes, spellings.split()))) == 1


def test_a_range_replaces_those_that_it_overlaps_and_a_new_table_all():
    routes = flotilla.Routes()
    routes.learn(KEY, hint(("0", "4"), ("4", "8"), ("8", "")))
    assert routes.find(KEY).version == "v"
    routes.learn(KEY, hint(("5", "6"), version="w"))
    assert routes.find(KEY) is None
    assert [one.start[0] for one in routes.tables["Ships", None].ranges] == ["0", "5", "8"]
    routes.learn(KEY, hint(("7fa09ea6c795411c", "8"), version="x", table=2))
    assert (routes.find(KEY).version, routes.size) == ("x", 2)


@pytest.mark.parametrize("text", ["", "[]", "{}", hint(("8", "4")), hint(("x", "")), hint(("0", ""), version="a\r\nb")])
def test_a_malformed_hint_is_ignored(text):
    routes = flotilla.Routes()
    routes.learn(KEY, text)
    assert routes.tables == {}


def test_the_cache_is_bounded(monkeypatch):
    monkeypatch.setattr(flotilla, "RANGES_MAX", 10)
    routes = flotilla.Routes()
    for number in range(20):
        routes.learn(KEY._replace(table=number), hint(("0", "")))
    assert [table for table, _ in routes.tables] == [15, 16, 17, 18, 19]


def test_a_shared_port_earns_the_points_of_all_processes_of_its_host():
    routes = flotilla.Routes()
    route = {"version": "v", "nodes": ["a", "b.2", "c.3"], "ranges": [["0" * 16, ""]]}
    routes.learn(KEY, json.dumps({"id": 1, "key": [{"name": "pk", "type": "S"}], "routes": [route]}))
    call = flotilla.Call("GetItem", None)
    call.plan(json.dumps({"TableName": "Ships", "Key": {"pk": {"S": "x"}}}), routes, 0)

    def earns(name, is_process):
        member = flotilla.Member("http://host", False)
        member.entry, member.is_process = flotilla.Entry(name, "", "", True), is_process
        return call.points_of(member) > 0

    assert [earns(name, False) for name in "abcd"] == [True, True, True, False]
    assert [earns(name, True) for name in ("a", "b", "b.2")] == [True, False, True]


def test_a_member_without_a_request_is_left_to_the_node():
    call = flotilla.Call("BatchWriteItem", None)
    call.plan(json.dumps({"RequestItems": {"Ships": [{}]}}), flotilla.Routes(), 0)
    assert call.header is None


@pytest.mark.parametrize("hosts, addresses", [(4, 4 + 64), (32, 32)])
def test_only_the_shared_ports_of_a_large_cluster_are_used(hosts, addresses):
    def entry(name, address):
        return {"name": name, "address": address, "ready": True}

    nodes = [entry(f"h{host}", f"h{host}:8000") for host in range(hosts)]
    processes = [entry(f"h{host}.{at}", f"h{host}:{8001 + at}") for host in range(hosts) for at in range(16)]
    text = json.dumps({"cluster": "c", "node": "h0", "process": "p", "nodes": nodes, "processes": processes})
    pool = flotilla.Pool(["http://h0:8000"], None)
    pool._adopt(flotilla.NodeList(text, flotilla.Moment()))
    assert len(pool.members) == addresses
