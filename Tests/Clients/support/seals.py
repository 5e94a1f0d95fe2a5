"""Helpers that manage seals as an operator does, and a software TPM."""

from __future__ import annotations

import contextlib
import json
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from http.client import HTTPConnection, HTTPException
from pathlib import Path

from support.node import Node, executable, plain_environment
from support.waiting import wait_for

WATCHED = ["--ops-listen", "127.0.0.1:0", "--audit", "true"]


def run(*arguments: object, shares: Sequence[str] = ()) -> subprocess.CompletedProcess:
    return subprocess.run(
        [executable(), *map(str, arguments), *(["--shares"] if shares else [])],
        input="\n".join(shares),
        env=plain_environment(),
        capture_output=True,
        text=True,
        timeout=120,
    )


def operator(node: Node, *arguments: object, shares: Sequence[str] = ()) -> subprocess.CompletedProcess:
    return run("operator", *arguments, "--data-dir", node.data, shares=shares)


def stdout_of(done: subprocess.CompletedProcess) -> str:
    assert done.returncode == 0, done.stderr or done.stdout
    return done.stdout


def add_shares(node: Node, name: str = "shares") -> list[str]:
    """Adds a seal of three shares with a threshold of two. Returns the shares."""
    return stdout_of(operator(node, "seal", "add", "shares", "--count", 3, "--threshold", 2, "--name", name)).split()


def seals(node: Node) -> set[str]:
    """Returns the names of the seals that can open this node."""
    return {
        row["name"]
        for row in json.loads(stdout_of(operator(node, "seal", "list", "--format", "json")))
        if row["node"] in ("this", "all")
    }


def wait_until(node: Node, status: str) -> None:
    """Waits until /health reports `status`: "sealed" or "closed"."""

    def health() -> tuple | None:
        assert node.is_running, node.log_tail()
        address = node.data / "ops-address"
        with (
            contextlib.suppress(OSError, HTTPException),
            contextlib.closing(HTTPConnection(address.read_text().strip(), timeout=10)) as connection,
        ):
            connection.request("GET", "/health")
            answer = connection.getresponse()
            return answer.status, json.load(answer)
        return None

    wait_for(
        lambda: health() == (503, {"status": status, "sealed": True}) and (node.data / "admin.sock").exists(),
        60,
        f"a node that is {status}",
    )


def open_node(node: Node, shares: Sequence[str] = ()) -> None:
    assert stdout_of(operator(node, "open", shares=shares)) == "The node is open.\n"


class TPM:
    """A fixed socket path at which a test can run different software TPMs."""

    def __init__(self) -> None:
        # Use /tmp, since socket paths are limited in length.
        self._directory = tempfile.TemporaryDirectory(dir="/tmp")
        self._socket = Path(self._directory.name) / "tpm"
        self.environment = {"TPM2OPENSSL_TCTI": f"swtpm:path={self._socket}"}

    @contextlib.contextmanager
    def running(self, state: Path) -> Iterator[None]:
        state.mkdir(exist_ok=True)
        with subprocess.Popen(
            [
                "swtpm",
                "socket",
                "--tpm2",
                "--tpmstate",
                f"dir={state}",
                "--server",
                f"type=unixio,path={self._socket}",
                "--ctrl",
                f"type=unixio,path={self._socket}.ctrl",
                "--flags",
                "not-need-init,startup-clear",
            ],
            stderr=subprocess.DEVNULL,
        ) as process:
            try:
                wait_for(self._socket.exists, 30, "swtpm")
                yield
            finally:
                process.terminate()
        self._socket.unlink(missing_ok=True)
