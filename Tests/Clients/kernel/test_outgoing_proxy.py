"""HTTPS_PROXY and NO_PROXY, tested with a real tinyproxy in a private network.

Only the proxy can resolve the host OUTSIDE, so no direct connection reaches it. Every process can resolve INSIDE.
"""

from __future__ import annotations

import base64
import json
import select
import shlex
import socket
import socketserver
import ssl
import subprocess
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from support import runner
from support.audit import AUDITED
from support.audit_sink import running_sink
from support.company import ADDRESS, Tinyproxy, create_certificate, free_port, isolated_network, key_path, tinyproxy
from support.debian import unpack_packages
from support.hosts import can_change_hosts, with_hosts
from support.marks import LONG
from support.node import Node, executable, new_value
from support.notifications import notify, running_receiver
from support.operator import conclave, refusal
from support.relay import relay
from support.seals import add_shares, operator, stdout_of
from support.vault import Import, running_vault
from support.waiting import wait_for

pytestmark = [pytest.mark.about("kernel"), LONG]

OUTSIDE = "service.outside.test"
INSIDE = "secrets.corp.test"
LOCAL = "local.corp.test"
PASSWORD = "pr0xyPassw0rd"


class CorporateNetwork:
    def __init__(self, folder: Path, program: Path, stack: ExitStack) -> None:
        self.folder = folder
        self._program = program
        self.stack = stack
        self.root = create_certificate(folder, "root")
        self.certificate = create_certificate(
            folder, "server", self.root, hosts=[OUTSIDE, INSIDE, LOCAL, ADDRESS, "127.0.0.1"]
        )
        self.proxy = self.start_proxy()

    def start_proxy(self, *settings: str) -> Tinyproxy:
        return self.stack.enter_context(
            tinyproxy([*with_hosts(self.folder / "proxy-hosts"), self._program], self.folder, *settings)
        )

    def expose(self, port: int) -> int:
        """Relays a new port on ADDRESS to a loopback port, and returns the new port."""
        return self.stack.enter_context(relay(port, host=ADDRESS))

    def issue(self) -> tuple[Path, Path]:
        return self.certificate, key_path(self.certificate)

    def listen(self, handle: Callable[[socket.socket], object]) -> int:
        class Server(socketserver.ThreadingTCPServer):
            daemon_threads = True

            def finish_request(self, request: socket.socket, _: object) -> None:
                with suppress(OSError):
                    handle(request)

        server = self.stack.enter_context(Server(("127.0.0.1", 0), socketserver.BaseRequestHandler))
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.stack.callback(server.shutdown)
        return server.server_address[1]


@pytest.fixture
def network(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[CorporateNetwork]:
    if not can_change_hosts():
        pytest.skip("names for one process need root")
    program = unpack_packages("tinyproxy-bin") / "usr/bin/tinyproxy"
    hosts = f"127.0.0.1 localhost {LOCAL}\n{ADDRESS} {INSIDE}\n"
    (tmp_path / "hosts").write_text(hosts)
    (tmp_path / "proxy-hosts").write_text(f"{hosts}{ADDRESS} {OUTSIDE}\n")
    wrapper = tmp_path / "conclave"
    wrapper.write_text(f'#!/bin/sh\nexec {shlex.join([*with_hosts(tmp_path / "hosts"), executable()])} "$@"\n')
    wrapper.chmod(0o755)
    monkeypatch.setenv("CONCLAVE_BINARY", str(wrapper))
    for name in ("no_proxy", "NO_PROXY"):
        monkeypatch.delenv(name, raising=False)
    with isolated_network(), ExitStack() as stack:
        yield CorporateNetwork(tmp_path, program, stack)


class ExposedNode:
    """A node that is also reachable as OUTSIDE, INSIDE and ADDRESS."""

    def __init__(self, company: CorporateNetwork, node: Node) -> None:
        self.node = node
        self.port = company.expose(node.port)

    def environment(self, host: str, **more: str) -> dict[str, str]:
        return {
            **self.node.client_environment(),
            "AWS_ENDPOINT_URL": f"https://{host}:{self.port}",
            "NO_PROXY": "",
            **more,
        }

    def list_functions(self, host: str, **environment: str) -> subprocess.CompletedProcess:
        return conclave("function", "list", **self.environment(host, **environment))


@pytest.fixture
def cluster(network: CorporateNetwork, make_node: Callable[..., Node]) -> ExposedNode:
    return ExposedNode(network, make_node(options=["--tls-names", f"{OUTSIDE},{INSIDE},{ADDRESS}"]).start())


def succeeds_silently(done: subprocess.CompletedProcess) -> bool:
    assert (done.returncode, done.stderr) == (0, "")
    return True


def test_no_proxy_decides_between_proxied_and_direct_connections(
    network: CorporateNetwork, cluster: ExposedNode
) -> None:
    def is_proxied(host: str, **variables: str) -> bool:
        before = len(network.proxy.connect_targets)
        return (
            succeeds_silently(cluster.list_functions(host, **{"HTTPS_PROXY": network.proxy.url, **variables}))
            and len(network.proxy.connect_targets) > before
        )

    direct = {
        INSIDE: [
            "*",
            INSIDE,
            "corp.test",
            ".corp.test",
            "*.corp.test",
            "a.test, CORP.Test.",
            "a.test corp.test",
            f"*.corp.test:{cluster.port}",
        ],
        ADDRESS: [ADDRESS, f"{ADDRESS}:{cluster.port}", "192.0.2.0/24", "10.0.0.0/8,192.0.2.9/30", "0.0.0.0/0"],
    }
    proxied = {
        INSIDE: ["", ",.", "orp.test", "corp.test:1", "secrets", ADDRESS],
        ADDRESS: ["2.10", "192.0.2.0/29", "192.0.2.10/33", f"{ADDRESS}:1"],
    }
    for expected, table in ((False, direct), (True, proxied)):
        assert [
            (host, text)
            for host, lists in table.items()
            for text in lists
            if is_proxied(host, NO_PROXY=text) != expected
        ] == []
    assert not is_proxied(INSIDE, no_proxy="corp.test", NO_PROXY="other.test")
    assert is_proxied(
        OUTSIDE, https_proxy=f"127.0.0.1:{network.proxy.port}/", HTTPS_PROXY=f"http://127.0.0.1:{free_port()}"
    )
    for host in ("127.0.0.1", "localhost"):
        assert not is_proxied(host, AWS_ENDPOINT_URL=f"https://{host}:{cluster.node.port}")


def test_proxy_credentials_are_sent_but_never_printed(network: CorporateNetwork, cluster: ExposedNode) -> None:
    proxy = network.start_proxy(f"BasicAuth user {PASSWORD}")
    for login in (f"user:{PASSWORD}", f"%75ser:{PASSWORD[:-1]}%64"):
        assert succeeds_silently(cluster.list_functions(OUTSIDE, HTTPS_PROXY=f"http://{login}@127.0.0.1:{proxy.port}"))
    request_heads: list[bytes] = []

    def echo(connection: socket.socket) -> None:
        request_heads.append(connection.recv(4096))
        connection.sendall(b"HTTP/1.1 403 " + request_heads[-1])

    for url, reason in {
        proxy.url: "it wants a user and a password",
        f"http://other:{PASSWORD}@127.0.0.1:{proxy.port}": "it refuses the user and password",
        f"http://user:{PASSWORD}@/#%@127.0.0.1:{network.listen(echo)}": "it answers CONNECT with status 403",
        f"socks5://user:{PASSWORD}@127.0.0.1:{proxy.port}": "SOCKS is not supported",
        f"http://user:{PASSWORD}": "is not an address like",
    }.items():
        error = refusal(cluster.list_functions(OUTSIDE, HTTPS_PROXY=url))
        assert reason in error and "NO_PROXY" in error and PASSWORD not in error and "Basic" not in error, error
    assert base64.b64encode(f"user:{PASSWORD}@/#%".encode()) in request_heads[0]


def test_https_proxy_needs_a_trusted_certificate(network: CorporateNetwork, cluster: ExposedNode) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*network.issue())

    def terminate_tls(connection: socket.socket) -> None:
        with (
            context.wrap_socket(connection, server_side=True) as outer,
            socket.create_connection(("127.0.0.1", network.proxy.port)) as inner,
        ):
            other = {outer: inner, inner: outer}
            while data := (source := select.select(list(other), [], [])[0][0]).recv(65536):
                other[source].sendall(data)

    url = f"https://127.0.0.1:{network.listen(terminate_tls)}"
    assert "the proxy's own certificate is not trusted" in refusal(cluster.list_functions(OUTSIDE, HTTPS_PROXY=url))
    assert succeeds_silently(cluster.list_functions(OUTSIDE, HTTPS_PROXY=url, SSL_CERT_FILE=str(network.root)))


def test_failing_proxy_is_not_bypassed(network: CorporateNetwork, cluster: ExposedNode) -> None:
    strict = network.start_proxy("ConnectPort 443")
    intercepting_port = network.listen(lambda connection: intercept_tls(connection, network))
    for url, reason in {
        strict.url: "status 403",
        f"http://127.0.0.1:{free_port()}": "Connection refused",
        "socks5://127.0.0.1": "SOCKS",
        f"http://127.0.0.1:{network.listen(lambda connection: connection.recv(4096))}": "closed the connection",
        f"http://127.0.0.1:{network.listen(lambda connection: connection.sendall(b'SSH-2.0') or connection.recv(4096))}": "not answer in HTTP",
        f"http://127.0.0.1:{intercepting_port}": "is not trusted",
    }.items():
        error = refusal(cluster.list_functions(INSIDE, HTTPS_PROXY=url))
        assert reason in error and f"add {INSIDE} to NO_PROXY" in error, error
        assert succeeds_silently(cluster.list_functions(INSIDE, HTTPS_PROXY=url, NO_PROXY=INSIDE))


@pytest.mark.real
def test_hanging_proxy_times_out(network: CorporateNetwork, cluster: ExposedNode) -> None:
    port = network.listen(lambda connection: [connection.recv(4096) for _ in range(2)])
    error = refusal(cluster.list_functions(INSIDE, HTTPS_PROXY=f"http://127.0.0.1:{port}"))
    assert "took too long" in error and "NO_PROXY" in error


def intercept_tls(connection: socket.socket, company: CorporateNetwork) -> None:
    """Acts as a TLS-intercepting proxy: answers CONNECT in several pieces, then presents its own certificate."""
    connection.recv(4096)
    for piece in (b"HTTP/1", b".0 200 OK\r\nVia: x\r\n\r", b"\n"):
        connection.sendall(piece)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*company.issue())
    context.wrap_socket(connection, server_side=True).close()


def test_import_and_the_agent_go_through_the_proxy(network: CorporateNetwork, cluster: ExposedNode) -> None:
    value = {"password": new_value()}
    file = network.folder / "placed"
    with running_vault(network.certificate, ADDRESS) as vault:
        vault.secrets = {"db": [value]}
        run = Import(
            cluster.node,
            "",
            VAULT_ADDR=f"https://{OUTSIDE}:{vault.server_port}",
            VAULT_CACERT=network.root,
            HTTPS_PROXY=network.proxy.url,
        )
    assert run.outcome == (0, {"db": "created"}) and network.proxy.connect_targets == [f"{OUTSIDE}:{vault.server_port}"]
    command = [executable(), "agent", "--listen", "none", "--secret", f"db={file}"]
    with subprocess.Popen(
        command, env=cluster.environment(OUTSIDE, HTTPS_PROXY=network.proxy.url), stderr=subprocess.DEVNULL
    ) as agent:
        try:
            wait_for(file.exists, 30, "the agent's file")
        finally:
            agent.terminate()
    assert json.loads(file.read_text()) == value
    file.unlink()


def test_notifications_give_the_proxy_a_name_that_the_node_cannot_resolve(network: CorporateNetwork, make_node) -> None:
    node = make_node().start(environment={"HTTPS_PROXY": network.proxy.url})
    with running_receiver(network.folder, network.issue(), network.root) as receiver:
        receiver.host = f"{OUTSIDE}:{network.expose(receiver.server_address[1])}"
        receiver.add_to(node)
        notify(node, "test", "ops")
        assert receiver.events("test") and network.proxy.connect_targets == [receiver.host]


def test_notifications_do_not_bypass_a_failing_proxy(network: CorporateNetwork, make_node) -> None:
    node = make_node().start(environment={"HTTPS_PROXY": f"http://127.0.0.1:{free_port()}"})
    with running_receiver(network.folder, network.issue(), network.root) as receiver:
        receiver.host = f"{INSIDE}:{network.expose(receiver.server_address[1])}"
        receiver.add_to(node)
        done = conclave("notify", "test", "ops", "--data-dir", node.data)
        assert done.returncode == 1 and "NO_PROXY" in done.stdout + done.stderr and not receiver.events("test")


def test_notifications_use_the_proxy_although_dns_is_silent(network: CorporateNetwork, make_node) -> None:
    name_server = network.stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
    name_server.bind(("127.0.0.1", 53))
    configuration = network.folder / "resolv.conf"
    configuration.write_text("nameserver 127.0.0.1\noptions timeout:12 attempts:2\n")
    script = f'mount --bind "{configuration}" /etc/resolv.conf && exec "$0" "$@"'
    node = make_node().start(
        environment={"HTTPS_PROXY": network.proxy.url}, through=["unshare", "--mount", "sh", "-c", script]
    )
    with running_receiver(network.folder, network.issue(), network.root) as receiver:
        receiver.host = f"{OUTSIDE}:{network.expose(receiver.server_address[1])}"
        receiver.add_to(node)
        notify(node, "test", "ops")
        assert receiver.events("test") and b"outside" in name_server.recv(512, socket.MSG_DONTWAIT)


def add_kms_seal(network: CorporateNetwork, cluster: ExposedNode, node: Node, host: str, **environment: str) -> None:
    kms = cluster.node
    credentials = network.folder / "credentials"
    credentials.touch(0o600)
    credentials.write_text(
        f"[default]\naws_access_key_id = {kms.access_key_id}\naws_secret_access_key = {kms.secret_access_key}\n"
    )
    key = kms.client(service="kms").create_key()["KeyMetadata"]["KeyId"]
    options = ["--endpoint-url", f"https://{host}:{cluster.port}", "--region", kms.region, "--key-id", key]
    options += ["--ca-bundle", kms.ca_file, "--credentials-file", credentials]
    stdout_of(conclave("operator", "seal", "add", "kms", "--data-dir", node.data, *options, **environment))


def test_check_fails_only_if_the_proxy_keeps_a_node_from_its_last_seal(
    network: CorporateNetwork, cluster: ExposedNode, make_node
) -> None:
    strict = network.start_proxy("ConnectPort 443").url
    node = make_node().start()
    add_kms_seal(network, cluster, node, INSIDE)

    def check(**environment: str) -> tuple[int, bool]:
        done = conclave("check", "--data-dir", node.data, **{"NO_PROXY": "", **environment})
        strict_status = conclave(
            "operator", "check", "--data-dir", node.data, **{"NO_PROXY": "", **environment}
        ).returncode
        assert strict_status == ("NO_PROXY" in done.stderr)
        return done.returncode, f"add {INSIDE} to NO_PROXY" in done.stderr

    assert check(HTTPS_PROXY=strict) == (0, True)
    stdout_of(operator(node, "seal", "remove", "file"))
    assert check(HTTPS_PROXY=strict) == (1, True)
    assert check(HTTPS_PROXY=strict, NO_PROXY=INSIDE) == check(HTTPS_PROXY=network.proxy.url) == (0, False)
    add_shares(node)
    assert check(HTTPS_PROXY=strict) == (0, True)
    stdout_of(operator(node, "seal", "remove", "shares"))
    cluster.node.stop()
    assert check(HTTPS_PROXY=strict) == check(HTTPS_PROXY=network.proxy.url) == (0, False)


def test_kms_seal_and_audit_sink_use_the_proxy_but_syslog_does_not(
    network: CorporateNetwork, cluster: ExposedNode, make_node
) -> None:
    header = network.folder / "header"
    header.write_text("Bearer word")
    with running_sink(network) as receiver:
        receiver.accepting.set()
        sink, syslog = (network.expose(receiver.server_address[1]) for _ in range(2))
        node = make_node(
            options=[
                *AUDITED,
                "--audit-sink",
                f"https://{OUTSIDE}:{sink}/in",
                "--audit-sink-authorization-file",
                str(header),
                "--audit-syslog",
                f"{INSIDE}:{syslog}",
                "--audit-ca-file",
                str(network.root),
            ]
        )
        node.start(environment={"HTTPS_PROXY": network.proxy.url})
        wait_for(lambda: receiver.posted and receiver.logged, 30, "the records")
        add_kms_seal(network, cluster, node, OUTSIDE, HTTPS_PROXY=network.proxy.url)
        stdout_of(operator(node, "seal", "remove", "file"))
        node.stop()
        node.start(environment={"HTTPS_PROXY": network.proxy.url}).stop()
    assert set(network.proxy.connect_targets) == {f"{OUTSIDE}:{sink}", f"{OUTSIDE}:{cluster.port}"}


def test_url_function_sends_only_allowed_addresses_to_the_proxy(
    network: CorporateNetwork, cluster: ExposedNode
) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*network.issue())

    def answer(connection: socket.socket) -> None:
        with context.wrap_socket(connection, server_side=True) as secured:
            secured.recv(65536)
            secured.sendall(b"HTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\n1")
            while secured.recv(65536):
                pass

    port = network.expose(network.listen(answer))
    account = runner.Account(cluster.node)
    key = account.secrets.create_secret(Name="key", SecretString="k" * 32)["Name"]
    options = [
        "--endpoint-url",
        f"https://{OUTSIDE}:{cluster.port}",
        "--allow-url-host",
        "*.test",
        "--trust-file",
        network.root,
    ]
    with runner.running_runner(cluster.node, network.folder, *options, HTTPS_PROXY=network.proxy.url):
        inside, local, outside = (
            account.invoke(account.function("conclave.url", URL=f"https://{host}:{port}", SIGNING_SECRET=key))
            for host in (INSIDE, LOCAL, OUTSIDE)
        )
    assert (inside.result, local.error, outside.error) == (1, "URL.NotAllowed", "URL.Unreachable")
    assert set(network.proxy.connect_targets) == {f"{OUTSIDE}:{cluster.port}", f"{ADDRESS}:{port}"}
