"""Rolling upgrades from the last release under load. Nodes can be rolled back for as long as the upgrade is held."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest

from harness.network import free_ports
from harness.program import read_status
from support import findings
from support.admin import admin_output
from support.cluster import Cluster
from support.functions import register
from support.keys import SHORT
from support.load import Load
from support.marks import IS_LONG, LONG
from support.node import START_SECONDS, Node, executable, new_name, new_token, new_value
from support.operator import conclave
from support.regions import AWAY
from support.release import LEVEL, RELEASED_LEVEL, VERSION, previous_executable, state_hashes_match
from support.runner import running_runner, write_credentials
from support.running import running_cluster
from support.samples.two_regions import pair_regions, wait_until_delivered
from support.standby import wait_for_value
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")


class Standby(Cluster):
    """A cluster in another region, with the root key of its primary."""

    def __init__(self, primary: Cluster) -> None:
        super().__init__(primary.directory / "standby", primary.binary, findings.WATCHED)
        self._secret_access_key = primary.nodes[0].secret_access_key

    def _place(self) -> Node:
        node = super()._place()
        node.region, node.secret_access_key = AWAY, self._secret_access_key
        return node


@pytest.fixture
def primary(tmp_path: Path) -> Iterator[Cluster]:
    """Three nodes of the last release."""
    with running_cluster(tmp_path, binary=previous_executable(), options=findings.WATCHED) as made:
        yield made


@pytest.fixture
def standby(primary: Cluster) -> Iterator[Cluster]:
    """Three more, which get all secrets of the primary."""
    made = Standby(primary)
    try:
        pair_regions(primary.nodes[0], made.start().nodes[0])
        admin_output(primary.nodes[0], "region", "standby", "add", AWAY)
        yield made
    finally:
        made.end()


@contextmanager
def reading(standby: Cluster, name: str, value: str) -> Iterator[None]:
    """Reads the secret throughout the block, with boto3's retries. No call may fail."""
    client, is_over = standby.client(), threading.Event()

    def read() -> None:
        while not is_over.wait(0.1):
            assert client.get_secret_value(SecretId=name)["SecretString"] == value

    with ThreadPoolExecutor() as pool:
        reads = pool.submit(read)
        try:
            yield
        finally:
            is_over.set()
        reads.result()


class Installation:
    """Both regions and a runner. Clients write to the primary, and a secret rotates during each restart of a node."""

    def __init__(self, primary: Cluster, standby: Cluster, stack: ExitStack) -> None:
        self.primary, self.standby = primary, standby
        self._client, self._standby_client = primary.client(), standby.client()
        self._function = register(primary.nodes[0])
        self._runner_key = primary.directory / "runner-key"
        write_credentials(primary.nodes[0], self._runner_key)
        self._runner = stack.enter_context(ExitStack())
        self.change_runner(previous_executable())
        value = new_value()
        self._client.create_secret(Name="constant", SecretString=value)
        wait_for_value(standby.nodes[0], "constant", value)
        stack.enter_context(reading(standby, "constant", value))
        self.load = Load(primary)
        stack.callback(self.load.end)
        self.load.goes_on()

    def change_runner(self, binary: str) -> None:
        self._runner.close()
        folder = self.primary.directory / new_name("runner-")
        self._runner.enter_context(
            running_runner(self.primary, folder, credentials=self._runner_key, uses_test_python=False, binary=binary)
        )

    @contextmanager
    def rotating(self) -> Iterator[None]:
        """Starts a rotation. After the block, waits until the standby serves its value."""
        name, version = new_name("rotated/"), new_token()
        self._client.create_secret(Name=name, SecretString=new_value())
        self._client.rotate_secret(SecretId=name, RotationLambdaARN=self._function, ClientRequestToken=version)
        yield
        wait_for(lambda: current_version(self._client, name)[0] == version, 90, "the rotation", every=0.2)
        rotated = current_version(self._client, name)
        wait_for(lambda: current_version(self._standby_client, name) == rotated, 90, "the standby's copy", every=0.2)

    def change_nodes(self, cluster: Cluster, binary: str) -> None:
        for node in cluster.nodes:
            with self.rotating():
                change_release(cluster, node, binary, self.load)


def current_version(client: Any, name: str) -> tuple[str, str]:
    found = client.get_secret_value(SecretId=name)
    return found["VersionId"], found["SecretString"]


def change_release(cluster: Cluster, node: Node, binary: str, load: Load) -> None:
    """Restarts a node of a cluster whose upgrade is held."""
    assert node.stop() == 0, node.log_tail()
    node.binary = binary
    node.start(same_port=True, options=SHORT if binary == executable() and not IS_LONG else ())
    cluster.wait_until_healthy()
    load.goes_on()
    assert read_status(node.data)["level"] == RELEASED_LEVEL


def activate(cluster: Cluster) -> None:
    first = cluster.nodes[0]
    assert "nothing to do" in findings.run_advice(findings.wait_for_finding(first, "upgrade-held"))
    findings.wait_for_no_finding(first, "upgrade-held")


def wait_for_state_hashes(cluster: Cluster) -> None:
    """After a start, a node has no state hash until it applies an entry whose index is a multiple of 64."""
    wait_for(
        lambda: all("state_hash" in row for row in read_status(cluster.nodes[-1].data)["nodes"]),
        START_SECONDS,
        "each node to hash its state",
        every=0.2,
    )


def upgrade(node: Node, *options: str) -> str:
    return admin_output(node, "cluster", "upgrade", *options)


def assert_upgraded(cluster: Cluster) -> None:
    last = cluster.nodes[-1]
    wait_for(lambda: state_hashes_match(read_status(last.data)), START_SECONDS, "one state", every=0.2)
    seen = read_status(last.data)
    assert (seen["level"], [row["version"] for row in seen["nodes"]]) == (LEVEL, [VERSION] * 3)
    admin_output(last, "cluster", "verify")
    assert not any("state-d" in line["code"] for node in cluster.nodes for line in findings.finding_log_lines(node))
    assert not any((node.data / "state-damage").exists() for node in cluster.nodes)


@pytest.mark.timeout(600)
def test_rolling_upgrade_under_load_can_be_rolled_back_while_held(primary: Cluster) -> None:
    old, new = previous_executable(), executable()
    first, *others = primary.nodes
    release = read_status(first.data)["nodes"][0]["version"]
    assert "held" in upgrade(others[-1], "--hold")
    load = Load(primary)
    load.goes_on()
    change_release(primary, first, new, load)
    output = upgrade(first)
    assert f"is at release {release}" in output and "Node 1 has" not in output
    assert f"Node 2 has release {release}" in output
    early = conclave("cluster", "upgrade", "--activate", "--data-dir", first.data)
    assert early.returncode == 1 and f"Node 2 has release {release}" in early.stdout
    assert "held" in upgrade(first, "--hold")
    for node in others:
        change_release(primary, node, new, load)
    # Every node now runs the new release, so only the hold has kept the leader from activating the upgrade.
    wait_for(lambda: read_status(first.data)["upgrade_held"], START_SECONDS, "the first node to hear of the hold")
    assert "--activate" in upgrade(first)
    for binary in (old, new):
        for node in primary.nodes:
            change_release(primary, node, binary, load)
    activate(primary)
    load.goes_on()
    wait_for_state_hashes(primary)
    load.end()
    assert_upgraded(primary)


@LONG
@pytest.mark.about("replicas", "rotation")
@pytest.mark.timeout(900)
def test_upgrade_and_rollback_with_a_standby_and_a_runner_fail_no_call(primary: Cluster, standby: Cluster) -> None:
    old, new = previous_executable(), executable()
    with ExitStack() as stack:
        installation = Installation(primary, standby, stack)
        for cluster in (primary, standby):
            assert "held" in upgrade(cluster.nodes[-1], "--hold")
        # This order lets each release be the primary, the standby and the runner of the other.
        for binary in (new, old):
            installation.change_nodes(primary, binary)
            installation.change_runner(binary)
            installation.change_nodes(standby, binary)
        for cluster in (primary, standby):
            installation.change_nodes(cluster, new)
            with installation.rotating():
                activate(cluster)
        with installation.rotating():
            installation.change_runner(new)
        for cluster in (primary, standby):
            wait_for_state_hashes(cluster)
    wait_until_delivered(primary.nodes[0])
    client = standby.client()
    for name, value in installation.load.written.items():
        assert current_version(client, name)[1] == value
    for cluster in (primary, standby):
        assert_upgraded(cluster)


@LONG
def test_upgrade_activates_automatically_and_old_releases_cannot_join(primary: Cluster) -> None:
    first, second, _ = primary.nodes
    for node in primary.nodes:
        assert node.stop() == 0
        node.binary = executable()
        node.start(same_port=True)
        if node is first:
            assert f"{VERSION} on node 1" in findings.wait_for_finding(node, "upgrade-unfinished")["text"]
            assert findings.findings_with_code(second, "upgrade-unfinished")
    findings.wait_for_no_finding(first, "upgrade-unfinished")
    wait_for(lambda: read_status(first.data)["level"] == LEVEL, START_SECONDS, "the level to rise")
    late = Node(primary.directory / "late", binary=previous_executable(), port=free_ports(1)[0])
    token = primary.run_on_any_node(primary.program.token)
    late.start(wait=False, options=["--join", first.peer_address], environment={"CONCLAVE_JOIN_TOKEN": token})
    try:
        assert late.process is not None and late.process.wait(START_SECONDS) == 1
        assert "run the same version of conclave on all nodes" in late.log_tail(1)
    finally:
        late.end()
    primary.wait_until_healthy()
