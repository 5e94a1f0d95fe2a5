"""Silent and idle connections keep nobody out of any of a node's listeners."""

from __future__ import annotations

import os
import re
import socket
import ssl
from contextlib import ExitStack
from pathlib import Path

import pytest

from harness.network import free_ports
from support.costs import signer
from support.findings import WATCHED, status, wait_for_finding
from support.keys import new_account_root, user
from support.marks import LONG
from support.metrics import metrics
from support.node import Node
from support.seals import operator, stdout_of, wait_until
from support.sockets import is_closed_by_peer, require_open_files
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

# For each way in: the listener and reason under which drops are reported, and enough connections to fill it.
ENTRANCES = {
    "api": ("api", "handshake-limit", 1_010),
    "ops": ("ops", "connection-limit", 80),
    "peer": ("peer", "handshake-limit", 40),
    "conclave-join/1": ("peer", "connection-limit", 20),
    "conclave-pair/1": ("peer", "connection-limit", 20),
    "admin": ("admin", "handshake-limit", 70),
}


def connect(node: Node, entrance: str, source: str = "127.0.0.1") -> socket.socket:
    if entrance == "admin":
        directory = os.open(node.data, os.O_PATH)
        admin = socket.socket(socket.AF_UNIX)
        admin.connect(f"/proc/self/fd/{directory}/admin.sock")
        os.close(directory)
        return admin
    address = {"api": node.host, "ops": (node.data / "ops-address").read_text()}.get(entrance, node.peer_address)
    plain = socket.create_connection(("127.0.0.1", int(address.split(":")[1])), 20, (source, 0))
    if not entrance.startswith("conclave-"):
        return plain
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_alpn_protocols([entrance])
    return context.wrap_socket(plain)


def fill(node: Node, entrance: str, stack: ExitStack) -> list[socket.socket]:
    """Opens enough silent connections to fill the entrance."""
    # The API's crowd queues for a paused node. On a busy machine, its first would otherwise time out before its last came.
    if entrance == "api":
        node.pause()
    try:
        return [stack.enter_context(connect(node, entrance)) for _ in range(ENTRANCES[entrance][2])]
    finally:
        node.resume()


def dropped_count(node: Node, listener: str, reason: str) -> float:
    return metrics(node)[f'conclave_connections_dropped_total{{listener="{listener}",reason="{reason}"}}']


def test_every_listener_is_known():
    """A new listener needs a limit that evicts, and a test here. That of LoopbackServer is among the agent's."""
    sources = (Path(__file__).parents[3] / "Sources").rglob("*.swift")
    assert {path.stem for path in sources if "ServerBootstrap(" in path.read_text()} == {
        "HTTPServer",
        "TransportCore+Listening",
        "SealedNodeListener",
        "AdminServer",
        "LoopbackServer",
        # Setup binds a port only to see that it is free, and closes it at once.
        "MachineChecks",
    }


@pytest.mark.parametrize("entrance", [pytest.param(name, marks=[] if name == "api" else [LONG]) for name in ENTRANCES])
def test_oldest_silent_connection_of_the_largest_address_makes_room(make_node, entrance):
    listener, reason, count = ENTRANCES[entrance]
    require_open_files(3 * count)
    node = make_node(peer_address=f"127.0.0.1:{free_ports(1)[0]}").start(options=[*WATCHED, "--event-loops", "1"])
    with ExitStack() as stack:
        bystander = stack.enter_context(connect(node, entrance, "127.0.0.2"))
        silent = fill(node, entrance, stack)
        # The ops port has several event loops, which may register connections out of order.
        oldest = silent[: count // 2 if entrance == "ops" else 1]
        wait_for(lambda: any(map(is_closed_by_peer, oldest)), 20, "the oldest connection to be closed")
        assert not is_closed_by_peer(silent[-1])
        # Connections to the admin socket have no address.
        assert is_closed_by_peer(bystander) == (entrance == "admin")
        with node.connect() as newcomer:
            assert newcomer.exchange(node.sign("GetRandomPassword", {}).render()).status == 200
        assert dropped_count(node, listener, reason) > 0 and status(node)
    assert f"{reason} of the {listener} listener" in wait_for_finding(node, "connections-dropped")["text"]
    assert re.search(f"connection dropped.*{reason}", node.log.read_text())


@LONG
def test_a_crowd_beyond_the_handshake_limit_waits_in_the_kernel_until_it_speaks(make_node):
    _, reason, count = ENTRANCES["api"]
    require_open_files(3 * count)
    node = make_node().start(options=[*WATCHED, "--event-loops", "1"])

    def holds_a_crowd() -> bool:
        with ExitStack() as crowd:
            *silent, last = (crowd.enter_context(connect(node, "api", "127.0.0.2")) for _ in range(200))
            with node.tls_context().wrap_socket(last, server_hostname="localhost"):
                # The node accepts in order, so it would have the others by now.
                rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()]
            # State 03 is SYN_RECV.
            held = {int(row[2][-4:], 16) for row in rows if row[1].endswith(f":{node.port:04X}") and row[3] == "03"}
            return held >= {connection.getsockname()[1] for connection in silent}

    with ExitStack() as stack:
        fill(node, "api", stack)
        wait_for(lambda: dropped_count(node, "api", reason), 20, "the limit to be reached")
        node.connect().close()
        # The kernel holds a connection for only three seconds, which a busy machine can miss.
        wait_for(holds_a_crowd, 25, "the kernel to hold silent connections")


@LONG
def test_sealed_node_answers_a_peer_despite_silent_connections(make_node):
    node = make_node(options=WATCHED, peer_address=f"127.0.0.1:{free_ports(1)[0]}").start()
    stdout_of(operator(node, "close"))
    wait_until(node, "closed")

    def sends_alert() -> bool:
        try:
            with connect(node, "peer") as peer:
                peer.sendall(b"hello")
                return peer.recv(1) == b"\x15"
        except ConnectionError:
            return False

    wait_for(sends_alert, 20, "the peer port to open")
    with ExitStack() as stack:
        for _ in range(40):
            stack.enter_context(connect(node, "peer"))
        assert sends_alert()
    assert "connection dropped" in node.log.read_text()


@LONG
def test_idle_connections_count_against_their_callers_share(make_node):
    node = make_node().start(options=[*WATCHED, "--connections-max", "16"])
    callers = (user(node, "*"), user(node, "*"), new_account_root(node))
    write = node.sign("CreateSecret", {"Name": "s"}, by=signer(node, callers[0].credentials, "secretsmanager")).render()
    greedy, colleague, outsider = (
        node.sign("GetRandomPassword", {}, by=signer(node, caller.credentials, "secretsmanager")).render()
        for caller in callers
    )
    with ExitStack() as stack:

        def call(request: bytes) -> socket.socket | None:
            """Returns the new connection, if the node keeps it open."""
            connection = stack.enter_context(node.connect())
            answer = connection.exchange(request)
            assert answer.status == 200
            return connection.socket if answer.headers["connection"] == "keep-alive" else None

        idle = [kept for _ in range(20) if (kept := call(greedy))]
        assert 8 <= len(idle) <= 16
        # A connection beyond the share may be evicted at any time, so it starts no write.
        assert stack.enter_context(node.connect()).exchange(write).code == "ThrottlingException"
        others = [call(colleague), call(outsider)]
        wait_for(lambda: all(map(is_closed_by_peer, idle[:2])), 20, "the oldest idle connections to be closed")
        # Clients without credentials displace only each other.
        for _ in range(20):
            stack.enter_context(node.connect())
        assert not any(map(is_closed_by_peer, others + idle[2:]))
        assert call(colleague)
    assert dropped_count(node, "api", "connection-limit") >= 20
