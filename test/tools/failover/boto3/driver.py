"""Runs flotilla_client for ../scenario-clients.ts. Each line of the input is a command in JSON, and gets one line with its id and result."""

import concurrent.futures
import json
import os
import pathlib
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[4] / "examples/python"))

import boto3
import flotilla_client as flotilla
from botocore.config import Config
from botocore.exceptions import ClientError

SESSION = boto3.Session("any", "any", region_name="local")
TIMEOUTS = {name: getattr(flotilla, name) for name in ("PROBE_TIMEOUT", "SLOW_MARGIN")}
OUTPUT = threading.Lock()


class Application:
    client, skipped, has_real_time = None, 0, False

    def start(self, endpoint, endpoints=(), retries=0, routeByKey=True, ca=None, hasRealTime=False, environment=None):
        self.has_real_time = hasRealTime
        for name, seconds in TIMEOUTS.items():
            setattr(flotilla, name, seconds if hasRealTime else 60)
        for name in ("http_proxy", "no_proxy"):
            os.environ.pop(name, None)
        os.environ.update(environment or {})
        client = SESSION.client("dynamodb", endpoint_url=endpoint, verify=ca, config=Config(retries={"max_attempts": retries}))
        self.client = flotilla.with_failover(client, endpoints, route_by_key=routeByKey)

    def call(self, operation, request, count):
        def once(_):
            try:
                getattr(self.client, {"PutItem": "put_item", "GetItem": "get_item"}[operation])(**request)
                return "done"
            except Exception as error:
                return error.response["Error"]["Code"] if isinstance(error, ClientError) else type(error).__name__

        with concurrent.futures.ThreadPoolExecutor(count) as threads:
            return list(threads.map(once, range(count)))

    def skip(self, ms):
        self.skipped += ms / 1000

    def isProbing(self):
        return any(member.is_probing for member in list(self.client._endpoint.http_session.state()[0].members.values()))

    def destroy(self):
        self.client.close()


APPLICATION = Application()


def read_clocks(moment):
    moment.monotonic = moment.wall = APPLICATION.skipped + (time.monotonic() if APPLICATION.has_real_time else 0)


def run(command):
    try:
        reply = {"result": getattr(APPLICATION, command["name"])(**command["arguments"])}
    except Exception as error:
        reply = {"error": repr(error)}
    with OUTPUT:
        print(json.dumps({"id": command["id"], **reply}), flush=True)


flotilla.Moment.__init__ = read_clocks
for line in sys.stdin:
    threading.Thread(target=run, args=(json.loads(line),), daemon=True).start()
