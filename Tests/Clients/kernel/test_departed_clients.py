"""A node that has fallen behind does no work for clients that have left meanwhile."""

from __future__ import annotations

import contextlib
import socket
import ssl
import time

import pytest

from support.metrics import metrics
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

# Longer than a request must have waited before the node looks for its client.
FREEZE_SECONDS = 2.5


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


def test_only_the_requests_of_clients_that_still_wait_or_pipeline_are_run(monitored_node):
    node = monitored_node

    def call_count(operation: str) -> float:
        prefix = "conclave_requests_total{"
        return sum(n for name, n in metrics(node).items() if name.startswith(prefix) and f'"{operation}"' in name)

    node.client().create_secret(Name="db", SecretString="x")
    read = node.sign("GetSecretValue", {"SecretId": "db"}).render()
    with node.connect() as departed, node.connect() as waiting, node.connect() as pipelining:
        for connection in (departed, waiting, pipelining):
            assert connection.exchange(node.sign("ListSecrets", {}).render()).status == 200
        node.pause()
        departed.send(read)
        departed.close()
        pipelining.send(3 * node.sign("DescribeSecret", {"SecretId": "db"}).render())
        # Sends close_notify, and does not wait for that of the node.
        pipelining.socket.setblocking(False)
        with contextlib.suppress(ssl.SSLWantReadError):
            pipelining.socket.unwrap()
        socket.socket.shutdown(pipelining.socket, socket.SHUT_WR)
        waiting.send(read)
        time.sleep(FREEZE_SECONDS)
        node.resume()
        assert waiting.read_answer().status == 200
        wait_for(lambda: call_count("DescribeSecret") == 3, 20, "the pipelined calls")
    assert call_count("GetSecretValue") == 1
