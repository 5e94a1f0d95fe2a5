"""Tests the watch checker: the notifications of a correct cluster pass, and each kind of violation is reported."""

from __future__ import annotations

import pytest

from harness.watch_check import DELETED, WatchLog, WriteLog, compare

SECRETS = {
    "kept": WriteLog(called={3: 10}, first_hidden=3, final=3),
    "gone": WriteLog(called={DELETED: 20}, first_hidden=2, final=DELETED),
    "never created": WriteLog(called={1: 30}),
}
ALL = [("kept", 1), ("kept", 3), ("kept", 3), ("gone", 2), ("gone", DELETED), ("gone", DELETED)]


def test_skipped_and_repeated_changes_pass() -> None:
    watchers = [WatchLog("all", changes=ALL), WatchLog("revoked", is_revoked=True, changes=[("kept", 2), ("gone", 1)])]
    assert compare(watchers, SECRETS) == ([], "8 changes of 3 secrets, with 2 revocations; told to read again 0 times")


@pytest.mark.parametrize(
    ("heard", "finding"),
    [
        (
            WatchLog("w", changes=[("kept", 2), ("gone", DELETED)]),
            "missed the last change: 1 times, such as kept step 3",
        ),
        (
            WatchLog("w", changes=[("kept", 3), ("gone", 2)]),
            f"missed the last change: 1 times, such as gone step {DELETED}",
        ),
        (
            WatchLog("w", changes=[("kept", 3)], read_again=[15]),
            f"missed the last change: 1 times, such as gone step {DELETED}",
        ),
        (WatchLog("w", changes=[("kept", 2), *ALL]), "went backwards: 1 times, such as kept step 1 after 2"),
        (
            WatchLog("w", True, [("kept", 3)]),
            "heard of a change after its right was revoked: 1 times, such as kept step 3",
        ),
        (
            WatchLog("w", True, [("gone", DELETED)]),
            f"heard of a change after its right was revoked: 1 times, such as gone step {DELETED}",
        ),
        (WatchLog("w", True), "heard of no change, so it shows nothing"),
    ],
)
def test_each_violation_is_reported(heard: WatchLog, finding: str) -> None:
    assert compare([heard], SECRETS)[0] == [f"the watcher 'w' {finding}"]


def test_watcher_may_miss_changes_made_before_it_reads_again() -> None:
    assert compare([WatchLog("w", changes=[("gone", DELETED)], read_again=[15])], SECRETS)[0] == []
