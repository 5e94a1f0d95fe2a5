"""Rolling upgrades of a cluster under client load. Nodes can be rolled back for as long as the upgrade is held."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.network import free_ports
from harness.program import read_status
from support import findings
from support.cluster import Cluster
from support.keys import SHORT
from support.load import Load
from support.marks import IS_LONG, LONG
from support.node import START_SECONDS, Node, executable
from support.operator import conclave
from support.release import LEVEL, RELEASED_LEVEL, VERSION, previous_executable, state_hashes_match, status
from support.running import running_cluster
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

# The quick case is the last release of a lower level, because only an upgrade that raises the level can be held.
RELEASES = [
    pytest.param((), id="first release", marks=LONG),
    pytest.param(("--0.9",), id="0.9.0", marks=LONG),
    pytest.param(("--0.10",), id="0.10.0", marks=LONG),
]
if LEVEL > RELEASED_LEVEL:
    RELEASES += [pytest.param(("--last",), id="last release"), pytest.param(("--0.11",), id="0.11.0", marks=LONG)]
else:
    RELEASES += [pytest.param(("--0.11",), id="last release"), pytest.param(("--last",), id="same level", marks=LONG)]


@pytest.fixture(scope="module", params=RELEASES)
def old_executable(request: pytest.FixtureRequest) -> str:
    return previous_executable(*request.param)


@pytest.fixture
def cluster(tmp_path: Path, old_executable: str) -> Iterator[Cluster]:
    """A cluster whose nodes all run the older release."""
    with running_cluster(tmp_path, binary=old_executable, options=findings.WATCHED) as made:
        yield made


def change_release(cluster: Cluster, node: Node, binary: str, load: Load) -> None:
    assert node.stop() == 0, node.log_tail()
    node.binary = binary
    node.start(same_port=True, options=SHORT if binary == executable() and not IS_LONG else ())
    cluster.wait_until_healthy()
    load.goes_on()


def upgrade(node: Node, *options: str) -> str:
    done = conclave("cluster", "upgrade", *options, "--data-dir", node.data)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.timeout(600)
def test_rolling_upgrade_under_load_can_be_rolled_back_while_held(cluster: Cluster, old_executable: str) -> None:
    new = executable()
    first, *_, last = cluster.nodes
    before = status(new, first)
    level = before.get("level", 0)
    release = before["nodes"][0]["version"]
    # A first-release node cannot process the hold request, but reads the hold file once it restarts with the new
    # release.
    assert "held" in upgrade(last, "--hold")
    load = Load(cluster)
    load.goes_on()
    change_release(cluster, first, new, load)
    output = upgrade(first)
    assert f"is at release {release}" in output and "Node 1 has" not in output
    early = conclave("cluster", "upgrade", "--activate", "--data-dir", first.data)
    if level < LEVEL:
        assert f"Node 2 has release {release}" in output
        assert early.returncode == 1 and f"Node 2 has release {release}" in early.stdout
    else:
        assert early.returncode == 0 and "The upgrade is finished" in early.stdout
    assert "held" in upgrade(first, "--hold")
    for node in cluster.nodes[1:]:
        change_release(cluster, node, new, load)
    # Every node now runs the new release, so only the hold has kept the leader from activating the upgrade.
    wait_for(
        lambda: read_status(first.data)["upgrade_held"],
        START_SECONDS,
        "the first node to hear that the upgrade is held",
    )
    assert "--activate" in upgrade(first)
    load.goes_on()
    for node in cluster.nodes:
        change_release(cluster, node, old_executable, load)
    for node in cluster.nodes:
        change_release(cluster, node, new, load)
        seen = status(new, node)
        assert seen["level"] == level and {row["version"] for row in seen["nodes"]} <= {release, VERSION}
    if level < LEVEL:
        assert "nothing to do" in findings.run_advice(findings.wait_for_finding(first, "upgrade-held"))
        findings.wait_for_no_finding(first, "upgrade-held")
    else:
        assert "nothing to do" in upgrade(first, "--activate")
    load.goes_on()
    # After a start, a node has no state hash until it applies an entry whose index is a multiple of 64.
    wait_for(
        lambda: all("state_hash" in row for row in read_status(last.data)["nodes"]),
        START_SECONDS,
        "each node to hash its state",
        every=0.2,
    )
    load.end()
    wait_for(lambda: state_hashes_match(read_status(last.data)), START_SECONDS, "one state", every=0.2)
    seen = status(new, last)
    assert (seen["level"], [row["version"] for row in seen["nodes"]]) == (LEVEL, [VERSION] * 3)
    # Verification must report no damage, although the old release has written to checksummed files.
    assert conclave("cluster", "verify", "--data-dir", last.data).returncode == 0
    assert not any("state-d" in line["code"] for node in cluster.nodes for line in findings.finding_log_lines(node))
    assert not any((node.data / "state-damage").exists() for node in cluster.nodes)


@LONG
@pytest.mark.parametrize("old_executable", [case for case in RELEASES if case.id != "same level"], indirect=True)
def test_upgrade_activates_automatically_and_old_releases_cannot_join(cluster: Cluster, old_executable: str) -> None:
    for node in cluster.nodes:
        assert node.stop() == 0
        node.binary = executable()
        node.start(same_port=True)
        if node is cluster.nodes[0]:
            assert f"{VERSION} on node 1" in findings.wait_for_finding(node, "upgrade-unfinished")["text"]
            assert findings.findings_with_code(cluster.nodes[1], "upgrade-unfinished")
    findings.wait_for_no_finding(cluster.nodes[0], "upgrade-unfinished")
    wait_for(lambda: read_status(cluster.nodes[0].data)["level"] == LEVEL, START_SECONDS, "the level to rise")
    late = Node(cluster.directory / "late", binary=old_executable, port=free_ports(1)[0])
    token = cluster.run_on_any_node(cluster.program.token)
    late.start(
        wait=False, options=["--join", cluster.nodes[0].peer_address], environment={"CONCLAVE_JOIN_TOKEN": token}
    )
    try:
        assert late.process is not None and late.process.wait(START_SECONDS) == 1
        assert "run the same version of conclave on all nodes" in late.log_tail(1)
    finally:
        late.end()
    cluster.wait_until_healthy()
