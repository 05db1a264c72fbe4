"""The fixture `flotilla`: one cluster with the template's tables and triggers, which is reset after each test.

Every DynamoDB client of boto3 points at this cluster and has dummy keys, whatever the shell's variables and ~/.aws say.
"""
import inspect
import json
import os
import shutil
import socket
import subprocess
import time
import urllib.error
import urllib.request
from pathlib import Path

import boto3
import botocore.session
import pytest

PROJECT = Path(__file__).parent.parent
# Tests without triggers can share one cluster in parallel instead, each with its own access key: see --separate-keys in docs/in-tests.md.
ARGUMENTS = "dev --memory --nodes 1 --console-port 0 --template template.yaml --items tests/items.json"
START_SECONDS = 60
# The port is reserved until the cluster starts.
RESERVED = socket.socket()
RESERVED.bind(("127.0.0.1", 0))
PORT = RESERVED.getsockname()[1]
ENDPOINT = f"http://127.0.0.1:{PORT}"


def point_boto3_at_flotilla():
    for name in [name for name in os.environ if name.startswith(("AWS_", "FLOTILLA_"))]:
        del os.environ[name]
    os.environ.update(
        AWS_ENDPOINT_URL_DYNAMODB=ENDPOINT,
        AWS_ENDPOINT_URL_DYNAMODB_STREAMS=ENDPOINT,
        AWS_ACCESS_KEY_ID="any",
        AWS_SECRET_ACCESS_KEY="any",
        AWS_DEFAULT_REGION="local",
        AWS_CONFIG_FILE=os.devnull,
        AWS_SHARED_CREDENTIALS_FILE=os.devnull,
        AWS_EC2_METADATA_DISABLED="true",
        no_proxy="127.0.0.1," + os.environ.get("no_proxy", os.environ.get("NO_PROXY", "")),
    )
    boto3.DEFAULT_SESSION = None

    # botocore before 1.31 ignores the variables for endpoints.
    create_client = botocore.session.Session.create_client

    def with_endpoint(*args, **kwargs):
        given = inspect.signature(create_client).bind(*args, **kwargs).arguments
        if given["service_name"] in ("dynamodb", "dynamodbstreams") and not given.get("endpoint_url"):
            given["endpoint_url"] = ENDPOINT
        return create_client(**given)

    botocore.session.Session.create_client = with_endpoint


# Applications often create their clients when they are imported, which happens before any fixture runs.
point_boto3_at_flotilla()


class Flotilla:
    def __init__(self, endpoint):
        self.endpoint = endpoint
        self.table = boto3.resource("dynamodb").Table

    def add_fault(self, fault, **rule):
        self.control("add-fault", rule={"fault": fault, **rule})

    def advance_time(self, by):
        self.control("advance-time", by=by)

    def await_triggers(self):
        """Raises if a trigger has given up a record, or if a handler cannot be loaded."""
        self.control("await-triggers")

    def control(self, kind=None, **members):
        """Runs a command of docs/test-failures.md. Returns the faults, the clock and the recorded requests."""
        body = kind and json.dumps({"kind": kind, **members}).encode()
        return json.loads(self.request("/_flotilla/test", body))

    def request(self, path, body=None):
        request = urllib.request.Request(self.endpoint + path, body, {"Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(request) as response:
                return response.read()
        except urllib.error.HTTPError as error:
            raise RuntimeError(error.read().decode()) from None

    def await_ready(self, process):
        deadline = time.monotonic() + START_SECONDS
        while True:
            try:
                return self.request("/readyz")
            except (OSError, RuntimeError):
                if process.poll() is not None or time.monotonic() > deadline:
                    raise
                time.sleep(0.05)


def find_flotilla():
    """Looks where `npm install` puts the command, in the project or above it, and then on the PATH."""
    folders = [str(folder / "node_modules" / ".bin") for folder in (PROJECT, *PROJECT.parents)]
    program = shutil.which("flotilla", path=os.pathsep.join([*folders, *os.get_exec_path()]))
    return program or pytest.fail(f"flotilla is not installed: install its package with npm in {PROJECT}", pytrace=False)


@pytest.fixture(scope="session")
def flotilla_cluster():
    RESERVED.close()
    with subprocess.Popen([find_flotilla(), *ARGUMENTS.split(), "--port", str(PORT)], cwd=PROJECT) as process:
        try:
            cluster = Flotilla(ENDPOINT)
            cluster.await_ready(process)
            cluster.await_triggers()
            yield cluster
        finally:
            process.terminate()


@pytest.fixture
def flotilla(flotilla_cluster):
    yield flotilla_cluster
    flotilla_cluster.control("reset")
