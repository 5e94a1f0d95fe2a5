"""Tests the replica checker: valid two-region histories pass, and each kind of violation is detected."""

from __future__ import annotations

from typing import Any

import pytest

from harness.replica_check import check

SECOND = 10**9
# When the last fault ended, and when the clients stopped.
HEALED = 50 * SECOND
STOPPED = 60 * SECOND


class History:
    """Builds a client history with one line per second, unless `at` gives the time."""

    def __init__(self) -> None:
        self.lines: list[dict[str, Any]] = []

    def record(
        self, op: str, side: str | None = None, *, at: float | None = None, outcome: str = "ok", **more: Any
    ) -> History:
        call = int((len(self.lines) if at is None else at) * SECOND)
        line = {
            "key": "a",
            "model": "replica",
            "op": op,
            "outcome": outcome,
            "call": call,
            "return": call + SECOND // 10,
            "node": 1,
        }
        value = more.pop("value", None)
        args = {
            name: known
            for name, known in (("in", side), ("value", value if op == "put" else None))
            if known is not None
        }
        self.lines.append(
            {**line, **({"args": args} if args else {}), "result": {"value": value} if op == "get" else more}
        )
        return self

    def write(self, value: int, side: str = "primary", **more: Any) -> History:
        return self.record("put", side, value=value, **more)

    def read(self, value: int, **more: Any) -> History:
        return self.record("get", value=value, **more)

    def end(self, primary: list[int], replica: list[int], shown: int) -> History:
        self.record("settle", "primary", at=70, versions=primary, labelled=primary[-2:])
        self.record("settle", "replica", at=71, versions=replica, labelled=replica[-2:])
        return self.read(shown, at=72)

    def violations(self) -> str:
        verdict, _ = check(self.lines, HEALED, STOPPED)
        assert verdict["exitCode"] == bool(verdict["findings"])
        return "\n".join(finding["details"] for finding in verdict["findings"])


def replication_history() -> History:
    return History().read(0).write(1).read(0).read(1).write(2).write(3).read(1).read(3)


def promotion_history() -> History:
    """Returns a history in which both the former primary and the promoted secret keep writing."""
    return (
        replication_history()
        .record("promote")
        .write(4)
        .read(3)
        .write(5, "replica")
        .write(6)
        .read(5)
        .write(7, "replica")
    )


def test_replica_that_follows_its_primary_passes() -> None:
    assert replication_history().end([1, 2, 3], [1, 3], 3).violations() == ""


def test_promoted_secret_may_diverge_from_its_former_primary() -> None:
    assert promotion_history().end([1, 2, 3, 4, 6], [1, 3, 5, 7], 7).violations() == ""


def test_unacknowledged_write_may_or_may_not_be_visible() -> None:
    story = replication_history().write(4, outcome="unknown")
    assert story.read(4).end([1, 2, 3, 4], [3, 4], 4).violations() == ""
    assert replication_history().write(4, outcome="unknown").end([1, 2, 3], [1, 3], 3).violations() == ""


def test_unacknowledged_promotion_may_have_taken_effect() -> None:
    story = replication_history().record("promote", outcome="unknown").write(4)
    assert story.end([1, 2, 3, 4], [1, 3], 3).violations() == ""


@pytest.mark.parametrize(
    ("story", "shown"),
    [
        (replication_history().read(9).end([1, 2, 3], [1, 3], 9), "showed version 9, which its primary did not have"),
        (
            replication_history().read(4).write(4).end([1, 2, 3, 4], [1, 3, 4], 4),
            "showed version 4, which its primary did not have",
        ),
        (
            replication_history().write(4, outcome="unknown").read(4).end([1, 2, 3], [1, 3], 4),
            "showed version 4, which its primary did not have",
        ),
        (replication_history().read(2).end([1, 2, 3], [1, 3], 3), "went back from version 3 to 2"),
        (replication_history().read(0).end([1, 2, 3], [1, 3], 3), "went back from version 3 to 0"),
        (replication_history().write(4).end([1, 2, 3, 4], [1, 3], 3), "never came to version 4"),
        (promotion_history().read(5).end([1, 2, 3, 4, 6], [1, 3, 5, 7], 7), "went back from its own version 7 to 5"),
        (promotion_history().end([1, 2, 3, 4, 6], [1, 3, 5, 7], 6), "went back from its own version 7 to 6"),
        (
            promotion_history().end([1, 2, 3, 4, 6], [1, 3, 7], 7),
            "lost versions [5], whose writes its region had answered",
        ),
        (
            replication_history().record("promote").read(3).write(4).read(4).end([1, 2, 3, 4], [1, 3, 4], 4),
            "followed its former primary after its promotion",
        ),
    ],
)
def test_each_violation_is_detected(story: History, shown: str) -> None:
    assert shown in story.violations()


def test_replication_lag_is_reported() -> None:
    story = (
        History()
        .write(1, at=10)
        .read(1, at=12)
        .write(2, at=49)
        .write(3, at=51)
        .read(3, at=53)
        .write(4, at=54)
        .read(4, at=55)
    )
    _, lag = check(story.end([1, 2, 3, 4], [4], 4).lines, HEALED, STOPPED)
    assert (lag.under_faults, lag.in_calm) == ([2, 4], [1])
    assert lag.convergence == pytest.approx(3.1)


def test_slow_convergence_after_the_last_fault_is_a_violation() -> None:
    story = History().write(1, at=49).read(0, at=55).read(1, at=90)
    assert "came late" in story.violations()


@pytest.mark.parametrize(
    ("lost_at", "primary", "shown"),
    [
        (1.5, [1], ""),
        (1.5, [1, 2], "differs from its former primary"),
        (2.5, [1], "never came to version 2"),
        (9, [1], "refused a write"),
    ],
)
def test_takeover_may_lose_only_writes_made_after_it_began(lost_at: float, primary: list[int], shown: str) -> None:
    story = History().write(1).read(1).write(2).write(3, outcome="fail").end(primary, [1], 1)
    story.lines[0]["args"]["region"] = "here"
    story.lines[3]["code"] = "InvalidParameterException"
    verdict, _ = check(story.lines, HEALED, STOPPED, {"here": [(int(lost_at * SECOND), 10 * SECOND)]})
    assert verdict["exitCode"] == bool(shown) and shown in str(verdict["findings"])
