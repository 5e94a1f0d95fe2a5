"""The history of each fact, and the check that no cluster goes back in it (regions.md R8, R20, R21 and R23)."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator

from .records import (
    ACCESS,
    ACCESS_KEYS,
    ALLOWED,
    DENIED,
    PASSWORD,
    TAG,
    THIRD_REGION,
    VALUE,
    Change,
    Changes,
    Check,
    ClockError,
    Fact,
    Outcome,
    Recovery,
    State,
    View,
    Violation,
)

# A write's deadline of 15 seconds, and the time that a request needs to reach the node.
LATE_SECONDS = 17


class History:
    """A call descends from what its cluster served before it, so the history branches where two clusters take writes.

    A cluster may lag, and what only a destroyed cluster held may be lost. But a cluster may move only to a descendant of
    what it has served, unless a plan named the loss.
    """

    def __init__(self) -> None:
        self.changes: dict[Fact, list[Change]] = defaultdict(list)
        # The names of practice copies.
        self.copies: set[str] = set()
        # The items that a client has created in a standby, whose rules need not lead to every region.
        self.standby_items: set[str] = set()
        # The recoveries since the regions were last green and equal.
        self.recoveries: list[Recovery] = []
        self.clock_errors: dict[str, list[ClockError]] = defaultdict(list)
        # By cluster, the changes that explain what it last served.
        self._current: dict[str, Changes] = defaultdict(dict)
        # By cluster, all that it has served, oldest first.
        self._served: dict[str, list[tuple[Fact, str | None]]] = defaultdict(list)
        self._recoverable: dict[str, dict[str, set[str]]] = defaultdict(dict)
        # The causes of each (cluster, item, value) that a recovery has displaced, and that must stay recoverable.
        self._displaced: dict[tuple[str, str, str], frozenset[str]] = {}

    def state(self, cluster: str) -> State:
        return {fact: changes[0].value for fact, changes in self._current[cluster].items()}

    def has_served(self, cluster: str, fact: Fact, value: str | None) -> bool:
        return (fact, value) in self._served[cluster]

    def has_written(self, cluster: str, fact: Fact) -> bool:
        """Whether what the cluster serves comes from a call to itself, and not from a delivery."""
        return all(change.cluster == cluster for change in self._current[cluster][fact])

    def serves_later(self, cluster: str, other: str, fact: Fact) -> bool:
        """Whether what the cluster serves was written after what the other serves."""
        changes, others = self._current[cluster].get(fact), self._current[other].get(fact)
        return bool(changes and others and min(c.time for c in changes) > max(c.time for c in others))

    def current(self, cluster: str) -> Changes:
        return dict(self._current[cluster])

    def lacking(self, cluster: str, others: Changes) -> State:
        """Returns the values of `others` of which the cluster serves neither the like nor a descendant."""
        own = self._current[cluster]
        return {
            fact: changes[0].value
            for fact, changes in others.items()
            if own[fact][0].value != changes[0].value and with_ancestors(own[fact]).isdisjoint(changes)
        }

    def has_changed(self, cluster: str, item: str) -> bool:
        return any(c.cluster == cluster for fact, changes in self.changes.items() if fact.item == item for c in changes)

    def last_existing(self, cluster: str, fact: Fact) -> str | None:
        """Returns what the cluster last served while the item existed."""
        return next((value for other, value in reversed(self._served[cluster]) if other == fact and value), None)

    def since(self, time: float, fact: Fact) -> list[Change]:
        """Returns the changes after `time` that may have taken effect in production."""
        return [
            change
            for change in self.changes[fact]
            if change.time > time and change.cluster not in self.copies and change.outcome != Outcome.EXPIRED
        ]

    def clock_errors_behind(self, cluster: str, moment: float, fact: Fact, value: str | None) -> list[ClockError]:
        """Returns the clock errors that could make the cluster take `value` for that of the moment."""
        changes = [change for change in self.changes[fact] if change.time < moment]
        return [
            error
            for error in self.clock_errors[cluster]
            if any(
                change.time > max(error.time - LATE_SECONDS, moment - error.seconds - LATE_SECONDS)
                and any(ancestor.value == value for ancestor in change.ancestors)
                for change in changes
            )
            and error.time < moment
        ]

    def record(
        self, cluster: str, effects: State, time: float, author: str = "root", outcome: Outcome = Outcome.ACKNOWLEDGED
    ) -> None:
        """Records a call that began at `time`. The caller must have observed the item just before."""
        for fact, value in effects.items():
            unanswered = [c for c in self.changes[fact] if c.cluster == cluster and c.outcome == Outcome.UNKNOWN]
            # Each call writes a new value, unless it repeats an earlier call on purpose, as a rescue does.
            repeated = [c for c in self.changes[fact] if fact.aspect == VALUE and value and c.value == value]
            parents = [*self._current[cluster].get(fact, []), *unanswered, *repeated]
            change = Change(value, cluster, time, author, outcome, with_ancestors(parents))
            self.changes[fact].append(change)
            if outcome == Outcome.ACKNOWLEDGED:
                self._current[cluster][fact] = [change]
                self._served[cluster].append((fact, value))
            if fact.aspect == VALUE and value is None:
                # A client's deletion covers all versions in its cluster.
                self._displaced = {key: why for key, why in self._displaced.items() if key[:2] != (cluster, fact.item)}

    def destroy(self, cluster: str) -> None:
        self._recoverable.pop(cluster, None)

    def observe(self, cluster: str, view: View, time: float) -> list[Violation]:
        self._recoverable[cluster].update(view.recoverable)
        violations = [v for fact, value in view.state.items() for v in self._advance(cluster, fact, value, time)]
        return [*violations, *self._check_displaced(cluster)]

    def _advance(self, cluster: str, fact: Fact, value: str | None, time: float) -> Iterator[Violation]:
        before = self._current[cluster].get(fact, [])
        # A recovery does not account for the loss of what its source wrote afterwards.
        recoveries = [
            other
            for other in self.recoveries
            if other.target == cluster and not all(c.cluster == other.source and c.time > other.time for c in before)
        ]
        recovery = self._recovery_that_brought(fact, value, recoveries)
        causes = recovery.causes if recovery else frozenset()
        serves = f"{cluster} serves {value} as {fact}"
        matching = [change for change in self.changes[fact] if change.value == value]
        if not matching:
            # Rotations choose the passwords. The database has only one, so a new one replaces all earlier ones.
            matching = [Change(value, cluster, time, "", Outcome.ACKNOWLEDGED, frozenset(self.changes[fact]))]
            self.changes[fact] += matching
            if fact != PASSWORD:
                yield Violation(Check.VALUE_NOT_WRITTEN, fact.item, serves, causes)
        elif all(change.outcome == Outcome.EXPIRED for change in matching):
            matching[0].outcome = Outcome.ACKNOWLEDGED
            matching[0].ancestors = frozenset(self.changes[fact])
            yield Violation(Check.LATE_EFFECT, fact.item, serves, frozenset(["stall"]))
        elif before and all(change.cluster in self.copies for change in matching):
            production = self._served.keys() - self.copies
            resumes = frozenset(
                r.command for r in self.recoveries if (r.source, r.target) == (matching[0].cluster, cluster)
            )
            if cluster in production and not any(self.has_served(other, fact, value) for other in production):
                yield Violation(Check.COPY_WRITE_SERVED, fact.item, serves, resumes)
        later = [change for change in matching if any(may_follow(change, earlier) for earlier in before)]
        self._current[cluster][fact] = later or matching
        self._served[cluster].append((fact, value))
        if later or cluster in self.copies or all(change.cluster in self.copies for change in before):
            return
        lost = before[0].value
        if fact.aspect == VALUE and lost is not None:
            self._displaced[cluster, fact.item, lost] = causes
        if (
            value is None
            and any(map(self._follows_promotion, matching))
            and not any(map(self._follows_promotion, before))
        ):
            # A client's deletion in the promoted region reaches a former primary before it rejoins.
            return
        if lost is None and any(c.value is None for c in with_ancestors(matching) - with_ancestors(before)):
            # Both sides have deleted the item, and the other has created a new one of that name.
            return
        is_named = any(fact in other.named for other in recoveries)
        if check := self._broken_by_step_back(fact, lost, value, recovery, is_named=is_named):
            yield Violation(check, fact.item, f"{serves}, in place of {lost}", causes)

    def _follows_promotion(self, change: Change) -> bool:
        return any(
            (r.command, r.source) == ("promote", change.cluster) and r.time < change.time for r in self.recoveries
        )

    def _recovery_that_brought(self, fact: Fact, value: str | None, recoveries: list[Recovery]) -> Recovery | None:
        found = [r for r in recoveries if self.has_served(r.source, fact, value)]
        # A standby delivers nothing, so it is the cause only if there is no other.
        found.sort(key=lambda recovery: recovery.command != "standby-resume")
        return found[-1] if found else None

    def _broken_by_step_back(
        self, fact: Fact, lost: str | None, value: str | None, recovery: Recovery | None, *, is_named: bool
    ) -> Check | None:
        if fact.item in ACCESS_KEYS and value == ALLOWED:
            return Check.KEY_REVIVED
        # A third region follows a promotion even where it was ahead (regions.md R3 and R21).
        if is_named or (recovery and recovery.circumstance == THIRD_REGION):
            return None
        if fact.aspect == ACCESS:
            return Check.DENY_REVERTED if (lost, value) == (DENIED, ALLOWED) else None
        if fact.aspect == TAG:
            # No policy here depends on tags, so a plan need not name them.
            return None if recovery or None in (lost, value) else Check.VALUE_REVERTED
        if lost is None:
            return Check.DELETION_REVERTED
        # Regions follow a promoted one even where they were ahead (regions.md R3).
        return None if recovery and recovery.command == "promote" else Check.VALUE_REVERTED

    def _check_displaced(self, cluster: str) -> Iterator[Violation]:
        for (holder, item, value), causes in list(self._displaced.items()):
            if holder != cluster or value in self._recoverable[cluster].get(item, {value}):
                continue
            del self._displaced[holder, item, value]
            production = [items for name, items in self._recoverable.items() if name not in self.copies]
            if not any(value in items.get(item, ()) for items in production):
                yield Violation(Check.VALUE_DESTROYED, item, f"{cluster} no longer has {value} of {item}", causes)


def with_ancestors(changes: Iterable[Change]) -> frozenset[Change]:
    return frozenset(ancestor for change in changes for ancestor in (change, *change.ancestors))


def may_follow(change: Change, earlier: Change) -> bool:
    """An unanswered call may also overtake those that began within its deadline."""
    is_in_time = change.cluster == earlier.cluster and 0 < earlier.time - change.time < LATE_SECONDS
    return change is earlier or earlier in change.ancestors or (change.outcome == Outcome.UNKNOWN and is_in_time)
