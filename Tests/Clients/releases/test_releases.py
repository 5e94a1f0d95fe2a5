"""The current release can open the data directory and snapshot that each release wrote.

`SampleLogTests.swift` replays their logs.
"""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Any

import pytest

from harness.network import free_ports
from harness.program import read_status
from support import identities
from support.contents import all_secrets, as_json, without_deleted_secrets
from support.marks import LONG
from support.node import START_SECONDS, Node
from support.operator import conclave
from support.release import (
    FIXTURES,
    LEVEL,
    OLDEST_SERVED_LEVEL,
    RELEASED_LEVEL,
    VERSION,
    all_parameters,
    previous_executable,
    status,
    unpack,
)
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

LAST_RELEASE = pytest.mark.parametrize("release_data", [FIXTURES / f"0.{RELEASED_LEVEL + 1}.0.tar.xz"], indirect=True)


@pytest.fixture(params=sorted(FIXTURES.glob("*.tar.xz")), ids=lambda file: file.name)
def release_data(request: pytest.FixtureRequest, tmp_path: Path) -> Any:
    """Yields a stopped node with the data that a release wrote, and the contents that the release reported."""
    recorded = unpack(request.param, tmp_path)
    node = Node(tmp_path)
    node.secret_access_key = (tmp_path / "access-key").read_text()
    # Release 0.1.0 has level 0.
    yield node, recorded | {"level": int(request.param.name.split(".")[1]) - 1}
    node.end()


def check_identities(node: Node, told: dict) -> None:
    """Asserts that all recorded identities and the recorded function exist, and that the user's key still works."""
    if "user" in told:
        assert as_json(identities.dump_identities(node)) == told["identities"]
        assert (
            identities.client_with_credentials(node, told["user"]).get_secret_value(SecretId="shared")["SecretString"]
            == "a"
        )
    if "function" in told:
        assert (
            node.client(service="lambda").get_function(FunctionName=told["function"])["Configuration"]["Handler"]
            == "conclave.generated"
        )


def is_migrated(node: Node) -> bool:
    seen = read_status(node.data)
    return seen["level"] == LEVEL and not seen["migrating"]


def test_old_data_directory_opens_with_all_its_data(release_data: Any) -> None:
    node, recorded = release_data
    client = node.start().client()
    contents = without_deleted_secrets(all_secrets(client))
    assert contents and contents == without_deleted_secrets(recorded["contents"])
    check_identities(node, recorded)
    assert "parameters" not in recorded or all_parameters(node) == recorded["parameters"]
    # The node then migrates every secret to the newest layout.
    wait_for(lambda: is_migrated(node), START_SECONDS, "the secrets to be moved")
    assert without_deleted_secrets(all_secrets(client)) == contents


def test_old_snapshot_restores_with_all_its_data(release_data: Any) -> None:
    node, recorded = release_data
    shutil.move(node.data / "seal.key", node.directory / "seal.key")
    shutil.rmtree(node.data)
    done = conclave(
        "operator",
        "snapshot",
        "restore",
        node.directory / "snapshot",
        "--data-dir",
        node.data,
        "--seal-key-file",
        node.directory / "seal.key",
    )
    assert done.returncode == 0, done.stderr
    # The upgrade can be held before the restored node first starts.
    assert conclave("cluster", "upgrade", "--hold", "--data-dir", node.data).returncode == 0
    client = node.start(options=["--seal-key-file", str(node.directory / "seal.key")]).client()
    assert without_deleted_secrets(all_secrets(client)) == without_deleted_secrets(recorded["contents"])
    check_identities(node, recorded)
    assert "parameters" not in recorded or all_parameters(node) == recorded["parameters"]
    assert status(node.binary, node)["level"] == max(recorded["level"], OLDEST_SERVED_LEVEL)
    assert conclave("cluster", "upgrade", "--activate", "--data-dir", node.data).returncode == 0
    assert status(node.binary, node)["level"] == LEVEL
    assert without_deleted_secrets(all_secrets(client)) == without_deleted_secrets(recorded["contents"])


@LONG
@LAST_RELEASE
def test_upgrade_reports_which_node_it_waits_for(release_data: Any) -> None:
    node, _ = release_data
    node.peer_address = f"127.0.0.1:{free_ports(1)[0]}"
    assert conclave("cluster", "upgrade", "--hold", "--data-dir", node.data).returncode == 0
    token = conclave("cluster", "token", "create", "--data-dir", node.start().data).stdout.strip()
    second = Node(node.directory / "second")
    second.secret_access_key = node.secret_access_key
    try:
        second.start(options=["--join", node.peer_address], environment={"CONCLAVE_JOIN_TOKEN": token})
        wait_for(
            lambda: [row["voter"] for row in read_status(node.data)["nodes"]] == [True, True],
            START_SECONDS,
            "node 2 to vote",
            every=0.2,
        )
        assert second.stop() == 0
        done = conclave("cluster", "upgrade", "--activate", "--data-dir", node.data)
        assert done.returncode == 1 and "Node 2 does not answer" in done.stdout, done
        second.start()
        wait_for(lambda: is_migrated(node), START_SECONDS, "the upgrade to finish")
    finally:
        second.end()


@LONG
@LAST_RELEASE
def test_single_node_can_be_downgraded_only_while_the_upgrade_is_held(release_data: Any) -> None:
    """Unless the upgrade is held, a single node activates it by itself, and the old release then refuses to start."""
    old = previous_executable()
    node, _ = release_data
    assert conclave("cluster", "upgrade", "--hold", "--data-dir", node.data).returncode == 0
    for binary in (node.binary, old, node.binary):
        node.binary = binary
        node.start()
        assert status(node.binary, node)["level"] == RELEASED_LEVEL
        assert node.stop() == 0
    node.start()
    done = conclave("cluster", "upgrade", "--activate", "--data-dir", node.data)
    assert f"is at release {VERSION}" in done.stdout and "nothing to do" in done.stdout, done.stdout + done.stderr
    assert "The upgrade is finished." in done.stdout, done.stdout
    assert node.stop() == 0
    node.binary = old
    node.start(wait=False)
    assert node.process.wait(START_SECONDS) == 1
    assert "start the version that wrote it" in node.log_tail(1)
