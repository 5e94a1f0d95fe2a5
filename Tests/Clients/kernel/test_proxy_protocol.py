"""`proxy-protocol-from`: the caller's address survives a load balancer. Each party has its own loopback address."""

from __future__ import annotations

import json
import re
import socket
import ssl
import struct
import subprocess
import time
from pathlib import Path

import pytest

from harness.network import free_ports
from support.audit import AUDITED, records
from support.certificates import Authority
from support.debian import haproxy_command
from support.findings import findings_with_code, wait_for_finding
from support.marks import LONG
from support.metrics import metrics
from support.node import Node, new_name, new_token, with_options
from support.parameters import User, statement
from support.running import running_node
from support.waiting import wait_for
from support.wire import Connection

pytestmark = pytest.mark.about("kernel")

ROOT = Path(__file__).parents[3]
BALANCER, CLIENT, STRANGER = "127.0.0.2", "127.0.0.3", "127.0.0.4"


def header(address: str) -> bytes:
    return f"PROXY TCP4 {address} 127.0.0.1 1000 443\r\n".encode()


@pytest.fixture(scope="module")
def proxied(tmp_path_factory):
    options = [*AUDITED, "--proxy-protocol-from", f"fd00::/64,{BALANCER}", "--tls-names", "secrets.example.org"]
    with running_node(tmp_path_factory.mktemp("proxied"), options=options) as node:
        yield node


def recorded_address(node: Node, connection) -> str:
    name = new_name()
    request = node.sign("CreateSecret", {"Name": name, "ClientRequestToken": new_token()})
    assert connection.exchange(request.render()).status == 200
    return wait_for(lambda: records(node, "--secret", name), 60, "the record")[0]["sourceIPAddress"]


def dropped(node: Node, reason: str) -> float:
    return metrics(node)[f'conclave_connections_dropped_total{{listener="api",reason="{reason}"}}']


@pytest.mark.parametrize(
    "source, preface, expected",
    [(BALANCER, header(CLIENT), CLIENT), (BALANCER, b"PROXY UNKNOWN\r\n", BALANCER), (STRANGER, b"", STRANGER)],
    ids=["proxied", "unknown", "direct"],
)
def test_trail_records_the_callers_address(proxied, source, preface, expected):
    with proxied.connect(source=source, preface=preface) as connection:
        assert recorded_address(proxied, connection) == expected


def test_policies_see_the_callers_address(proxied):
    user = User(proxied, statement("Allow", "secretsmanager:*", IpAddress={"aws:SourceIp": [CLIENT, BALANCER]}))
    key_id, secret = user.variables.values()
    signer = with_options(proxied.signer, access_key_id=key_id, secret_access_key=secret)
    for address, status in ((CLIENT, 200), (STRANGER, 400)):
        with proxied.connect(source=BALANCER, preface=header(address)) as connection:
            assert connection.exchange(proxied.sign("ListSecrets", {}, by=signer).render()).status == status


def test_mismatches_are_refused_and_reported_while_the_listener_serves(proxied):
    for source, preface in [(STRANGER, header(BALANCER)), (BALANCER, b""), (BALANCER, header(CLIENT) * 2)] * 10:
        with pytest.raises((ssl.SSLError, ConnectionError)):
            proxied.connect(source=source, preface=preface)
    proxied.still_serves()
    assert dropped(proxied, "proxy-header-untrusted") == dropped(proxied, "proxy-header-missing") == 10

    def names_both() -> bool:
        text = json.dumps(findings_with_code(proxied, "proxy-protocol-mismatch"))
        return f"{BALANCER} is in proxy-protocol-from" in text and f"{STRANGER} sends a PROXY header" in text

    wait_for(names_both, 60, "the finding", every=0.5)
    assert not findings_with_code(proxied, "connections-dropped")


@LONG
def test_node_without_the_setting_refuses_and_reports_a_header(make_node):
    node = make_node(options=AUDITED).start()
    with pytest.raises((ssl.SSLError, ConnectionError)):
        node.connect(source=BALANCER, preface=b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0")
    assert BALANCER in wait_for_finding(node, "proxy-protocol-mismatch")["text"]


@LONG
def test_unfinished_header_times_out(proxied):
    with socket.create_connection(("127.0.0.1", proxied.port), 60, (BALANCER, 0)) as connection:
        connection.sendall(header(CLIENT)[:-1])
        assert connection.recv(1) == b""


def binary_header(command: int, transport: int, block: bytes) -> bytes:
    return b"\r\n\r\n\0\r\nQUIT\n" + struct.pack("!BBH", command, transport, len(block)) + block


ADDRESSES = socket.inet_aton(CLIENT) + socket.inet_aton("127.0.0.1") + struct.pack("!HH", 1000, 443)
HEALTH = b"GET /health HTTP/1.1\r\nHost: node\r\nConnection: close\r\n\r\n"
OPS_PREFACES = {
    "none": b"",
    "version 1": header(CLIENT),
    "unknown": b"PROXY UNKNOWN\r\n",
    "version 2": binary_header(0x21, 0x11, ADDRESSES),
    "local": binary_header(0x20, 0, b""),
    # The ID of an AWS VPC endpoint, and padding.
    "extensions": binary_header(0x21, 0x11, ADDRESSES + b"\xea\0\x07\x01vpce-1" + b"\x04\0\x03\0\0\0"),
}


def ops_status(node: Node, *packets: bytes, source: str = STRANGER) -> int:
    host, _, port = (node.data / "ops-address").read_text().strip().rpartition(":")
    with socket.create_connection((host, int(port)), 20, (source, 0)) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for packet in packets:
            connection.sendall(packet)
            # Keeps the packets apart.
            time.sleep(0.002)
        return int(connection.makefile("rb").readline().split()[1])


@pytest.mark.parametrize("preface", OPS_PREFACES.values(), ids=OPS_PREFACES)
def test_ops_port_skips_a_header_from_any_address(proxied, preface):
    wait_for(lambda: ops_status(proxied, HEALTH) == 200, 30, "a healthy node")
    for source in (BALANCER, STRANGER):
        assert ops_status(proxied, preface + HEALTH, source=source) == 200
    assert ops_status(proxied, *(bytes([byte]) for byte in preface), HEALTH) == 200


def test_ops_port_takes_anything_else_for_http(proxied):
    post = HEALTH.replace(b"GET", b"POST")
    assert ops_status(proxied, post[:1], post[1:]) == ops_status(proxied, post) != 400
    for preface in (header("nonsense"), header(CLIENT) * 2, binary_header(0x2F, 0, b"")):
        assert ops_status(proxied, preface + HEALTH) == 400


def test_only_the_listeners_read_a_sockets_address():
    """All other code must use `HTTPRequest.remoteAddress`, or it would see the balancer."""
    pattern = re.compile(r"(channel|context)(\(\$0\))?\??\.remoteAddress|getpeername")
    readers = {file.stem for file in (ROOT / "Sources").rglob("*.swift") if pattern.search(file.read_text())}
    api_port = {"HTTPServer", "HTTPConnectionHandler", "ProxyHeaderHandler", "TLSHandler"}
    peer_port = {"Array+Eviction", "JoinServerHandler", "RegionListener", "TransportCore+Listening"}
    clients = {"HTTPSConnection"}
    assert readers == api_port | peer_port | clients


@LONG
@pytest.mark.parametrize("sending", ["send-proxy", "send-proxy-v2", "send-proxy-v2 proxy-v2-options crc32c,ssl"])
@pytest.mark.parametrize("example", [0, 1], ids=["passes through", "own certificate"])
def test_haproxy_of_the_manual_keeps_each_callers_address(proxied, tmp_path, example, sending):
    authority = Authority(tmp_path)
    (tmp_path / "both.pem").write_text("".join(file.read_text() for file in authority.issue()))
    port = free_ports(1)[0]
    text = re.findall(r"```haproxy\n(.*?)```", (ROOT / "docs/run/proxies.md").read_text(), re.S)[example]
    for pattern, local in {
        "bind :443": f"bind 127.0.0.1:{port}",
        r"node-\d.example.org:8443": f"127.0.0.1:{proxied.port} source {BALANCER}",
        "port 9100": "port " + (proxied.data / "ops-address").read_text().strip().rpartition(":")[2],
        "/etc/conclave/ca.pem": proxied.ca_file,
        r"/etc/haproxy/\S+": "both.pem",
        "send-proxy-v2": sending,
    }.items():
        text = re.sub(pattern, local, text)
    (tmp_path / "haproxy.cfg").write_text(text + "    option log-health-checks\n")
    context = ssl.create_default_context(cafile=authority.file if example else proxied.ca_file)
    command = [*haproxy_command(), "-f", "haproxy.cfg"]
    log = tmp_path / "haproxy.log"
    with log.open("w") as output, subprocess.Popen(command, cwd=tmp_path, stderr=output) as haproxy:
        try:
            wait_for(lambda: "Health check" in log.read_text() or haproxy.poll(), 60, "a health check")
            assert "succeeded" in log.read_text()
            with (
                Connection(("127.0.0.1", port), context, source=CLIENT) as first,
                Connection(("127.0.0.1", port), context, source=STRANGER) as second,
            ):
                # HAProxy may reuse a connection to a node for a client's later requests.
                assert [recorded_address(proxied, one) for one in (first, second) * 2] == [CLIENT, STRANGER] * 2
        finally:
            haproxy.kill()
