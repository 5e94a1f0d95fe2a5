"""The commands that the operator decides to run on a running cluster."""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial

from .ledger.records import LOGIN, PARAMETERS, PASSWORD, SECRETS, VALUE, Check, Fact, Recovery, Violation
from .ledger.undo import Undo, check_undo
from .plans import near_end, run_confirmed
from .reader import item_named
from .restores import format_time
from .script import NotApplicable, Step
from .site import Result, Site
from .workload import user_arn
from .world import GRACE_SECONDS, World

# The operator interrupts a command that waits this long, for example for a region that is down.
PATIENCE_SECONDS = 15


def insist(world: World, name: str, run: Callable[[], Result]) -> Result:
    """Runs a command that must work while the regions are green and undisturbed, at least at its second attempt."""
    result = run()
    if result.status <= 0 or world.coverage.in_force or world.history.recoveries or world.detached:
        return result
    time.sleep(GRACE_SECONDS)
    if not any(site.findings() for site in world.production) and (result := run()).status > 0:
        world.report([Violation(Check.COMMAND_REFUSED, name, result.summary)])
    return result


def switch_over(world: World, step: Step) -> str:
    return switch_over_to(world, world.serving("primary"), world.in_role(step.target), int(step["interrupt"]))


def switch_over_to(world: World, source: Site, target: Site, interrupt: int = 0) -> str:
    """Leaves an interrupted switch-over unfinished, until `status` advises to repeat it."""
    patience = PATIENCE_SECONDS * (3 if world.are_linked(source, target) else 0.2)
    command = ["conclave", "region", "switch-over", "--to", target.region, "--data-dir", source.node.data]

    def interruption(output: str, seconds: float) -> bool:
        return 0 < interrupt <= output.count("\n") or seconds > patience

    began = time.time()
    result = insist(world, "switch-over", lambda: source.run(command, interruption))
    if "cannot switch over" not in result.stderr:
        world.rotations.hand_over(target.name, began)
        world.has_unfinished_switch_over = result.status != 0
    world.coverage.command_ran("switch-over", result.status)
    return result.summary


def promote(world: World, step: Step) -> str:
    site = world.serving(step.target)
    if world.are_linked(site, world.primary):
        raise NotApplicable("the primary works")
    if site.region in world.superseded or "region-rejoin-needed" in site.finding_codes():
        raise NotApplicable(f"{site} has not rejoined")
    former, interrupt = world.primary, int(step["interrupt"])
    result, named = run_confirmed(world, site, "promote", ["region", "promote", "--from", former.region], interrupt)
    if LOGIN in world.observe(site).owned:
        world.make_primary(site)
        world.superseded = world.superseded - {site.region} | {former.region}
        world.rotations.risks.add("promote")
        world.history.recoveries += [
            Recovery("promote", site.name, s.name, time.time(), named) for s in world.production[1:]
        ]
    elif not world.rolled_back and not world.detached:
        world.report([Violation(Check.COMMAND_REFUSED, "promote", result.summary or f"{site} has not taken over")])
    return result.summary


def rotate_keys(world: World, step: Step) -> str:
    site = world.serving(step.target)
    interrupt = int(step["interrupt"])
    # The rotation waits for nodes that are down.
    options = [] if site.live_nodes == site.nodes else ["--no-wait"]
    interruption = near_end(interrupt, 1) if interrupt else lambda _, seconds: seconds > PATIENCE_SECONDS
    result = insist(world, step.name, partial(site.operate, "operator", step.name, *options, interruption=interruption))
    world.coverage.command_ran("rotate-keys", result.status)
    return result.summary


def undo(world: World, step: Step) -> str:
    site = world.serving("primary")
    moment = world.moments[step.target]
    if site.name not in moment.states:
        raise NotApplicable(f"{site} did not serve at that moment")
    command = ["operator", "undo", "--since", format_time(moment.time), "--seal-key-file", str(site.seal_key)]
    command += ["--prefix", step["prefix"]] if step["prefix"] else []
    command += ["--principal", user_arn(step["by"])] if step["by"] else []
    before = world.observe(site)
    began = time.time()
    if interrupt := int(step["interrupt"]):
        # The first dry run also waits for the backup.
        seconds = min(site.operate(*command, "--dry-run").seconds for _ in range(2))
        first = site.operate(*command, "--yes", interruption=near_end(interrupt, seconds))
        world.coverage.command_ran("undo", first.status)
    run = partial(site.operate, *command, "--yes")
    # An undo rightly refuses an author without changes, a gap, and a moment before a successor's first snapshot.
    may_refuse = step["by"] or site.backup_faults or site.name != site.region
    # It also refuses a prefix that no item has.
    if step["prefix"] and not may_refuse:
        may_refuse = "no name starts with" in site.operate(*command, "--dry-run").stderr
    result = run() if may_refuse else insist(world, "undo", run)
    world.coverage.command_ran("undo", result.status)
    after = world.reader.read(site).state
    rows = result.json.get("items", [])
    replicas = {*SECRETS, *PARAMETERS}
    if LOGIN in before.owned:
        # The fix of a name conflict may leave a secret's primary in a standby.
        existing = {item for item in SECRETS if before.state[Fact(item, VALUE)]}
        replicas = world.detached | (existing | world.history.standby_items) - before.owned
    record = Undo(
        site.name,
        moment,
        before.state,
        after,
        prefix=step["prefix"],
        author=step["by"],
        is_complete=result.status == 0 and result.json["source"] == "backup",
        left_alone=frozenset(item_named(row["name"]) for row in rows if row["action"] == "leave"),
        replicas=frozenset(replicas),
        warns_of_clocks="clock" in result.stdout + result.stderr,
    )
    violations = list(check_undo(world.history, record))
    world.report(violations)
    effects = dict(after.items() - before.state.items())
    if any(violation.check == Check.UNDO_REVERTED_PASSWORD for violation in violations):
        world.rotations.risks.add("undo")
    else:
        effects.pop(PASSWORD, None)
    world.history.record(site.name, effects, began, "undo")
    return result.summary or ", ".join(f"{row['action']} {row['name']}" for row in rows)
