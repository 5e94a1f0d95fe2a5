"""Draws the script of a seed. The same seed always gives the same script."""

from __future__ import annotations

import random
from collections import Counter

from .guard_scripts import STATES, draw_guarded, swaps_roles
from .script import GRAMMAR, ROLES, Script, Step

# The probability that a seed enables each optional step. Leaving steps out lets the others meet more often.
ENABLED = {
    **dict.fromkeys(("delete", "tag", "deny", "delete-key", "disable-key", "rotate"), 0.8),
    **dict.fromkeys(("cut", "switch-over", "promote", "undo"), 0.75),
    **dict.fromkeys(("kill", "destroy", "practice", "start-rotation"), 0.55),
    **dict.fromkeys(("pause", "skew", "damage", "rotate-keys"), 0.3),
    **dict.fromkeys(("stall", "lose", "truncate"), 0.2),
}
# These have a random stream of their own, so that they do not change the script of a seed that enables none of them.
MACHINE_FAULTS_ENABLED = {"revert": 0.55, "clone": 0.3, "block": 0.6, "jump": 0.3}
# The same holds for these, which give a region three nodes.
LONE_SURVIVORS_ENABLED = {"recover": 0.45, "salvage": 0.25}
# The same holds for the commands that could stop the application: the probability that a seed with two regions enables
# them, and that it then draws one in place of a fault or another command.
GUARDED_ENABLED, GUARDED_DRAWN = 0.5, 0.2
CALL_WEIGHTS = {
    "put": 8,
    "delete": 1,
    "tag": 3,
    "deny": 1,
    "delete-key": 1,
    "disable-key": 1,
    "rotate": 2,
    "start-rotation": 1,
}
# How many calls follow a fault or a command, so that the next one has something to lose.
CALL_COUNTS = (0, 1, 2, 3, 4, 5)


def generate(seed: int, count: int) -> Script:
    generator = Generator(seed)
    groups = [generator.draw() for _ in range(count)]
    return Script(generator.sizes, [*(step for group in groups for step in group), *generator.final_checks()])


class Generator:
    """Tracks roughly what its steps have done, so that most of them apply. The run skips the others."""

    def __init__(self, seed: int) -> None:
        self._random = random.Random(seed)
        self.sizes = tuple(self._random.choice((1, 1, 1, 1, 1, 3)) for _ in range(self._random.choice((2, 2, 2, 2, 3))))
        self._disabled = {name for name, chance in ENABLED.items() if self._random.random() > chance}
        self._machine_random = random.Random(f"vm {seed}")
        self._disabled |= {name for name, p in MACHINE_FAULTS_ENABLED.items() if self._machine_random.random() > p}
        self._split_random = random.Random(f"{seed} split")
        self._disabled |= {name for name, p in LONE_SURVIVORS_ENABLED.items() if self._split_random.random() > p}
        if LONE_SURVIVORS_ENABLED.keys() - self._disabled:
            large = self._split_random.choice((0, 0, 0, 1))
            self.sizes = tuple(3 if index == large else size for index, size in enumerate(self.sizes))
        self._guard_random = random.Random(f"consent {seed}")
        self._has_guarded = self._guard_random.random() < GUARDED_ENABLED and len(self.sizes) == 2
        self._roles = ROLES[: len(self.sizes)]
        # By role, whether its cluster has a "spare" node, an "image", and has had a "jump".
        self._traits = {role: {"spare"} if size > 1 else set() for role, size in zip(self._roles, self.sizes)}
        self._is_settled = True
        self._moments = ["start"]
        # The index of the first moment with the present pairing. A restore to an earlier one would not be accepted.
        self._first_moment = 0
        # The faults in force, as (name, role).
        self._faults: set[tuple[str, str]] = set()
        # The commands that a promotion or a restore has made necessary.
        self._due: set[str] = set()
        self._has_copy = False
        self._has_moved = False
        self._calls_left = 3
        # A fault or command becomes less likely each time it is drawn.
        self._counts: Counter[str] = Counter()

    def draw(self) -> list[Step]:
        """Returns the next step, with those that prepare or test it."""
        is_primary_down = self._has("kill", "pause", "destroy", role="primary")
        is_call = self._calls_left > 0 and not is_primary_down
        self._calls_left = self._calls_left - 1 if is_call else self._random.choice(CALL_COUNTS)
        if not is_call and self._has_guarded and self._guard_random.random() < GUARDED_DRAWN:
            return self._guarded_command()
        weights = CALL_WEIGHTS if is_call else self._weights()
        names = [name for name in weights if name not in self._disabled]
        (name,) = self._random.choices(names, [weights[name] / (1 + self._counts[name] / 2) for name in names])
        self._counts.update([] if is_call else [name])
        step = self._step(name)
        steps = self._around_survivor(step) if name in LONE_SURVIVORS_ENABLED else [*self._preparations(step), step]
        for drawn in steps:
            self._track(drawn)
        return steps + (self._restarts() if name == "settle" else [])

    def _step(self, name: str) -> Step:
        options = [f"{key}={value}" for key in GRAMMAR[name][1].split() if (value := self._option(name, key))]
        return Step.parse(" ".join([name, self._target(name), *options]))

    def _calls(self, role: str, count: int) -> list[Step]:
        """Returns calls to one cluster. The former members have no runner."""
        names = [
            name for name in CALL_WEIGHTS if name not in self._disabled and (role != "former" or "rotat" not in name)
        ]
        drawn = map(self._step, self._random.choices(names, [CALL_WEIGHTS[name] for name in names], k=count))
        return [Step.parse(f"{step} in={role}") for step in drawn]

    def _around_survivor(self, step: Step) -> list[Step]:
        """Decides who has the calls that the survivor lacks, and what happens until the other nodes return."""
        draw, role = self._random, step.target
        if (step.name, step["others"], step["newer"]) == ("recover", "cut", "ignore"):
            step = Step.parse(f"{step} links={self._split_random.choice(('up', 'down'))}")
        has_others = "spare" in self._traits[role]
        steps = [Step("settle")] if self._due else [Step("heal")] * bool(self._faults)
        if has_others and draw.random() < 0.8:
            steps.append(Step("kill", role, {"node": draw.choice(("leader", "follower"))}))
        # A call after `cut` reaches no other region, and one after `unmount` no backup.
        outages = [Step(name, role) for name, chance in (("cut", 0.5), ("unmount", 0.35)) if draw.random() < chance]
        before = [*outages, *self._calls("primary", draw.randint(1, 4))]
        steps += [*draw.sample(before, len(before)), step, *self._calls("primary", draw.randint(0, 2))]
        ending = [Step("heal")] * bool(outages)
        if not has_others or step["others"] == "destroyed":
            return steps + ending
        if step["others"] == "cut" and role == "primary":
            steps += [
                *self._calls("former", draw.randint(1, 3)),
                Step("delete-key", self._target("delete-key"), {"in": "former"}),
            ]
        resumes_first = step.name == "salvage" or draw.random() < 0.4 or step["newer"] == "restore"
        if resumes_first and step["links"] == "up":
            return [*steps, *ending, Step("resume"), Step("return")]
        return steps + draw.sample([*ending, Step("return")], len(ending) + 1)

    def _guarded_command(self) -> list[Step]:
        names = list(STATES)
        (name,) = self._guard_random.choices(names, [1 / (1 + self._counts[name]) for name in names])
        self._counts[name] += 1
        steps = [Step("settle")] * (not self._is_settled) + draw_guarded(name, self._guard_random, self._calls)
        if name in ("remove-region", "replace-primary"):
            self._first_moment = len(self._moments)
            steps.append(Step("mark", self._target("mark")))
            for traits in self._traits.values():
                traits.discard("image")
        for step in steps:
            self._track(Step("promote", "standby") if swaps_roles(step) else step)
        return steps

    def _preparations(self, step: Step) -> list[Step]:
        """A clone starts beside a green cluster, from an older image or a current one."""
        if step.name != "clone":
            return []
        is_current = "image" not in self._traits[step.target] or self._random.random() < 0.5
        return [Step("settle")] * (not self._is_settled) + [Step("image", step.target)] * is_current

    def _restarts(self) -> list[Step]:
        """Tests the all-clear after `settle`, and always where the clocks have jumped."""
        draw = self._machine_random
        roles = [role for role in self._roles if "jump" in self._traits[role] or draw.random() < 0.3]
        return [Step("restart", role, {"node": draw.choice("123")}) for role in roles]

    def _candidates(self, name: str) -> list[str]:
        """Returns the roles to which a fault of machines applies."""
        return [
            role
            for role, traits in self._traits.items()
            if not self._has("kill", "pause", "block", "destroy", role=role)
            and {
                "revert": "image" in traits,
                "block": "spare" in traits,
                "recover": "spare" in traits,
                "clone": "spare" not in traits,
            }.get(name, True)
        ]

    def final_checks(self) -> list[Step]:
        """Every script ends with green regions and a restore. Only the latest state must survive a lost file."""
        settled = [Step("settle"), *self._restarts()]
        if self._counts["lose"] or self._counts["truncate"]:
            return [*settled, Step("practice", "latest")]
        moment = self._random.choice(("end", self._moments[-1]))
        return [*settled, Step("mark", "end"), Step("put", "app/plain"), Step("practice", moment)]

    def _has(self, *faults: str, role: str = "") -> bool:
        return any(name in faults and role in ("", target) for name, target in self._faults)

    def _weights(self) -> dict[str, int]:
        is_disrupted = self._has("kill", "pause", "cut", "destroy")
        needs_image = "revert" not in self._disabled and not self._candidates("revert") and "resume" not in self._due
        machines = {"image": 25 * needs_image, "revert": 12, "block": 8, "jump": 5, "clone": 0 if is_disrupted else 5}
        if not self._has("destroy"):
            has_spare = bool(self._candidates("recover"))
            machines |= {"recover": 30, "salvage": 20 if has_spare else 2}
        return {
            **{name: weight for name, weight in machines.items() if self._candidates(name)},
            **dict.fromkeys(("kill", "pause", "skew", "damage", "lose", "truncate", "rotate-keys"), 2),
            "stall": 1,
            "mark": 3,
            "cut": 0 if self._has("cut") else 4,
            "destroy": 0 if self._has("destroy") else 4,
            "heal": 5 * sum(name != "destroy" for name, _ in self._faults),
            "switch-over": 1 if is_disrupted or self._due else 7,
            "promote": 20 if self._has("kill", "pause", "cut", "destroy", role="primary") else 0,
            "rejoin": (1 if is_disrupted else 8) if "rejoin" in self._due else 0,
            "restore": 35 if self._has("destroy") else 0,
            "resume": 16 if "resume" in self._due else 0,
            "return": 15 if self._has_moved and not (is_disrupted or self._due or self._counts["return"]) else 0,
            "practice": 3,
            "resume-copy": 5 if self._has_copy and not is_disrupted else 0,
            "schedule-copy": 4 if self._has_copy else 0,
            "undo": 5,
            "follow": 4 if self._has_copy else int(bool(self._counts)),
            "settle": 5 if self._due else int(bool(self._faults)),
        }

    def _role(self) -> str:
        return self._random.choice(("primary", "primary", *self._roles))

    def _target(self, name: str) -> str:
        choose = self._random.choice
        if name == "mark":
            return f"t{len(self._moments)}"
        if name in ("restore", "practice", "undo"):
            return choose(self._moments[self._first_moment :][-3:] + ([] if name == "undo" else ["latest"]))
        if name in ("switch-over", "promote"):
            return choose(self._roles[1:])
        if name in ("image", *MACHINE_FAULTS_ENABLED, *LONE_SURVIVORS_ENABLED):
            roles = (name == "salvage" and self._candidates("recover")) or self._candidates(name)
            return choose([roles[0], *roles])
        if name == "follow":
            return choose(("copy", "copy", "")) if self._has_copy else ""
        targets = GRAMMAR[name][0].split("|")
        return self._role() if "primary" in targets else choose(targets)

    def _option(self, name: str, key: str) -> str:
        choose = self._random.choice
        if key == "in" and name in CALL_WEIGHTS:
            others = [*self._roles[1:] * (3 if self._due else 1), *["copy"] * (3 if self._has_copy else 0)]
            return choose(["primary"] * 12 + others)
        if key == "in":
            return self._role()
        if (name, key) == ("resume-copy", "links"):
            return self._split_random.choice(("up", "down"))
        if (name, key) == ("recover", "links"):
            # `_around_survivor` draws it.
            return ""
        if key == "newer":
            return self._split_random.choice(("ignore", "ignore", "restore"))
        if key == "node" and 3 not in self.sizes:
            return ""
        if key == "node" and name in LONE_SURVIVORS_ENABLED:
            return choose(("leader", "follower"))
        if key == "node" and name == "revert":
            return choose(("leader", "follower", "all", "all"))
        if key == "node":
            return choose(("leader", "follower", "majority", "all") if name in ("kill", "pause") else "123")
        return choose(
            {
                "by": ["", "", "", "script"],
                "seconds": ["20", "120", "240"],
                "days": ["2", "40", "365", "365"],
                "links": ["up", "down"],
                "others": ["destroyed", "destroyed", "killed", "frozen", "cut", "cut", "cut"],
                "log": ["kept", "kept", "lost"],
                "position": [str(percent) for percent in range(100)],
                "prefix": ["", "", "", "app/p"],
                "address": ["same", "new"],
                "mode": ["advised", "advised", "separate", *(["keep-restored"] if name == "resume" else [])],
                "interrupt": list("0000000123"),
            }[key]
        )

    def _track(self, step: Step) -> None:
        self._track_machines(step)
        if step.name == "mark":
            self._moments.append(step.target)
        elif step.name in ("kill", "pause", "cut", "block", "skew", "destroy"):
            self._faults.add((step.name, step.target))
        elif step.name == "stall":
            self._faults.add(("pause", "primary"))
        elif step.name == "heal":
            self._faults = {fault for fault in self._faults if fault[0] == "destroy"}
        elif step.name == "restore":
            self._faults = {fault for fault in self._faults if fault[0] != "destroy"}
            self._due.add("resume")
            self._has_moved |= step["address"] == "new"
        elif step.name == "promote":
            swapped = {"primary": step.target, step.target: "primary"}
            self._faults = {(name, swapped.get(role, role)) for name, role in self._faults}
            self._due |= {"rejoin", "resume"}
        elif step.name in LONE_SURVIVORS_ENABLED:
            self._faults.discard(("kill", step.target))
            self._due.add("resume")
        elif step.name == "return" and not self._has_moved:
            self._due.add("resume")
        elif step.name == "resume-copy" and step["links"] == "down":
            self._has_copy = False
        elif step.name == "practice":
            self._has_copy = True
        elif step.name == "settle":
            self._faults, self._due, self._has_copy = set(), set(), False
        self._due.discard(step.name)

    def _track_machines(self, step: Step) -> None:
        traits = self._traits
        if step.name in ("image", "jump"):
            traits[step.target].add(step.name)
        elif step.name in ("destroy", *LONE_SURVIVORS_ENABLED):
            traits[step.target].clear()
        elif step.name in ("switch-over", "promote"):
            traits["primary"], traits[step.target] = traits[step.target], traits["primary"]
        elif step.name == "revert":
            traits[step.target].discard("image")
            if step["node"] == "all" or "spare" not in traits[step.target]:
                self._due.add("resume")
        if step.name not in (*CALL_WEIGHTS, "mark", "image", "undo", "practice"):
            self._is_settled = step.name == "settle"
