"""Runs the commands after which one region takes another's data, and tells the ledger what their plans have named."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from .ledger.health import check_revert_resumed
from .ledger.records import LOGIN, THIRD_REGION, VALUE, Check, Fact, Recovery, Violation
from .plans import named_losses, near_end, run_confirmed
from .site import Result, Site
from .world import World, holds_within

SCHEDULE = ("operator", "snapshot", "schedule")
SNAPSHOT_SECONDS = 60


def resume_cluster(world: World, site: Site, options: Sequence[str] = (), interrupt: int = 0) -> Result:
    """Reads the plan of `operator resume`, and confirms it."""
    command = ["operator", "resume", *options]
    with _learning_series(site):
        results = [site.operate(*command, "--dry-run")]
        needs_consent = any(map(results[0].json.get, ("is_reverted", "former_members", "is_salvage_behind_region")))
        command.append("--accept-data-loss" if needs_consent else "--yes")
        _prepare_rotations(world, site)
        if interrupt:
            # The command compares three times as often as its dry run.
            results.append(site.operate(*command, interruption=near_end(interrupt, 3 * results[0].seconds)))
        results.append(_with_functions(world, site, command))
        refused = re.search(r"--accept-timeline (\w+)", results[-1].stderr)
        if refused and site.region in world.regions_with_removals:
            for other in world.others(site):
                other.operate("region", "resume", site.region, "--accept-timeline", refused[1])
            results.append(_with_functions(world, site, command))
        if "the plan has changed" in results[-1].stderr:
            # A delivery or a rotation may rightly have changed the first plan.
            world.say(f"  the first attempt fails: {results[-1].summary}")
            results.append(_with_functions(world, site, command))
        if not results[-1].has_resumed and world.former and "cluster-reverted" in site.finding_codes():
            # A write of the former members has reached the backup since the plan.
            world.say(f"  the cluster is reverted meanwhile: {results[-1].summary}")
            results.append(_with_functions(world, site, ["operator", "resume", *options, "--accept-data-loss"]))
    if not results[-1].has_resumed:
        world.report([Violation(Check.COMMAND_REFUSED, "resume", results[-1].summary)])
    for result in results[1:]:
        world.coverage.command_ran("resume", result.status)
    for plan, row in ((result.json, row) for result in results for row in result.json.get("regions", [])):
        other = world.in_region(row["region"])
        _record_resume(world, site, other, row["lost"], keeps_restored="--keep-restored" in options)
        if taken := _losses_by_taking(world, site, other, row["taken"]) | _doubted_creations(plan, row["taken"]):
            world.history.recoveries.append(Recovery("take", other.name, site.name, time.time(), taken))
    _await_effects(world, site)
    if site.lost_by_revert and results[-1].has_resumed and site is world.primary:
        plans = [[r.json.get("newer_backup"), [row["lost"] for row in r.json.get("regions", [])]] for r in results]
        named = set(named_losses(plans))
        world.report(check_revert_resumed(world.history, site.name, site.lost_by_revert, named, site.origin))
    site.lost_by_revert = None
    return results[-1]


def _losses_by_taking(world: World, site: Site, other: Site, changes: list[dict[str, Any]]) -> frozenset[Fact]:
    """A taken change may replace an item by another of the same name, or a value by a later one of another branch."""
    replaced = named_losses([change for change in changes if change["change"] == "replaced"])
    values = (fact for fact in named_losses(changes) if fact.aspect == VALUE)
    return frozenset([*replaced, *(fact for fact in values if world.history.serves_later(other.name, site.name, fact))])


def _doubted_creations(plan: dict[str, Any], changes: list[dict[str, Any]]) -> frozenset[Fact]:
    """A reverted cluster cannot tell an orphan from an item of its lost history, so its plan also lists a loss (R29)."""
    losses = (plan.get("newer_backup") or {}).get("lost", [])
    doubt = "possibly undone after the region received it"
    doubted = {loss["name"] for loss in losses if doubt in loss.get("attributes", [])}
    return frozenset(named_losses([c for c in changes if c["change"] == "created" and c["name"] in doubted]))


def resume_separately(world: World, site: Site, interrupt: int = 0) -> str:
    """Resumes with separate commands, which must work unattended if the other regions have nothing newer."""
    view = world.observe(site)
    others = [world.observe(other) for other in world.others(site) if other.has_majority]
    is_lossless = all(
        other.state == view.state
        and all(other.recoverable[item] <= view.recoverable[item] for item in view.recoverable)
        for other in others
    )
    results = [resume_rotations(world, site), schedule_backups(site)]
    results += [resume_region(world, site, other, interrupt) for other in world.others(site)]
    refusals = " ".join(result.summary for result in results if not result.has_resumed)
    if refusals and is_lossless:
        world.report([Violation(Check.COMMAND_REFUSED, "resume", refusals)])
    return refusals


def resume_region(world: World, site: Site, other: Site, interrupt: int = 0) -> Result:
    result, _ = run_confirmed(world, site, "resume", ["region", "resume", other.region], interrupt)
    if result.status == 0:
        _record_resume(world, site, other, [])
        _await_effects(world, site)
    return result


def resume_rotations(world: World, site: Site, options: Sequence[str] = (), interrupt: int = 0) -> Result:
    command = ["rotation", "resume", *options]
    _prepare_rotations(world, site)
    if interrupt:
        interruption = near_end(interrupt, site.operate("region", "list").seconds)
        world.coverage.command_ran("resume", site.operate(*command, interruption=interruption).status)
    result = _with_functions(world, site, command)
    world.coverage.command_ran("resume", result.status)
    return result


def schedule_backups(site: Site, options: Sequence[str] = ("--every", "6h", "--keep", "100")) -> Result:
    with _learning_series(site):
        return site.operate(*SCHEDULE, *options)


def rejoin(world: World, site: Site, source: Site, interrupt: int = 0) -> Result:
    result, named = run_confirmed(world, site, "rejoin", ["region", "rejoin", source.region], interrupt)
    if result.status == 0:
        circumstance = "rolled-back-primary" if source.region in world.rolled_back else ""
        world.history.recoveries.append(Recovery("rejoin", source.name, site.name, time.time(), named, circumstance))
        if site is not world.copy:
            world.superseded.discard(site.region)
        _await_effects(world, source)
    return result


def repair(world: World, site: Site, other: Site) -> Result:
    """Overwrites what `region compare` lists."""
    result, named = run_confirmed(world, site, "compare", ["region", "compare", other.region])
    _record_advised(world, "compare", site, other, named)
    _await_effects(world, site)
    return result


def promote_orphans(world: World, site: Site, former: Site) -> Result:
    """Promotes a region whose primary is itself a replica.

    Unlike after an outage, that former primary may go back only on what a third region keeps until its own rejoin.
    """
    if _advises_other_region(site, former) and not _advises_other_region(former, site):
        world.say(f"  the plan of {site} advises promoting {former} instead")
        site, former = former, site
    views = world.observe_all()
    result, named = run_confirmed(world, site, "promote", ["region", "promote", "--from", former.region])
    owners = {name: view for name, view in views.items() if LOGIN in view.owned and name != site.name}
    for other in world.others(site):
        served = world.history.state(other.name).items()
        kept = {fact for name, view in owners.items() if name != other.name for fact, _ in view.state.items() & served}
        circumstance = "" if other is former or other.name in owners else THIRD_REGION
        recovery = Recovery("promote-orphans", site.name, other.name, time.time(), named | kept, circumstance)
        world.history.recoveries.append(recovery)
    if LOGIN in world.observe(site).owned:
        world.superseded.discard(site.region)
    _await_effects(world, site)
    return result


def _advises_other_region(site: Site, former: Site) -> bool:
    return "alternative_command" in site.operate("region", "promote", "--from", former.region, "--dry-run").json


def _prepare_rotations(world: World, site: Site) -> None:
    """Starts a runner, and stops a former primary that cannot know of the takeover (regions.md R24)."""
    site.start_runner()
    if site is world.copy:
        world.rotations.resumed_copies.add(site.name)
    if site is world.primary:
        for former in map(world.in_region, world.superseded):
            if not world.are_linked(site, former):
                former.stop()
        world.rotations.hand_over(site.name, time.time())


def _with_functions(world: World, site: Site, command: Sequence[str]) -> Result:
    """A region lacks the copy of a function if it takes over just after a switch-over, or from a restored replica."""
    result = site.operate(*command)
    if "pass --use-own-functions" not in result.stdout:
        return result
    world.say("  the command asks for --use-own-functions")
    if missing := re.search(r"has no function '(.+?)'", result.stdout):
        site.run(["conclave", "function", "create", missing[1], "--kind", "postgresql-single-user", "--secret", LOGIN])
    site.operate("rotation", "resume", "--use-own-functions")
    return result


@contextmanager
def _learning_series(site: Site) -> Iterator[None]:
    """Waits for the cluster's first snapshot, if the enclosed command has set its first schedule."""
    known = site.series_in_backup()
    yield
    if not site.series and site.operate(*SCHEDULE).json.get("interval_seconds"):
        holds_within(SNAPSHOT_SECONDS, lambda: site.series_in_backup() - known)
        site.series = sorted(site.series_in_backup() - known)[-1:]


def _record_resume(world: World, site: Site, other: Site, lost: object, *, keeps_restored: bool = False) -> None:
    is_owner = LOGIN in world.reader.read(site, [LOGIN]).owned
    command = "copy-resume" if site is world.copy else "resume" if is_owner else "standby-resume"
    named = frozenset(named_losses(lost))
    if keeps_restored:
        world.history.recoveries.append(Recovery(command, site.name, other.name, time.time(), named))
    else:
        _record_advised(world, command, site, other, named)
    if is_owner:
        world.rolled_back.add(other.region)


def _record_advised(world: World, command: str, site: Site, other: Site, named: frozenset[Fact]) -> None:
    """Advice to a reverted cluster must keep the newer side, so its plan excuses only what both sides have changed,
    and final deletions, which no resume takes. A salvaged cluster cannot tell which side is newer, so its plan excuses
    all that it names.
    """
    circumstance = ""
    if site.lost_by_revert is not None and site.origin != "salvage":
        circumstance = "revert"
        deleted = {fact for fact, value in world.history.state(other.name).items() if value is None}
        named = frozenset(fact for fact in named if fact in deleted or world.history.has_changed(site.name, fact.item))
    world.history.recoveries.append(Recovery(command, site.name, other.name, time.time(), named, circumstance))


def _await_effects(world: World, source: Site) -> None:
    world.await_deliveries(source)
    world.observe_all()
