"""Tests what a green `status` and a healthy `cluster status` promise, as an application with only a read grant."""

from __future__ import annotations

from botocore.exceptions import BotoCoreError, ClientError

from .ledger.health import check_removal_advice
from .ledger.records import LOGIN, Check, Violation
from .script import CannotContinue, Step
from .site import ADMINISTRATOR, Site, SiteNode
from .workload import Workload
from .world import World, holds_within

RESTART_SECONDS = 45


def restart(world: World, step: Step) -> None:
    """Restarts nodes of a green cluster, one at a time. Each must serve, and all regions must be green again."""
    site = world.serving(step.target)
    world.require_green()
    for node in site.select(step["node"]):
        _restart_node(world, site, node)


def _restart_node(world: World, site: Site, node: SiteNode) -> None:
    node.restart()
    if holds_within(RESTART_SECONDS, lambda: node.is_healthy and not read_error(node) and world.is_green(), every=1):
        return
    problems = [read_error(node), *(finding.text for other in world.production for finding in other.findings())]
    if any(problems):
        causes = frozenset(site.backup_faults.keys() & {"jump"})
        details = f"{node} of {site}: {' '.join(filter(None, problems))}"
        world.report([Violation(Check.GREEN_NODE_DOWN, site.name, details, causes)])
        raise CannotContinue(f"{site} does not recover from a restart")


def judge_blocked_node(world: World, site: Site, node: SiteNode) -> None:
    """Judges what the cluster says about a node that cannot dial out. All its nodes run."""
    site.judge.await_verdicts()
    if site.is_healthy() and not node.is_superseded and (error := read_error(node)):
        details = f"`cluster status` of {site} counts {node}, where a read fails: {error}"
        world.report([Violation(Check.HEALTHY_NODE_FAILS, site.name, details, frozenset(["block"]))])
    world.report(check_removal_advice(site.name, [finding.advice for finding in site.findings()]))


def judge_green_regions(world: World) -> None:
    """The application's name may point at any settled region."""
    for site in world.production:
        if error := read_error(site.node):
            world.report([Violation(Check.HEALTHY_NODE_FAILS, site.name, f"{site} is green, and answers: {error}")])


def judge_one_name(world: World, workload: Workload) -> None:
    """With the name at the primary, an administrator who has kept the first settings changes a secret and a user.

    If the accounts' home was in the other region before the guarded command, the user is changed there.
    """
    site = world.primary
    errors = [workload.last_error] if workload.tag(Step("tag", LOGIN), ADMINISTRATOR) else []
    home = world.others(site)[0] if world.is_home_elsewhere and not is_home(site) else site
    try:
        home.node.client("iam", ADMINISTRATOR).tag_user(UserName="guest", Tags=[{"Key": "note", "Value": site.name}])
    except (BotoCoreError, ClientError) as error:
        errors.append(str(error))
    world.report(Violation(Check.NAME_DOES_NOT_SERVE, site.name, f"{site} answers: {error}") for error in errors)
    world.await_deliveries(site)


def is_home(site: Site) -> bool:
    """Also true if the region shares no accounts."""
    return site.operate("region", "accounts", "show").json.get("home") in (None, site.region)


def report_false_all_clears(world: World) -> None:
    """Hands the ledger what the judges of `/health` have found since the last call."""
    world.coverage.judged_reads = sum(site.judge.judged_count for site in world.sites)
    for site in world.sites:
        while site.judge.violations:
            found = site.judge.violations.pop(0)
            causes = frozenset("block" for node in site.nodes if node.is_blocked and str(node) == found.node)
            world.report([Violation(Check.HEALTHY_NODE_FAILS, site.name, f"in {site}, {found}", causes)])


def read_error(node: SiteNode) -> str:
    try:
        node.read_as_application()
    except (BotoCoreError, ClientError) as error:
        return str(error)
    return ""
