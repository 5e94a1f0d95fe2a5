"""Checks restored clusters against the history (regions.md R16 to R18, and R21)."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from .history import History
from .records import ALLOWED, DENIED, Check, Fact, State, Violation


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
    # The faults that have struck the original's clocks or its backup.
    faults: frozenset[str] = frozenset()
    warns_of_clocks: bool = False


def check_restore(history: History, restore: Restore) -> Iterator[Violation]:
    if restore.warns_of_clocks and "clock-error" in restore.faults:
        return
    if restore.restored is None:
        if restore.is_promised:
            yield Violation(Check.RESTORE_REFUSED, restore.original, restore.output, restore.faults)
        return
    for fact, value in restore.restored.items():
        writers = {change.cluster for change in history.changes[fact] if change.value == value}
        is_of_copy = writers and writers <= history.copies and not history.has_served(restore.original, fact, value)
        details = f"the restore of {restore.original} has {value} as {fact}"
        if is_of_copy or restore.expected.get(fact, value) != value:
            details += ", which a copy wrote" if is_of_copy else f", in place of {restore.expected[fact]}"
            yield Violation(Check.RESTORE_DIFFERS, fact.item, details, restore.faults)
        elif (value, restore.latest.get(fact)) == (ALLOWED, DENIED) and fact not in restore.named:
            yield Violation(Check.RESTORE_OMITS_REVOCATION, fact.item, details, restore.faults)
