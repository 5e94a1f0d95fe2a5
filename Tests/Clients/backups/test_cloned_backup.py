"""A cluster that runs beside its clone keeps a restorable backup."""

from __future__ import annotations

from pathlib import Path

import pytest

from support import seals
from support.copies import command_output
from support.findings import findings_with_code, run_advice, wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.node import new_token
from support.reverted_backups import (
    FOREIGN,
    MODES,
    REVERTED,
    Start,
    assert_no_other_history,
    back_up,
    copy_disk,
    save_snapshots,
    start_clone,
    take_image,
    wait_for_series,
    write,
)
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups")


@LONG
def test_the_plan_of_a_clone_says_that_the_original_still_writes(start_backup: Start) -> None:
    backup = start_backup()
    node = backup.original
    take_image(node)
    write(node.start(), "real")
    back_up(node)
    clone = start_clone(backup)
    wait_for_finding(clone, REVERTED)
    write(node, "later")
    back_up(node)
    plan = command_output(clone, "operator", "resume", "--dry-run")
    assert "The original wrote to the backup at 2" in plan and "stop this clone" in plan
    assert "To recover these changes" not in plan


@LONG
@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize("image", ["current", "before a snapshot"])
def test_a_clone_causes_a_finding_and_the_original_stays_restorable(start_backup: Start, mode: str, image: str) -> None:
    backup = start_backup(mode)
    node = backup.original
    node.pause()
    copy_disk(node)
    if image != "current":
        node.resume()
        save_snapshots(node)
    clone = start_clone(backup)
    write(clone, "test")
    back_up(clone)
    # A running clone would start a series too, which the wait below could take for the original's.
    clone.pause()
    node.resume()
    # A node drops the requests that may have waited through its pause.
    members = {"Name": "real", "SecretString": "real", "ClientRequestToken": new_token()}
    wait_for(lambda: node.call("CreateSecret", members).status == 200, 30, "a write")
    finding = wait_for_finding(node, FOREIGN)
    clone.kill()
    wait_for_series(backup, 2)

    node.kill()
    assert findings_with_code(node.start(), FOREIGN) and not findings_with_code(node, REVERTED)
    run_advice(finding)
    wait_for_no_finding(node, FOREIGN)
    write(node, "later")
    back_up(node)
    assert_no_other_history(node)
    node.kill()
    assert backup.restored_contents("latest").keys() == {"old", "real", "later"}
    assert "another history" in backup.try_restore("--at", "latest").stderr
    for span in backup.listing().get("ranges", []):
        source = min(Path(backup.place).glob(f"{span['timeline']}-*"))
        seals.stdout_of(backup.try_restore("--at", span["to"], source=source))


@LONG
def test_a_clone_that_is_behind_leaves_the_original_alone(start_backup: Start) -> None:
    backup = start_backup()
    node = backup.original
    take_image(node)
    write(node.start(), "real")
    back_up(node)
    clone = start_clone(backup)
    wait_for_finding(clone, REVERTED)
    write(clone, "test")
    back_up(clone)
    clone.kill()

    node.kill()
    write(node.start(), "later")
    back_up(node)
    assert_no_other_history(node)
    assert backup.restored_contents("latest").keys() == {"old", "real", "later"}
