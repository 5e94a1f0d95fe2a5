"""Checks that an undo changes exactly what was selected (regions.md R19)."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from .history import History
from .records import ACCESS, ALLOWED, DENIED, PASSWORD, VALUE, Check, ClockError, Fact, Moment, State, Violation


@dataclass(frozen=True)
class Undo:
    cluster: str
    moment: Moment
    before: State
    after: State
    prefix: str = ""
    author: str = ""
    # A command that failed, or that warned of its limits, need not have reverted everything.
    is_complete: bool = True
    # The items that the plan lists as left alone.
    left_alone: frozenset[str] = frozenset()
    # The items whose primary is another region.
    replicas: frozenset[str] = frozenset()
    warns_of_clocks: bool = False


def check_undo(history: History, undo: Undo) -> Iterator[Violation]:
    """Call this before the undo's own changes are recorded."""
    for fact in sorted(undo.before.keys() & undo.after.keys()):
        before, after = undo.before[fact], undo.after[fact]
        if fact == PASSWORD:
            # A running rotation may finish meanwhile, but its password is new.
            is_reverted = after != before and any(change.value == after for change in history.changes[fact])
            check = Check.UNDO_REVERTED_PASSWORD if is_reverted else None
        elif fact.aspect != VALUE:
            check = _check_attribute(history, undo, fact)
        elif after in _right_values(history, undo, fact) or _is_admitted_shift(history, undo, fact):
            check = None
        else:
            written_since = {before, *(change.value for change in history.since(undo.moment.time, fact))}
            is_selected = _right_values(history, undo, fact) != {before}
            check = Check.UNDO_MISSED if is_selected and after in written_since else Check.UNDO_WRONG
        if check:
            then = undo.moment.states[undo.cluster].get(fact)
            details = f"in {undo.cluster}, {fact} was {then} at the moment, {before} before the undo, and is {after}"
            yield Violation(check, fact.item, details, _causes(history, undo, fact))


def _check_attribute(history: History, undo: Undo, fact: Fact) -> Check | None:
    """Tags and policies stay, and a recreated secret gets its last policy."""
    if undo.before[fact] is not None:
        return Check.UNDO_WRONG if undo.after[fact] != undo.before[fact] else None
    was_denied = fact.aspect == ACCESS and history.last_existing(undo.cluster, fact) == DENIED
    # A Deny on a later secret of the same name does not belong to the recreated one.
    is_name_reused = any(change.value == ALLOWED for change in history.since(undo.moment.time, fact))
    return Check.DENY_REVERTED if was_denied and not is_name_reused and undo.after[fact] == ALLOWED else None


def _right_values(history: History, undo: Undo, fact: Fact) -> set[str | None]:
    before = undo.before[fact]
    changes = history.since(undo.moment.time, fact)
    authors = {change.author for change in changes}
    if not fact.item.lstrip("/").startswith(undo.prefix) or (undo.author and undo.author not in authors):
        # Another region's later write may reach a replica during the undo.
        delivered = {change.value for change in changes if change.cluster != undo.cluster}
        return {before, *delivered} if fact.item in undo.replicas else {before}
    if fact.item in undo.replicas or fact not in undo.moment.states[undo.cluster]:
        return {change.value for change in history.changes[fact]}
    # A replica may have lagged at the moment, so its value and the primary's are both right.
    states = [undo.moment.states.get(cluster, {}) for cluster in (undo.cluster, undo.moment.primary)]
    # An item that was created since is kept.
    right = {state[fact] or before for state in states if fact in state}
    if undo.author:
        right |= {change.value for change in changes if change.author != undo.author}
    is_name_reused = before is not None and any(change.value is None for change in changes)
    has_reason_to_leave = is_name_reused or (undo.author and len(authors) > 1)
    if not undo.is_complete or (has_reason_to_leave and fact.item in undo.left_alone):
        right.add(before)
    return right


def _clock_errors(history: History, undo: Undo, fact: Fact) -> list[ClockError]:
    if fact.aspect != VALUE or not fact.item.lstrip("/").startswith(undo.prefix):
        return []
    return history.clock_errors_behind(undo.cluster, undo.moment.time, fact, undo.after[fact])


def _is_admitted_shift(history: History, undo: Undo, fact: Fact) -> bool:
    """Moments follow the leader's clock, and the command must say if that was wrong (regions.md R17)."""
    return undo.warns_of_clocks and any(error.is_of_leader for error in _clock_errors(history, undo, fact))


def _causes(history: History, undo: Undo, fact: Fact) -> frozenset[str]:
    causes = {"clock-error"} if _clock_errors(history, undo, fact) else set()
    changes = history.since(undo.moment.time, fact)
    local_values = {change.value for change in changes if change.cluster == undo.cluster}
    has_arrived = undo.before[fact] not in {undo.moment.states[undo.cluster].get(fact), *local_values}
    if has_arrived or any(change.cluster != undo.cluster for change in changes):
        causes.add("delivery")
    return frozenset(causes)
