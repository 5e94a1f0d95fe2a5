"""Restores a region's backup, as the successor of a destroyed cluster or as a practice copy."""

from __future__ import annotations

import shutil
import time
from datetime import datetime, timezone
from pathlib import Path

from .ledger.backups import Restore, check_restore
from .ledger.records import Moment, State
from .plans import named_losses
from .script import CannotContinue, NotApplicable, Step
from .site import TIMEOUT_SECONDS, Result, Site, parse_time
from .world import World, holds_within

# The five minutes in which a lost file must be noticed (regions.md R18), scaled for nodes with `short-schedules`.
NOTICE_SECONDS = 30
SHIPPING_SECONDS = 20


def format_time(seconds: float) -> str:
    return datetime.fromtimestamp(seconds + 0.0001, timezone.utc).isoformat(timespec="milliseconds")


def is_shipped(site: Site) -> bool:
    return bool(site.operate("operator", "snapshot", "schedule").json.get("lag", {}).get("seconds") == 0)


def restore(world: World, step: Step) -> str:
    """Replaces the destroyed cluster. If the command refuses, tries the latest state, and then each snapshot alone."""
    lost = next((site for site in world.production if site.is_destroyed), None)
    if lost is None:
        raise NotApplicable("no region is destroyed")
    moment = world.moments.get(step.target)
    original = _original(world, lost, moment)
    site = world.add_site(lost.region, "successor")
    result = _restore_moment(world, site, original, step)
    if result.status == 0:
        expected = moment.states.get(original.name, {}) if moment else {}
        _check(world, site, original, result, expected)
    else:
        practised = tuple(s.timeline for s in world.sites if s.name in world.history.copies and s.timeline)
        files = [file for file in sorted(site.backup.glob("*.snapshot")) if not file.name.startswith(practised)]
        attempts = [(file, options) for file in reversed(files) for options in (["--at", "latest"], [])]
        if not any(_run(site, file, options).status == 0 for file, options in attempts):
            _check(world, site, original, result, {}, is_promised="lost-file" not in _faults(world, original))
            raise CannotContinue(f"no snapshot of {site.region} can be restored")
        _start(site)
    site.start_runner()
    world.production[world.production.index(lost)] = site
    world.rotations.risks.add("restore")
    world.coverage.in_force.discard("destroy")
    return result.summary


def practice(world: World, step: Step) -> str:
    """Restores a copy beside a running cluster. The copy runs until the next one, or until the regions settle."""
    running = world.serving(step["in"])
    moment = world.moments.get(step.target)
    original = _original(world, running, moment)
    world.discard_copy()
    is_current = original is running and bool(running.timeline)
    if is_current:
        time.sleep(max(0, running.backup_faults.get("lost-file", 0) + NOTICE_SECONDS - time.time()))
    before = world.observe(running).state
    is_complete = is_current and holds_within(SHIPPING_SECONDS, lambda: is_shipped(running), every=1)
    is_promised = is_complete and (moment is None or _is_listed(running, moment)) and not running.findings()
    site = world.add_site(running.region, "copy")
    result = _restore_moment(world, site, original, step)
    latest = dict(before.items() & world.observe(running).state.items()) if is_promised else {}
    expected = moment.states.get(original.name, {}) if moment else latest
    _check(world, site, original, result, expected, latest, is_promised=is_promised)
    world.copy = None if result.status else site
    return result.summary


def _original(world: World, latest: Site, moment: Moment | None) -> Site:
    """Returns the cluster that served the region at the moment."""
    then = [site for site in world.sites if moment and site.region == latest.region and site.name in moment.states]
    return then[0] if then else latest


def _is_listed(site: Site, moment: Moment) -> bool:
    ranges = site.operate("operator", "snapshot", "list").json.get("ranges", [])
    own = [row for row in ranges if row["timeline"] == site.timeline]
    return any(parse_time(row["from"]) <= moment.time <= parse_time(row["to"]) for row in own)


def _restore_moment(world: World, site: Site, original: Site, step: Step) -> Result:
    moment = world.moments.get(step.target)
    options = ["--at", format_time(moment.time) if moment else "latest"]
    result = _run(site, site.backup, options, int(step["interrupt"]))
    world.coverage.command_ran(step.name, was_interrupted=result.was_killed)
    if result.was_killed:
        result = _run(site, site.backup, options)
    if result.status and "name the snapshot" in result.stderr:
        # The backup has several timelines, and the operator knows which is the original's.
        for file in sorted(site.backup.glob(f"{original.timeline}-*.snapshot"), reverse=True):
            if (result := _run(site, file, options)).status == 0:
                break
    return result


def _run(site: Site, source: Path, options: list[str], interrupt: int = 0) -> Result:
    """Restores into an empty data directory. An interruption comes when that has `interrupt` entries."""
    node = site.node
    shutil.rmtree(node.data, ignore_errors=True)
    return site.operate(
        *("operator", "snapshot", "restore", source, *options),
        *("--seal-key-file", site.seal_key, "--peer-listen", node.peer_address, "--listen", node.addresses.api),
        interruption=(lambda *_: len(list(node.data.glob("*"))) >= interrupt) if interrupt else None,
    )


def _start(site: Site) -> None:
    shutil.copy(site.seal_key, site.node.data / "seal.key")
    site.node.start()
    site.node.wait_until_serving(TIMEOUT_SECONDS)


def _faults(world: World, original: Site) -> frozenset[str]:
    return frozenset(fault for site in world.sites if site.region == original.region for fault in site.backup_faults)


def _check(
    world: World,
    site: Site,
    original: Site,
    result: Result,
    expected: State,
    latest: State | None = None,
    *,
    is_promised: bool = False,
) -> None:
    """Starts the cluster if the command has restored it, and has the ledger judge the result."""
    restored = None
    if result.status == 0:
        # Other regions must not deliver to the cluster before it is read.
        with world.isolated(site):
            _start(site)
            restored = world.observe(site).state
    record = Restore(
        original.name,
        expected,
        restored,
        output=result.summary,
        is_promised=is_promised,
        latest={} if "known only up to" in result.stderr else latest or {},
        named=frozenset(named_losses(result.json)),
        faults=_faults(world, original),
        warns_of_clocks="clock" in result.stdout + result.stderr,
    )
    world.report(check_restore(world.history, record))
