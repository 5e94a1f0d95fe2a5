"""Which state a restore or an undo selects when clocks are wrong, or a copy shares the backup's place."""

from __future__ import annotations

import json
import time
from email.utils import parsedate_to_datetime
from pathlib import Path

import pytest

from harness.clock import LIBRARY
from harness.syncs import failing_syncs
from harness.system import write_whole
from support import seals
from support.clock import DAY, start_with_fake_clock
from support.cluster import Cluster
from support.continuous import Backup, contents
from support.copies import command_output, replace_seal
from support.findings import wait_for_finding
from support.keys import SHORT
from support.marks import LONG
from support.node import Node, new_token
from support.operator import conclave, refusal
from support.snapshots import schedule, wait_until_shipped
from support.undo import moment, undo_arguments
from support.waiting import wait_for
from test_continuous_backup import snapshot_names, wait_for_new_snapshot, write_and_ship

pytestmark = [pytest.mark.about("backups"), LONG, pytest.mark.timeout(300)]
needs_fake_clock = pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")


def set_clock(node: Node, seconds: int) -> None:
    write_whole(node.directory / "clock", f"{seconds:+d}\n")

    def offset() -> float:
        return parsedate_to_datetime(node.call("GetRandomPassword", {}).headers["date"]).timestamp() - time.time()

    wait_for(lambda: abs(offset() - seconds) < 10, 30, "the node's clock to jump", every=0.1)


def put(node: Node, value: str) -> str:
    """Writes the secret `db`, and returns a moment after that."""
    node.client().put_secret_value(SecretId="db", SecretString=value)
    return moment()


@needs_fake_clock
def test_a_followers_clock_shifts_no_moment(tmp_path: Path, request: pytest.FixtureRequest) -> None:
    place = tmp_path / "place"
    place.mkdir()
    cluster = Cluster(tmp_path, options=["--snapshot-directory", str(place)]).start(3)
    request.addfinalizer(cluster.end)
    leader, (follower, _) = cluster.leader_and_others()
    backup = Backup(leader, str(place), tmp_path)
    request.addfinalizer(backup.end)
    follower.kill()
    start_with_fake_clock(follower)
    leader.client().create_secret(Name="db", SecretString="first")
    schedule(leader, "--every", "1d")
    wait_until_shipped(leader)

    set_clock(follower, 120)
    moments = {"first": moment(), "skewed": put(follower, "skewed")}
    set_clock(follower, 0)
    moments["good"] = put(leader, "good")
    put(leader, "bad")
    wait_until_shipped(leader)

    for value, then in moments.items():
        assert backup.restored_contents(then) == {"db": value}
    assert "clocks differed by 1" in backup.try_restore("--at", moments["skewed"]).stderr
    command_output(leader, "operator", "snapshot", "restore-secret", "db", "--as", "then", "--at", moments["good"])
    assert contents(leader)["then"] == "good"
    seals.stdout_of(conclave(*undo_arguments(leader, moments["good"], "--yes")))
    assert contents(leader)["db"] == "good"


def test_a_moment_has_a_write_that_was_acknowledged_before_the_leaders_disk_had_it(
    tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    place = tmp_path / "place"
    place.mkdir()
    cluster = Cluster(tmp_path, options=["--snapshot-directory", str(place)]).start(3)
    request.addfinalizer(cluster.end)
    for node in cluster.nodes:
        node.kill()
        node.start(same_port=True, environment=failing_syncs(".wal", node.directory / "slow-disk", seconds=20))
    leader, (follower, _) = cluster.leader_and_others()
    backup = Backup(leader, str(place), tmp_path)
    request.addfinalizer(backup.end)
    follower.client().create_secret(Name="db", SecretString="old")
    schedule(leader, "--every", "1d")
    wait_until_shipped(leader)

    (leader.directory / "slow-disk").touch()
    then = put(follower, "new")
    (leader.directory / "slow-disk").unlink()
    put(leader, "later")
    wait_until_shipped(leader)
    assert backup.restored_contents(then) == {"db": "new"}


@needs_fake_clock
def test_a_snapshot_from_the_future_hides_nothing_and_is_pruned(backup: Backup) -> None:
    node = backup.original
    node.stop()
    node.options = [*node.options, *SHORT]
    start_with_fake_clock(node)
    write_and_ship(backup, "db")
    moments = {"before": put(node, "before")}
    set_clock(node, 2 * DAY)
    wait_for(lambda: schedule(node)["saved_at"] > time.time() + DAY, 30, "a snapshot in the future")
    future = snapshot_names(backup)[0]
    # With libfaketime, a step back can stall the node's timers.
    node.stop()
    start_with_fake_clock(node)
    wait_for(lambda: schedule(node)["saved_at"] < time.time(), 30, "a snapshot in the present")
    segment = write_and_ship(backup, "other")
    moments["after"] = put(node, "after")
    put(node, "bad")
    wait_until_shipped(node)

    for value, then in {**moments, "bad": "latest"}.items():
        assert backup.restored_contents(then)["db"] == value
    assert future not in seals.stdout_of(backup.try_restore())
    for value, then in reversed(moments.items()):
        done = conclave(*undo_arguments(node, then, "--yes"))
        assert "clock jumped" in done.stderr and contents(node)["db"] == value
    assert future in wait_for_finding(node, "backup-dated-ahead")["text"]

    schedule(node, "--every", "1s", "--keep", 2)
    wait_for(lambda: future not in snapshot_names(backup) and not segment.exists(), 60, "old files to go")


@needs_fake_clock
def test_a_moment_after_the_leaders_clock_was_set_back_is_exact(backup: Backup) -> None:
    node = backup.original
    node.stop()
    start_with_fake_clock(node)
    set_clock(node, 120)
    write_and_ship(backup, "db")
    set_clock(node, 0)
    then = put(node, "good")
    put(node, "bad")
    wait_until_shipped(node)
    assert backup.restored_contents(then) == {"db": "good"}
    assert "clock jumped" in backup.try_restore("--at", then).stderr


def test_a_versions_own_date_selects_it_among_concurrent_writes(backup: Backup) -> None:
    node = backup.original
    names = [f"s/{number:02}" for number in range(16)]
    members = [{"Name": name, "SecretString": name, "ClientRequestToken": new_token()} for name in names]
    with node.connect() as connection:
        connection.send(b"".join(node.sign("CreateSecret", each).render() for each in members))
        assert all(connection.read_answer().status == 200 for _ in names)
    wait_until_shipped(node)
    created = max(node.client().get_secret_value(SecretId=name)["CreatedDate"] for name in names)
    done = backup.try_restore("--at", created.isoformat(), "--format", "json")
    assert json.loads(done.stdout)["secrets"] == len(names) and "clock" not in done.stderr


def test_a_copys_series_needs_a_choice_until_the_copy_is_the_successor(backup: Backup) -> None:
    write_and_ship(backup, "db")
    backup.original.kill()
    fork_index = json.loads(seals.stdout_of(backup.try_restore("--at", "latest", "--format", "json")))["index"]
    copy = backup.copies[-1].start(options=["--snapshot-directory", backup.place, *SHORT])
    assert "stays a restored copy" in seals.operator(copy, "snapshot", "schedule", "--every", "1d").stderr
    wait_until_shipped(copy)
    then = put(copy, "practice")
    put(copy, "later")
    wait_until_shipped(copy)
    copy.stop()

    names = snapshot_names(backup)
    choices = ([], ["--at", "latest"], ["--at", then])
    for options in choices:
        message = refusal(backup.try_restore(*options))
        assert names[0] in message and names[-1] in message
    assert backup.restored_contents("latest", source=f"{backup.place}/{names[-1]}") == {"db": "db"}
    listed = backup.listing()["ranges"][-1]
    assert (listed["role"], listed["fork_index"]) == ("copy", fork_index) and listed["id"] != listed["parent"]

    [label] = backup.files("timeline")
    label.unlink()
    for options in choices:
        done = backup.try_restore(*options)
        assert done.returncode == 1 and "is of a restored copy" in done.stderr

    copy.start(options=["--snapshot-directory", backup.place])
    command_output(copy, "rotation", "resume")
    wait_until_shipped(copy)
    assert backup.restored_contents("latest") == {"db": "later"}

    # This leaves the files of a successor that was lost during its first snapshot.
    copy.kill()
    for pattern in ("*.snapshot", "base-*"):
        for file in Path(backup.place).rglob(f"{listed['timeline']}-{pattern}"):
            file.unlink()
    done = backup.try_restore("--at", "latest")
    assert names[-1] in seals.stdout_of(done) and "cannot be restored" in done.stderr


def test_a_wrong_seal_is_told_only_the_seals_that_open_the_moment(backup: Backup, tmp_path: Path) -> None:
    node = backup.original
    before = snapshot_names(backup)
    replace_seal(node, tmp_path / "new.key")
    wait_for_new_snapshot(backup, before)
    before = snapshot_names(backup)
    command_output(node, "operator", "rotate-keys")
    wait_for_new_snapshot(backup, before)
    message = refusal(backup.try_restore("--at", "latest"))
    assert set(message.strip().split("one of its seals: ")[1].split(", ")) == seals.seals(node)
