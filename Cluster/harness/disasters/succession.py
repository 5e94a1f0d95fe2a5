"""Steps in which two clusters of one region both run: an original returns, or a practice copy is resumed by mistake."""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial

from botocore.exceptions import ClientError

from .ledger.health import check_fence
from .ledger.records import LOGIN, Check, Violation
from .restores import await_shipping
from .script import NotApplicable, Step
from .site import Site
from .world import World, holds_within

FENCE_SECONDS = 60
FINDING_SECONDS = 10
# The ledger does not record this value, so it is a violation wherever else it appears.
STRAY_VALUE = "stray"
COPY_RESUME = frozenset(["copy-resume"])


def return_original(world: World, _: Step) -> None:
    """Starts a cluster that was taken for lost, lets it accept writes while cut off, connects it, and stops it."""
    original = world.abandoned
    if original is None:
        raise NotApplicable("no successor has left its original's addresses free")
    _require_witnesses(world, world.in_region(original.region))
    world.abandoned = None
    client = original.node.client()
    overwrite = partial(client.put_secret_value, SecretId="app/plain", SecretString=STRAY_VALUE)
    create = partial(client.create_secret, SecretString=STRAY_VALUE)
    rotate = partial(client.rotate_secret, SecretId=LOGIN)
    with world.isolated(original):
        for node in original.nodes:
            node.restart()
        original.wait_until_serving()
        original.start_runner()
        is_accepted(overwrite)
        is_accepted(rotate)
        before = world.reader.read(original).state
    is_reported = holds_within(FENCE_SECONDS, lambda: "cluster-superseded" in original.finding_codes(), every=1)
    accepts_writes = any(map(is_accepted, (overwrite, partial(create, Name="stray"))))
    after = world.reader.read(original).state
    world.report(check_fence(original.name, before, after, is_reported=is_reported, accepts_writes=accepts_writes))
    if not holds_within(FINDING_SECONDS, lambda: original.node.is_superseded):
        world.report([Violation(Check.ORIGINAL_NOT_FENCED, original.name, f"{original} passes /health")])
    original.stop()


def resume_copy(world: World, step: Step) -> str:
    """Claims that the practice copy's original is gone, although the other regions reach it."""
    copy = world.serving("copy")
    _require_witnesses(world, world.in_region(copy.region))
    if world.moved_region not in ("", copy.region):
        raise NotApplicable("the copy may not know the other regions' addresses")
    copy.start_runner()
    commands = [("operator", "resume", "--yes")]
    if step["mode"] == "separate":
        commands = [("rotation", "resume", "--no-wait"), *(("region", "resume", s.region) for s in world.others(copy))]
    for command in commands:
        result = copy.operate(*command)
        world.coverage.command_ran("resume", result.status)
        # The findings may date from the moment between the claim and its refusal.
        is_copy = holds_within(FINDING_SECONDS, lambda: "cluster-is-copy" in copy.finding_codes(), every=1)
        if result.has_resumed or not is_copy:
            world.report([Violation(Check.COPY_ACCEPTED, copy.name, f"{copy}$ {' '.join(command)}")])
    world.observe_all()
    return result.summary


def resume_isolated_copy(world: World, follow_advice: Callable[[], object]) -> str:
    """Resumes a copy that no region can refuse, and that ships to its original's backup. It has no runner.

    The original must report that. The operator then stops the copy, and follows the original's advice.
    """
    copy = world.serving("copy")
    original = world.in_region(copy.region)
    world.require_green()
    known_series = original.series_in_backup()
    copy.stop_runner()
    with world.isolated(copy):
        result = copy.operate("operator", "resume", "--accept-data-loss", "--no-wait")
        world.coverage.command_ran("resume", result.status)
        is_accepted(partial(copy.node.client().put_secret_value, SecretId="app/plain", SecretString=STRAY_VALUE))
        is_shipping = "cluster-is-copy" not in copy.finding_codes() and await_shipping(copy)
        if is_shipping and not holds_within(FENCE_SECONDS, original.findings, every=1):
            details = f"{copy} ships beside {original}"
            world.report([Violation(Check.RESUMED_COPY_NOT_REPORTED, original.name, details, COPY_RESUME)])
        world.discard_copy()
    copy.series += sorted(original.series_in_backup() - known_series)
    original.backup_faults["copy-resume"] = original.sole_writer_since = time.time()
    follow_advice()
    return result.summary


def _require_witnesses(world: World, site: Site) -> None:
    """Skips the step unless all other regions reach the site, and have accepted it as its region's cluster."""
    if not all(world.are_linked(site, other) for other in world.others(site)):
        raise NotApplicable("a region is down or cut off")
    # A finding outlasts a resume until the node's next check.
    if not holds_within(FINDING_SECONDS, lambda: not any(map(Site.is_paused_by_restore, world.production)), every=1):
        raise NotApplicable("a restored region has not been resumed")


def is_accepted(call: Callable[[], object]) -> bool:
    try:
        call()
    except ClientError:
        return False
    return True
