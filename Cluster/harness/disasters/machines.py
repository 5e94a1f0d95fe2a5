"""What a hypervisor does to the machines of a cluster: it takes disk images, reverts to them, and starts clones."""

from __future__ import annotations

import shutil
import time
from dataclasses import replace
from functools import partial

from ..images import load_image, save_images
from ..system import HarnessError, wait_for
from .advice import commands_in, without_data_directory
from .ledger.health import check_clone, check_revert_reported
from .ledger.records import LOGIN, PARAMETERS, PASSWORD, State
from .restores import SHIPPING_SECONDS, is_shipped
from .script import NotApplicable, Step
from .site import TIMEOUT_SECONDS, Site, SiteNode
from .succession import STRAY_VALUE, is_accepted
from .workload import Workload
from .world import GRACE_SECONDS, World, holds_within

FINDING_SECONDS = 30
DELIVERY_SECONDS = 30
# A region's rollback counter covers a delivery after five seconds.
CHECKPOINT_SECONDS = 6


def take_images(world: World, step: Step) -> None:
    site = world.serving(step.target)
    if site.is_paused_by_restore():
        raise NotApplicable(f"{site} has not been resumed")
    state = world.observe(site).state
    save_images({node: node.image for node in site.nodes})
    site.imaged_state = dict(state.items() & world.observe(site).state.items())
    site.imaged_recoveries = [recovery for recovery in world.history.recoveries if recovery.target == site.name]


def revert(world: World, step: Step) -> None:
    site = _imaged_site(world, step)
    if site.live_nodes != site.nodes:
        raise NotApplicable(f"a node of {site} is down")
    if step["node"] == "all" or len(site.nodes) == 1:
        _revert_cluster(world, site, has_links=step["links"] == "up")
    else:
        _revert_node(world, site, site.select(step["node"])[0])


def _revert_node(world: World, site: Site, node: SiteNode) -> None:
    """The node either catches up, or stops and asks to be replaced, which the operator then does."""
    # The other nodes must have every acknowledged write.
    site.wait_until_healthy()
    member = site.member_id(node)
    if member is None:
        raise HarnessError(f"{node} is not a member of {site}")
    load_image(node, node.image)
    node.restart()
    wait_for(
        lambda: not node.is_running or (node.is_up and site.is_healthy()),
        TIMEOUT_SECONDS,
        f"{node} to catch up or stop",
        every=0.5,
    )
    site.wait_until_serving()
    if not node.is_running and "remove the node and join again" in node.log_tail(3):
        world.say(f"  {node} stops, and is replaced")
        node.kill()
        with site.judge.fault():
            site.program.remove(site.node.data, member)
            shutil.rmtree(node.data)
            node.join(site.node)
            site.wait_until_serving()
        world.regions_with_removals.add(site.region)
        site.imaged_state = {}
    site.wait_until_healthy()


def _revert_cluster(world: World, former: Site, *, has_links: bool) -> None:
    """To the ledger, the reverted cluster is a new one at the same addresses, like a restored one."""
    world.await_deliveries(former)
    time.sleep(CHECKPOINT_SECONDS)
    lost = _shipped_since_image(world, former)
    world.destroy(former)
    site = world.add_site(former.region, "reverted", len(former.nodes))
    site.lost_by_revert = lost
    world.history.recoveries += [replace(recovery, target=site.name) for recovery in former.imaged_recoveries]
    site.backup_faults = {**former.backup_faults, "revert": time.time()}
    site.series, site.sole_writer_since = list(former.series), time.time()
    world.production[world.production.index(former)] = site
    world.rolled_back.add(site.region)
    world.rotations.risks.add("revert")
    if site is world.primary:
        # Rotations go on by themselves if nothing was lost.
        world.rotations.hand_over(site.name, time.time())
    if has_links:
        _start_from_images(site, former)
        _await_report(world, site, lost, "revert")
    else:
        with world.isolated(site):
            _start_from_images(site, former)
            if not former.imaged_state.items() <= world.observe(site).state.items():
                raise HarnessError(f"the revert had no effect: {site} does not serve the state of its images")
            _await_report(world, site, lost, "revert-without-links")
    site.start_runner()


def _shipped_since_image(world: World, site: Site) -> State:
    """Returns the cluster's own changes that its backup has, and its images lack."""
    view = world.observe(site)
    if "lost-file" in site.backup_faults or not holds_within(SHIPPING_SECONDS, lambda: is_shipped(site), every=1):
        return {}
    return {
        fact: value
        for fact, value in view.state.items()
        if site.imaged_state.get(fact, value) != value
        and world.history.has_written(site.name, fact)
        # The ledger ascribes a password to the cluster in which it was first seen.
        and (fact != PASSWORD or LOGIN in view.owned)
    }


def _await_report(world: World, site: Site, lost: State, cause: str) -> None:
    def is_reported() -> bool:
        return any(finding.severity == "critical" for finding in site.findings())

    if lost and not holds_within(FINDING_SECONDS, is_reported, every=1):
        world.report(check_revert_reported(site.name, lost, world.observe(site).state, cause))


def clone(world: World, workload: Workload, step: Step) -> None:
    """Starts a node's image beside the node, writes to both, follows the clone's `status`, and stops the clone."""
    original = _imaged_site(world, step)
    if len(original.nodes) > 1:
        raise NotApplicable(f"{original} has several nodes")
    world.require_green()
    world.discard_copy()
    known_series = original.series_in_backup()
    twin = world.add_site(original.region, "clone")
    _start_from_images(twin, original)
    is_accepted(partial(twin.node.client().put_secret_value, SecretId="app/plain", SecretString=STRAY_VALUE))
    is_accepted(partial(twin.node.client("ssm").put_parameter, Name=PARAMETERS[0], Value=STRAY_VALUE, Overwrite=True))
    _check_original(world, workload, original)
    holds_within(2 * GRACE_SECONDS, twin.findings, every=1)
    _follow_recovery_advice(world, twin)
    _check_original(world, workload, original)
    world.destroy(twin)
    original.sole_writer_since = original.backup_faults["clone"] = time.time()
    _check_original(world, workload, original)
    holds_within(SHIPPING_SECONDS, lambda: is_shipped(original), every=1)
    world.update_series()
    twin.series = sorted(original.series_in_backup() - known_series - set(original.series))


def _follow_recovery_advice(world: World, twin: Site) -> None:
    """Confirms each recovery that the clone advises, like an operator who does not know that it is one."""
    commands = {
        tuple(without_data_directory(c)[1:]) for finding in twin.findings() for c in commands_in(finding.advice)
    }
    for command in sorted(command for command in commands if command[1] in ("resume", "compare")):
        result = twin.operate(*command, "--accept-data-loss")
        world.say(f"  {twin}$ conclave {' '.join(command)} {result.summary}")


def _check_original(world: World, workload: Workload, original: Site) -> None:
    """Writes to the primary, and expects the value in every region."""
    item = PARAMETERS[0]
    error = workload.put(Step("put", item))
    written = world.observe(world.primary, [item]).state

    def has_arrived() -> bool:
        return all(world.observe(site, [item]).state == written for site in world.production[1:])

    is_shared = item not in world.detached | world.history.standby_items
    is_delivered = not is_shared or (not error and holds_within(DELIVERY_SECONDS, has_arrived))
    world.report(check_clone(original.name, original.finding_codes(), is_delivered=is_delivered))


def _imaged_site(world: World, step: Step) -> Site:
    site = world.serving(step.target)
    if not site.imaged_state:
        raise NotApplicable(f"{site} has no images")
    return site


def _start_from_images(site: Site, source: Site) -> None:
    for node, imaged in zip(site.nodes, source.nodes):
        load_image(node, imaged.image)
        node.start()
    site.wait_until_serving()
