"""The types that the ledger records. Times are seconds since 1970 on the harness's clock."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum
from typing import NamedTuple, Optional

DAY_SECONDS = 86_400

VALUE, TAG, ACCESS = "value", "tag", "access"
ALLOWED, DENIED = "allowed", "denied"

LOGIN = "db/login"
SECRETS = ("app/plain", "app/keyed")
PARAMETERS = ("/app/parameter",)
ACCESS_KEYS = ("key-1", "key-2", "key-3", "key-4")
ITEMS = (*SECRETS, LOGIN, *PARAMETERS, *ACCESS_KEYS)


class Fact(NamedTuple):
    """One aspect of a secret, a parameter or an access key."""

    item: str
    aspect: str

    def __str__(self) -> str:
        return f"the {self.aspect} of {self.item}"


PASSWORD = Fact(LOGIN, VALUE)

# None means that the item does not exist. A fact that could not be read is left out.
State = dict[Fact, Optional[str]]


class Outcome(Enum):
    ACKNOWLEDGED = "acknowledged"
    UNKNOWN = "unknown"
    # The request waits in a stopped node for longer than a write's deadline, so it must never take effect.
    EXPIRED = "expired"


@dataclass(eq=False)
class Change:
    """What one call did to one fact."""

    value: str | None
    cluster: str
    time: float
    author: str
    outcome: Outcome
    # All changes that this one replaced, directly or not.
    ancestors: frozenset[Change] = field(repr=False)


# By fact, the changes that explain one value. There are several if the value repeats.
Changes = dict[Fact, list[Change]]


@dataclass
class View:
    """What a cluster serves."""

    state: State = field(default_factory=dict)
    # By item, the values in its versions and in `region replaced list`.
    recoverable: dict[str, set[str]] = field(default_factory=dict)
    # The secrets of which the cluster is the primary.
    owned: set[str] = field(default_factory=set)


@dataclass(frozen=True)
class Moment:
    """A time for restores and undo, with the state of each cluster that answered."""

    time: float
    primary: str
    states: dict[str, State]


@dataclass(frozen=True)
class ClockError:
    """A node's clock was ahead by `seconds`, from `time` on."""

    time: float
    seconds: int
    is_of_leader: bool


# The circumstance of a promotion for a replica that is neither the former nor the new primary.
THIRD_REGION = "third-region"


@dataclass(frozen=True)
class Recovery:
    """A confirmed command after which `target` may take over data from `source`."""

    command: str
    source: str
    target: str
    time: float
    # The facts whose loss the plan has named.
    named: frozenset[Fact] = frozenset()
    # What is unusual about the situation, if anything.
    circumstance: str = ""

    @property
    def causes(self) -> frozenset[str]:
        return frozenset(filter(None, (self.command, self.circumstance)))


class Check(Enum):
    """A way to break the specification, with its rule in docs/develop/spec/regions.md or raft.md."""

    NODE_EXITED = "R22", "a node exits by itself"
    VERIFIED_NODE_DOWN = "R22", "a node passes verification, and does not restart"
    DAMAGE_NOT_HEALED = "R22", "damage is not repaired from a sound copy"
    UNDO_MISSED = "R19", "undo misses a selected change"
    UNDO_WRONG = "R19", "undo makes a change that was not selected"
    UNDO_REVERTED_PASSWORD = "R19", "undo reverts a rotated password"
    LOGIN_REFUSED = "R25", "the current password does not log in"
    VALUE_DESTROYED = "R20", "the last copy of a value is gone"
    VALUE_REVERTED = "R20", "a value stops being current, and no plan named it"
    DELETION_REVERTED = "R21", "a deleted item returns, and no plan named it"
    DENY_REVERTED = "R21", "a Deny ends, and no plan named it"
    KEY_REVIVED = "R21", "a revoked access key works again"
    VALUE_NOT_WRITTEN = "R8", "a cluster serves what no call wrote"
    COPY_WRITE_SERVED = "R12", "production serves a write to a practice copy"
    COPY_ACCEPTED = "R13", "a copy becomes the successor while its original answers"
    ORIGINAL_NOT_FENCED = "R15", "a returning original is not superseded"
    REGION_REFUSED = "R26", "paired regions refuse each other"
    FINDING_STAYS = "R26", "a finding outlasts its fix"
    FIXES_CONTRADICT = "R26", "two fixes contradict each other"
    COMMAND_REFUSED = "R27", "a command fails although nothing stands in its way"
    REGIONS_DIFFER = "R10", "green regions differ"
    NOT_ONE_PRIMARY = "R1", "green regions do not have exactly one primary"
    RESTORE_DIFFERS = "R17", "a restore differs from its moment"
    RESTORE_REFUSED = "R18", "the backup of a green cluster cannot be restored"
    RESTORE_OMITS_REVOCATION = "R21", "a restore does not list a revocation that it lacks"
    LATE_EFFECT = "R23", "an abandoned call takes effect after its deadline"
    NOT_NOTIFIED = "R28", "a lasting critical finding does not reach the receiver"
    REVERT_NOT_REPORTED = "R29", "a cluster is behind its backup, and has no critical finding"
    REVERT_LOSS_UNLISTED = "R29", "a cluster goes on without a change that a copy has, and no plan named it"
    NEWER_BACKUP_UNNAMED = "R35", "the plan of a recovery does not say that the backup is newer"
    MAJORITY_DISMISSED = "R34", "a living majority exits on one node's word"
    RETURN_NOT_REPORTED = "R34", "former members return, and no critical finding names their rescue"
    RESUMED_COPY_NOT_REPORTED = "R18", "a resumed copy ships to the backup of a cluster that stays green"
    ORIGINAL_DISPLACED = "R30", "a clone displaces or silences its original"
    HEALTHY_NODE_FAILS = "C15", "a node counts as healthy, and does not serve"
    GREEN_NODE_DOWN = "R22", "a green cluster does not survive the restart of a node"
    REMOVAL_ADVISED = "R26", "a fix would remove a node that answers"
    CLIENTS_STOPPED = "R38", "a command stops the application without asking"
    STAND_IN_REMAINS = "R38", "a region answers failover calls after the operator has ended that"
    PROMOTED_BEFORE_REJOIN = "R3", "a region that must rejoin is not refused a promotion"
    ADVICE_FAILS = "R26", "the steps in a message do not reach their goal"
    NAME_DOES_NOT_SERVE = "R31", "the regions are green, and no one name serves secrets and IAM"
    TWO_ROTATORS = "R24", "two clusters rotate one password"


@dataclass(frozen=True)
class Violation:
    check: Check
    # An item, a file or a finding's code.
    subject: str
    details: str
    # The commands and faults that the ledger can connect with the violation.
    causes: frozenset[str] = frozenset()

    def __str__(self) -> str:
        rule, summary = self.check.value
        causes = f" (after {', '.join(sorted(self.causes))})" if self.causes else ""
        return f"{rule}, {summary}: {self.details}{causes}"
