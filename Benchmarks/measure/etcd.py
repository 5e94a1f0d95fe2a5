"""etcd on three nodes, called by gRPC on a port of its own. It checks no rights, encrypts nothing at rest, and keeps no
audit trail.
"""

from __future__ import annotations

import functools
import shutil
import struct
import subprocess
import tempfile
import urllib.request
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

from harness.network import free_ports
from harness.proxy import LinkProxies
from harness.system import HarnessError, run
from support.programs import programs_folder
from support.waiting import wait_for
from support.wire import Answer, Connection

from .clusters import NODES, START_SECONDS
from .fleet import path
from .fleet_peers import Peer
from .load import send_all
from .table import say

# Without this flag, which etcd has since 3.4.26, gRPC over TLS goes through a slower HTTP server.
HTTP_PORT_FLAG = "--listen-client-http-urls"
# HTTP/2's frame types and flags (RFC 9113, section 6).
DATA, HEADERS, RST_STREAM, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 3, 4, 6, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4


def is_usable(program: str | Path) -> bool:
    try:
        done = subprocess.run([program, "--help"], capture_output=True, text=True)
    except OSError:
        return False
    return HTTP_PORT_FLAG in done.stdout + done.stderr


def unpack_from_debian(suite: str, target: Path) -> None:
    """Downloads etcd-server of `suite` from this machine's Debian mirror, without changing the system's apt state."""
    mirrors = run(["apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"]).split()
    if not mirrors:
        raise HarnessError("apt knows no Debian mirror")
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "debian.list").write_text(f"deb {mirrors[0]} {suite} main\n")
        Path(folder, "lists").mkdir()
        settings = {"Etc::SourceList": "none", "Etc::SourceParts": "", "State::Lists": "lists", "Cache": ""}
        apt = ["env", "-C", folder, "apt-get", *(f"-oDir::{name}={folder}/{it}" for name, it in settings.items())]
        run([*apt, "update"], seconds=600)
        run([*apt, "download", "etcd-server"], seconds=600)
        run(["dpkg-deb", "--extract", *map(str, Path(folder).glob("*.deb")), str(target)])


@functools.cache
def find_etcd() -> str | None:
    """Returns the etcd on the PATH if it is recent enough, and otherwise the newest of Debian that runs here."""
    if (program := shutil.which("etcd")) and is_usable(program):
        return program
    for suite in ("unstable", "stable"):
        folder = programs_folder() / f"etcd-{suite}"
        try:
            if not folder.exists():
                unpack_from_debian(suite, folder)
        except HarnessError as error:
            say(f"no etcd from Debian {suite}: {error}")
        if is_usable(folder / "usr/bin/etcd"):
            return str(folder / "usr/bin/etcd")
    return None


class Etcd(Peer):
    name = "etcd"

    def __init__(
        self, place: Path, stack: ExitStack, program: str, generator: Path, secrets: int, delay_seconds: float = 0
    ) -> None:
        """`generator` is the executable of grpc_load.go. `delay_seconds` applies between the nodes, each way."""
        advertised = listening = [f"127.0.0.1:{port}" for port in free_ports(NODES)]
        if delay_seconds:
            proxies = LinkProxies(delay_seconds)
            stack.callback(proxies.stop)
            advertised = [proxies.add(node, host) for node, host in enumerate(listening)]
        super().__init__(place, stack)
        self.version = run([program, "--version"]).split()[2]
        self._generator = generator
        self._context.set_alpn_protocols(["h2"])
        self._http_hosts = [f"127.0.0.1:{port}" for port in free_ports(NODES)]
        members = ",".join(f"node-{node}=https://{host}" for node, host in enumerate(advertised))
        for node, host in enumerate(self.hosts):
            command = [
                program,
                f"--name=node-{node}",
                f"--data-dir={place}/node-{node}",
                f"--initial-cluster={members}",
                f"--listen-client-urls=https://{host}",
                f"--advertise-client-urls=https://{host}",
                f"{HTTP_PORT_FLAG}=http://{self._http_hosts[node]}",
                f"--listen-peer-urls=https://{listening[node]}",
                f"--initial-advertise-peer-urls=https://{advertised[node]}",
                f"--cert-file={self._certificate}",
                f"--key-file={self._key}",
                f"--peer-cert-file={self._certificate}",
                f"--peer-key-file={self._key}",
                f"--peer-trusted-ca-file={self.ca_file}",
            ]
            self._start(node, command)
        self._wait_until_healthy()
        writes = (self.request("write", secret) for secret in range(secrets))
        send_all(functools.partial(self.connect, 0), writes, connections=64, depth=1)

    def _page(self, node: int, name: str) -> str:
        """Returns a page of the node's HTTP port, or nothing if the node is not ready."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(f"http://{self._http_hosts[node]}/{name}", timeout=10) as page:
                return str(page.read().decode())
        except OSError:
            return ""

    def _wait_until_healthy(self) -> None:
        wait_for(lambda: all(self._page(node, "health") for node in range(NODES)), START_SECONDS, "etcd", every=0.1)

    def _is_leader(self, node: int) -> bool:
        return "\netcd_server_is_leader 1\n" in self._page(node, "metrics")

    def restart(self, node: int) -> None:
        self._start(node, self._commands[node])
        self._wait_until_healthy()

    def connect(self, node: int, *, timeout: float = 20) -> Connection:
        return GrpcConnection(self._address(node), self._context, timeout=timeout)

    def request(self, kind: str, secret: int) -> bytes:
        """Returns a call in the format of grpc_load.go. The field numbers are those of etcd's rpc.proto."""
        key = bytes_field(1, path(secret))
        if kind == "write":
            return b"/etcdserverpb.KV/Put\r\n\r\n" + key + bytes_field(2, self._value)
        serializable = bytes([7 << 3, 1]) if kind == "stale read" else b""
        return b"/etcdserverpb.KV/Range\r\n\r\n" + key + serializable

    def load_command(
        self, node: int, requests: Sequence[bytes], file: Path, *, again: bool, seconds: int, connections: int
    ) -> list[str]:
        file.write_bytes(b"\0".join([*requests, b""]))
        arguments = [f"https://{self.hosts[node]}", file, connections, seconds, "again" if again else "once"]
        # One thread, like wrk.
        return ["env", "GOMAXPROCS=1", str(self._generator), *map(str, arguments)]


def bytes_field(number: int, text: str) -> bytes:
    """Encodes a protobuf field of less than 16 KiB."""
    data = text.encode()
    length = [len(data)] if len(data) < 128 else [len(data) % 128 + 128, len(data) // 128]
    return bytes([number << 3 | 2, *length]) + data


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


class GrpcConnection(Connection):  # type: ignore[misc]
    """Makes one gRPC call at a time, so that Python fills etcd and probes its failover as it does for the others."""

    _stream = -1

    def send(self, data: bytes) -> None:
        method, _, message = data.partition(b"\r\n\r\n")
        frames = b""
        if self._stream < 0:
            frames = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0)
            frames += frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30))
        self._stream += 2
        headers = {b":method": b"POST", b":scheme": b"https", b":path": method, b":authority": b"localhost"}
        headers |= {b"content-type": b"application/grpc", b"te": b"trailers"}
        # Literal fields without indexing (RFC 7541, section 6.2.2).
        block = b"".join(b"\0%c%b%c%b" % (len(name), name, len(value), value) for name, value in headers.items())
        frames += frame(HEADERS, END_HEADERS, self._stream, block)
        super().send(frames + frame(DATA, END_STREAM, self._stream, struct.pack(">BI", 0, len(message)) + message))

    def read_answer(self) -> Answer:
        """Returns status 200 if a response message arrived, which a failed unary call does not have."""
        body = b""
        while True:
            while len(self.buffer) < (end := 9 + int.from_bytes(self.buffer[:3], "big")):
                self._more()
            (kind, flags), payload = self.buffer[3:5], self.buffer[9:end]
            self.buffer: bytes = self.buffer[end:]
            if kind in (SETTINGS, PING) and not flags & ACK:
                super().send(frame(kind, ACK, 0, payload if kind == PING else b""))
            elif kind == DATA:
                body += payload
            elif kind == RST_STREAM or (kind == HEADERS and flags & END_STREAM):
                return Answer(200 if body else 503, {}, body)
