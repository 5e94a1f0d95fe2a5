"""A node starts, serves, reports and stops while everything that is optional fails or hangs."""

from __future__ import annotations

import errno
import re
import socket
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import pytest

from support.failing_share import FailingShare, can_mount_shares
from support.findings import warnings
from support.hosts import can_change_hosts
from support.marks import LONG
from support.node import REPOSITORY, Node, new_name, new_value
from support.notifications import running_receiver
from support.notify_socket import NotifySocket
from support.operator import conclave
from support.seals import stdout_of
from support.sign_in import ScriptedProvider, enable
from support.sign_in_flow import grant
from support.snapshots import schedule, wait_until_shipped
from support.waiting import wait_for

pytestmark = [pytest.mark.about("kernel", "backups", "audit", "signin", "notifications"), LONG]

# Less than any timeout of a store or receiver, so a step that waits for one fails.
PROMPT_SECONDS = 9
REMOTE_FINDINGS = {
    ("backup-missing", "node 1"),
    *(("audit-not-forwarded", f"{sink} of node 1") for sink in ("archive", "sink", "syslog")),
}


@contextmanager
def promptly(step: str) -> Iterator[None]:
    began = time.monotonic()
    yield
    assert time.monotonic() - began < PROMPT_SECONDS, f"{step} has waited"


@contextmanager
def serving(node: Node, settings: dict, through: Sequence[str] = ()) -> Iterator[str]:
    """Starts and stops the node as its unit does. Yields the warnings of the check that precedes the start."""
    file = node.directory / "conclave.yaml"
    settings = {"data-dir": node.data, "short-schedules": "true", **settings}
    file.write_text("".join(f"{name}: {value}\n" for name, value in settings.items()))
    with NotifySocket(new_name("@conclave-")) as systemd:
        with promptly("the start"):
            checked = conclave("check", "--config", file)
            assert checked.returncode == 0, checked.stderr
            node.start(
                options=["--config", str(file)], environment=systemd.environment, same_port=True, through=through
            )
            systemd.wait_until_ready()
        assert_serves(node)
        if "Warning: the node starts" in checked.stderr:
            assert conclave("operator", "check", "--config", file).returncode == 1
        yield checked.stderr
        assert_serves(node)
        with promptly("the stop"):
            assert node.stop() == 0


def assert_serves(node: Node) -> None:
    name, value = new_name(), new_value()
    with promptly("a call"):
        node.client().create_secret(Name=name, SecretString=value)
        assert node.client().get_secret_value(SecretId=name)["SecretString"] == value


def wait_for_findings(node: Node, expected: set[tuple[str, str]]) -> dict[str, str]:
    """Returns the texts of all warnings by code."""

    def texts() -> dict[str, str] | None:
        with promptly("status"):
            found = warnings(node)
        if expected <= {(finding["code"], finding["subject"]) for finding in found}:
            return {finding["code"]: finding["text"] for finding in found}
        return None

    found = wait_for(texts, 60, f"the findings {expected}", every=2)
    assert "check-failed" not in found
    return found


@pytest.fixture
def scheduled(make_node, tmp_path: Path) -> Node:
    """A running node that has a backup in the folder `backup`."""
    (tmp_path / "backup").mkdir()
    node = make_node().start(options=["--snapshot-directory", str(tmp_path / "backup")])
    schedule(node, "--every", "1d")
    wait_for(lambda: "proved_at" in schedule(node), 60, "the first snapshot", every=0.5)
    return node


def remote_settings(address: str, folder: Path) -> dict:
    """Names one server as the store of snapshots and as every receiver of the audit trail."""
    credentials = folder / "credentials"
    credentials.touch(0o600)
    credentials.write_text("[default]\naws_access_key_id = AKIATESTSTORE2345678\naws_secret_access_key = secret\n")
    return {
        "snapshot-url": "s3://bucket/snapshots",
        "s3-endpoint-url": f"https://{address}",
        "s3-credentials-file": credentials,
        "audit": "true",
        "audit-archive-url": "s3://bucket/audit",
        "audit-sink": f"https://{address}/in",
        "audit-syslog": address,
    }


@contextmanager
def dead_server(hangs: bool, port: int = 0) -> Iterator[str]:
    """Yields an address that refuses connections, or accepts them and never answers."""
    with socket.socket() as server:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        server.bind(("127.0.0.1", port))
        if hangs:
            server.listen(128)
        yield f"127.0.0.1:{server.getsockname()[1]}"


@contextmanager
def dead_name_server(hangs: bool, folder: Path) -> Iterator[list[str]]:
    """Yields a command prefix under which every lookup fails, or takes minutes."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
        address = f"127.53.0.{1 + hangs}"
        server.bind((address, 53))

        def answer_with_failures() -> None:
            with suppress(OSError):
                while True:
                    query, client = server.recvfrom(512)
                    server.sendto(query[:2] + b"\x81\x82" + query[4:], client)

        if not hangs:
            threading.Thread(target=answer_with_failures, daemon=True).start()
        file = folder / "resolv.conf"
        file.write_text(f"nameserver {address}\noptions timeout:30 attempts:5\n")
        yield ["unshare", "--mount", "sh", "-c", f'mount --bind "{file}" /etc/resolv.conf && exec "$0" "$@"']


@pytest.mark.skipif(not can_mount_shares(), reason="needs root and /dev/fuse")
@pytest.mark.parametrize("fault", ["EHOSTDOWN", "ESTALE", "EIO", "EACCES", "hang"])
def test_share(scheduled: Node, tmp_path: Path, fault: str) -> None:
    scheduled.stop()
    with FailingShare(tmp_path / "mount", tmp_path / "backup") as share:
        settings = {"snapshot-directory": share.path}
        if fault == "hang":
            share.hang()
        else:
            share.fail(getattr(errno, fault))
        with serving(scheduled, settings):
            text = wait_for_findings(scheduled, {("backup-missing", "node 1")})["backup-missing"]
            assert ("does not answer" if fault == "hang" else str(share.path)) in text
            with promptly("the finding's command"):
                assert schedule(scheduled)["node_problem"] in text
        if fault == "hang":
            with serving(scheduled, settings):
                share.heal()
                wait_until_shipped(scheduled)
                # This time the share hangs under the leader's writes.
                share.hang()
                assert_serves(scheduled)
                wait_for_findings(scheduled, {("backup-missing", "node 1"), ("backup-lagging", "cluster")})
                share.heal()
                wait_for(lambda: not warnings(scheduled), 60, "the findings to end", every=2)


@pytest.mark.parametrize("hangs", [False, True], ids=["refused", "hung"])
def test_servers(scheduled: Node, tmp_path: Path, hangs: bool) -> None:
    with ScriptedProvider(tmp_path) as provider, running_receiver(tmp_path / "receiver") as receiver:
        enable(scheduled, provider)
        receiver.add_to(scheduled)
        scheduled.stop()
    with ExitStack() as stack:
        for gone in (provider, receiver):
            stack.enter_context(dead_server(hangs, gone.server_address[1]))
        address = stack.enter_context(dead_server(hangs))
        with serving(scheduled, remote_settings(address, tmp_path)):
            wait_for_findings(scheduled, REMOTE_FINDINGS)


@pytest.mark.skipif(not can_change_hosts(), reason="needs a mount namespace")
@pytest.mark.parametrize("hangs", [False, True], ids=["failed", "hung"])
def test_name_server(scheduled: Node, tmp_path: Path, hangs: bool) -> None:
    with ScriptedProvider(tmp_path) as provider, dead_name_server(hangs, tmp_path) as through:
        enable(scheduled, provider)
        grant(scheduled, "payments", "payments")
        scheduled.stop()
        with serving(scheduled, remote_settings("store.test:443", tmp_path), through):
            wait_for_findings(scheduled, REMOTE_FINDINGS)
            with promptly("a call to another server"):
                stdout_of(conclave("sign-in", "check", "--data-dir", scheduled.data))


@pytest.mark.parametrize("content", [None, "\0"], ids=["missing", "damaged"])
def test_files(scheduled: Node, tmp_path: Path, content: str | None) -> None:
    reference = (REPOSITORY / "docs/reference/settings.md").read_text()
    files = {name: tmp_path / name for name in re.findall(r"^\| `((?:s3|audit)-\S*file)` ", reference, re.M)}
    assert len(files) >= 7
    for file in files.values() if content else ():
        file.write_text(content)
    scheduled.stop()
    with dead_server(hangs=False) as address:
        settings = {**remote_settings(address, tmp_path), **files}
        # A token and a key exclude each other.
        if content:
            del settings["s3-web-identity-token-file"]
        else:
            del settings["s3-credentials-file"]
            settings["s3-role-arn"] = "arn:aws:iam::123456789012:role/backups"
        with serving(scheduled, settings) as said:
            assert "cannot use S3" in said and "cannot forward its audit trail" in said
            texts = wait_for_findings(scheduled, REMOTE_FINDINGS)
            assert str(tmp_path) in texts["backup-missing"] and str(tmp_path) in texts["audit-not-forwarded"]
