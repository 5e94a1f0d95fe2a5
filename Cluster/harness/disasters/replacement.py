"""Replaces a primary that is lost for good, with its backup, by a new and empty cluster."""

from __future__ import annotations

import shutil

from . import recoveries
from .advice import Operator
from .guards import check_still_served, fail, require_pair, run_as_typed, serving_sites
from .ledger.records import Check
from .script import NotApplicable, Step
from .setup import create_customer_key, follows_accounts
from .site import TIMEOUT_SECONDS, Site
from .world import World, holds_within

ARRIVAL_SECONDS = 90


def replace_primary(world: World, operator: Operator, step: Step) -> str:
    require_pair(world)
    primary, lost = world.serving("primary"), world.production[1]
    if not lost.is_destroyed or lost.region not in world.superseded or world.cut_off:
        raise NotApplicable("no region has taken over from a destroyed one, or a link is cut")
    world.has_run_guarded_command = True
    served = serving_sites(world)
    # The new cluster is healthy before it has the application's key and secret.
    world.shared.refusing_regions.add(lost.region)
    site = _start_empty_cluster(world, lost.region)
    token = world.token_of(site)
    arguments = ["region", "add", site.region, "--endpoint", site.node.peer_address, "--token-file", token]
    result = run_as_typed(primary, *arguments)
    world.coverage.command_ran(step.name, result.status)
    check_still_served(world, served, step)
    if result.status and not result.has_asked:
        raise fail(world, Check.COMMAND_REFUSED, step, result.summary)
    if result.status and step["confirm"] == "no":
        world.destroy(site)
        world.shared.refusing_regions.remove(lost.region)
        return "it asks, and is not confirmed"
    if result.status and (result := run_as_typed(primary, *arguments, "--yes")).status:
        raise fail(world, Check.COMMAND_REFUSED, step, result.summary)
    _take_place(world, site, lost)
    check_still_served(world, served, step)
    first_steps, _, fail_back = result.stdout.partition("To make it the primary")
    operator.follow_message(primary, first_steps)
    if not holds_within(ARRIVAL_SECONDS, lambda: follows_accounts(site)):
        raise fail(world, Check.ADVICE_FAILS, step, f"{site} lacks the accounts after: {result.stdout}")
    _equip(world, site)

    def has_caught_up() -> bool:
        return world.reader.read(site).state == world.reader.read(primary).state

    # The ledger must not read the cluster before this: no call has written that an item is missing.
    if not holds_within(ARRIVAL_SECONDS, has_caught_up, every=2):
        findings = " ".join(finding.text for other in world.production for finding in other.findings())
        raise fail(world, Check.ADVICE_FAILS, step, f"{site} lacks items after: {result.stdout} {findings}")
    world.observe_all()
    operator.follow_message(primary, fail_back)
    world.observe_all()
    check_still_served(world, served, step)
    if world.primary is not site:
        raise fail(world, Check.ADVICE_FAILS, step, f"{site} is not the primary after: {result.stdout}")
    return f"{site} is the primary"


def _start_empty_cluster(world: World, region: str) -> Site:
    site = world.add_site(region, "replacement")
    site.program.init(site.node.data, region, site.node.peer_address, [])
    site.node.start()
    site.node.wait_until_serving(TIMEOUT_SECONDS)
    return site


def _take_place(world: World, site: Site, lost: Site) -> None:
    """Gives up all that is left of the lost cluster."""
    if world.copy and world.copy.region == lost.region:
        world.discard_copy()
    if world.abandoned and world.abandoned.region == lost.region:
        world.abandoned = None
    shutil.rmtree(site.backup)
    site.backup.mkdir()
    shutil.copy(site.node.data / "seal.key", site.seal_key)
    world.production[world.production.index(lost)] = site
    world.superseded.discard(site.region)
    world.regions_with_removals.discard(site.region)
    world.coverage.in_force.discard("destroy")


def _equip(world: World, site: Site) -> None:
    """Gives the cluster what the set-up gives to each region."""
    create_customer_key(site)
    site.start_runner()
    world.receiver.add_to(site.node)
    recoveries.schedule_backups(site)
