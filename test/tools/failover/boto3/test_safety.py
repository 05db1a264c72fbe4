"""What only boto3 has. ../scenarios.process.test.ts has the scenarios that both clients must pass."""

import ssl

import boto3
import flotilla_client as flotilla
import pytest
from botocore import exceptions as botocore
from urllib3 import exceptions as urllib3

SESSION = boto3.Session("any", "any", region_name="local")
REFUSED = urllib3.NewConnectionError(None, "refused")


def through_proxy(error):
    return botocore.ProxyConnectionError(proxy_url="", error=urllib3.ProxyError("Cannot connect to proxy.", error))


def in_tls(error):
    return botocore.SSLError(endpoint_url="", error=urllib3.SSLError(error))


@pytest.mark.parametrize(
    "error, is_unsent",
    [
        (botocore.EndpointConnectionError(endpoint_url="", error=REFUSED), True),
        (botocore.ConnectTimeoutError(endpoint_url="", error=urllib3.ConnectTimeoutError()), True),
        (botocore.ReadTimeoutError(endpoint_url="", error=urllib3.ReadTimeoutError(None, "", "")), False),
        (botocore.ConnectionClosedError(endpoint_url="", error=urllib3.ProtocolError("", ConnectionResetError())), False),
        (through_proxy(REFUSED), True),
        (through_proxy(OSError("Tunnel connection failed: 502 Bad Gateway")), True),
        (through_proxy(ConnectionResetError()), False),
        (through_proxy(TimeoutError()), False),
        (in_tls(ssl.SSLCertVerificationError()), True),
        (in_tls(ssl.SSLError("bad record mac")), False),
    ],
)
def test_FO1_only_an_error_from_before_the_request_counts_as_unsent(error, is_unsent):
    assert flotilla.is_unsent(error) is is_unsent


@pytest.mark.parametrize("region", ["eu-west-1", "cn-north-1", "us-gov-west-1", "us-iso-east-1", "us-isob-east-1"])
def test_FO4_a_client_of_AWS_is_left_alone(region):
    # No request is sent.
    for service in ("dynamodb", "dynamodbstreams"):
        client = flotilla.with_failover(SESSION.client(service, region), ["http://127.0.0.1:1"])
        assert not isinstance(client._endpoint.http_session, flotilla.Failover)
