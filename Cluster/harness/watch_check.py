"""Checks that no watcher misses a secret's last change, goes backwards, or sees a change after its access was revoked.

A single writer takes each secret through numbered steps in sequence, so step numbers follow the order of the log.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

SHOWN_MAX = 5
# The step number of a deletion, higher than any other.
DELETED = 1_000


@dataclass
class WriteLog:
    """The writer's record of one secret. Times are in monotonic nanoseconds."""

    # When each step was first sent.
    called: dict[int, int] = field(default_factory=dict)
    # The first step sent after the revocation was acknowledged; None if no revocation is certain to last.
    first_hidden: int | None = None
    # The last step according to the healed cluster; None if the secret was never created.
    final: int | None = None


@dataclass
class WatchLog:
    """Everything that one watcher received."""

    name: str
    is_revoked: bool = False
    # Pairs of secret name and step, in the order received.
    changes: list[tuple[str, int]] = field(default_factory=list)
    # The times of `ReadAgain` responses, excluding the initial one.
    read_again: list[int] = field(default_factory=list)


def violations(heard: WatchLog, secrets: Mapping[str, WriteLog]) -> dict[str, list[str]]:
    backwards = []
    forbidden = []
    last: dict[str, int] = {}
    for name, step in heard.changes:
        if step < last.get(name, 0):
            backwards.append(f"{name} step {step} after {last[name]}")
        hidden = secrets[name].first_hidden
        if heard.is_revoked and hidden is not None and step >= hidden:
            forbidden.append(f"{name} step {step}")
        last[name] = step
    # A client that reads again discovers earlier writes by itself.
    since = max(heard.read_again, default=0)
    missed = [
        f"{name} step {secret.final}"
        for name, secret in secrets.items()
        if not heard.is_revoked
        and last.get(name) != secret.final
        and secret.called.get(secret.final or 0, since) >= since
    ]
    return {
        "missed the last change": missed,
        "went backwards": backwards,
        "heard of a change after its right was revoked": forbidden,
    }


def compare(watchers: Sequence[WatchLog], secrets: Mapping[str, WriteLog]) -> tuple[list[str], str]:
    """Returns the findings and a summary of what was checked."""
    findings = [
        f"the watcher '{heard.name}' {what}: {len(cases):,} times, such as {', '.join(cases[:SHOWN_MAX])}"
        for heard in watchers
        for what, cases in violations(heard, secrets).items()
        if cases
    ]
    findings += [
        f"the watcher '{heard.name}' heard of no change, so it shows nothing" for heard in watchers if not heard.changes
    ]
    changes = sum(len(heard.changes) for heard in watchers)
    again = sum(len(heard.read_again) for heard in watchers)
    revocations = sum(secret.first_hidden is not None for secret in secrets.values())
    return (
        findings,
        f"{changes:,} changes of {len(secrets):,} secrets, with {revocations:,} "
        f"revocations; told to read again {again:,} times",
    )
