"""Steps in which one node goes on without the others: `cluster recover`, a salvage, and the return of those others."""

from __future__ import annotations

import shlex
import shutil
import time
from dataclasses import replace
from functools import partial
from pathlib import Path

from ..images import freeze
from .ledger.health import check_dismissal, check_fence, check_kept, check_newer_backup_named, check_revert_reported
from .ledger.records import PASSWORD, VALUE, Changes, Check, Fact, State, Violation
from .machines import FINDING_SECONDS
from .restores import await_shipping, run_restore
from .script import CannotContinue, NotApplicable, Step
from .site import Result, Site, SiteNode
from .succession import FENCE_SECONDS, STRAY_VALUE, is_accepted
from .world import GRACE_SECONDS, World, holds_within, slots


def go_on_alone(world: World, step: Step) -> str:
    """Runs `recover` or `salvage`. To the ledger, the result is a new cluster at the survivor's addresses."""
    former = world.serving(step.target)
    survivor = _choose_survivor(world, former, step)
    is_complete = former.current_leader() is survivor and step["log"] == "kept"
    world.await_deliveries(former)
    shipped = _shipped_changes(world, former)
    _give_up_others(world, former, survivor, step)
    site = world.add_site(former.region, "recovered" if step.name == "recover" else "salvaged", at=[survivor.slot])
    command, result = _make_first_node(world, site, survivor, step)
    if result.status:
        world.report([Violation(Check.COMMAND_REFUSED, command, result.summary)])
        raise CannotContinue(f"{survivor} of {former} cannot go on")
    _take_over(world, site, former, command)
    # Other regions must not deliver to the cluster before it is read.
    with world.isolated(site):
        site.node.start()
        site.wait_until_serving()
        world.observe(site)
    lacking = world.history.lacking(site.name, world.history.current(former.name))
    site.lost_by_revert = world.history.lacking(site.name, shipped)
    if command == "restore":
        world.report(check_kept(site.name, site.lost_by_revert, "its backup"))
    elif is_complete:
        world.report(check_kept(site.name, lacking, "its node"))
    if command != "restore" and site.region not in world.unmounted:
        state = (result.json.get("backup") or {}).get("state")
        world.report(check_newer_backup_named(site.name, site.lost_by_revert, state, command))
    _await_report(world, site)
    site.start_runner()
    return f"after the {command}, {survivor} lacks {', '.join(map(str, lacking)) or 'nothing'}"


def _choose_survivor(world: World, site: Site, step: Step) -> SiteNode:
    """A node that is down lags behind the others, so it is preferred."""
    if step.name == "recover" and len(site.nodes) == 1:
        raise NotApplicable(f"{site} has only one node")
    if step["links"] == "down" and (step["others"], step["newer"]) != ("cut", "ignore"):
        raise NotApplicable("links=down needs others=cut, and no restore")
    if world.former or any(node.is_blocked for node in site.nodes):
        raise NotApplicable("nodes are already cut off")
    if site.is_paused_by_restore():
        raise NotApplicable(f"{site} has not been resumed")
    return next((node for node in site.nodes if node not in site.live_nodes), site.select(step["node"])[0])


def _shipped_changes(world: World, site: Site) -> Changes:
    """Returns the cluster's own changes that its backup has."""
    changes = world.own_changes(site)
    if "lost-file" in site.backup_faults:
        return {}
    if site.region in world.unmounted:
        return site.shipped_before_unmount
    return changes if await_shipping(site) else {}


def _give_up_others(world: World, site: Site, survivor: SiteNode, step: Step) -> None:
    fate = step["others"]
    others = [node for node in site.nodes if node is not survivor]
    if fate == "destroyed" or not others:
        world.destroy(site)
        return
    # The operator can reach the runner, and stops it (regions.md R24).
    site.stop_runner()
    survivor.kill()
    site.nodes = others
    world.former = site
    world.history.destroy(site.name)
    world.coverage.fault_took_effect("split")
    if fate == "cut":
        inside = [node.slot for node in others]
        near = set(slots(site.region)) - set(inside)
        world.former_links = {link for a in inside for b in near for link in ((a, b), (b, a))}
        world.former_links |= world.links_out(site, inside if step["links"] == "up" else [survivor.slot])
        with site.judge.fault():
            world.shared.network.cut(world.former_links)
        site.wait_until_serving()
    else:
        for node in others:
            freeze(node) if fate == "frozen" else node.kill()


def _make_first_node(world: World, site: Site, survivor: SiteNode, step: Step) -> tuple[str, Result]:
    """Returns the command that has made the node, and its result. With `newer=restore`, that may be the plan's restore."""
    command = step.name
    if command == "recover":
        survivor.data.rename(site.node.data)
        result = site.operate("cluster", "recover", "--dry-run", is_peer=True)
    else:
        result = _salvage(site, survivor, step["log"])
    advised = (result.json.get("backup") or {}).get("restore_command")
    if advised and step["newer"] == "restore":
        shutil.rmtree(site.node.data)
        _, _, _, _, source, *options = shlex.split(advised)
        command, result = "restore", run_restore(site, Path(source), options[:2])
    elif command == "recover" and result.status == 0:
        result = site.operate("cluster", "recover", "--accept-data-loss", is_peer=True)
    if result.status == 0:
        shutil.copy(site.seal_key, site.node.data / "seal.key")
    world.coverage.command_ran(command, result.status)
    return command, result


def _salvage(site: Site, survivor: SiteNode, log: str) -> Result:
    if log == "lost":
        max(survivor.data.glob("log/*.wal")).unlink()
    return run_restore(site, survivor.data, ["--salvage"])


def _take_over(world: World, site: Site, former: Site, command: str) -> None:
    site.origin = command
    site.backup_faults = {**former.backup_faults, command: time.time()}
    world.history.recoveries += [
        replace(recovery, target=site.name) for recovery in world.history.recoveries if recovery.target == former.name
    ]
    world.production[world.production.index(former)] = site
    world.rolled_back.add(site.region)
    world.rotations.risks.add("revert")
    site.series, site.sole_writer_since = list(former.series), time.time()
    if command == "recover":
        world.regions_with_removals.add(site.region)
        if site is world.primary:
            # Rotations go on by themselves if nothing was lost.
            world.rotations.hand_over(site.name, time.time())


def _await_report(world: World, site: Site) -> None:
    """A cluster that is behind its backup must say so, unless it is a copy anyway, or cannot read the backup."""

    def is_reported() -> bool:
        is_unmounted = site.region in world.unmounted
        return any(f.severity == "critical" or f.code == "cluster-is-copy" or is_unmounted for f in site.findings())

    if site.lost_by_revert and not holds_within(FINDING_SECONDS, is_reported, every=1):
        served = world.observe(site).state
        world.report(check_revert_reported(site.name, site.lost_by_revert, served, site.origin))


def may_return(world: World) -> bool:
    """Until it is resumed, a salvaged or restored cluster is only a copy, and the others rightly remain their region's cluster."""
    if world.former is None:
        return False
    site = world.in_region(world.former.region)
    if site.origin == "recover" or not site.has_majority:
        return site.has_majority
    # A finding outlasts a resume until the node's next check.
    return not world.cut_off and holds_within(GRACE_SECONDS, lambda: not site.is_paused_by_restore(), every=1)


def return_former_members(world: World) -> None:
    """Ends the fault of the nodes that were given up. They are a majority, so they must stay up and keep their data."""
    former = world.former
    if former is None or not may_return(world):
        raise NotApplicable("the survivor is down, or has not succeeded the other nodes")
    site = world.in_region(former.region)
    if former.has_majority:
        world.observe(former)
    before = world.history.state(former.name)
    with former.judge.fault():
        world.reconnect_former_members()
        for node in former.nodes:
            node.resume()
            if not node.is_running:
                node.restart()
    world.former = None
    is_reported = holds_within(FENCE_SECONDS, lambda: _is_dismissed(former) or _is_fenced(former), every=1)
    if _is_dismissed(former):
        exits = [node.log_tail(1) for node in former.nodes if not node.is_running]
        world.report(check_dismissal(former.name, exits, site.origin))
        world.destroy(former)
        return
    overwrite = partial(former.node.client().put_secret_value, SecretId="app/plain", SecretString=STRAY_VALUE)
    view = world.reader.read(former)
    after = view.state
    if not view.owned:
        # A standby's former members may take the primary's deliveries until they are fenced.
        delivered = after.items() & world.reader.read(site).state.items()
        before = {**before, **dict(delivered)}
    fence = check_fence(former.name, before, after, is_reported=is_reported, accepts_writes=is_accepted(overwrite))
    world.report(fence)
    if site.origin == "recover" and not holds_within(FINDING_SECONDS, lambda: _names_rescue(site), every=1):
        world.report([Violation(Check.RETURN_NOT_REPORTED, site.name, f"{site} is silent about {former}")])
    site.lost_by_revert = {**(site.lost_by_revert or {}), **_held_only_by(world, former, site)}
    site.returned = former


def _held_only_by(world: World, former: Site, site: Site) -> State:
    """Omits a Deny on a secret that the site has deleted, and a password that the database no longer accepts."""
    served = world.observe(site).state
    held = world.history.lacking(site.name, world.own_changes(former))
    if PASSWORD in held and not world.database.accepts(world.login(former)):
        del held[PASSWORD]
    return {fact: value for fact, value in held.items() if served[fact] or Fact(fact.item, VALUE) in held}


def _names_rescue(site: Site) -> bool:
    """The finding's fix points to the former members' `status`, which has the steps."""
    return any(
        (finding.code, finding.severity) == ("former-members-returned", "critical")
        and "conclave status" in finding.advice
        for finding in site.findings()
    )


def _is_dismissed(site: Site) -> bool:
    return not all(node.is_running for node in site.nodes)


def _is_fenced(site: Site) -> bool:
    return all(node.is_superseded for node in site.nodes) and "cluster-superseded" in site.finding_codes()
