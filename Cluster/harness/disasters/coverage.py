"""Counts the faults that took effect, and the operator's commands that ran while one was in force."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field

COMMANDS = (
    *("switch-over", "promote", "rejoin", "restore", "recover", "salvage"),
    *("practice", "resume", "compare", "undo", "rotate-keys"),
    *("leave-accounts", "remove-rule", "remove-region", "promote-returned", "revoke-in-outage", "replace-primary"),
)
FAULTS = (
    *("kill", "pause", "stall", "cut", "block", "skew", "jump", "split"),
    *("damage", "lose", "truncate", "unmount", "destroy", "revert", "clone", "interrupt"),
)


@dataclass
class Coverage:
    faults: Counter[str] = field(default_factory=Counter)
    pairs: Counter[tuple[str, str]] = field(default_factory=Counter)
    refusals: Counter[str] = field(default_factory=Counter)
    judged_reads: int = 0
    in_force: set[str] = field(default_factory=set)
    # The pairs at the time when each fault last began.
    _pairs_before: dict[str, Counter[tuple[str, str]]] = field(default_factory=dict)

    def fault_took_effect(self, fault: str) -> None:
        self.faults[fault] += 1
        self.in_force.add(fault)
        self._pairs_before[fault] = self.pairs.copy()

    def retract(self, fault: str) -> None:
        """Forgets the last fault of this kind, which has ended before it had an effect."""
        self.faults[fault] -= 1
        added = self.pairs - self._pairs_before[fault]
        self.pairs -= Counter({pair: count for pair, count in added.items() if pair[1] == fault})

    def command_ran(self, command: str, status: int) -> None:
        """Takes the command's exit status, which is negative if it was interrupted."""
        was_interrupted = status < 0
        self.refusals[command] += status > 0
        self.faults["interrupt"] += was_interrupted
        met = self.in_force | ({"interrupt"} if was_interrupted else set())
        self.pairs.update((command, fault) for fault in met or {"none"})

    def add(self, other: Coverage) -> None:
        self.faults += other.faults
        self.pairs += other.pairs
        self.refusals += other.refusals
        self.judged_reads += other.judged_reads

    def __str__(self) -> str:
        columns = (*FAULTS, "none")
        rows: list[list[object]] = [
            ["", *columns, "refused"],
            ["took effect", *(self.faults[fault] or "-" for fault in FAULTS)],
        ]
        for command in COMMANDS:
            counts = [*(self.pairs[command, fault] for fault in columns), self.refusals[command]]
            rows.append([command, *(count or "-" for count in counts)])
        lines = [f"{row[0]:16}" + "".join(f"{cell:>10}" for cell in row[1:]) for row in rows]
        met = sum(fault != "none" for _, fault in self.pairs)
        lines.append(f"{met} of {len(COMMANDS) * len(FAULTS)} pairs of a command and a fault have met.")
        return "\n".join([*lines, f"{self.judged_reads} reads have tested a healthy node."])
