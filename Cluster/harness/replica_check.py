"""Checks the guarantees of replicas against the history that clients recorded.

A secret has one writer per region, which starts a version only after the previous one is acknowledged. Version numbers
therefore reflect age, and a promoted secret's own versions are newer than all versions from its former primary.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from .clients import DECIDED
from .measures import quantile_of

Line = Mapping[str, Any]
# Orders versions: whether the promoted replica wrote the version itself, then the version number.
Age = tuple[bool, int]
# For each region, the start and end times of each drill in which the other region took over from it.
Losses = Mapping[str, Sequence[tuple[int, int]]]

# The maximum time for a replica to catch up after the last fault.
CONVERGENCE_SECONDS = 30
# Limits the violations reported per secret, since one violation often repeats for every later read.
SHOWN_MAX = 10


@dataclass(frozen=True)
class Arrival:
    """When a version was written, and when it was first read from the replica, in monotonic nanoseconds."""

    written: int
    seen: int

    @property
    def seconds(self) -> float:
        return (self.seen - self.written) / 1e9


class SecretHistory:
    """The history lines of one secret."""

    def __init__(self, lines: Iterable[Line], losses: Losses) -> None:
        self.lines = sorted(lines, key=lambda line: int(line["call"]))
        self.own = {line["args"]["value"] for line in self._calls("put", "replica")}
        self.promoted = min((line["return"] for line in self._successful_calls("promote")), default=None)
        made = self.lines[0]
        lost = min(
            (begin for begin, end in losses.get(made.get("args", {}).get("region"), ()) if made["call"] < end),
            default=None,
        )
        # The time from which the secret may have been taken over with its whole region. Later writes to its primary may
        # be lost, and a rejoining region receives only labelled versions.
        self.taken_over = None if lost is None or (self.promoted is not None and self.promoted < lost) else lost

    def _calls(self, op: str, side: str | None = None) -> list[Line]:
        return [line for line in self.lines if line["op"] == op and line.get("args", {}).get("in") == side]

    def _successful_calls(self, op: str, side: str | None = None) -> list[Line]:
        return [line for line in self._calls(op, side) if line["outcome"] == "ok"]

    def _age(self, version: int) -> Age:
        return version in self.own, version

    def violations(self) -> list[str]:
        """Returns a description of each violated guarantee."""
        return [
            *self._phantom_reads(),
            *self._regressions(),
            *self._late_updates(),
            *self._lost_writes(),
            *self._stale_reads(),
            *self._refusals(),
        ]

    def _is_before_takeover(self, line: Line) -> bool:
        return self.taken_over is None or line["return"] < self.taken_over

    def _refusals(self) -> Iterable[str]:
        """Only a primary that was taken over may refuse writes."""
        for line in (*self._calls("put", "primary"), *self._calls("put", "replica")):
            if (
                line["outcome"] == "fail"
                and line.get("code") in DECIDED
                and (line["args"]["in"] == "replica" or self._is_before_takeover(line))
            ):
                yield f"refused a write: {line}"

    def _phantom_reads(self) -> Iterable[str]:
        begun: dict[int, int] = {0: 0}
        for line in (*self._calls("put", "primary"), *self._calls("put", "replica")):
            begun.setdefault(line["args"]["value"], line["call"])
        had = (
            {version for line in self._successful_calls("settle", "primary") for version in line["result"]["versions"]}
            | self.own
            | {0}
        )
        if self.taken_over is not None:
            had |= {line["args"]["value"] for line in self._calls("put", "primary") if line["outcome"] != "fail"}
        for line in self._successful_calls("get"):
            version = line["result"]["value"]
            if version not in had or begun.get(version, line["return"]) >= line["return"]:
                yield f"showed version {version}, which its primary did not have: {line}"

    def _regressions(self) -> Iterable[str]:
        """A read must not return a version older than an earlier read, or than a write that the replica's region
        acknowledged.
        """
        known = [(line["return"], self._age(line["result"]["value"])) for line in self._successful_calls("get")]
        known += [
            (line["return"], self._age(line["args"]["value"])) for line in self._successful_calls("put", "replica")
        ]
        known.sort(reverse=True)
        newest = self._age(0)
        for line in self._successful_calls("get"):
            while known and known[-1][0] < line["call"]:
                newest = max(newest, known.pop()[1])
            if self._age(line["result"]["value"]) < newest:
                yield (
                    f"went back from {'its own ' if newest[0] else ''}version {newest[1]} "
                    f"to {line['result']['value']}: {line}"
                )

    # A promoted secret must not receive further versions from its former primary.
    def _late_updates(self) -> Iterable[str]:
        if self.promoted is None:
            return
        shown = {
            line["result"]["value"] for line in self._successful_calls("get") if line["call"] > self.promoted
        } - self.own
        if len(shown) > 1:
            yield f"followed its former primary after its promotion: it showed versions {sorted(shown)}"

    def _lost_writes(self) -> Iterable[str]:
        """Every acknowledged write to a promoted replica must survive; after a takeover, only the newest must."""
        answered = {line["args"]["value"] for line in self._successful_calls("put", "replica")}
        if self.taken_over is not None:
            answered = set(sorted(answered)[-1:])
        for line in self._successful_calls("settle", "replica"):
            if lost := answered - set(line["result"]["versions"]):
                yield f"lost versions {sorted(lost)}, whose writes its region had answered"

    def _stale_reads(self) -> Iterable[str]:
        """Checks the final reads, which go to every node at the end of the run."""
        settled = max((line["return"] for line in self._successful_calls("settle", "replica")), default=None)
        # A promotion may have succeeded without being acknowledged.
        is_promoted = any(line["outcome"] != "fail" for line in self._calls("promote"))
        if settled is None or is_promoted:
            return
        # A former primary keeps its undelivered versions, but without labels.
        newest = {
            max(line["result"]["labelled"])
            for side in ("primary", "replica")
            for line in self._successful_calls("settle", side)
        }
        if self.taken_over is not None and len(newest) > 1:
            yield f"differs from its former primary after the rejoin: versions {sorted(newest)}"
        last = max(
            (
                line["args"]["value"]
                for line in self._successful_calls("put", "primary")
                if self._is_before_takeover(line)
            ),
            default=0,
        )
        for line in self._successful_calls("get"):
            if line["call"] > settled and line["result"]["value"] < last:
                yield f"never came to version {last}: {line}"

    def arrivals(self) -> list[Arrival]:
        """Returns an arrival for each acknowledged primary write that a replica read returned, or superseded, before
        the promotion.
        """
        readings = sorted(
            (line["return"], line["result"]["value"])
            for line in self._successful_calls("get")
            if line["result"]["value"] not in self.own
            and (self.promoted is None or line["return"] < self.promoted)
            and self._is_before_takeover(line)
        )
        writes = sorted((line["args"]["value"], line["return"]) for line in self._successful_calls("put", "primary"))
        arrivals = []
        for seen, shown in readings:
            while writes and writes[0][0] <= shown:
                written = writes.pop(0)[1]
                arrivals.append(Arrival(written, max(seen, written)))
        return arrivals


@dataclass(frozen=True)
class Lag:
    """Replication lag: the seconds from a write's acknowledgement until its version was read in the other region."""

    # `under_faults` covers writes made before the last fault was healed; `in_calm` covers writes made after all of
    # those had arrived.
    under_faults: list[float]
    in_calm: list[float]
    # The time from healing the last fault until all earlier writes had arrived.
    convergence: float

    def __str__(self) -> str:
        return (
            f"in calm {describe_durations(self.in_calm)}; under faults {describe_durations(self.under_faults)}; "
            f"{self.convergence:.1f} s after the last healing all was there"
        )


def describe_durations(seconds: list[float]) -> str:
    if not seconds:
        return "no versions"
    return f"median {quantile_of(seconds, 0.5):.2f} s, longest {max(seconds):.2f} s ({len(seconds)} versions)"


def lag(arrivals: Sequence[Arrival], healed: int, stopped: int) -> Lag:
    """`healed` is when the last fault ended, and `stopped` is when the clients stopped.

    Reads after `stopped` say nothing about the lag of the last writes.
    """
    converged = max([healed, *(one.seen for one in arrivals if one.written <= healed)])
    return Lag(
        under_faults=[one.seconds for one in arrivals if one.written <= healed],
        in_calm=[one.seconds for one in arrivals if converged < one.written and one.seen < stopped],
        convergence=(converged - healed) / 1e9,
    )


def check(lines: Iterable[Line], healed: int, stopped: int, losses: Losses | None = None) -> tuple[dict[str, Any], Lag]:
    """Returns a verdict in the format of `conclave-check --format json`, and the replication lag."""
    by_key: defaultdict[str, list[Line]] = defaultdict(list)
    for line in lines:
        by_key[line["key"]].append(line)
    secrets = {key: SecretHistory(of_key, losses or {}) for key, of_key in by_key.items()}
    broken = {key: promises for key, secret in secrets.items() if (promises := secret.violations())}
    seen = lag([arrival for secret in secrets.values() for arrival in secret.arrivals()], healed, stopped)
    if seen.convergence > CONVERGENCE_SECONDS:
        broken["all secrets"] = [f"came late: {seen}"]
    model = {
        "model": "replica",
        "operations": sum(map(len, by_key.values())),
        "linearizable": len(secrets) - len(broken.keys() & secrets.keys()),
        "violated": len(broken),
        "undecided": 0,
    }
    findings = [
        {"verdict": "violation", "model": "replica", "key": key, "details": "\n".join(promises[:SHOWN_MAX])}
        for key, promises in broken.items()
    ]
    return {"exitCode": int(bool(broken)), "models": [model], "findings": findings}, seen
