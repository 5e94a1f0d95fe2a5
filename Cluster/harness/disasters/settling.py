"""Ends all faults, follows `status` until the regions are green, and checks what green promises."""

from __future__ import annotations

import time

from .advice import Operator
from .all_clears import is_home, judge_green_regions, judge_one_name, read_error
from .faults import Faults
from .ledger.health import check_green_regions, check_revert_resumed, lasting_finding
from .ledger.records import LOGIN, Check, Violation
from .restores import restore
from .script import CannotContinue, NotApplicable, Step
from .site import Finding, Site
from .survivors import may_return, return_former_members
from .workload import Workload
from .world import GRACE_SECONDS, World

POLL_SECONDS = 2
# How long green regions may differ, or a login may fail, before a finding is due. A lag is one after 20 seconds.
GREEN_SECONDS = 30
# How long the same findings may last, and how long findings may keep changing.
FINDING_SECONDS = 75
SETTLE_SECONDS = 300


def settle(world: World, workload: Workload, faults: Faults, operator: Operator) -> None:
    world.discard_copy()
    faults.heal()
    if any(site.is_destroyed for site in world.production):
        restore(world, Step("restore", "latest"))
    if world.former and not may_return(world):
        _follow_until_green(world, operator)
    if world.former:
        return_former_members(world)
    _follow_until_green(world, operator)
    operator.check_login(world.primary, has_finding=False)
    judge_green_regions(world)
    if world.has_run_guarded_command:
        judge_one_name(world, workload)
    world.has_run_guarded_command = False
    world.is_home_elsewhere = not is_home(world.primary)
    world.shared.refusing_regions.clear()
    for site in world.production:
        if site.origin and site.lost_by_revert:
            # No resume has named these losses.
            world.report(check_revert_resumed(world.history, site.name, site.lost_by_revert, (), site.origin))
        site.lost_by_revert = None
    world.history.recoveries.clear()
    world.rotations.risks.clear()
    world.superseded.clear()
    world.rolled_back.clear()
    world.has_unfinished_switch_over = False
    world.coverage.in_force.clear()


def follow_until_served(world: World, operator: Operator) -> None:
    """Follows only the finding about refused failover calls, while the faults last."""
    sites = [site for site in map(world.in_region, world.shared.refusing_regions) if site.has_majority]
    if not sites:
        raise NotApplicable("no region refuses the application")
    operator.forget_fixes()
    deadline = time.monotonic() + FINDING_SECONDS
    while refusals := _refusals(world):
        findings = [row for row in operator.read_findings(sites) if row[1].code == "failover-calls-refused"]
        if time.monotonic() > deadline:
            world.report(_violations(world, findings) if findings else refusals)
            raise CannotContinue("the application stays refused")
        operator.fix(findings)
        time.sleep(POLL_SECONDS)


def _refusals(world: World) -> list[Violation]:
    """Reads as the application in the regions that may refuse it. They must then report the refusal."""
    return [
        Violation(Check.HEALTHY_NODE_FAILS, site.name, f"{site} does not report that it answers: {error}")
        for site in map(world.in_region, world.shared.refusing_regions)
        if site.has_majority and (error := read_error(site.node))
    ]


def _follow_until_green(world: World, operator: Operator) -> None:
    operator.forget_fixes()
    started = changed = time.monotonic()
    previous: set[tuple[Site, str]] = set()
    while True:
        refusals = _refusals(world)
        findings = operator.read_findings(world.production)
        if (current := {(site, finding.code) for site, finding in findings}) != previous:
            previous, changed = current, time.monotonic()
        has_lasted = time.monotonic() - changed > (FINDING_SECONDS if findings else GREEN_SECONDS)
        is_overdue = has_lasted or time.monotonic() - started > SETTLE_SECONDS
        is_finding_likely = world.history.recoveries or world.has_unfinished_switch_over
        if not findings and is_finding_likely and time.monotonic() - changed < GRACE_SECONDS:
            time.sleep(GRACE_SECONDS)
            continue
        violations = refusals if refusals and not findings else _violations(world, findings)
        if not violations and (is_overdue or _login_has_settled(world)):
            break
        if is_overdue:
            world.report(violations)
            raise CannotContinue("the regions do not settle")
        operator.fix(findings)
        time.sleep(POLL_SECONDS)


def _violations(world: World, findings: list[tuple[Site, Finding]]) -> list[Violation]:
    """Returns what is wrong if the present situation lasts."""
    if not findings:
        return list(check_green_regions(world.history, world.observe_all(), world.detached))
    return [
        lasting_finding(world.history, finding.code, f"{finding.code} in {site}: {finding.text} Fix: {finding.advice}")
        for site, finding in findings
    ]


def _login_has_settled(world: World) -> bool:
    versions = world.primary.node.client().describe_secret(SecretId=LOGIN)["VersionIdsToStages"].values()
    is_rotating = any("AWSPENDING" in stages and "AWSCURRENT" not in stages for stages in versions)
    return not is_rotating and world.database.accepts(world.login(world.primary))
