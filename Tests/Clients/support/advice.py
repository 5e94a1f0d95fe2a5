"""Follows the advice of `conclave access explain` to the letter."""

from __future__ import annotations

import json
import re
import shlex

from support.grants import ROLE, access
from support.random_access import Document, RandomAccess, Read


def follow_advice(world: RandomAccess, read: Read, changes: list[str]) -> None:
    steps = [change for change in changes if " allows it only if this holds: " not in change]
    # Extending a statement is an alternative to the first step.
    extensions = [step for step in steps if " allows the action on something else: " in step]
    first, *others = (step for step in steps if step not in extensions)
    for step in [world.rng.choice([first, *extensions]), *others]:
        _follow(world, read, step.removeprefix("Besides: "))
    world.wait_for_standby()


def _document(world: RandomAccess, read: Read, place: str) -> Document:
    if place.startswith("the secret"):
        place = read.item.name
    elif place.startswith("the permissions boundary"):
        place = "boundary"
    elif place == "the key's policy":
        place = f"the policy of the key {world.keys[read.region, read.item.alias]}"
    elif place.startswith(("the user", "the role")):
        assert place != f"the role {ROLE}", "the advice widens the role that all people share"
        place = f"the policy drawn of {place}"
    return world.documents[place.replace("primary's key", "key")]


def _follow(world: RandomAccess, read: Read, step: str) -> None:
    caller = read.caller
    if step.startswith("Grant it: conclave access "):
        access(world.home, *shlex.split(step)[4:])
    elif match := re.fullmatch(r"They can request it: conclave access request '(.*)' --reason TEXT", step):
        world.approve(caller, match[1], read.region)
    elif match := re.fullmatch(r"They can sign in(?: to the role (\S+))?( with a second factor)?\.", step):
        session, context = caller.arn, caller.context
        assumes_again = context and not match[1]
        world.sign_in(caller, ROLE if assumes_again else match[1] or session.split("/")[1], bool(match[2]))
        if assumes_again:
            world.assume(caller, caller.credentials, session)
            caller.context = context
    else:
        _edit(world, read, step).save()


def _edit(world: RandomAccess, read: Read, step: str) -> Document:
    if match := re.fullmatch(r"Give (.*) this policy: (.*)", step):
        document = _document(world, read, match[1])
        document.statements.extend(json.loads(match[2])["Statement"])
    elif match := re.fullmatch(r"Put this statement into (.*): (\{.*)", step):
        document = _document(world, read, match[1])
        document.statements.append(json.loads(match[2]))
    elif match := re.fullmatch(r"Exclude only .* statement (\d+) of (.*), with the condition (.*\})\..*", step):
        document = _document(world, read, match[2])
        conditions = document.statements[int(match[1]) - 1].setdefault("Condition", {})
        for operator, values in json.loads(f"{{{match[3]}}}").items():
            for key, value in values.items():
                conditions.setdefault(operator, {}).setdefault(key, []).append(value)
    elif match := re.fullmatch(r"Statement (\d+) of (.*) allows the action on .* cover (\S+), too\.", step):
        document = _document(world, read, match[2])
        statement = document.statements[int(match[1]) - 1]
        resources = statement["Resource"]
        statement["Resource"] = [*([resources] if isinstance(resources, str) else resources), match[3]]
    else:
        raise AssertionError(f"the advice names no exact change: {step}")
    return document
