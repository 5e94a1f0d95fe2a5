"""A schedule ships every change, and `snapshot restore --at` replays them."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from support import seals
from support.continuous import Backup, contents, start_shipping
from support.copies import command_output, replace_seal
from support.findings import WATCHED, findings_with_code, wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.operator import conclave, refusal
from support.snapshots import drill, schedule, wait_until_shipped
from support.undo import moment, undo_arguments
from support.waiting import wait_for
from test_ops import scrape

pytestmark = pytest.mark.about("backups")


def write_and_ship(backup: Backup, name: str) -> Path:
    """Creates a secret, and returns the first segment that is shipped afterwards."""
    before = set(backup.files("log"))
    backup.original.client().create_secret(Name=name, SecretString=name)
    wait_until_shipped(backup.original)
    # A snapshot may have made the lag zero.
    return min(wait_for(lambda: set(backup.files("log")) - before, 30, "a segment"))


def snapshot_names(backup: Backup) -> list[str]:
    return [snapshot["file"] for snapshot in backup.listing()["snapshots"]]


def wait_for_new_snapshot(backup: Backup, before: list[str]) -> None:
    wait_for(lambda: snapshot_names(backup)[0] not in before, 30, "a snapshot ahead of the schedule")
    wait_until_shipped(backup.original)


def test_restores_the_latest_state_and_an_earlier_moment(backup: Backup) -> None:
    node = backup.original
    client = node.client()
    client.create_secret(Name="db", SecretString="first password")
    earlier = moment()
    client.put_secret_value(SecretId="db", SecretString="second password")
    client.create_secret(Name="later", SecretString="x")
    wait_until_shipped(node)
    assert "The backup" in conclave("status", "--data-dir", node.data).stdout
    wait_for(lambda: ("conclave_backup_lag_seconds", "") in scrape(node), 30, "the lag's metric")
    node.kill()

    assert not any(b"password" in file.read_bytes() for file in backup.files("log"))
    assert backup.restored_contents("latest") == {"db": "second password", "later": "x"}
    assert backup.restored_contents(earlier) == {"db": "first password"}

    [span] = backup.listing()["ranges"]
    for outside in ("2020-01-01T00:00:00Z", "2999-01-01T01:00:00+01:00", "52w"):
        assert f"from {span['from']} to {span['to']}" in refusal(backup.try_restore("--at", outside))
    assert "no time zone" in refusal(backup.try_restore("--at", "2026-01-31 12:00:00"))

    whole = backup.try_restore("--format", "json")
    assert json.loads(whole.stdout)["secrets"] == 2 and "Warning" not in whole.stderr
    [snapshot] = backup.listing()["snapshots"]
    alone = backup.try_restore("--format", "json", source=f"{backup.place}/{snapshot['file']}")
    assert json.loads(alone.stdout)["secrets"] == 0
    assert f"later changes, up to {span['to']}" in alone.stderr


@LONG
def test_changes_that_cannot_be_listed_are_not_left_out(backup: Backup) -> None:
    changes = write_and_ship(backup, "late").parent
    backup.original.kill()
    changes.rename(changes.with_name("away"))
    changes.touch()
    advised = refusal(backup.try_restore()).partition("give its address, ")[2].split("'")[1]
    assert backup.try_restore(source=advised).returncode == 0


@LONG
def test_a_restore_warns_of_the_lost_schedule_and_the_copy_gets_its_own_series(backup: Backup) -> None:
    write_and_ship(backup, "before")
    backup.original.kill()
    assert "schedule --every 1d --keep 14" in seals.stdout_of(backup.try_restore("--at", "latest"))
    original_files = {file: file.read_bytes() for file in Path(backup.place).rglob("conclave-*")}

    copy = backup.copies[-1].start(options=[*WATCHED, "--snapshot-directory", backup.place])
    assert wait_for_finding(copy, "backup-unscheduled")["severity"] == "warning"
    schedule(copy, "--every", "1d", "--keep", 1)
    wait_for_no_finding(copy, "backup-unscheduled")
    copy.client().create_secret(Name="after", SecretString="after")
    wait_until_shipped(copy)
    copy.kill()

    assert all(file.read_bytes() == content for file, content in original_files.items())
    assert len({span["timeline"] for span in backup.listing()["ranges"]}) == 2
    source = f"{backup.place}/{snapshot_names(backup)[0]}"
    assert backup.restored_contents("latest", source=source) == {"before": "before", "after": "after"}


@LONG
def test_every_listed_time_can_be_restored(backup: Backup) -> None:
    write_and_ship(backup, "a")
    backup.original.kill()
    listing = backup.listing()
    [span] = listing["ranges"]
    saved_at = listing["snapshots"][-1]["saved_at"]
    assert span["from"] in seals.stdout_of(backup.try_restore("--at", saved_at))
    assert [backup.restored_contents(time) for time in (saved_at, span["from"], span["to"])] == [{}, {}, {"a": "a"}]
    assert "is outside the backup" in refusal(backup.try_restore("--at", "1h30m"))

    shutil.rmtree(Path(backup.place, "changes"))
    assert backup.restored_contents(saved_at) == {}


@LONG
def test_a_time_before_a_restore_is_served_or_names_the_command_that_works(backup: Backup) -> None:
    write_and_ship(backup, "db")
    before_damage = moment()
    backup.original.client().put_secret_value(SecretId="db", SecretString="bad")
    wait_until_shipped(backup.original)
    backup.original.kill()
    after_loss = moment()
    seals.stdout_of(backup.try_restore("--at", "latest"))
    copy = backup.copies[-1].start(options=["--snapshot-directory", backup.place])
    schedule(copy, "--every", "1d")
    wait_until_shipped(copy)
    old, new = backup.listing()["ranges"]

    restore = ("operator", "snapshot", "restore-secret", "db", "--data-dir", copy.data)
    message = conclave(*undo_arguments(copy, before_damage, "--yes")).stderr
    assert "cannot cross backup series" in message and f"--since {new['from']}" in message
    seals.stdout_of(conclave(*undo_arguments(copy, new["from"], "--yes")))
    seals.stdout_of(conclave(*restore, "--as", "then", "--at", message.split("NAME --at ")[1].split("'")[0]))
    message = refusal(conclave(*restore, "--as", "last", "--at", after_loss))
    assert "between two backup series" in message and message.split()[-1] == old["to"]
    seals.stdout_of(conclave(*restore, "--as", "last", "--at", old["to"]))
    seals.stdout_of(conclave(*undo_arguments(copy, before_damage, "--yes", "--versions-only")))
    assert contents(copy) == {"db": "db", "then": "db", "last": "bad"}


@LONG
def test_missing_cut_swapped_and_foreign_segments_are_named(backup: Backup, tmp_path: Path) -> None:
    first, second, _ = (write_and_ship(backup, name) for name in "abc")
    (tmp_path / "other").mkdir()
    other = start_shipping(tmp_path / "other")
    other.end()
    backup.original.kill()
    content = second.read_bytes()

    for replacement, expected in [
        (content[:-1], "was altered or cut short"),
        (content[:10], "is cut short"),
        (content[:-40] + bytes([content[-40] ^ 1]) + content[-39:], "was altered"),
        (first.read_bytes(), "has the content of another file"),
        (other.files("log")[0].read_bytes(), "belongs to another cluster"),
    ]:
        second.write_bytes(replacement)
        message = refusal(backup.try_restore("--at", "latest"))
        assert f"'{second}' {expected}" in message
        assert [file.name for file in backup.copies[-1].data.iterdir()] == ["seal.key"]
    assert backup.restored_contents(message.split()[-1]) == {"a": "a"}

    second.unlink()
    last, start = second.name.split("-")[4:6]
    message = refusal(backup.try_restore("--at", "latest"))
    assert f"log entries {start} to {int(last)} are missing" in message
    assert backup.restored_contents(message.split()[-1]) == {"a": "a"}


@LONG
def test_the_drill_replays_the_changes_and_a_damaged_one_starts_a_snapshot(backup: Backup) -> None:
    node = backup.original
    wait_for(lambda: schedule(node).get("proved_at"), 30, "the first drill")
    segment = write_and_ship(backup, "a")
    assert json.loads(seals.stdout_of(drill(node)))["entries"] > 0

    before = snapshot_names(backup)
    segment.write_bytes(segment.read_bytes()[:-1])
    assert segment.name in refusal(drill(node))
    assert segment.name in wait_for_finding(node, "backup-unproved")["text"]
    wait_for_new_snapshot(backup, before)
    assert json.loads(seals.stdout_of(drill(node)))["secrets"] == 1
    assert backup.restored_contents("latest") == {"a": "a"}


@LONG
def test_a_removed_seal_opens_nothing_after_the_next_rotation(backup: Backup, tmp_path: Path) -> None:
    node = backup.original
    [first_snapshot] = snapshot_names(backup)
    write_and_ship(backup, "old")
    before_change = backup.listing()["ranges"][0]["to"]
    new_key = tmp_path / "new.key"
    replace_seal(node, new_key)
    wait_for_new_snapshot(backup, [first_snapshot])
    snapshots, files = snapshot_names(backup), set(backup.files("keys"))

    command_output(node, "operator", "rotate-keys")
    wait_for_new_snapshot(backup, snapshots)
    write_and_ship(backup, "new")
    assert json.loads(seals.stdout_of(drill(node)))["entries"] > 0
    node.kill()
    assert set(backup.files("keys")) > files

    everything = {"old": "old", "new": "new"}
    from_first = {"source": f"{backup.place}/{first_snapshot}"}
    assert backup.restored_contents("latest", seal_key=new_key) == everything
    assert backup.restored_contents("latest", seal_key=new_key, **from_first) == everything
    assert backup.restored_contents(before_change, seal_key=new_key) == {"old": "old"}
    assert backup.restored_contents(before_change) == {"old": "old"}
    assert "does not open" in refusal(backup.try_restore("--at", "latest"))
    assert "which the given seal does not open" in refusal(backup.try_restore("--at", "latest", **from_first))


@LONG
def test_a_restore_to_before_a_change_of_shares_keeps_the_new_shares(backup: Backup) -> None:
    node = backup.original
    seals.add_shares(node, "old")
    write_and_ship(backup, "a")
    before_change = backup.listing()["ranges"][-1]["to"]
    shares = seals.add_shares(node, "new")
    command_output(node, "operator", "seal", "remove", "old")
    write_and_ship(backup, "b")
    node.kill()

    seals.stdout_of(backup.try_restore("--at", before_change, shares=shares[:2]))
    copy = backup.copies[-1]
    for _ in range(2):
        copy.start(options=seals.WATCHED, wait=False)
        seals.wait_until(copy, "sealed")
        seals.open_node(copy, shares[1:])
        copy.wait_until_serving()
        assert contents(copy) == {"a": "a"}
        assert seals.seals(copy) == {"old", "new"}
        copy.stop()


@LONG
def test_changes_are_pruned_behind_the_oldest_snapshot_and_can_be_switched_off(backup: Backup) -> None:
    node = backup.original
    old_segment = write_and_ship(backup, "a")
    schedule(node, "--every", "2s", "--keep", 2)
    wait_for(lambda: not old_segment.exists(), 60, "an old segment to go")
    schedule(node, "--every", "1d")
    write_and_ship(backup, "b")
    [span] = backup.listing()["ranges"]
    assert backup.restored_contents(span["from"]) == {"a": "a"}

    status = schedule(node, "--no-continuous")
    assert (status["continuous"], status["interval_seconds"], "lag" in status) == (False, 86_400, False)
    node.client().create_secret(Name="c", SecretString="c")
    assert schedule(node, "--every", "1s")["continuous"] is False
    wait_for(lambda: not any(Path(backup.place, "changes").iterdir()), 60, "all changes to go")
    schedule(node, "--every", "1d", "--continuous")
    write_and_ship(backup, "d")
    assert backup.restored_contents("latest").keys() == set("abcd")
    assert not findings_with_code(node, "backup-not-pruned")


@LONG
def test_a_node_started_from_an_old_copy_leaves_the_history_alone(backup: Backup, tmp_path: Path) -> None:
    node = backup.original
    write_and_ship(backup, "a")
    node.stop()
    shutil.copytree(node.data, tmp_path / "old-disk")
    node.start()
    write_and_ship(backup, "b")
    [span] = backup.listing()["ranges"]
    node.stop()

    shutil.rmtree(node.data)
    (tmp_path / "old-disk").rename(node.data)
    node.start()
    wait_for(lambda: len(backup.listing()["ranges"]) == 2, 30, "a second series")
    assert backup.restored_contents(span["to"]) == {"a": "a", "b": "b"}
