"""The steps of a run, and their text format: one step on each line, as `NAME [TARGET] [OPTION=VALUE]...`."""

from __future__ import annotations

import re
from dataclasses import dataclass, field

from .ledger.records import ACCESS_KEYS, LOGIN, PARAMETERS, SECRETS

# Steps name regions by their present role, so that a script stays valid when steps are removed.
ROLES = ("primary", "standby", "third")
NODE_FILES = ("state", "log", "identity", "keyring", "incarnation", "region", "nodes")
BACKUP_FILES = ("changes", "snapshot")

_ROLE = "|".join(ROLES)
_WRITABLE = "|".join((*SECRETS, *PARAMETERS))
_MOMENT = r"\w+"
# The pattern and the default of each option.
OPTIONS = {
    "in": (f"{_ROLE}|copy|former", "primary"),
    "by": ("root|script", ""),
    "node": ("[123]|leader|follower|majority|all", "all"),
    "seconds": (r"\d+", "120"),
    "days": (r"[1-9]\d{0,2}", "365"),
    "links": ("up|down", "up"),
    "others": ("destroyed|killed|frozen|cut", "destroyed"),
    "log": ("kept|lost", "kept"),
    "newer": ("ignore|restore", "ignore"),
    "position": (r"\d\d?", "50"),
    "prefix": (r"\S+", ""),
    "address": ("same|new", "same"),
    "mode": ("advised|keep-restored|separate", "advised"),
    "interrupt": ("[0-3]", "0"),
    "confirm": ("no|yes", "no"),
}
# The pattern of each step's target, and its options.
GRAMMAR = {
    "put": (_WRITABLE, "in by node"),
    "delete": (_WRITABLE, "in by node"),
    "tag": ("|".join((*SECRETS, LOGIN)), "in node"),
    "deny": ("|".join(SECRETS), "in node"),
    "delete-key": ("|".join(ACCESS_KEYS), "in node"),
    "disable-key": ("|".join(ACCESS_KEYS), "in node"),
    "rotate": ("", "in node"),
    "start-rotation": ("", "in node"),
    "mark": (_MOMENT, ""),
    "kill": (_ROLE, "node"),
    "pause": (_ROLE, "node"),
    "stall": (_WRITABLE, "node"),
    "cut": (_ROLE, ""),
    "block": (_ROLE, "node"),
    "jump": (_ROLE, "days"),
    "skew": (_ROLE, "node seconds"),
    "damage": ("|".join(NODE_FILES), "in node position"),
    "lose": ("|".join(BACKUP_FILES), "in position"),
    "truncate": ("|".join(BACKUP_FILES), "in position"),
    "unmount": (_ROLE, ""),
    "destroy": (_ROLE, ""),
    "image": (_ROLE, ""),
    "revert": (_ROLE, "node links"),
    "clone": (_ROLE, ""),
    "restart": (_ROLE, "node"),
    "return": ("", ""),
    "heal": ("", ""),
    "switch-over": ("standby|third", "interrupt"),
    "promote": ("standby|third", "interrupt"),
    "rejoin": ("", "interrupt"),
    "restore": (_MOMENT, "address interrupt"),
    "recover": (_ROLE, "node others newer links"),
    "salvage": (_ROLE, "node others log newer"),
    "practice": (_MOMENT, "in interrupt"),
    "resume": ("", "mode interrupt"),
    "resume-copy": ("", "mode links"),
    "schedule-copy": ("", ""),
    "undo": (_MOMENT, "prefix by interrupt"),
    "rotate-keys": (_ROLE, "interrupt"),
    "leave-accounts": ("primary|standby", "confirm"),
    "remove-rule": ("primary|standby", "confirm"),
    "remove-region": ("primary|standby", "confirm"),
    "promote-returned": ("", "confirm"),
    "revoke-in-outage": ("|".join(ACCESS_KEYS), "confirm"),
    "replace-primary": ("", "confirm"),
    "follow": ("|copy|refusals", ""),
    "settle": ("", ""),
    # Seeds do not draw this one. It makes a script independent of the machine's speed.
    "await": ("[a-z-]+", "in seconds"),
}


class NotApplicable(Exception):
    """A step cannot run in the present situation, and has changed nothing."""


class CannotContinue(Exception):
    """The clusters cannot be brought back, so later steps could not be judged."""


@dataclass(frozen=True)
class Step:
    name: str
    target: str = ""
    options: dict[str, str] = field(default_factory=dict)

    def __getitem__(self, option: str) -> str:
        return self.options.get(option, OPTIONS[option][1])

    def __str__(self) -> str:
        return " ".join([self.name, *self.target.split(), *(f"{key}={value}" for key, value in self.options.items())])

    @classmethod
    def parse(cls, line: str) -> Step:
        name, *words = line.split()
        if name not in GRAMMAR:
            raise ValueError(f"'{line}': the steps are {', '.join(GRAMMAR)}")
        pattern, allowed = GRAMMAR[name]
        target = " ".join(word for word in words if "=" not in word)
        if not re.fullmatch(pattern, target):
            raise ValueError(f"'{line}': {name} takes {pattern or 'no target'}")
        options = dict(word.split("=", 1) for word in words if "=" in word)
        for key, value in options.items():
            if key not in allowed.split():
                raise ValueError(f"'{line}': {name} has no option '{key}'")
            if not re.fullmatch(OPTIONS[key][0], value):
                raise ValueError(f"'{line}': {key} takes {OPTIONS[key][0]}")
        return cls(name, target, {key: value for key, value in options.items() if value != OPTIONS[key][1]})


@dataclass(frozen=True)
class Script:
    # The number of nodes in each region. The first region starts as the primary.
    sizes: tuple[int, ...]
    steps: list[Step]

    def __str__(self) -> str:
        return "".join(f"{line}\n" for line in (f"regions {' '.join(map(str, self.sizes))}", *self.steps))

    @classmethod
    def parse(cls, text: str) -> Script:
        lines = [content for line in text.splitlines() if (content := line.partition("#")[0].strip())]
        if not lines or not re.fullmatch(r"regions( [13]){2,3}", lines[0]):
            raise ValueError("a script begins with the nodes of two or three regions, such as 'regions 3 1'")
        steps = [Step.parse(line) for line in lines[1:]]
        moments = {"start"}
        for step in steps:
            if step.name == "mark":
                moments.add(step.target)
            is_latest = step.target == "latest" and step.name != "undo"
            if GRAMMAR[step.name][0] == _MOMENT and step.target not in moments and not is_latest:
                raise ValueError(f"'{step}': no earlier step marks that moment")
        return cls(tuple(map(int, lines[0].split()[1:])), steps)
