"""Draws a command that could stop the application, with the steps that bring a pair of regions into its state."""

from __future__ import annotations

from collections.abc import Callable
from random import Random

from .ledger.records import ACCESS_KEYS
from .script import Step

# The states of a pair in which each command is drawn.
_ALL_STATES = ("normal", "name moved", "promoted", "returned", "rejoined", "switched over")
STATES = {
    "leave-accounts": ("name moved", *_ALL_STATES),
    "remove-rule": _ALL_STATES,
    "remove-region": _ALL_STATES,
    "promote-returned": ("returned",),
    "revoke-in-outage": ("name moved",),
    "replace-primary": ("promoted",),
}


def draw_guarded(name: str, random: Random, calls: Callable[[str, int], list[Step]]) -> list[Step]:
    """Starts from settled regions, and ends with `settle`. `calls` draws so many calls to the cluster in a role."""
    state = random.choice(STATES[name])
    is_confirmed = random.random() < 0.7
    outage = random.choice(_outages(name, state))
    steps = _steps_to(state, outage, calls("primary", random.randint(0, 2)))
    if name == "revoke-in-outage":
        target = random.choice(ACCESS_KEYS)
    elif name in ("promote-returned", "replace-primary"):
        target = ""
    else:
        running = {"name moved": ["standby"], "promoted": ["primary"]}.get(state, ["primary", "standby"])
        target = random.choice(running)
    steps.append(Step(name, target, {"confirm": "yes"} if is_confirmed else {}))
    if state != "name moved":
        steps += calls("primary", random.randint(0, 2))
    elif name == "leave-accounts" and is_confirmed:
        # A key that is revoked in the accounts' copy must stay revoked, whichever region becomes their home.
        steps.append(Step("disable-key", random.choice(ACCESS_KEYS), {"in": "standby"}))
        steps += [Step("follow", "refusals")] * (random.random() < 0.5)
    return [*steps, Step("settle")]


def swaps_roles(step: Step) -> bool:
    """Whether the advice that the step follows makes the standby the primary."""
    if step.name in ("promote-returned", "revoke-in-outage", "replace-primary"):
        return step["confirm"] == "yes"
    return step == Step("follow", "refusals")


def _outages(name: str, state: str) -> tuple[str, ...]:
    if name == "replace-primary":
        return ("destroy",)
    must_return = name == "remove-region" or state in ("returned", "rejoined")
    return ("kill", "cut") if must_return else ("kill", "cut", "destroy")


def _steps_to(state: str, outage: str, calls: list[Step]) -> list[Step]:
    """The calls go to the last primary, so that a former one lacks them."""
    lose, promote = Step(outage, "primary"), Step("promote", "standby")
    return {
        "normal": calls,
        "name moved": [*calls, lose],
        "promoted": [lose, promote, *calls],
        "returned": [lose, promote, *calls, Step("heal")],
        "rejoined": [lose, promote, *calls, Step("heal"), Step("rejoin")],
        "switched over": [Step("switch-over", "standby"), *calls],
    }[state]
