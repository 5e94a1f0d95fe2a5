"""Checks restored clusters against the history (regions.md R16 to R18, and R21)."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from .history import History
from .records import ALLOWED, DENIED, Check, Fact, State, Violation


@dataclass(frozen=True)
class BackupPromise:
    """What a green cluster with all changes shipped says that its backup holds."""

    latest: State
    ranges: list[tuple[float, float]]

    def covers(self, moment: float | None) -> bool:
        return moment is None or any(start <= moment <= end for start, end in self.ranges)


@dataclass(frozen=True)
class Restore:
    original: str
    # The original's state at the requested moment, as far as it is known.
    expected: State
    # None if the command refused.
    restored: State | None
    output: str = ""
    # Whether a green original has claimed that the moment is in its backup.
    is_promised: bool = False
    # The original's state at the end of its backup, if that is known, and what the command lists as undone.
    latest: State = field(default_factory=dict)
    named: frozenset[Fact] = frozenset()
    # None for the latest state.
    moment: float | None = None
    has_lost_file: bool = False
    # Whether a practice copy has shipped to the same place.
    has_copy_series: bool = False
    warns_of_clocks: bool = False


def check_restore(history: History, restore: Restore) -> Iterator[Violation]:
    lost_file = frozenset(["lost-file"] if restore.has_lost_file else [])
    if restore.restored is None:
        if restore.is_promised:
            yield Violation(Check.RESTORE_REFUSED, restore.original, restore.output, lost_file)
        return
    for fact, value in restore.restored.items():
        writers = {change.cluster for change in history.changes[fact] if change.value == value}
        is_of_copy = writers and writers <= history.copies and not history.has_served(restore.original, fact, value)
        details = f"the restore of {restore.original} has {value} as {fact}"
        if is_of_copy:
            causes = {"copy-schedule"} if restore.has_copy_series else set()
            yield Violation(Check.RESTORE_DIFFERS, fact.item, f"{details}, which a copy wrote", frozenset(causes))
        elif restore.expected.get(fact, value) != value:
            if restore.moment is None:
                is_in_copy = any(history.has_served(copy, fact, value) for copy in history.copies)
                causes = {*lost_file, *(["copy-schedule"] if restore.has_copy_series and is_in_copy else [])}
            else:
                errors = history.clock_errors_behind(restore.original, restore.moment, fact, value)
                # Moments follow the leader's clock, and the command must say if that was wrong.
                if restore.warns_of_clocks and any(error.is_of_leader for error in errors):
                    continue
                causes = {"clock-error"} if errors else set()
            details += f", in place of {restore.expected[fact]}"
            yield Violation(Check.RESTORE_DIFFERS, fact.item, details, frozenset(causes))
        elif (value, restore.latest.get(fact)) == (ALLOWED, DENIED) and fact not in restore.named:
            yield Violation(Check.RESTORE_OMITS_REVOCATION, fact.item, f"{details}. {restore.output}", lost_file)
