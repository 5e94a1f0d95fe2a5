"""Restores a region's backup, as the successor of a destroyed cluster or as a practice copy."""

from __future__ import annotations

import re
import shutil
import time
from dataclasses import replace
from datetime import datetime, timezone
from pathlib import Path

from .ledger.backups import BackupPromise, Restore, check_restore
from .ledger.records import Check, Moment, Violation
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


def await_shipping(site: Site) -> bool:
    """Whether the backup gets all earlier calls. Under a fault, the cluster's own entries may never let the lag end."""
    began = time.monotonic()

    def has_caught_up() -> bool:
        waited = time.monotonic() - began
        lag = site.operate("operator", "snapshot", "schedule").json.get("lag", {}).get("seconds")
        return lag is not None and (lag == 0 or lag + 1 < waited)

    return holds_within(SHIPPING_SECONDS, has_caught_up, every=1)


def restore(world: World, step: Step) -> str:
    """Replaces the destroyed cluster. If the command refuses, tries the latest state, and then each snapshot alone."""
    lost = next((site for site in world.production if site.is_destroyed), None)
    if lost is None:
        raise NotApplicable("no region is destroyed")
    moment = world.moments.get(step.target)
    original = _original(world, lost, moment)
    # Only one region moves, since two that have both moved must be paired again.
    if step["address"] == "new" and not world.moved_region:
        world.moved_region, world.abandoned = lost.region, lost
    site = world.add_site(lost.region, "successor")
    result = _restore_moment(world, site, original, step)
    _check(world, site, original, result, moment, world.last_shipped.get(original))
    if result.status:
        practised = tuple(world.series_of_copies())
        files = [file for file in sorted(site.backup.glob("*.snapshot")) if not file.name.startswith(practised)]
        attempts = [(file, options) for file in reversed(files) for options in (["--at", "latest"], [])]
        results = (run_restore(site, file, options) for file, options in attempts)
        fallback = next((other for other in results if other.status == 0), None)
        if fallback is None:
            if "lost-file" not in original.backup_faults:
                world.report([Violation(Check.RESTORE_REFUSED, original.name, result.summary)])
            raise CannotContinue(f"no snapshot of {site.region} can be restored")
        _check(world, site, original, fallback, None, None)
    site.start_runner()
    world.production[world.production.index(lost)] = site
    world.rolled_back.add(site.region)
    world.rotations.risks.add("restore")
    world.coverage.in_force.discard("destroy")
    return result.summary


def practice(world: World, step: Step) -> str:
    """Restores a copy beside a running cluster. The copy runs until the next one, or until the regions settle."""
    running = world.serving(step["in"])
    moment = world.moments.get(step.target)
    original = _original(world, running, moment)
    world.discard_copy()
    promise = None
    if original is running and running.series:
        time.sleep(max(0, running.backup_faults.get("lost-file", 0) + NOTICE_SECONDS - time.time()))
        promise = promise_of(world, running, SHIPPING_SECONDS)
    site = world.add_site(running.region, "copy")
    result = _restore_moment(world, site, original, step)
    if promise:
        promise = replace(promise, latest=dict(promise.latest.items() & world.observe(running).state.items()))
    _check(world, site, original, result, moment, promise)
    world.copy = None if result.status else site
    return result.summary


def _original(world: World, latest: Site, moment: Moment | None) -> Site:
    """Returns the cluster that served the region at the moment."""
    then = [site for site in world.sites if moment and site.region == latest.region and site.name in moment.states]
    return then[0] if then else latest


def promise_of(world: World, site: Site, seconds: float) -> BackupPromise | None:
    """Returns None unless the cluster is green, and has shipped everything within `seconds`."""
    before = world.observe(site).state
    if not holds_within(seconds, lambda: is_shipped(site), every=1) or site.findings():
        return None
    world.update_series()
    rows = site.operate("operator", "snapshot", "list").json.get("ranges", [])
    ranges = [(parse_time(row["from"]), parse_time(row["to"])) for row in rows if row["timeline"] in site.series]
    # A rotation or a delivery may have changed something meanwhile.
    return BackupPromise(dict(before.items() & world.observe(site).state.items()), ranges)


def _restore_moment(world: World, site: Site, original: Site, step: Step) -> Result:
    moment = world.moments.get(step.target)
    options = ["--at", format_time(moment.time) if moment else "latest"]
    result = run_restore(site, site.backup, options, int(step["interrupt"]))
    world.coverage.command_ran(step.name, result.status)
    if result.was_killed:
        result = run_restore(site, site.backup, options)
        if result.status and str(site.node.data) in result.stderr:
            world.say(f"  the repeated restore refuses: {result.summary}")
            if not re.search("delete|remove|empty", result.stderr):
                world.report([Violation(Check.COMMAND_REFUSED, "restore", result.summary, frozenset(["interrupt"]))])
            shutil.rmtree(site.node.data)
            result = run_restore(site, site.backup, options)
    if result.status and "name the snapshot" in result.stderr:
        # The backup has several series, and the operator knows which are the original's.
        files = [file for series in original.series for file in sorted(site.backup.glob(f"{series}-*.snapshot"))]
        for file in reversed(files):
            if (result := run_restore(site, file, options)).status == 0:
                break
    return result


def run_restore(site: Site, source: Path, options: list[str], interrupt: int = 0) -> Result:
    """An interruption comes when the data directory has `interrupt` entries."""
    node = site.node
    return site.operate(
        *("operator", "snapshot", "restore", source, *options),
        *("--seal-key-file", site.seal_key, "--peer-listen", node.peer_address, "--listen", node.addresses.api),
        interruption=(lambda *_: len(list(node.data.glob("*"))) >= interrupt) if interrupt else None,
    )


def _start(site: Site) -> None:
    shutil.copy(site.seal_key, site.node.data / "seal.key")
    site.node.start()
    site.node.wait_until_serving(TIMEOUT_SECONDS)


def _check(
    world: World, site: Site, original: Site, result: Result, moment: Moment | None, promise: BackupPromise | None
) -> None:
    """Starts the cluster if the command has restored it, and has the ledger judge the result."""
    restored = None
    if result.status == 0:
        # Other regions must not deliver to the cluster before it is read.
        with world.isolated(site):
            _start(site)
            restored = world.observe(site).state
    time_asked = moment.time if moment else None
    latest = promise.latest if promise else {}
    incomplete_reason = result.stderr.partition("known only up to")[2]
    is_list_excused = incomplete_reason and (original.backup_faults or re.search("timeline|series", incomplete_reason))
    record = Restore(
        original.name,
        moment.states.get(original.name, {}) if moment else latest,
        restored,
        output=result.summary if result.status else result.stderr.strip(),
        is_promised=promise is not None and promise.covers(time_asked),
        latest={} if is_list_excused else latest,
        named=frozenset(named_losses(result.json)),
        moment=time_asked,
        has_lost_file="lost-file" in original.backup_faults,
        has_copy_series=bool(world.series_of_copies() & site.series_in_backup()),
        warns_of_clocks="clock" in result.stdout + result.stderr,
    )
    world.report(check_restore(world.history, record))
