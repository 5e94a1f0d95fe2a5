"""Commands that could stop the application. Each runs without confirmation first, and some are then confirmed."""

from __future__ import annotations

import time

from .advice import Operator
from .all_clears import read_error
from .ledger.records import ACCESS, DENIED, Check, Fact, Violation
from .script import CannotContinue, NotApplicable, Step
from .site import ADMINISTRATOR, Result, Site
from .workload import Workload
from .world import GRACE_SECONDS, World, holds_within

# How long a region may need to learn of a takeover, or to act on a command of the other region.
NOTICE_SECONDS = 20


def require_pair(world: World) -> None:
    """Skips the step unless there are two paired regions."""
    if len(world.production) != 2:
        raise NotApplicable("there are three regions")
    if world.is_unpaired or world.shared.refusing_regions:
        raise NotApplicable("the regions have not settled since a removal")


def serving_sites(world: World) -> list[Site]:
    """Returns the regions that serve the application. Its read makes the other region stand in for the first."""
    return [
        site for site in world.production if site.has_majority and site.node.is_healthy and not read_error(site.node)
    ]


def check_still_served(world: World, sites: list[Site], step: Step) -> None:
    """Judges a command that nobody has confirmed, or whose plan names no refused clients."""
    errors = {site: error for site in sites if (error := read_error(site.node))}
    for site, error in errors.items():
        details = f"{site} answers: {error}"
        world.report([Violation(Check.CLIENTS_STOPPED, site.name, details, frozenset([step.name]))])
    if errors:
        raise CannotContinue("the application is stopped")


def fail(world: World, check: Check, step: Step, details: str) -> CannotContinue:
    world.report([Violation(check, step.name, details, frozenset([step.name]))])
    return CannotContinue(f"{step.name} has failed")


def run_as_typed(site: Site, *arguments: object) -> Result:
    """Runs a command with the output that a person reads."""
    return site.run(["conclave", *arguments, "--data-dir", site.node.data])


def end_stand_in(world: World, step: Step) -> str:
    """Leaves the accounts, or removes the rule or the other region."""
    require_pair(world)
    site = world.serving(step.target)
    (other,) = world.others(site)
    arguments = {
        "leave-accounts": ["region", "accounts", "leave"],
        "remove-rule": ["region", "standby", "remove", other.region],
        "remove-region": ["region", "remove", other.region],
    }[step.name]
    world.has_run_guarded_command = True
    served = serving_sites(world)
    # A region stores that it stands in, and tells the other region, only after the read.
    time.sleep(GRACE_SECONDS)
    result = run_as_typed(site, *arguments)
    world.coverage.command_ran(step.name, result.status)
    if result.status == 0:
        time.sleep(GRACE_SECONDS)
    check_still_served(world, served, step)
    if result.has_asked and step["confirm"] == "yes":
        result = _confirm(world, site, step, arguments)
    elif result.has_asked:
        return "it asks, and is not confirmed"
    world.is_unpaired = step.name == "remove-region" and result.status == 0
    return result.summary or ("it is confirmed" if world.shared.refusing_regions else "it does not ask")


def _confirm(world: World, site: Site, step: Step, arguments: list[str]) -> Result:
    """The application's own region needs no failover calls, so it must go on serving."""
    (stand_in,) = (other for other in world.production if other.region != world.shared.application_settings["region"])
    world.shared.refusing_regions.add(stand_in.region)
    result = run_as_typed(site, *arguments, "--yes")
    world.coverage.command_ran(step.name, result.status)
    if result.status:
        raise fail(world, Check.COMMAND_REFUSED, step, result.summary)
    if site is stand_in and not holds_within(NOTICE_SECONDS, lambda: read_error(site.node)):
        raise fail(world, Check.STAND_IN_REMAINS, step, f"{site} still serves the application")
    is_heard = site is not stand_in and world.are_linked(site, stand_in) and site.region not in world.superseded
    if is_heard and step.name == "remove-rule":
        _await_rule_removal(world, site, stand_in, step)
    return result


def _await_rule_removal(world: World, site: Site, stand_in: Site, step: Step) -> None:
    """The stand-in serves, and is green, until it hears of the removal."""

    def has_arrived() -> bool:
        listing = stand_in.operate("region", "standby", "list")
        return listing.status == 0 and all(rule["primary"] != site.region for rule in listing.json["rules"])

    if not holds_within(NOTICE_SECONDS, has_arrived):
        raise fail(world, Check.STAND_IN_REMAINS, step, f"{stand_in} still has the rule of {site}")


def promote_returned(world: World, operator: Operator, step: Step) -> str:
    """Promotes a former primary before its rejoin. With `confirm=yes`, insists, and then fails back as it is told."""
    require_pair(world)
    site, primary = world.serving("standby"), world.primary
    if site.region not in world.superseded or not world.are_linked(site, primary):
        raise NotApplicable("no former primary has returned")
    if not holds_within(NOTICE_SECONDS, lambda: "region-rejoin-needed" in site.finding_codes(), every=1):
        raise NotApplicable(f"{site} has not learned of the takeover")
    world.has_run_guarded_command = True
    served = serving_sites(world)
    for options in [[], ["--accept-data-loss"]] if step["confirm"] == "yes" else [[]]:
        result = run_as_typed(site, "region", "promote", "--from", primary.region, *options)
        world.coverage.command_ran(step.name, result.status)
        if result.status == 0 or "conclave region rejoin" not in result.stderr:
            raise fail(world, Check.PROMOTED_BEFORE_REJOIN, step, result.stdout + result.stderr)
        check_still_served(world, served, step)
    if step["confirm"] == "no":
        return "it is refused"
    operator.follow_message(site, result.stderr)
    world.observe_all()
    if world.primary is not site:
        raise fail(world, Check.ADVICE_FAILS, step, f"{site} is not the primary after: {result.stderr}")
    return "it is refused, and the printed steps fail back"


def revoke_in_outage(world: World, workload: Workload, operator: Operator, step: Step) -> str:
    """Revokes a key through the moved name. With `confirm=yes`, follows the steps in IAM's error."""
    require_pair(world)
    site = world.serving("standby")
    if world.are_linked(site, world.primary) or site.region in world.superseded:
        raise NotApplicable("the primary works, or the standby has not rejoined")
    served = [other for other in serving_sites(world) if other is site]
    revocation = Step("disable-key", step.target, {"in": "standby"})
    code = workload.revoke_key(revocation, ADMINISTRATOR)
    world.has_run_guarded_command = True
    world.coverage.command_ran(step.name, int(bool(code)))
    check_still_served(world, served, step)
    advice = workload.last_error
    if code and "'conclave " not in advice:
        raise fail(world, Check.ADVICE_FAILS, step, f"the error names no command: {advice}")
    if code and step["confirm"] == "no":
        return code
    if code:
        operator.follow_message(site, advice)
        if workload.revoke_key(Step(revocation.name, step.target, {"in": world.role_of(site)}), ADMINISTRATOR):
            raise fail(world, Check.ADVICE_FAILS, step, f"{workload.last_error}, after: {advice}")
    key = Fact(step.target, ACCESS)
    if world.observe(site, [step.target]).state[key] != DENIED:
        raise fail(world, Check.ADVICE_FAILS, step, f"{site} still admits {step.target}")
    check_still_served(world, served, step)
    return "the key is revoked"
