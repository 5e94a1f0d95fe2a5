"""`conclave operator snapshot schedule` and `drill`: scheduled snapshots, and test restores that verify them."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Callable

import pytest

from support.cluster import Cluster
from support.disk import mounted, small_file_system
from support.findings import WATCHED, findings_with_code, run_advice, wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.node import Node, new_value
from support.operator import conclave, refusal
from support.snapshots import drill, schedule
from support.waiting import wait_for
from test_ops import scrape

pytestmark = pytest.mark.about("backups")


def snapshots(directory: Path) -> list[Path]:
    """Returns the snapshot files, oldest first."""
    return sorted(directory.glob("conclave-*Z.snapshot"))


@LONG
@pytest.mark.timeout(300)
def test_leader_saves_snapshots_and_any_node_can_verify_them(tmp_path: Path) -> None:
    shared = tmp_path / "shared"
    shared.mkdir()
    foreign = {"notes.txt", "conclave-ffffffff-20200101T000000Z.snapshot", "conclave-20200101.snapshot.partial"}
    for name in foreign:
        (shared / name).write_text("somebody else's")
    cluster = Cluster(tmp_path, options=["--snapshot-directory", str(shared), "--ops-listen", "127.0.0.1:0"])
    try:
        leader, others = cluster.start(3).leader_and_others()
        for number in range(5):
            leader.client().create_secret(Name=f"s/{number}", SecretString=new_value())
        leader.client().put_secret_value(SecretId="s/0", SecretString=new_value())
        assert schedule(others[0], "--every", "1s", "--keep", "3")["interval_seconds"] == 1

        def own() -> list[Path]:
            return [path for path in snapshots(shared) if path.name not in foreign]

        first = wait_for(own, 30, "a first snapshot")[0]
        wait_for(lambda: not first.exists() and len(own()) == 3, 60, "old snapshots to go")

        leader.kill()
        newest = own()[-1]
        wait_for(lambda: own()[-1] > newest, 60, "the next leader's snapshots")
        # Without a quorum there is no leader, so the backup becomes overdue without any attempt failing.
        others[1].kill()
        wait_for_finding(others[0], "backup-overdue")
        others[1].start(same_port=True)
        wait_for_no_finding(others[0], "backup-overdue")
        # With this long interval, the newest snapshot is no longer replaced.
        assert schedule(others[0], "--every", "1d")["kept_count"] == 3

        # Retry, since a snapshot that was already in progress may still replace the newest one.
        drill_report = json.loads(wait_for(lambda: drill(others[1]).stdout, 30, "a restore"))
        assert (drill_report["secrets"], drill_report["values"]) == (5, 6)
        status = schedule(others[0])
        assert (
            status["proved_at"] >= status["saved_at"]
            and not {"save_failure", "proof_failure", "node_problem"} & status.keys()
        )
        samples = wait_for(lambda: scrape(others[0]), 10, "metrics")
        assert samples["conclave_snapshot_interval_seconds", ""] == 86_400
        assert (
            samples["conclave_snapshot_age_seconds", ""] < 60
            and samples["conclave_snapshot_proof_age_seconds", ""] < 60
        )

        file = Path(drill_report["file"])
        for node in [leader, *others]:
            done = conclave("operator", "snapshot", "inspect", file, "--seal-key-file", node.data / "seal.key")
            assert done.returncode == 0, done.stderr
        seal_key = shutil.copy(leader.data / "seal.key", tmp_path)
        done = conclave(
            "operator", "snapshot", "restore", file, "--data-dir", tmp_path / "restored", "--seal-key-file", seal_key
        )
        assert done.returncode == 0, done.stderr

        # Corrupt all of them: a snapshot that was in progress when the schedule changed may now be the newest.
        originals = {file: file.read_bytes() for file in own()}
        for file, content in originals.items():
            file.write_bytes(content[:-100] + bytes([content[-100] ^ 1]) + content[-99:])
        assert "altered" in refusal(drill(others[0]))
        finding = wait_for_finding(others[0], "backup-unproved")
        assert "altered" in finding["text"]
        # The failed drill makes the leader save a new snapshot.
        wait_for(lambda: drill(others[0]).returncode == 0, 60, "a drill of a new snapshot")
        run_advice(finding)
        wait_for_no_finding(others[0], "backup-unproved")
        assert {path.name for path in shared.iterdir()} == foreign | {"changes"} | {path.name for path in own()}, (
            "a file went or was left that should not"
        )
    finally:
        cluster.end()


# ---------------------------------------------------------------- unusable directories


def start_with_directory(node: Node, directory: Path) -> Node:
    """Starts the node with `directory` as its `snapshot-directory`."""
    return node.start(options=["--snapshot-directory", str(directory)])


def wait_for_save_failure(node: Node) -> str:
    """Returns the reason why saving a snapshot failed, and checks that the log gives the same reason."""
    reason = wait_for(lambda: schedule(node).get("save_failure"), 30, "a snapshot to fail")
    assert reason.startswith("node 1: ") and reason.removeprefix("node 1: ") in node.log.read_text().replace('\\"', '"')
    return str(reason)


@LONG
def test_unusable_directory_is_reported_with_the_reason(make_node: Callable[..., Node], tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    for node, reason in [
        (make_node().start(), "no snapshot-directory"),
        (start_with_directory(make_node(), tmp_path / "missing"), "No such file"),
        (start_with_directory(make_node(), tmp_path / "file"), "Not a directory"),
    ]:
        assert reason in schedule(node, "--every", "6h")["node_problem"]
        assert reason in wait_for_save_failure(node)
        assert "snapshot" in refusal(drill(node))


@LONG
def test_node_saves_immediately_once_it_has_a_directory(make_node: Callable[..., Node], tmp_path: Path) -> None:
    node = make_node().start()
    schedule(node, "--every", "6h")
    wait_for_save_failure(node)
    assert "save_failed_at" in schedule(node)
    text = conclave("operator", "snapshot", "schedule", "--data-dir", node.data).stdout
    assert text.startswith("Snapshots are failing.") and " UTC: node 1: this node has no snapshot-directory" in text
    [finding] = wait_for(lambda: findings_with_code(node, "backup-failing"), 30, "the finding", every=0.25)
    assert finding["advice"].startswith("Set snapshot-directory")
    node.stop()
    start_with_directory(node, tmp_path)
    wait_for(lambda: "saved_at" in schedule(node), 30, "a snapshot")


def test_schedule_that_never_succeeded_raises_a_critical_finding(
    make_node: Callable[..., Node], tmp_path: Path
) -> None:
    node = start_with_directory(make_node(options=WATCHED), tmp_path / "later")
    schedule(node, "--every", "6h")
    finding = wait_for_finding(node, "backup-failing")
    assert finding["severity"] == "critical" and "No such file" in finding["text"]
    (tmp_path / "later").mkdir()
    run_advice(finding)
    wait_for_no_finding(node, "backup-failing")
    wait_for(lambda: snapshots(tmp_path / "later"), 30, "a snapshot")


@LONG
def test_read_only_directory_fails_the_snapshot(make_node: Callable[..., Node], tmp_path: Path) -> None:
    with mounted(tmp_path / "disk", "-t", "tmpfs", "-o", "ro", "tmpfs") as disk:
        node = start_with_directory(make_node(), disk)
        schedule(node, "--every", "6h")
        assert "Read-only file system" in wait_for_save_failure(node)
        node.stop()


def test_full_directory_keeps_the_last_complete_snapshot(make_node: Callable[..., Node], tmp_path: Path) -> None:
    with small_file_system(tmp_path / "disk", 1) as disk:
        node = start_with_directory(make_node(), disk)
        schedule(node, "--every", "1s", "--keep", "1")
        wait_for(lambda: snapshots(disk), 30, "a snapshot")
        for number in range(20):
            node.client().create_secret(Name=f"large/{number}", SecretBinary=bytes(65_000))
        assert "No space left" in wait_for_save_failure(node)
        # Each retry has a partial file for a moment.
        wait_for(lambda: len(set(disk.iterdir()) - {disk / "changes"}) == 1, 30, "the partial file to be deleted")
        node.stop()
        last = snapshots(disk)[-1]
        done = conclave("operator", "snapshot", "inspect", last, "--seal-key-file", node.data / "seal.key")
        assert done.returncode == 0, done.stderr


@LONG
def test_mismatched_snapshot_directory_is_detected(make_node: Callable[..., Node], tmp_path: Path) -> None:
    for name in ("one", "another"):
        (tmp_path / name).mkdir()
    node = start_with_directory(make_node(), tmp_path / "one")
    # With shipping, the leader would at once save a snapshot in the other directory.
    schedule(node, "--every", "6h", "--no-continuous")
    wait_for(lambda: "saved_at" in schedule(node), 30, "a snapshot")
    assert "node_problem" not in schedule(node)
    node.stop()
    start_with_directory(node, tmp_path / "another")
    assert "the same on every node" in schedule(node)["node_problem"]
    assert "the same on every node" in refusal(drill(node))
