"""Confirms the plans of commands, and extracts the losses that they name."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from .ledger.records import ACCESS, VALUE, Fact
from .reader import item_named
from .site import Interruption, Result, Site
from .world import World

# What each effect of a difference names. The other effects lose nothing that the ledger checks.
ASPECTS = {
    **dict.fromkeys(("value-lost", "password-rotated", "deletion-reverted"), VALUE),
    **dict.fromkeys(("access-may-widen", "access-key-revived"), ACCESS),
}


def named_losses(plan: Any) -> Iterator[Fact]:
    """Searches a command's JSON. A row that merely lists an item names no loss."""
    if isinstance(plan, dict):
        item = item_named(f"{plan.get('name')} {plan.get('owner')}")
        if item and "effects" in plan:
            yield from (Fact(item, ASPECTS[effect]) for effect in plan["effects"] if effect in ASPECTS)
            # Another item of that name takes its place, with a policy of its own.
            if plan.get("change") == "replaced" and "deletion-reverted" in plan["effects"]:
                yield Fact(item, ACCESS)
            # The other region may have the current version, but still as the pending one of a rotation.
            if "labels" in plan.get("attributes", []):
                yield Fact(item, VALUE)
        elif item and (plan.get("lost_versions") or plan.get("change")):
            yield Fact(item, ACCESS if plan.get("type") in ("access-key", "resource-policy") else VALUE)
        plan = list(plan.values())
    if isinstance(plan, list):
        for member in plan:
            yield from named_losses(member)


def near_end(stage: int, expected_seconds: float) -> Interruption:
    """For commands that print no progress: stages 1 to 3 are at 50, 75 and 100 % of the expected time."""
    return lambda _, seconds: seconds > expected_seconds * (stage + 1) / 4


def run_confirmed(
    world: World, site: Site, name: str, arguments: Sequence[str], interrupt: int = 0
) -> tuple[Result, frozenset[Fact]]:
    """Runs a command, confirms its plan if it shows one, and runs it again if it was interrupted.

    Returns the last result, and the losses that the confirmed plans have named.
    """
    interruption = near_end(interrupt, site.operate("region", "list").seconds) if interrupt else None
    preview = ["--dry-run"] if name in ("promote", "rejoin") else []
    result = site.operate(*arguments, *preview, interruption=None if preview else interruption)
    named: frozenset[Fact] = frozenset()
    if name != "resume" and (plan := result.json.get("plan")):
        named = frozenset(named_losses(result.json))
        result = site.operate(*arguments, "--accept-data-loss", "--plan", plan, interruption=interruption)
    world.coverage.command_ran(name, result.status)
    if result.was_killed:
        result, more = run_confirmed(world, site, name, arguments)
        named |= more
    return result, named
