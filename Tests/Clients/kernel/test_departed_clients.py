"""A node that has fallen behind does no work for clients that have left meanwhile."""

from __future__ import annotations

import contextlib
import socket
import ssl
import subprocess
import sys
import time

import pytest

from support.agent import FakeCluster
from support.metrics import metrics
from support.node import plain_environment
from support.operator import conclave
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

# Longer than a request must have waited before the node looks for its client.
FREEZE_SECONDS = 2.5
SDK_HEADER = ("Amz-Sdk-Invocation-Id", "1")
SKIPPED_METRIC = 'conclave_connections_dropped_total{listener="api",reason="client-left"}'


@pytest.fixture
def monitored_node(make_node):
    node = make_node(options=["--ops-listen", "127.0.0.1:0"]).start()
    yield node
    node.resume()


def client_hello(node) -> bytes:
    outgoing = ssl.MemoryBIO()
    with pytest.raises(ssl.SSLWantReadError):
        node.tls_context().wrap_bio(ssl.MemoryBIO(), outgoing, server_hostname="localhost").do_handshake()
    return outgoing.read()


def test_only_a_client_that_still_waits_gets_a_handshake(monitored_node):
    node = monitored_node
    host, _, port = node.host.rpartition(":")
    node.pause()
    with (
        socket.create_connection((host, int(port)), timeout=20) as departed,
        socket.create_connection((host, int(port)), timeout=20) as waiting,
    ):
        departed.sendall(client_hello(node))
        departed.shutdown(socket.SHUT_WR)
        waiting.sendall(client_hello(node))
        node.resume()
        assert waiting.recv(1) == b"\x16"
        assert departed.recv(1) == b""


def half_close(connection) -> None:
    """Sends close_notify, and does not wait for that of the node."""
    connection.socket.setblocking(False)
    with contextlib.suppress(ssl.SSLWantReadError):
        connection.socket.unwrap()
    socket.socket.shutdown(connection.socket, socket.SHUT_WR)


def test_only_the_request_of_an_sdk_that_has_left_is_skipped(monitored_node):
    node = monitored_node

    def request(operation: str, *headers: tuple) -> bytes:
        return node.sign(operation, {"SecretId": "db"}, unsigned=headers).render()

    def call_count(operation: str) -> float:
        prefix = "conclave_requests_total{"
        return sum(n for name, n in metrics(node).items() if name.startswith(prefix) and f'"{operation}"' in name)

    node.client().create_secret(Name="db", SecretString="x")
    with contextlib.ExitStack() as stack:
        departed, waiting, pipelining, script = connections = [stack.enter_context(node.connect()) for _ in range(4)]
        for connection in connections:
            assert connection.exchange(node.sign("ListSecrets", {}).render()).status == 200
        node.pause()
        departed.send(request("GetSecretValue", SDK_HEADER))
        departed.close()
        pipelining.send(3 * request("DescribeSecret", SDK_HEADER))
        half_close(pipelining)
        script.send(request("ListSecretVersionIds"))
        half_close(script)
        waiting.send(request("GetSecretValue", SDK_HEADER))
        time.sleep(FREEZE_SECONDS)
        node.resume()
        assert waiting.read_answer().status == 200
        wait_for(lambda: call_count("DescribeSecret") == 3, 20, "the pipelined calls")
        wait_for(lambda: call_count("ListSecretVersionIds") == 1, 20, "the call of the script")
    wait_for(lambda: metrics(node)[SKIPPED_METRIC] == 1, 20, "the skipped call")
    assert call_count("GetSecretValue") == 1


def test_boto3_and_our_commands_send_the_header_of_sdks(tmp_path, request):
    marked = []

    class RecordingCluster(FakeCluster):
        def answer(self, headers, body):
            marked.append(SDK_HEADER[0] in headers)
            return 200, '{"Name": "db", "VersionId": "v", "SecretString": "x"}'

    cluster = RecordingCluster(tmp_path)
    request.addfinalizer(cluster.end)
    variables = {**cluster.environment, "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key"}
    assert conclave("secret", "get", "db", **variables).returncode == 0
    read = "import boto3; boto3.client('secretsmanager', 'eu-test-1').get_secret_value(SecretId='db')"
    subprocess.run([sys.executable, "-c", read], env=plain_environment(**variables), check=True, timeout=60)
    assert marked == [True, True]
