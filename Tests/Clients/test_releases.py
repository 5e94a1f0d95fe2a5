"""What a release has left behind opens in this one: a data directory, its log, a snapshot."""
from __future__ import annotations

import shutil
from pathlib import Path
from typing import Any

import pytest

from harness.network import free_ports
from harness.program import read_status
from support import identities
from support.contents import everything, plain
from support.marks import LONG
from support.node import START_SECONDS, Node
from support.operator import conclave
from support.release import ENTRIES, LEFT, LEVEL, VERSION, all_parameters, previous, status, unpack
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")


@pytest.fixture(params=sorted(LEFT.glob("*.tar.xz")), ids=lambda file: file.name)
def left(request: pytest.FixtureRequest, tmp_path: Path) -> Any:
    """A node that has not run since its release, and what it told then."""
    told = unpack(request.param, tmp_path)
    node = Node(tmp_path)
    node.secret_access_key = (tmp_path / "access-key").read_text()
    # Release 0.1.0 has level 0.
    yield node, told | {"level": int(request.param.name.split(".")[1]) - 1}
    node.end()


def lasting(contents: dict) -> dict:
    """Without secrets whose deletion may have come due since."""
    return {name: secret for name, secret in plain(contents).items() if "DeletedDate" not in secret["description"]}


def check_identities(node: Node, told: dict) -> None:
    """All are there, and can call."""
    if "user" in told:
        assert plain(identities.everybody(node)) == told["identities"]
        assert identities.as_somebody(node, told["user"]).get_secret_value(SecretId="shared")["SecretString"] == "a"
    if "function" in told:
        assert node.client(service="lambda").get_function(FunctionName=told["function"])["Configuration"]["Handler"] == "conclave.generated"


def is_moved(node: Node) -> bool:
    seen = read_status(node.data)
    return seen["level"] == LEVEL and not seen["migrating"]


def test_a_data_directory_opens_whole(left: Any) -> None:
    node, told = left
    client = node.start().client()
    contents = lasting(everything(client))
    assert contents and contents == lasting(told["contents"])
    check_identities(node, told)
    assert "parameters" not in told or all_parameters(node) == told["parameters"]
    # Then every secret comes to the newest layout.
    wait_for(lambda: is_moved(node), START_SECONDS, "the secrets to be moved")
    assert lasting(everything(client)) == contents


def test_a_snapshot_is_restored_whole(left: Any) -> None:
    node, told = left
    shutil.move(node.data / "seal.key", node.directory / "seal.key")
    shutil.rmtree(node.data)
    done = conclave(
        "operator", "snapshot", "restore", node.directory / "snapshot", "--data-dir", node.data, "--seal-key-file", node.directory / "seal.key")
    assert done.returncode == 0, done.stderr
    # It can be held from the start.
    assert conclave("cluster", "upgrade", "--hold", "--data-dir", node.data).returncode == 0
    client = node.start(options=["--seal-key-file", str(node.directory / "seal.key")]).client()
    assert lasting(everything(client)) == lasting(told["contents"])
    check_identities(node, told)
    assert "parameters" not in told or all_parameters(node) == told["parameters"]
    assert status(node.binary, node)["level"] == told["level"]
    assert conclave("cluster", "upgrade", "--activate", "--data-dir", node.data).returncode == 0
    assert status(node.binary, node)["level"] == LEVEL
    assert lasting(everything(client)) == lasting(told["contents"])


@LONG
@pytest.mark.parametrize("left", [LEFT / "0.4.0.tar.xz"], indirect=True)
def test_an_upgrade_says_which_node_it_waits_for(left: Any) -> None:
    node, _ = left
    node.peer_address = f"127.0.0.1:{free_ports(1)[0]}"
    assert conclave("cluster", "upgrade", "--hold", "--data-dir", node.data).returncode == 0
    token = conclave("cluster", "token", "create", "--data-dir", node.start().data).stdout.strip()
    second = Node(node.directory / "second")
    second.secret_access_key = node.secret_access_key
    try:
        second.start(options=["--join", node.peer_address], environment={"CONCLAVE_JOIN_TOKEN": token})
        wait_for(lambda: [row["voter"] for row in read_status(node.data)["nodes"]] == [True, True], START_SECONDS, "node 2 to vote", every=0.2)
        assert second.stop() == 0
        done = conclave("cluster", "upgrade", "--activate", "--data-dir", node.data)
        assert done.returncode == 1 and "Node 2 does not answer" in done.stdout, done
        second.start()
        wait_for(lambda: is_moved(node), START_SECONDS, "the upgrade to finish")
    finally:
        second.end()


def test_the_log_leads_to_the_same_state(left: Any) -> None:
    """Byte for byte, or nodes of two releases would take each other's state for damaged. A rule of `apply`, or the encoding of a row, was changed for
    entries that follow the rules of an older level: see FeatureLevel.swift."""
    node, told = left
    shutil.rmtree(node.data / "state")
    (node.data / "state").mkdir(mode=0o700)
    # Or there would be more entries than those of the release.
    assert conclave("cluster", "upgrade", "--hold", "--data-dir", node.data).returncode == 0
    node.start()

    def hashed() -> dict | None:
        row: dict = read_status(node.data)["nodes"][0]
        return row if row.get("state_hash_index") == ENTRIES else None

    assert wait_for(hashed, START_SECONDS, "the log to be applied")["state_hash"] == told["state_hash"]


# The data of the release that ./Cluster/previous names.
@LONG
@pytest.mark.parametrize("left", [LEFT / "0.1.0.tar.xz"], indirect=True)
def test_one_node_alone_goes_on_by_itself_and_can_not_go_back(left: Any) -> None:
    """Unless the upgrade is held."""
    old = previous()
    node, _ = left
    assert conclave("cluster", "upgrade", "--hold", "--data-dir", node.data).returncode == 0
    for binary in (node.binary, old, node.binary):
        node.binary = binary
        node.start()
        assert status(node.binary, node).get("level", 0) == 0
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
