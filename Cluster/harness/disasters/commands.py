"""The commands that the operator decides to run on a running cluster."""

from __future__ import annotations

import time

from .ledger.records import LOGIN, PARAMETERS, PASSWORD, SECRETS, Check, Recovery
from .ledger.undo import Undo, check_undo
from .plans import near_end, run_confirmed
from .reader import item_named
from .restores import format_time
from .script import NotApplicable, Step
from .site import Site
from .workload import user_arn
from .world import World

# The operator interrupts a command that waits this long, for example for a region that is down.
PATIENCE_SECONDS = 15


def switch_over(world: World, step: Step) -> str:
    return switch_over_to(world, world.serving("primary"), world.in_role(step.target), int(step["interrupt"]))


def switch_over_to(world: World, source: Site, target: Site, interrupt: int = 0) -> str:
    """Leaves an interrupted switch-over unfinished, until `status` advises to repeat it."""
    patience = PATIENCE_SECONDS * (3 if world.are_linked(source, target) else 0.2)
    world.rotations.hand_over(target.name, time.time())
    result = source.run(
        ["conclave", "region", "switch-over", "--to", target.region, "--data-dir", source.node.data],
        lambda output, seconds: 0 < interrupt <= output.count("\n") or seconds > patience,
    )
    world.coverage.command_ran("switch-over", was_interrupted=result.was_killed)
    return result.summary


def promote(world: World, step: Step) -> str:
    site = world.serving(step.target)
    if world.are_linked(site, world.primary):
        raise NotApplicable("the primary works")
    if site.region in world.superseded:
        raise NotApplicable(f"{site} has not rejoined")
    return promote_site(world, site, world.primary, int(step["interrupt"]))


def promote_site(world: World, site: Site, former: Site, interrupt: int = 0) -> str:
    result, named = run_confirmed(world, site, "promote", ["region", "promote", "--from", former.region], interrupt)
    if LOGIN in world.observe(site).owned:
        world.make_primary(site)
        world.superseded = world.superseded - {site.region} | {former.region}
        world.rotations.risks.add("promote")
        world.history.recoveries += [Recovery("promote", site.name, s.name, named) for s in world.production[1:]]
    return result.summary


def rotate_keys(world: World, step: Step) -> str:
    site = world.serving(step.target)
    interrupt = int(step["interrupt"])
    # The rotation waits for nodes that are down.
    options = [] if site.live_nodes == site.nodes else ["--no-wait"]
    interruption = near_end(interrupt, 1) if interrupt else lambda _, seconds: seconds > PATIENCE_SECONDS
    result = site.operate("operator", "rotate-keys", *options, interruption=interruption)
    world.coverage.command_ran("rotate-keys", was_interrupted=result.was_killed)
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
    was_interrupted = False
    if interrupt := int(step["interrupt"]):
        # The first dry run also waits for the backup.
        seconds = min(site.operate(*command, "--dry-run").seconds for _ in range(2))
        was_interrupted = site.operate(*command, "--yes", interruption=near_end(interrupt, seconds)).was_killed
    result = site.operate(*command, "--yes")
    world.coverage.command_ran("undo", was_interrupted=was_interrupted)
    after = world.reader.read(site).state
    rows = result.json.get("items", [])
    is_primary = LOGIN in before.owned
    record = Undo(
        site.name,
        moment,
        before.state,
        after,
        prefix=step["prefix"],
        author=step["by"],
        is_complete=result.status == 0 and result.json["source"] == "backup",
        left_alone=frozenset(item_named(row["name"]) for row in rows if row["action"] == "leave"),
        replicas=frozenset(world.detached if is_primary else (*SECRETS, *PARAMETERS)),
        has_clock_error="clock-error" in site.backup_faults,
        warns_of_clocks="clock-error" in site.backup_faults and "clock" in result.stdout + result.stderr,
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
