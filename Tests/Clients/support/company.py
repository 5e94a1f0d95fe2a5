"""Simulates a corporate network: a CA chain, an HTTP proxy, and a non-loopback address."""

from __future__ import annotations

import ctypes
import re
import socket
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import pytest

from harness.network import free_ports
from support.certificates import openssl
from support.waiting import wait_for

ADDRESS = "192.0.2.10"
CLONE_NEWNET = 0x40000000


def create_certificate(
    folder: Path,
    name: str,
    issuer: Path | None = None,
    *,
    hosts: Sequence[str] = (),
    curve: str = "P-256",
    usage: str = "serverAuth",
) -> Path:
    """Creates NAME.pem and NAME.key: a CA certificate, or a leaf certificate if `hosts` is given."""
    file = folder / f"{name}.pem"
    names = ",".join(f"{'IP' if host[0].isdigit() else 'DNS'}:{host}" for host in hosts)
    extensions = (
        ["basicConstraints=CA:false", f"subjectAltName={names}", f"extendedKeyUsage={usage}"]
        if hosts
        else ["basicConstraints=CA:true"]
    )
    openssl(
        "req",
        "-x509",
        "-config",
        "/dev/null",
        "-newkey",
        "ec",
        "-pkeyopt",
        f"ec_paramgen_curve:{curve}",
        "-nodes",
        "-days",
        2,
        "-subj",
        f"/CN={name}",
        *(word for extension in extensions for word in ("-addext", extension)),
        *(("-CA", issuer, "-CAkey", key_path(issuer)) if issuer else ()),
        "-keyout",
        key_path(file),
        "-out",
        file,
    )
    key_path(file).chmod(0o600)
    return file


def key_path(certificate: Path) -> Path:
    return certificate.with_suffix(".key")


def free_port() -> int:
    return free_ports(1)[0]


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextmanager
def isolated_network() -> Iterator[None]:
    """Moves this thread, and whatever it starts, into a network namespace with only loopback and ADDRESS.

    The namespace has no outside access, not even to DNS.
    """
    # Lock this process's block of ports first, since other processes cannot see a lock inside the namespace.
    free_port()
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as before:
        if libc.unshare(CLONE_NEWNET) != 0:
            pytest.skip("a network namespace needs root")
        try:
            subprocess.run(
                ["ip", "-batch", "-"], input=f"link set lo up\naddress add {ADDRESS}/32 dev lo\n", text=True, check=True
            )
            yield
        finally:
            assert libc.setns(before.fileno(), CLONE_NEWNET) == 0


class Tinyproxy:
    def __init__(self, folder: Path) -> None:
        self.port = free_port()
        self.log = folder / f"tinyproxy-{self.port}.log"
        self.url = f"http://127.0.0.1:{self.port}"

    @property
    def connect_targets(self) -> list[str]:
        """The target of each CONNECT so far."""
        return re.findall(r"Request \(file descriptor \d+\): CONNECT (\S+)", self.log.read_text())


@contextmanager
def tinyproxy(command: Sequence[object], folder: Path, *settings: str) -> Iterator[Tinyproxy]:
    proxy = Tinyproxy(folder)
    file = proxy.log.with_suffix(".conf")
    file.write_text(
        "\n".join(
            [
                f"Port {proxy.port}",
                "Listen 127.0.0.1",
                "Timeout 120",
                f'LogFile "{proxy.log}"',
                "LogLevel Connect",
                *settings,
                "",
            ]
        )
    )
    with subprocess.Popen([*map(str, command), "-d", "-c", file], stdin=subprocess.DEVNULL) as process:
        try:
            wait_for(lambda: is_listening(proxy.port), 30, "tinyproxy")
            yield proxy
        finally:
            process.kill()
