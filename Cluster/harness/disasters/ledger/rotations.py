"""Checks who rotates the database password, and that it logs in (regions.md R24 and R25)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from .records import LOGIN, Check, Violation


class Rotations:
    def __init__(self) -> None:
        # What may have cost the password since it last logged in: "promote", "restore", "revert", or a wrong "undo".
        self.risks: set[str] = set()
        # The practice copies whose rotations the operator has resumed, because a fix said so.
        self.resumed_copies: set[str] = set()
        self._handovers: list[tuple[float, str]] = []

    def hand_over(self, cluster: str, time: float) -> None:
        """Records that the operator began a switch-over to the cluster, or resumed rotations in a new primary."""
        self._handovers.append((time, cluster))

    def check_rotators(self, password_changes: Iterable[tuple[float, str]]) -> Iterator[Violation]:
        """Takes the time and cluster of each `setSecret` step. The rotating cluster may change only by a handover."""
        rotator, handed_over_at = "", float("-inf")
        for time, cluster in sorted(password_changes):
            if cluster == rotator:
                continue
            if any(handed_over_at < at < time and target == cluster for at, target in self._handovers):
                rotator = cluster
                handed_over_at = min(at for at, target in self._handovers if at > handed_over_at and target == cluster)
            else:
                causes = frozenset(["copy-resume"] if cluster in self.resumed_copies else [])
                details = f"{cluster} set the password of {rotator}"
                yield Violation(Check.TWO_ROTATORS, cluster, details, causes)

    def check_login(self, cluster: str, *, is_accepted: bool, has_finding: bool) -> list[Violation]:
        """A password may be lost with a region, but the refused login must then be a finding."""
        if is_accepted or (has_finding and self.risks & {"promote", "restore", "revert"}):
            return []
        details = f"the database refuses AWSCURRENT of {cluster}, which {'reports it' if has_finding else 'is green'}"
        return [Violation(Check.LOGIN_REFUSED, LOGIN, details, frozenset(self.risks))]
