"""Runs one script against new clusters."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any

from support.notifications import running_receiver

from .. import clock
from ..network import LoopbackNetwork
from ..program import Program
from ..system import HarnessError
from . import all_clears, commands, guards, machines, recoveries, restores, succession, survivors
from .advice import Operator
from .coverage import FAULTS
from .damage import damage_backup, damage_node
from .faults import Faults
from .ledger.records import Check, Violation
from .replacement import replace_primary
from .script import CannotContinue, NotApplicable, Script, Step
from .settling import follow_until_served, settle
from .setup import set_up
from .site import Infrastructure
from .workload import Workload
from .world import World

# After these steps, the ledger reads every region.
OBSERVED_STEPS = (
    *("switch-over", "promote", "restore", "follow", "restart"),
    *("destroy", "return", "revert", "clone", "jump", "heal", "recover", "salvage"),
    *("promote-returned", "revoke-in-outage", "replace-primary"),
)


class Run:
    def __init__(
        self, script: Script, folder: Path, database: Any, programs: dict[str, Program], stack: ExitStack
    ) -> None:
        """`programs` has the executable of each region. `stack` ends all processes of the run."""
        self._script = script
        self._started = time.monotonic()
        self._transcript = stack.enter_context((folder / "transcript").open("w", buffering=1))
        self._reported_count = 0
        # The steps that have run, without the skipped ones.
        self.executed = Script(script.sizes, [])
        self.started_count = 0
        self.skipped_count = 0
        has_skew = any(step.name in ("skew", "jump") for step in script.steps)
        if has_skew and not clock.LIBRARY:
            raise HarnessError("libfaketime is missing: apt-get install faketime")
        network = LoopbackNetwork()
        stack.callback(network.remove)
        shared = Infrastructure(folder, programs, network, {}, database.authority.file, has_skew, self._log)
        self.world = World(shared, database, stack.enter_context(running_receiver(folder / "receiver")), self._say)
        stack.callback(self.world.stop)
        self._workload = Workload(self.world)
        self._actions = _actions(self.world, self._workload)

    def run(self) -> None:
        set_up(self.world, self._workload, self._script.sizes)
        try:
            for step in self._script.steps:
                self._run_step(step)
        except CannotContinue as reason:
            self._say(f"the run ends early: {reason}")

    def _run_step(self, step: Step) -> None:
        world = self.world
        self._say(str(step))
        self.started_count += 1
        # Steps after the first violation are not needed to replay it.
        executed = [] if world.violations else self.executed.steps
        executed.append(step)
        try:
            if remark := self._actions[step.name](step):
                self._say(f"  {remark}")
            if step.name in FAULTS:
                world.coverage.fault_took_effect(step.name)
            world.update_series()
            if step.name in OBSERVED_STEPS:
                world.observe_all()
        except NotApplicable as reason:
            executed.pop()
            self.skipped_count += 1
            self._say(f"  skipped: {reason}")
        finally:
            self._check_processes()
            for violation in world.violations[self._reported_count :]:
                self._say(f"  VIOLATION {violation}")
            self._reported_count = len(world.violations)

    def _check_processes(self) -> None:
        world = self.world
        all_clears.report_false_all_clears(world)
        changes = [(time, site.name) for site in world.sites for time in site.password_changes()]
        world.report(world.rotations.check_rotators(changes))
        world.report(
            Violation(Check.NODE_EXITED, site.name, f"{node} of {site}: {node.log_tail(3)}")
            for site in world.sites
            for node in site.nodes
            if node.is_wanted and not node.is_running
        )

    def _log(self, text: str) -> None:
        print(f"[{restores.format_time(time.time())}] {text}", file=self._transcript)

    def _say(self, text: str) -> None:
        self._log(text)
        print(f"[{time.monotonic() - self._started:6.1f} s] {text}", flush=True)


def _actions(world: World, workload: Workload) -> dict[str, Callable[[Step], str | None]]:
    """Returns the function of each step, which may return a remark."""
    faults = Faults(world, workload)
    operator = Operator(world, workload)
    return {
        "put": workload.put,
        "delete": workload.delete,
        "tag": workload.tag,
        "deny": workload.deny,
        "delete-key": workload.revoke_key,
        "disable-key": workload.revoke_key,
        "rotate": workload.rotate,
        "start-rotation": workload.rotate,
        "mark": world.mark,
        "kill": faults.kill,
        "pause": faults.pause,
        "stall": faults.stall,
        "cut": faults.cut,
        "block": faults.block,
        "jump": faults.jump,
        "skew": faults.skew,
        "damage": partial(damage_node, world),
        "lose": partial(damage_backup, world),
        "truncate": partial(damage_backup, world),
        "unmount": faults.unmount,
        "destroy": faults.destroy,
        "image": partial(machines.take_images, world),
        "revert": partial(machines.revert, world),
        "clone": partial(machines.clone, world, workload),
        "restart": partial(all_clears.restart, world),
        "return": lambda step: (
            survivors.return_former_members(world) if world.former else succession.return_original(world, step)
        ),
        "heal": faults.heal,
        "switch-over": partial(commands.switch_over, world),
        "promote": partial(commands.promote, world),
        "rejoin": operator.recover,
        "restore": partial(restores.restore, world),
        "recover": partial(survivors.go_on_alone, world),
        "salvage": partial(survivors.go_on_alone, world),
        "practice": partial(restores.practice, world),
        "resume": operator.resume,
        "resume-copy": lambda step: (
            succession.resume_copy(world, step)
            if step["links"] == "up"
            else succession.resume_isolated_copy(world, partial(operator.follow, Step("follow")))
        ),
        "schedule-copy": lambda _: recoveries.schedule_backups(world.serving("copy")).summary,
        "undo": partial(commands.undo, world),
        "rotate-keys": partial(commands.rotate_keys, world),
        "leave-accounts": partial(guards.end_stand_in, world),
        "remove-rule": partial(guards.end_stand_in, world),
        "remove-region": partial(guards.end_stand_in, world),
        "promote-returned": partial(guards.promote_returned, world, operator),
        "revoke-in-outage": partial(guards.revoke_in_outage, world, workload, operator),
        "replace-primary": partial(replace_primary, world, operator),
        "follow": lambda step: (
            follow_until_served(world, operator) if step.target == "refusals" else operator.follow(step)
        ),
        "await": operator.await_finding,
        "settle": lambda _: settle(world, workload, faults, operator),
    }
