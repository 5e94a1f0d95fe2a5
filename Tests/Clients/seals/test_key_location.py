"""`status` advises against a seal key on the disk of the data."""

from __future__ import annotations

import os
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.findings import status
from support.hosts import can_change_hosts
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.seals import operator, stdout_of
from support.waiting import wait_for

pytestmark = [pytest.mark.about("seals"), LONG]

IN_DIRECTORY, ON_DISK = "seal-key-with-data", "seal-key-on-data-disk"


@pytest.fixture
def other_disk() -> Iterator[Path]:
    with tempfile.TemporaryDirectory(dir="/dev/shm") as name:
        yield Path(name)


def seal_findings(node: Node) -> dict[str, dict]:
    def complete() -> dict[str, dict] | None:
        found = {finding["code"]: finding for finding in status(node)["findings"]}
        return found if "backup-unscheduled" in found and "node-starting" not in found else None

    found = wait_for(complete, 30, "the first findings", every=0.5)
    return {code: finding for code, finding in found.items() if code.startswith("seal-")}


def test_key_on_the_disk_of_the_data_is_advice_until_its_seal_is_replaced(make_node, tmp_path, other_disk) -> None:
    node = make_node().start()
    assert seal_findings(node).keys() == {IN_DIRECTORY}
    node.stop()
    key = shutil.move(node.data / "seal.key", tmp_path)
    found = seal_findings(node.start(options=["--seal-key-file", key]))
    assert found.keys() == {ON_DISK} and found[ON_DISK]["severity"] == "advice"
    assert key in found[ON_DISK]["text"] and "seal add tpm" in found[ON_DISK]["advice"]
    assert "Nothing is wrong" in stdout_of(conclave("status", "--data-dir", node.data))

    stdout_of(operator(node, "seal", "add", "file", other_disk / "key", "--name", "other"))
    stdout_of(operator(node, "seal", "remove", "file"))
    wait_for(lambda: not seal_findings(node), 30, "the advice to end", every=0.5)


@pytest.mark.skipif(not can_change_hosts(), reason="needs a mount namespace")
@pytest.mark.parametrize("source", ["data disk", "other disk", "another file"])
def test_credential_counts_as_the_file_that_systemd_has_copied(make_node, tmp_path, other_disk, source) -> None:
    node = make_node()
    credential = Path(shutil.move(node.data / "seal.key", other_disk))
    etc = (other_disk if source == "other disk" else tmp_path) / "etc-conclave"
    etc.mkdir()
    packaged = Path(shutil.copy(credential, etc))
    if source == "another file":
        packaged.write_bytes(os.urandom(32))
    # The overlay provides the mount point, and leaves the machine's /etc alone.
    (other_disk / "overlay/conclave").mkdir(parents=True)
    mounts = f"mount -t overlay -o lowerdir={other_disk}/overlay:/etc overlay /etc && mount --bind {etc} /etc/conclave"
    node.start(
        environment={"CREDENTIALS_DIRECTORY": str(other_disk)},
        through=["unshare", "--mount", "sh", "-c", f'{mounts} && exec "$0" "$@"'],
    )
    found = seal_findings(node)
    assert found.keys() == ({ON_DISK} if source == "data disk" else set())
    assert all("'/etc/conclave/seal.key'" in finding["text"] for finding in found.values())
