"""Checks what verification, findings and a green status promise (regions.md R1, R10, R15, R22, R26, R28 to R30, R34, R35)."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator

from .history import History
from .records import DAY_SECONDS, DENIED, ITEMS, LOGIN, SECRETS, VALUE, Check, Fact, State, View, Violation


def check_damage(file: str, log: str, *, is_verified: bool, has_sound_copy: bool, serves: bool) -> Iterator[Violation]:
    """Judges a node that was damaged, verified and restarted."""
    if not serves and (is_verified or has_sound_copy):
        yield Violation(Check.VERIFIED_NODE_DOWN if is_verified else Check.DAMAGE_NOT_HEALED, file, f"{file}: {log}")


def check_fence(
    cluster: str, before: State, after: State, *, is_reported: bool, accepts_writes: bool
) -> Iterator[Violation]:
    """Judges a returning original, by what it served before and after it reached the other regions."""
    if accepts_writes or not is_reported:
        problem = "accepts writes" if accepts_writes else "has no finding"
        yield Violation(Check.ORIGINAL_NOT_FENCED, cluster, f"{cluster} {problem}")
    for fact, value in sorted(before.items() - after.items()):
        yield Violation(Check.VALUE_DESTROYED, fact.item, f"the superseded {cluster} no longer has {value} as {fact}")


def check_revert_reported(cluster: str, shipped: State, served: State, cause: str) -> Iterator[Violation]:
    """Judges a reverted cluster without a critical finding. `shipped` has the changes that its images lacked."""
    if lost := [f"{value} as {fact}" for fact, value in shipped.items() if served[fact] != value]:
        yield Violation(Check.REVERT_NOT_REPORTED, cluster, f"{cluster} has lost {', '.join(lost)}", frozenset([cause]))


def check_revert_resumed(
    history: History, cluster: str, shipped: State, named: Collection[Fact], cause: str = ""
) -> Iterator[Violation]:
    """After the resume, each value and revocation of `shipped` must be back, replaced by a later call, or named."""
    served = history.state(cluster)
    for fact, value in shipped.items():
        if (fact.aspect != VALUE and value != DENIED) or served[fact] == value:
            continue
        # The loss of a whole item includes that of its policy.
        is_named = fact in named or (served[fact] is None and Fact(fact.item, VALUE) in named)
        if not is_named and history.changes[fact][-1].value == value:
            causes = frozenset(filter(None, [cause]))
            yield Violation(Check.REVERT_LOSS_UNLISTED, fact.item, f"{cluster} lacks {value} as {fact}", causes)


def check_newer_backup_named(cluster: str, lost: State, verdict: str | None, command: str) -> Iterator[Violation]:
    """Takes the shipped changes that a survivor lacks, and what the command's plan says about the backup."""
    if lost and verdict != "newer":
        details = f"the plan of {cluster} calls it {verdict}, although it has {', '.join(map(str, lost))}"
        yield Violation(Check.NEWER_BACKUP_UNNAMED, cluster, details, frozenset([command]))


def check_kept(cluster: str, lacking: State, source: str) -> Iterator[Violation]:
    """Judges a cluster that was made from a source that had these changes, such as a leader's sound files."""
    for fact, value in lacking.items():
        yield Violation(Check.VALUE_DESTROYED, fact.item, f"{cluster} lacks {value} as {fact}, which {source} had")


def check_dismissal(cluster: str, last_logs: Collection[str], cause: str) -> Iterator[Violation]:
    """Takes the last log line of each node of a returning majority that has exited."""
    if last_logs:
        yield Violation(Check.MAJORITY_DISMISSED, cluster, f"{cluster}: {' '.join(last_logs)}", frozenset([cause]))


def check_clone(original: str, codes: Collection[str], *, is_delivered: bool) -> Iterator[Violation]:
    """Takes the finding codes of a cloned cluster, and whether a write to the primary has reached every region."""
    problems = [f"reports {code}" for code in ("cluster-reverted", "cluster-superseded") if code in codes]
    for problem in problems + ([] if is_delivered else ["no longer replicates"]):
        yield Violation(Check.ORIGINAL_DISPLACED, original, f"{original} {problem}", frozenset(["clone"]))


def check_removal_advice(cluster: str, fixes: Iterable[str]) -> Iterator[Violation]:
    """Takes the fixes of a cluster in which every node answers, while one cannot dial out."""
    for fix in fixes:
        if "conclave cluster remove" in fix:
            yield Violation(Check.REMOVAL_ADVISED, cluster, f"{cluster} advises: {fix}", frozenset(["block"]))


def check_green_regions(history: History, views: dict[str, View], detached: Collection[str]) -> Iterator[Violation]:
    """`detached`: the items of which the operator has made a replica independent."""
    for item in ITEMS:
        if item in detached:
            continue
        states = {
            cluster: {fact.aspect: value for fact, value in view.state.items() if fact.item == item}
            for cluster, view in views.items()
        }
        if item in history.standby_items:
            states = {cluster: state for cluster, state in states.items() if state.get(VALUE)} or states
        first, *others = states.values()
        owners = [cluster for cluster, view in views.items() if item in view.owned]
        if any(other != first for other in others):
            yield Violation(
                Check.REGIONS_DIFFER, item, f"{item} is {states}", _causes_of_difference(history, item, views)
            )
        elif item in (*SECRETS, LOGIN) and first.get(VALUE) and len(owners) != 1:
            yield Violation(
                Check.NOT_ONE_PRIMARY, item, f"the primaries of {item} are {owners}", _recent_commands(history)
            )


def _causes_of_difference(history: History, item: str, views: dict[str, View]) -> frozenset[str]:
    """A recovery is a cause only if its target serves a disputed value that its source had."""
    causes = {recovery.circumstance for recovery in history.recoveries} - {""}
    for recovery in history.recoveries:
        for fact, value in views.get(recovery.target, View()).state.items():
            is_disputed = fact.item == item and any(view.state.get(fact) != value for view in views.values())
            if is_disputed and history.has_served(recovery.source, fact, value):
                causes.add(recovery.command)
    return frozenset(causes)


def lasting_finding(history: History, code: str, details: str) -> Violation:
    """Returns the violation for a finding that remains although all faults have ended and its fix has run."""
    jumps = {"jump" for errors in history.clock_errors.values() for error in errors if error.seconds >= DAY_SECONDS}
    return Violation(Check.FINDING_STAYS, code, details, _recent_commands(history) | jumps)


def refused_region(history: History, cluster: str, details: str) -> Violation:
    return Violation(Check.REGION_REFUSED, cluster, details, _recent_commands(history))


def check_fixes(history: History, cluster: str, fixes: Iterable[str]) -> Iterator[Violation]:
    """Takes all fixes that any region advises for this cluster at one time."""
    advised = set(re.findall(r"region accounts (share|follow) (\S+)", " ".join(fixes)))
    for command, region in sorted(advised):
        if command == "share" and ("follow", region) in advised:
            details = f"{cluster} is told both to share its accounts with {region} and to follow it"
            yield Violation(Check.FIXES_CONTRADICT, cluster, details, _recent_commands(history))


def check_notified(cluster: str, code: str, events: Iterable[tuple[str, str]]) -> list[Violation]:
    """Takes a lasting critical finding, and the type and code of the cluster's events at the receiver, in order."""
    if [kind for kind, other in events if other == code][-1:] == ["finding.began"]:
        return []
    return [Violation(Check.NOT_NOTIFIED, code, f"{code} of {cluster}")]


def _recent_commands(history: History) -> frozenset[str]:
    return frozenset(cause for recovery in history.recoveries for cause in recovery.causes)
