"""The operator's rescue of a returned majority: list its writes, repeat them, save a snapshot, and stop it."""

from __future__ import annotations

import json
import re

from .ledger.records import ACCESS, ACCESS_KEYS, DENIED, LOGIN, VALUE, Check, Fact, State, Violation
from .reader import item_named
from .script import NotApplicable, Step
from .site import Result, Site
from .workload import Workload
from .world import World

TIME = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z")


def rescue(world: World, workload: Workload, site: Site) -> bool:
    """Returns False if the primary does not take the calls now. The former members then keep running."""
    former = site.returned
    if former is None:
        return True
    view = world.observe(former)
    # A standby has no writes of its own.
    for item in sorted(_written_items(world, former)) if LOGIN in view.owned else []:
        try:
            error = _repeat(world, workload, former, item, view.state)
        except NotApplicable as reason:
            error = str(reason)
        if error:
            world.say(f"  the rescue of {item} must wait: {error}")
            return False
    _require(world, former, former.operate("operator", "snapshot", "save", former.folder / "rescue.snapshot"))
    world.say(f"  {former} is rescued and stopped")
    world.destroy(former)
    site.returned = None
    return True


def _written_items(world: World, former: Site) -> set[str]:
    """Reads the audit trail, from the time that the former members' `status` names."""
    texts = [f"{f.advice} {f.text}" for f in former.findings() if f.code == "cluster-superseded"]
    since = [word for time in TIME.findall(" ".join(texts))[:1] for word in ("--since", time)]
    result = former.run(["conclave", "audit", "export", *since, "--data-dir", former.node.data], is_quiet=True)
    if not result.stdout:
        _require(world, former, result)
    records = map(json.loads, result.stdout.splitlines())
    writes = [record for record in records if record.get("readOnly") is False and "errorCode" not in record]
    return {item_named(json.dumps([write.get("requestParameters"), write.get("resources")])) for write in writes} - {""}


def _repeat(world: World, workload: Workload, former: Site, item: str, state: State) -> str:
    """Gives the primary the item's value and revocation. Where both sides have changed it, the former members win."""
    primary = world.serving("primary")
    value, access = Fact(item, VALUE), Fact(item, ACCESS)
    error = ""
    if item == LOGIN:
        login = world.login(former)
        if world.database.accepts(login) and login != world.login(primary):
            error = workload.copy_login(primary, login, state[value])
    elif world.observe(primary, [item]).state.get(value) != state.get(value):
        error = workload.put(Step("put", item), state[value]) if state[value] else workload.delete(Step("delete", item))
    if not error and state.get(access) == DENIED and world.observe(primary, [item]).state[access] != DENIED:
        revoke, name = (workload.revoke_key, "delete-key") if item in ACCESS_KEYS else (workload.deny, "deny")
        error = revoke(Step(name, item))
    return error


def _require(world: World, former: Site, result: Result) -> None:
    if result.status:
        world.report([Violation(Check.COMMAND_REFUSED, "rescue", f"in {former}: {result.summary}")])
