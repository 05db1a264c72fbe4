"""Failover and routing by key for a boto3 client of Flotilla. Copy this file into your application.

    database = with_failover(boto3.resource("dynamodb", ...), endpoints=["http://10.0.0.2:8000"])

boto3 still signs, sends and retries each request, and this file chooses the node of each attempt. It needs only
boto3. docs/internals/routing.md specifies the routing, and docs/internals/failover.md the rules FO1 to FO4.
"""

import base64
import bisect
import collections
import json
import logging
import os
import re
import ssl
import struct
import threading
import time
from urllib.parse import urlsplit

from botocore import UNSIGNED
from botocore.awsrequest import AWSRequest
from botocore.exceptions import BotoCoreError
from botocore.httpsession import URLLib3Session
from urllib3.exceptions import ConnectTimeoutError, NewConnectionError, ProxyError, SSLError

__all__ = ["OutcomeUnknownError", "with_failover"]

log = logging.getLogger(__name__)


def with_failover(database, endpoints=(), zone=None, route_by_key=True):
    """Lets a client or resource of boto3 use all nodes of its cluster, and returns it.

    The client's own endpoint decides which cluster gets the calls. `endpoints` are the URLs of further nodes, in case
    that one is down when the application starts. With `zone`, reads prefer the replicas there. Without
    `route_by_key`, the nodes get requests in turn.
    """
    client = getattr(database.meta, "client", database)
    seeds = [url.rstrip("/") for url in [client.meta.endpoint_url, *endpoints]]
    for url in seeds:
        if urlsplit(url).scheme not in ("http", "https") or not urlsplit(url).hostname:
            raise ValueError(f"an endpoint must be http://HOST:PORT or https://HOST:PORT, not {url}")
    is_of_aws = AWS_HOST.search(urlsplit(seeds[0]).hostname)
    if not is_of_aws and not isinstance(client._endpoint.http_session, Failover):
        Failover(client, seeds, zone, route_by_key)
    return database


class OutcomeUnknownError(BotoCoreError):
    """Ends a write that is too old to be sent again (FO1)."""

    fmt = "The write may or may not have taken effect. It was sent {age} s ago, so it could count twice if it were sent again"


# The hosts of DynamoDB itself, whose requests pass unchanged (FO4).
AWS_HOST = re.compile(
    r"(^|[.-])(dynamodb(-fips)?|ddb)\..*\.(amazonaws\.(com|com\.cn|eu)|api\.aws|amazonwebservices\.(com\.cn|eu)"
    r"|ic\.gov|sgov\.gov|adc-e\.uk|aws\.scloud)$"
)


# ---- The hash of a partition key

NUMBER = re.compile(r"([+-]?)(\d*)\.?(\d*)(?:[eE]([+-]?\d+))?", re.ASCII)
MASK = 0xFFFFFFFF
# What a lookup in JSON of an unexpected form raises.
MALFORMED = (AttributeError, LookupError, StopIteration, TypeError, ValueError)


def key_hash(key, attributes):
    """`key` has pairs of a name and a type, and `attributes` values as in the JSON of a request."""
    data = key_bytes(key, attributes)
    return f"{murmur3(data, 0x9747B28C):08x}{murmur3(data, 0x5BD1E995):08x}"


def key_bytes(key, attributes):
    encoders = {"S": str.encode, "B": base64.b64decode, "N": number_bytes}
    parts = [encoders[kind](attributes[name][kind]) for name, kind in key]
    if len(parts) == 1:
        return parts[0]
    return b"".join(part.replace(b"\0", b"\0\xff") + b"\0\1" for part in parts)


def number_bytes(text):
    sign, whole, fraction, power = NUMBER.fullmatch(text).groups()
    digits = (whole + fraction).lstrip("0")
    exponent = int(power or 0) + len(digits) - len(fraction) - 1
    digits = digits.rstrip("0")
    if not digits:
        return b"\1"
    pairs = (digits[at : at + 2].ljust(2, "0") for at in range(0, len(digits), 2))
    magnitude = bytes([exponent + 130, *(1 + int(pair) for pair in pairs)])
    if sign == "-":
        return bytes([0, *(255 - byte for byte in magnitude), 255])
    return b"\2" + magnitude


def murmur3(data, state):
    """MurmurHash3 for x86, with 32 bits."""

    def scrambled(word):
        word = word * 0xCC9E2D51 & MASK
        return (word << 15 | word >> 17) * 0x1B873593 & MASK

    count = len(data) // 4
    for word in struct.unpack_from(f"<{count}I", data):
        state ^= scrambled(word)
        state = ((state << 13 | state >> 19) * 5 + 0xE6546B64) & MASK
    state ^= scrambled(int.from_bytes(data[4 * count :], "little")) ^ len(data)
    state = (state ^ state >> 16) * 0x85EBCA6B & MASK
    state = (state ^ state >> 13) * 0xC2B2AE35 & MASK
    return state ^ state >> 16


# ---- Routes

ROUTE_HEADER = "x-flotilla-route"
# The cache forgets tables above this number of ranges, which hold many terabytes.
RANGES_MAX = 20_000
# No valid request has more keys.
KEYS_MAX = 100
TABLE_NAME = re.compile(r"(?:^|:table/)([\w.-]{3,255})\Z", re.ASCII)
EQUALITY = re.compile(r"([#:]?\b\w+)[\s)]*=[\s(]*([#:]?\w+)")
FURTHER_PROCESS = re.compile(r"(.+)\.\d+")
HASH = re.compile(r"[0-9a-f]{16}")
AFTER_ALL = "g"  # It sorts after every hash.
ROUTED = re.compile(r"(Put|Update|Delete|Get|BatchGet|BatchWrite)Item|Query|Transact(Get|Write)Items")

Key = collections.namedtuple("Key", "table index attributes")
Range = collections.namedtuple("Range", "start end version nodes")
Table = collections.namedtuple("Table", "id key ranges")
# What a node gains for each key of a request. Only the leader saves a write its hop. For a write, the zone only breaks ties.
Points = collections.namedtuple("Points", "leader follower zone")
WRITE, READ = Points(1000, 2, 1), Points(1000, 1000, 500)


def keys_of(operation, body):
    """The partition keys of a request, in its order."""

    def key(table, attributes, index=None):
        return Key(TABLE_NAME.search(table)[1], index, attributes)

    def of_item(table, member):
        return key(table, member.get("Key") or member["Item"])

    def content(union):
        return next(iter(union.values()))

    if operation == "Query":
        return [key(body["TableName"], queried(body), body.get("IndexName"))]
    if operation.startswith("Transact"):
        return [of_item(action["TableName"], action) for action in map(content, body["TransactItems"])]
    if operation == "BatchGetItem":
        return [key(table, one) for table, reads in body["RequestItems"].items() for one in reads["Keys"]]
    if operation == "BatchWriteItem":
        return [of_item(table, content(one)) for table, writes in body["RequestItems"].items() for one in writes]
    return [of_item(body["TableName"], body)]


def queried(body):
    """The attributes that a Query compares for equality, with their values."""
    if "KeyConditionExpression" not in body:
        return {name: one["AttributeValueList"][0] for name, one in body["KeyConditions"].items()}
    names = body.get("ExpressionAttributeNames", {})
    sides = (pair[::-1] if pair[0][0] == ":" else pair for pair in EQUALITY.findall(body["KeyConditionExpression"]))
    return {names.get(path, path): body["ExpressionAttributeValues"][value] for path, value in sides}


class Routes:
    """What the hints have said about tables and indexes. A `Table` is never changed, so that readers need no lock."""

    def __init__(self):
        self.tables = {}  # Those that have had no hint for the longest time come first.
        self.size = 0  # Each table counts as one more range.
        self.lock = threading.Lock()

    def find(self, key):
        table = self.tables.get((key.table, key.index))
        if table is None:
            return None
        hashed = key_hash(table.key, key.attributes)
        at = bisect.bisect(table.ranges, (hashed, AFTER_ALL + "~"))
        return table.ranges[at - 1] if at > 0 and hashed < table.ranges[at - 1].end else None

    def learn(self, key, text):
        try:
            hinted = parse_hint(text)
        except MALFORMED:
            return
        name = (key.table, key.index)
        with self.lock:
            known = self.tables.get(name)
            ranges = list(known.ranges) if known and (known.id, known.key) == (hinted.id, hinted.key) else []
            for new in hinted.ranges:
                first, last = bisect.bisect(ranges, (new.start,)), bisect.bisect(ranges, (new.end,))
                if first > 0 and ranges[first - 1].end > new.start:
                    first -= 1
                ranges[first:last] = [new]
            self._forget(name)
            self.tables[name] = hinted._replace(ranges=ranges)
            self.size += len(ranges) + 1
            while self.size > RANGES_MAX:
                self._forget(next(iter(self.tables)))

    def _forget(self, name):
        if name in self.tables:
            self.size -= len(self.tables.pop(name).ranges) + 1


def parse_hint(text):
    hint = json.loads(text)
    key = tuple((str(one["name"]), one["type"]) for one in hint["key"])
    ranges = []
    for route in hint["routes"]:
        version, nodes = route["version"], tuple(map(str, route["nodes"]))
        for start, end in route["ranges"]:
            is_range = HASH.fullmatch(start) and (end == "" or (HASH.fullmatch(end) and start < end))
            if not is_range or not re.fullmatch(r"[\w.-]+", version, re.ASCII):
                raise ValueError("no hint")
            ranges.append(Range(start, end or AFTER_ALL, version, nodes))
    return Table(hint["id"], key, ranges)


# ---- Nodes

NODES_PATH = "/_flotilla/nodes"
LIST_BYTES_MAX = 1024 * 1024
ADDRESS = re.compile(r"([\w.-]+|\[[0-9a-fA-F:.]+\]):\d{1,5}", re.ASCII)
# The following times are in seconds. Calls have each address probed at this interval, and more often if it has failed.
PROBE_INTERVAL = 5
FAILED_PROBE_INTERVAL = PROBE_INTERVAL / 5
PROBE_TIMEOUT = 2
# Another address than the endpoint whose last list is older gets no calls, since it may have a new owner (FO2).
LIST_AGE_MAX = 2 * PROBE_INTERVAL
# Such an address also gets calls only for this long after the endpoint was asked for its cluster (FO2).
LEASE = 1
# Calls renew the lease at this age, so that a busy client does not wait for it.
RENEWAL = LEASE / 2
# An endpoint counts as silent if its probe takes longer. A load balancer or a name may now lead to a distant cluster, and
# a node's own address hardly does. One that stays silent must not delay every call of a quiet client for long.
PATIENCE = {"alias": LEASE, "node": LEASE - RENEWAL, "silent": LEASE / 10}
# The timeout of a socket does not end the lookup of a name, so the calls watch the endpoint's probe, too.
PROBE_AGE_MAX = PROBE_TIMEOUT
# A node refuses with this what is signed at another time than its own, whichever cluster it belongs to (FO3).
WRONG_TIME = re.compile(rb"Signature (expired|not yet current)")
# A node is slow if its probe takes this much longer than three times the fastest one. Threads wait for each other, too.
SLOW_MARGIN = PROBE_TIMEOUT / 4
# After a failed call, a node is the second choice for this long, even if it answers probes.
PROBATION = PROBE_INTERVAL
# Both are several times the number of processes in the largest cluster.
MEMBERS_MAX = 1024
PROCESS_IDS_MAX = 4096
# With more processes, only the shared ports of the hosts are used. Each address needs its own probes, and each list has all processes.
PROCESS_PORTS_MAX = 64

# The ranks of health, best first. `UNKNOWN` is a seed that has sent no list.
HEALTHY, IN_PROBATION, NOT_READY, SLOW, UNKNOWN, DOWN = range(6)

Entry = collections.namedtuple("Entry", "name address zone ready")


class Moment:
    def __init__(self):
        self.monotonic, self.wall = time.monotonic(), time.time()

    def since(self, earlier):
        """In seconds. The monotonic clock may stand still while the machine sleeps, and the other one may be set back."""
        return max(self.monotonic - earlier.monotonic, self.wall - earlier.wall)


class NodeList:
    """The response to a probe. Raises one of `MALFORMED` if it is anything else."""

    def __init__(self, text, asked_at):
        def entries(values):
            found = [Entry(str(one["name"]), one["address"], one.get("zone"), one["ready"] is True) for one in values]
            return [entry for entry in found if ADDRESS.fullmatch(entry.address)]

        body = json.loads(text)
        self.asked_at = asked_at
        self.cluster, self.node = str(body["cluster"]), str(body["node"])
        self.names = (self.node, body.get("processName"))
        self.nodes, self.processes = entries(body["nodes"]), entries(body.get("processes", ()))
        self.process = body.get("process")
        self.ids = {self.process, *body.get("peers", ())} if self.process else set()
        self.time = float(body["time"]) if "time" in body else None
        self.waits_for_indexes = bool(body.get("waitsForIndexes"))
        self.is_ready = any(entry.ready for entry in self.nodes if entry.name == self.node)
        # A node that has lost its peers stays ready for a moment, so it must also see another ready node.
        others = [entry.ready for entry in self.nodes if entry.name != self.node]
        self.works_with_peers = self.is_ready and (not others or any(others))

    def entry_at(self, url):
        """The entry that has this address, whoever responds there."""
        return next((entry for entry in self.nodes + self.processes if is_at(entry, url)), None)

    def agrees_with(self, other):
        """Whether both may come from one running cluster. A node without peers cannot be told from its copy."""
        can_tell = self.ids and other.ids and self.works_with_peers and other.works_with_peers
        return self.cluster == other.cluster and not (can_tell and self.ids.isdisjoint(other.ids))


def is_at(entry, url):
    scheme, _, address = url.lower().partition("://")
    return entry.address.lower() in (address, f"{address}:{443 if scheme == 'https' else 80}")


class Member:
    """One address. A seed is an address that the application has given, and the first seed is the client's endpoint."""

    def __init__(self, url, is_seed):
        self.url, self.is_seed = url, is_seed
        self.list = None  # The list in its last response, if that had one.
        self.entry = None  # What the cluster says about it.
        self.listed_at = Moment()
        self.is_alias = True  # Whether it is a load balancer, a second name, or the shared port of processes that have their own.
        self.is_process = False  # Whether it is the own port of a process.
        self.is_shared = False  # Whether it is the listed address of a host.
        self.is_admitted = self.was_admitted = False
        self.is_down = self.is_probing = False
        # Whether a probe has ended, and whether the last one has got no useful response, or has timed out.
        self.was_probed = self.is_unreachable = self.is_silent = False
        self.probed_at = self.failed_at = None
        self.overdue_at = None  # When a call first saw that the probe in flight is too old.
        self.responded_at = None  # When the last probe was sent that it has answered.
        self.latency = 0
        self.calls = self.probes = None  # Its connections.
        self.connected_at = Moment()

    @property
    def has_own_address(self):
        listed = self.list
        return listed is not None and any(is_at(one, self.url) for one in listed.nodes + listed.processes if one.name in listed.names)


class RunningCluster:
    """Tells the nodes of a cluster from those on a copy of its data directories, which has the same id (FO2).

    A copy lacks the random ids of the processes. An address is admitted if its list shares one with an admitted list.
    """

    def __init__(self, cluster_id, ids):
        self.id = cluster_id
        self.ids = dict.fromkeys(ids)  # In the order in which they were last seen.
        # Until a node has worked with a peer, the first one may be cut off, and unable to vouch for the others.
        self.is_provisional = True

    def admits(self, member):
        listed = member.list
        if listed is None or listed.cluster != self.id:
            return False
        if listed.ids and self.ids:
            is_admitted = not listed.ids.isdisjoint(self.ids)
        else:
            is_admitted = member.is_seed
        if is_admitted:
            self.is_provisional &= not listed.works_with_peers
            for one in listed.ids:
                self.ids[one] = self.ids.pop(one, None)
            while len(self.ids) > PROCESS_IDS_MAX:
                del self.ids[next(iter(self.ids))]
        return is_admitted


class Pool:
    """Discovers the nodes, probes them, and chooses one for each attempt. Threads run only while a probe is in flight."""

    def __init__(self, seeds, connect):
        self.members = {url: Member(url, True) for url in seeds}
        self.seeds = list(self.members.values())
        self.endpoint = self.seeds[0]
        self.cluster = None
        self.list = None  # The newest list of a ready node of the cluster.
        self.renewed_at = None  # When the lease began.
        # Whether the endpoint responds without a list, and nothing shows that it belongs to the cluster.
        self.is_apart = False
        self.kept = self.endpoint  # It gets all calls if the nodes wait for indexes.
        self.is_closed = False
        self.connect = connect
        self.changed = threading.Condition(threading.Lock())
        self.turn = 0

    def forked(self):
        """A pool for a child process. It knows the same cluster, and shares no lock, thread or connection."""
        pool = Pool([seed.url for seed in self.seeds], self.connect)
        for url, old in list(self.members.items()):
            pool.members.setdefault(url, Member(url, False)).was_admitted = old.was_admitted
        if self.cluster:
            pool.cluster = RunningCluster(self.cluster.id, list(self.cluster.ids))
            pool.cluster.is_provisional = self.cluster.is_provisional
        pool.is_apart = self.is_apart
        return pool

    def choose(self, call, sign):
        """Returns a member, and the id of the cluster that a request to it must name."""
        began = Moment()
        self.is_closed = False
        while True:
            self._start_probes(sign, began)
            with self.changed:
                self._fail_overdue_probe()
                seconds = self._wait_for_lease(began) or self._wait_for_others(began)
                if not seconds:
                    member = self._best(call, began)
                    return member, self.cluster.id if self.cluster and member is not self.endpoint else None
                self.changed.wait(min(seconds, PATIENCE["silent"]))

    def _best(self, call, began):
        ranks = dict(self._ranked()) if self._holds_lease(began) else {self.endpoint: HEALTHY}
        listed = self.endpoint.list or self.list
        # A node that waits for indexes does so only for the writes that it has acknowledged itself.
        is_sticky = listed is not None and listed.waits_for_indexes

        # A shared port is the second choice only while a process of its host can be reached at its own port.
        with_ports = {one.list.node for one, rank in ranks.items() if one.is_process and one.list and rank != DOWN}

        def order(member):
            rank = ranks[member]
            is_alias = member.is_alias and not (member.is_shared and member.entry.name not in with_ports)
            health = (rank >= NOT_READY, call.failures[member])
            if is_sticky:
                return (*health, rank >= NOT_READY and rank, member is not self.kept)
            return (*health, rank, is_alias, -call.points_of(member))

        orders = {member: order(member) for member in ranks}
        least = min(orders.values())
        best = [member for member, one in orders.items() if one == least]
        self.turn += 1
        if is_sticky and ranks.get(self.kept, DOWN) >= NOT_READY:
            self.kept = best[0]
        return best[0 if is_sticky else self.turn % len(best)]

    def _needs_lease(self):
        """Whether a call could go to another address than the endpoint, now or after the probes in flight."""
        return any(self.endpoint.is_down or self._belongs(one) for one in self.members.values() if one is not self.endpoint)

    def _holds_lease(self, moment):
        """A failure or a silence renews the lease as a response does, since an endpoint that is down leads to no other cluster."""
        if self.renewed_at and moment.since(self.renewed_at) < LEASE:
            return True
        return self.endpoint.is_probing and self._patience_left() <= 0

    def _patience_left(self):
        endpoint = self.endpoint
        kind = "silent" if endpoint.is_silent else "node" if endpoint.has_own_address else "alias"
        now = Moment()
        if now.since(endpoint.probed_at) < PROBE_AGE_MAX:
            return PATIENCE[kind] - now.since(endpoint.probed_at)
        # The thread of a probe that was sent before a suspension has yet to read its response.
        endpoint.overdue_at = endpoint.overdue_at or now
        return PATIENCE["silent"] - now.since(endpoint.overdue_at)

    def _fail_overdue_probe(self):
        endpoint = self.endpoint
        if endpoint.is_probing and not endpoint.is_unreachable and self._patience_left() <= 0 and endpoint.overdue_at:
            endpoint.was_probed = endpoint.is_down = endpoint.is_unreachable = endpoint.is_silent = True
            self._review(None)

    def _wait_for_lease(self, began):
        """In seconds, as the next method."""
        if not self._needs_lease() or self._holds_lease(began) or Moment().since(began) > PROBE_TIMEOUT:
            return 0
        return max(self._patience_left(), 0) if self.endpoint.is_probing else 0

    def _wait_for_others(self, began):
        """After a quiet period only the endpoint can be chosen until the others have answered a probe, which is worth waiting for if it is sick."""
        ranks = dict(self._ranked())
        if any(rank < NOT_READY for rank in ranks.values()):
            return 0
        awaited = [one for one in self.members.values() if one.is_probing and one not in ranks]
        if self.endpoint.is_probing and not self.endpoint.was_probed and len(self.seeds) > 1:
            awaited.append(self.endpoint)
        elif any(rank != DOWN for rank in ranks.values()):
            # An address that drops packets would delay every call, so only those count that have worked or are new.
            awaited = [one for one in awaited if not one.is_down and (one.is_admitted or not one.was_probed) and not self.is_apart]
        return max(PROBE_TIMEOUT + SLOW_MARGIN - Moment().since(began), 0) if awaited else 0

    def connections_to(self, url):
        """Each address has a session, since one of botocore keeps the connections to only ten."""
        with self.changed:
            member = self.members.get(url)
            if member and member.calls is None:
                member.calls = self.connect(False)
            return member and member.calls

    def has_other_than(self, tried):
        with self.changed:
            return any(member not in tried and not member.is_down for member in self.members.values())

    def fail(self, member):
        with self.changed:
            if not member.is_down:
                log.info("%s has failed", member.url)
            member.is_down, member.failed_at = True, Moment()

    def answered(self, member):
        """Another address than the endpoint must prove by a probe that it still belongs to the cluster."""
        if member is self.endpoint:
            member.is_down = False

    def cluster_time(self, moment):
        """In milliseconds, or None."""
        listed = self.list
        if listed is None or listed.time is None or moment.since(listed.asked_at) > LIST_AGE_MAX:
            return None
        return listed.time + 1000 * (moment.monotonic - listed.asked_at.monotonic)

    def close(self):
        with self.changed:
            self.is_closed = True
            for member in self.members.values():
                for session in filter(None, (member.calls, member.probes)):
                    session.close()

    def _ranked(self):
        """The members that may get a call, with their ranks. The endpoint comes first."""
        now = Moment()
        usable = [member for member in self.members.values() if self._is_usable(member, now)]
        fastest = min((one.latency for one in usable if one.list and not one.is_down), default=0)
        return [(member, self._rank(member, now, 3 * fastest + SLOW_MARGIN)) for member in usable]

    def _is_usable(self, member, now):
        if member is self.endpoint:
            return True
        return self._belongs(member) and not member.is_down and now.since(member.responded_at) <= LIST_AGE_MAX

    def _belongs(self, member):
        if self.is_apart or member.responded_at is None:
            return False
        if member.list:
            return member.is_admitted
        # A seed without a list cannot show where it belongs. The cluster must vouch for it, unless it is all that is left.
        return member.is_seed and (self._is_vouched_for(member) if self.cluster else self.endpoint.is_unreachable)

    def _is_vouched_for(self, member):
        entry = self.list and self.list.entry_at(member.url)
        return bool(entry and entry.ready)

    def _rank(self, member, now, slow):
        if member.is_down:
            return DOWN
        if member.list is None:
            return UNKNOWN
        if member.latency > slow or (member.is_probing and now.since(member.probed_at) > slow):
            return SLOW
        if member is self.endpoint and member.is_probing and self._patience_left() <= 0:
            return SLOW
        if not member.list.is_ready or (member.entry and not member.entry.ready):
            return NOT_READY
        return IN_PROBATION if member.failed_at and now.since(member.failed_at) < PROBATION else HEALTHY

    def _start_probes(self, sign, began):
        now = Moment()
        with self.changed:
            due = [member for member in self.members.values() if self._is_due(member, began)]
            for member in due:
                member.is_probing, member.probed_at, member.overdue_at = True, now, None
        try:
            while due:
                # The calling thread signs, so that no other one holds the lock of the credentials when the process forks.
                request = sign(due[-1].url + NODES_PATH)
                threading.Thread(target=self._probe, args=(due[-1], request, now), daemon=True).start()
                due.pop()
        except RuntimeError as error:
            log.debug("no probe can be started: %s", error)  # The interpreter exits, or has no further thread.
        finally:
            for member in due:
                member.is_probing = False

    def _is_due(self, member, now):
        if member.is_probing or member.probed_at is None:
            return not member.is_probing
        age = now.since(member.probed_at)
        if member is self.endpoint and age >= RENEWAL and self._needs_lease():
            return True
        # Probes of an address that has never responded, as behind a firewall, would only cost threads.
        is_settled = not member.is_down and (member.list is None or (member.is_admitted and member.list.is_ready))
        return age >= (PROBE_INTERVAL if is_settled or not (member.is_seed or member.responded_at) else FAILED_PROBE_INTERVAL)

    def _probe(self, member, request, asked_at):
        is_endpoint = member is self.endpoint
        status, text, latency = self._ask(member, request, asked_at)
        # A load balancer that is switched closes its connections, and only a new one shows where it leads.
        if is_endpoint and status is None and latency < PROBE_TIMEOUT and member.was_probed and not member.is_unreachable:
            status, text, latency = self._ask(member, request, asked_at)
        # These responses leave open who is at the address, as the error of a load balancer without nodes does.
        says_nothing = status is None or status >= 502 or status in (408, 429) or bool(status != 200 and WRONG_TIME.search(text))
        try:
            listed = NodeList(text, asked_at) if status == 200 else None
        except (*MALFORMED, RecursionError):
            listed = None
        with self.changed:
            if self.is_closed and member.probes:
                member.probes.close()
            member.is_probing, member.was_probed, member.latency = False, True, latency
            member.is_unreachable, member.is_silent = says_nothing, status is None and latency >= PROBE_TIMEOUT
            if is_endpoint:
                self.renewed_at = Moment() if member.is_silent else asked_at
            # A response says nothing about a failure that came after its request.
            is_outdated = member.failed_at is not None and member.failed_at.monotonic > asked_at.monotonic
            member.is_down = says_nothing or (is_outdated and member.is_down)
            if not says_nothing:
                member.list, member.is_admitted, member.responded_at = listed, False, asked_at
            self._review(member if listed else None)
            self.changed.notify_all()

    def _ask(self, member, request, asked_at):
        """Returns the status, which is None without a response, the body, and the seconds that it took."""
        began = time.monotonic()
        try:
            # An open connection would never show that a name or a load balancer leads elsewhere now.
            if member is self.endpoint and member.probes and asked_at.since(member.connected_at) >= LIST_AGE_MAX:
                member.probes.close()
                member.connected_at = asked_at
            member.probes = member.probes or self.connect(True)
            began = time.monotonic()
            response = member.probes.send(request)
            text = response.raw.read(LIST_BYTES_MAX)
            if len(text) == LIST_BYTES_MAX:
                response.raw.close()
            return response.status_code, text, time.monotonic() - began
        except Exception as error:  # Whatever has happened, the address has no list.
            log.debug("the probe of %s has failed: %s", member.url, error)
            return None, b"", time.monotonic() - began

    def _review(self, source):
        self._admit()
        founder, endpoint = self._next_founder(), self.endpoint
        if founder:
            log.info("following the cluster %s at %s", founder.list.cluster, founder.url)
            self.cluster, self.list = RunningCluster(founder.list.cluster, founder.list.ids), None
            self.kept = endpoint
            for member in self.members.values():
                member.is_admitted = member.was_admitted = False
            self._admit()
        # A node that is not ready may have an old map, and mistakes its own broken links for failures of the others.
        source = founder or source
        if source and source.is_admitted and (source.list.is_ready or self.list is None):
            self._adopt(source.list)
        if endpoint.is_unreachable:
            # An endpoint that was switched from the cluster to another service stays apart while it is down.
            self.is_apart &= endpoint.was_admitted
        elif endpoint.was_probed:
            self.is_apart = endpoint.list is None and not self._is_vouched_for(endpoint)

    def _admit(self):
        """An admitted member may vouch for one that was passed over before."""
        is_growing = self.cluster is not None
        while is_growing:
            is_growing = False
            for member in self.members.values():
                if not member.is_admitted and self.cluster.admits(member):
                    member.is_admitted = member.was_admitted = is_growing = True

    def _next_founder(self):
        """The member whose cluster replaces the current one. The endpoint decides, and others stand in only for what it cannot say."""
        endpoint, cluster = self.endpoint, self.cluster
        responding = [one for one in self.members.values() if one.list and not one.is_unreachable]
        outsiders = [one for one in responding if not one.is_admitted]
        # A node that has just restarted or is cut off has no peers by which it could be recognized.
        if endpoint in outsiders and (not cluster or endpoint.list.cluster != cluster.id or endpoint.list.works_with_peers):
            return endpoint
        seeds = [one for one in outsiders if one.is_seed and one is not endpoint]

        def is_fellow(member):
            """A copy lists the addresses of its original, but is not reached at one of them."""
            return member.has_own_address and member.list.entry_at(endpoint.url) is not None

        def stand_in(candidates, may_vote=True):
            found = list(filter(is_fellow, candidates))
            if not found and may_vote and all(one.was_probed and not is_fellow(one) for one in self.seeds[1:]):
                lists = [one.list for one in candidates]
                found = [one for one in candidates if 2 * sum(map(one.list.agrees_with, lists)) > len(lists)]
            return min(found, key=lambda one: not one.list.works_with_peers, default=None)

        if cluster is None:
            return stand_in(seeds, endpoint.is_unreachable)
        if not endpoint.list and not endpoint.was_admitted and any(map(is_fellow, seeds)):
            if not any(one.is_admitted and is_fellow(one) for one in self.members.values()):
                return stand_in(seeds)
        if len(responding) > len(outsiders) and not cluster.is_provisional:
            return None
        # The cluster is known only from a node without peers, or all nodes have restarted. A copy would have to take
        # over most of their addresses.
        namesakes = [one for one in outsiders if one.list.cluster == cluster.id and one.list.works_with_peers]
        former = [one for one in namesakes if one.was_admitted]

        def has_majority(listed):
            return 2 * len({one.list.node for one in former if one.list.process in listed.ids}) > len(listed.nodes)

        # A seed that was never admitted to a working cluster may have been a copy all along.
        seeds = [one for one in seeds if one in namesakes and (cluster.is_provisional or one in former or is_fellow(one))]
        return stand_in(seeds) or next((one for one in former if has_majority(one.list)), None)

    def _adopt(self, listed):
        self.list = listed
        scheme = urlsplit(self.seeds[0].url).scheme
        processes = listed.processes if len(listed.processes) <= PROCESS_PORTS_MAX else []
        with_ports = {entry.name for entry in processes}
        machines = {entry.name: entry for entry in listed.nodes}
        for member in self.members.values():
            member.entry, member.is_alias = member.list and machines.get(member.list.node), True
            member.is_process = member.is_shared = False
        entries = [(entry, entry.name in with_ports) for entry in listed.nodes]
        for entry, is_alias in entries + [(entry, False) for entry in processes]:
            url = f"{scheme}://{entry.address}"
            # Without the ids of processes, an address could not prove that it belongs to this cluster.
            if url not in self.members and listed.ids and len(self.members) < MEMBERS_MAX:
                self.members[url] = Member(url, False)
            member = self.members.get(url)
            # Nodes that this client cannot reach are listed under the address that it has asked.
            if member and (member.is_alias or (member.list and member.list.node == entry.name)):
                member.entry, member.is_alias, member.listed_at = entry, is_alias, listed.asked_at
                member.is_shared = entry in listed.nodes
                member.is_process = not member.is_shared
        for member in list(self.members.values()):
            if not member.is_seed and listed.asked_at.since(member.listed_at) > LIST_AGE_MAX:
                del self.members[member.url]


# ---- Calls

# A cluster remembers the response to a write for 150 s, and an attempt may take 24 s to reach its group (FO1).
RETRY_AGE_MAX = 126
READ_OPERATION = re.compile(r"Get|BatchGet|TransactGet|Query|Scan|Search|Describe|List")
# With this status, a node refuses a request that names another cluster (FO2).
MISDIRECTED = 421
# With these, a node refuses what another one may accept, for example because its clock is wrong (FO3).
REJECTED_CODE = re.compile(r"InvalidSignature|UnrecognizedClient|ExpiredToken")
REJECTED_STATUSES = (401, 403, 404, 405)
CALL = "flotilla_call"


def is_unsent(exception):
    """Whether an error of botocore proves that no byte of the request has left.

    Its class does not tell: urllib3 also raises a ProxyError or an SSLError while it reads the response. Only the opening
    of a socket raises the first two errors below, and only a handshake or the opening of a tunnel the others.
    """
    error = getattr(exception, "kwargs", {}).get("error")
    while isinstance(error, (ProxyError, SSLError)) and error.args:
        error = error.args[-1]
    if isinstance(error, (NewConnectionError, ConnectTimeoutError, ssl.SSLCertVerificationError)):
        return True
    # urllib3 has a class of its own for a certificate that lacks the host's name, and has moved it between modules.
    return type(error).__name__ == "CertificateError" or (type(error) is OSError and str(error).startswith("Tunnel connection failed"))


class Call:
    """One call of the application, through all its attempts."""

    def __init__(self, operation, zone):
        self.operation, self.zone = operation, zone
        self.is_read = bool(READ_OPERATION.match(operation))
        self.failures = collections.Counter()  # By member.
        # The second counter has the points of each host's further processes, to which its shared port also leads.
        self.points, self.further_points, self.zone_points = collections.Counter(), collections.Counter(), 1
        self.asked = self.header = None  # The key that its header speaks of.
        self.member = self.cluster = self.sent_at = self.sent_at_cluster_time = None
        # Of the first attempt that has failed, and may have taken effect nevertheless.
        self.undecided_since = self.expires = None
        self.was_rejected = self.was_not_executed = False
        self.free_attempts = 0

    def plan(self, body, routes, turn):
        """Finds the nodes that serve the keys. The node will say what is wrong with a request that has none."""
        try:
            parameters = json.loads(body)
            keys = keys_of(self.operation, parameters)[:KEYS_MAX]
            # The header speaks of the first key of one table. The tables take turns.
            tables = list(dict.fromkeys(key.table for key in keys))
            asked = next(at for at, key in enumerate(keys) if key.table == tables[turn % len(tables)]) if keys else 0
            self.asked = keys[asked]
        except MALFORMED:
            return
        points = READ if self.is_read else WRITE
        found = [self._find(routes, key) for key in keys]
        self.points, self.further_points = collections.Counter(), collections.Counter()
        self.zone_points = len(keys) * points.zone
        for route in filter(None, found):
            for at, node in enumerate(route.nodes):
                earned = points.follower if at else points.leader
                self.points[node] += earned
                if further := FURTHER_PROCESS.fullmatch(node):
                    self.further_points[further[1]] += earned
        version = found[asked].version if found[asked] else "none"
        self.header = f"{version} {self.asked.table}" if asked else version

    @staticmethod
    def _find(routes, key):
        try:
            return routes.find(key)
        except MALFORMED:
            return None  # The table may have been created again with another key.

    def points_of(self, member):
        entry = member.entry
        if entry is None:
            return 0
        further = 0 if member.is_process else self.further_points.get(entry.name, 0)
        return self.points.get(entry.name, 0) + further + (self.zone_points if self.zone and entry.zone == self.zone else 0)

    def check_age(self):
        age = Moment().since(self.undecided_since) if self.undecided_since else 0
        if age > RETRY_AGE_MAX:
            raise OutcomeUnknownError(age=round(age))


class Failover:
    """Hooks into the events of one client, and takes the place of its HTTP session."""

    def __init__(self, client, seeds, zone, route_by_key):
        self.own, self.zone, self.route_by_key = seeds[0], zone, route_by_key
        # botocore has no public way to the session and its settings, or to a retry after its own last one.
        self.session = session = client._endpoint.http_session
        config, verify, socket_options = client.meta.config, session._verify, session._socket_options

        # botocore has decided for the endpoint whether to use a proxy. An entry of no_proxy need not name every node.
        proxies = session._proxy_config._proxies

        def connect(is_for_probes):
            return URLLib3Session(
                verify=verify,
                proxies=proxies,
                proxies_config=config.proxies_config,
                client_cert=config.client_cert,
                socket_options=socket_options,
                timeout=PROBE_TIMEOUT if is_for_probes else (config.connect_timeout, config.read_timeout),
                max_pool_connections=1 if is_for_probes else config.max_pool_connections,
            )

        self.by_process = {os.getpid(): (Pool(seeds, connect), Routes())}
        self.newest = self.by_process[os.getpid()]
        self.needs_retry = client._endpoint._needs_retry
        client._endpoint.http_session, client._endpoint._needs_retry = self, self._needs_retry
        events, service = client.meta.events, client.meta.service_model.service_id.hyphenize()
        events.register_last(f"before-sign.{service}", self._before_sign)
        events.register_last("request-created", self._after_sign)
        events.register(f"response-received.{service}", self._on_response)

    def state(self):
        """The pool and the routes of this process. Servers such as uWSGI fork without calling Python's hooks."""
        pid = os.getpid()
        if pid not in self.by_process:
            self.newest = self.by_process.setdefault(pid, (self.newest[0].forked(), Routes()))
            # A later child may get the id of an ancestor.
            for other in [one for one in list(self.by_process) if one != pid]:
                self.by_process.pop(other, None)
        return self.by_process[pid]

    def send(self, request):
        return (self.state()[0].connections_to(request.url.rstrip("/")) or self.session).send(request)

    def close(self):
        self.state()[0].close()
        self.session.close()

    def __getattr__(self, name):
        return getattr(object.__getattribute__(self, "session"), name)

    def _before_sign(self, request, operation_name, request_signer, signing_name, region_name, signature_version, **_):
        if request.url.rstrip("/") != self.own or request.context.get("is_presign_request"):
            return

        def sign(url):
            probe = AWSRequest("GET", url, stream_output=True)
            if signature_version is not UNSIGNED:
                request_signer.get_auth(signing_name, region_name, signature_version).add_auth(probe)
            return probe.prepare()

        pool, routes = self.state()
        call = request.context.setdefault(CALL, Call(operation_name, self.zone))
        call.check_age()
        if self.route_by_key and ROUTED.fullmatch(operation_name):
            call.plan(request.data, routes, pool.turn)
        call.member, call.cluster = pool.choose(call, sign)
        call.sent_at = Moment()
        call.sent_at_cluster_time = pool.cluster_time(call.sent_at)
        request.url = call.member.url + "/"

    def _after_sign(self, request, **_):
        call = request.context.get(CALL)
        if call is None:
            return
        call.check_age()
        if call.header:
            request.headers[ROUTE_HEADER] = call.header
        # The process may still be suspended before it sends, and the address may have a new owner, so the node checks
        # both, too. botocore does not sign this header.
        attempt = request.headers.get("amz-sdk-request")
        if attempt and "amz-sdk-request" not in request.headers.get("Authorization", ""):
            parts = [attempt, call.cluster and f"cluster={call.cluster}", call.expires and f"expires={int(call.expires)}"]
            request.headers.replace_header("amz-sdk-request", "; ".join(filter(None, parts)))

    def _on_response(self, context, response_dict, parsed_response, exception, **_):
        call = context.get(CALL)
        if call is None:
            return
        pool, routes = self.state()
        if exception is not None or (call.cluster and response_dict["status_code"] == MISDIRECTED):
            pool.fail(call.member)
            call.was_not_executed = exception is None or is_unsent(exception)
            has_failed, may_have_run = True, not call.was_not_executed
        else:
            pool.answered(call.member)
            status, hint = response_dict["status_code"], response_dict["headers"].get(ROUTE_HEADER)
            if hint and call.asked:
                routes.learn(call.asked, hint)
            code = parsed_response.get("Error", {}).get("Code") or ""
            # If a second node rejects the request, the fault is the client's.
            call.was_not_executed = not call.was_rejected and bool(status in REJECTED_STATUSES or REJECTED_CODE.match(code))
            call.was_rejected |= call.was_not_executed
            has_failed = call.was_not_executed or status >= 500
            # boto3 also retries a success whose checksum is wrong.
            may_have_run = not 400 <= status < 500
        if has_failed:
            call.failures[call.member] += 1
        if may_have_run and not (call.is_read or call.undecided_since):
            call.undecided_since = call.sent_at
            call.expires = call.sent_at_cluster_time and call.sent_at_cluster_time + 1000 * RETRY_AGE_MAX

    def _needs_retry(self, attempts, operation, request_dict, *outcome):
        """A request that no node has executed goes to another one at once, and costs none of boto3's retries."""
        call = request_dict["context"].get(CALL)
        if call is None:
            return self.needs_retry(attempts, operation, request_dict, *outcome)
        is_harmless = call.was_not_executed and not call.undecided_since
        has_other = is_harmless and call.failures[call.member] == 1 and self.state()[0].has_other_than(call.failures)
        # boto3 does not know this refusal, and the endpoint never sends it.
        is_misdirected = call.cluster and outcome[0] and outcome[0][0].status_code == MISDIRECTED and call.failures[call.member] == 1
        if has_other or is_misdirected:
            call.free_attempts += 1
            return True
        return self.needs_retry(attempts - call.free_attempts, operation, request_dict, *outcome)
