"""The faults of earlier releases. Each has a script of its name in Tests/Chaos/disasters, which shows it there."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from .ledger.records import Check, Violation


@dataclass(frozen=True)
class Symptom:
    check: Check
    # A command or fault that the ledger must have connected with the violation.
    cause: str | None
    # A pattern that the violation's details must contain.
    details: str = ""

    def matches(self, violation: Violation) -> bool:
        has_cause = self.cause is None or self.cause in violation.causes
        return violation.check == self.check and has_cause and bool(re.search(self.details, violation.details))


def _lost_revocations(cause: str) -> list[Symptom]:
    return [Symptom(check, cause) for check in (Check.KEY_REVIVED, Check.DENY_REVERTED, Check.DELETION_REVERTED)]


# A fault's script must show its first symptom. Any others are variants or consequences.
_FAULTS_OF_0_10 = {
    "undo-reverts-password-rotated-elsewhere": [
        Symptom(Check.UNDO_REVERTED_PASSWORD, "delivery"),
        Symptom(Check.LOGIN_REFUSED, "undo"),
    ],
    "undo-misses-delivered-changes": [Symptom(Check.UNDO_MISSED, "delivery")],
    "resume-destroys-standby-value": [Symptom(Check.VALUE_DESTROYED, "resume")],
    "resume-reverts-without-plan": [*_lost_revocations("resume"), Symptom(Check.VALUE_REVERTED, "resume")],
    "copy-overwrites-standby": [
        Symptom(Check.COPY_WRITE_SERVED, "copy-resume"),
        Symptom(Check.VALUE_REVERTED, "copy-resume"),
        *_lost_revocations("copy-resume"),
        Symptom(Check.REGION_REFUSED, "copy-resume"),
    ],
    "copy-leaves-standby-stale": [Symptom(Check.REGIONS_DIFFER, "copy-resume")],
    "restore-takes-copy-timeline": [Symptom(Check.RESTORE_DIFFERS, "copy-schedule")],
    "clock-error-shifts-restore": [Symptom(Check.RESTORE_DIFFERS, "clock-error")],
    "clock-error-shifts-undo": [Symptom(Check.UNDO_WRONG, "clock-error")],
    "lost-backup-file-stays-green": [Symptom(Check.RESTORE_REFUSED, "lost-file")],
    "rejoin-drops-revocations": _lost_revocations("rejoin"),
    "rejoin-omits-values-lost-in-a-restore": [Symptom(Check.VALUE_REVERTED, "rolled-back-primary")],
    "orphan-fix-overwrites-newer-region": [
        Symptom(Check.VALUE_REVERTED, "no-primary"),
        Symptom(Check.DENY_REVERTED, "no-primary"),
        # The script's restore cannot list the changes after the switch-over.
        Symptom(Check.RESTORE_OMITS_REVOCATION, None, "the table 'functions' .* contradicts the rest"),
    ],
    "accounts-without-home-stay-green": [Symptom(Check.REGIONS_DIFFER, "no-primary", "^key-")],
    "promotion-gives-contradictory-fixes": [Symptom(Check.FIXES_CONTRADICT, "promote")],
    "drill-fails-on-replaced-secret": [
        Symptom(Check.FINDING_STAYS, None, r"^backup-unproved .* has (\d+) secrets with \d+ values, and a restore \1 ")
    ],
    "copy-rotates-production-password": [Symptom(Check.TWO_ROTATORS, "copy-resume")],
    "verified-node-does-not-restart": [
        Symptom(Check.VERIFIED_NODE_DOWN, None, "^(log|identity|keyring|incarnation|region):")
    ],
    "stalled-node-applies-abandoned-write": [Symptom(Check.LATE_EFFECT, "stall")],
}
_FAULTS_OF_0_11 = {
    "revert-loses-writes-unreported": [
        Symptom(Check.REVERT_NOT_REPORTED, "revert-without-links"),
        Symptom(Check.REVERT_NOT_REPORTED, "revert"),
    ],
    "revert-fix-overwrites-standby": [
        Symptom(Check.VALUE_REVERTED, "revert"),
        *_lost_revocations("revert"),
        Symptom(Check.LOGIN_REFUSED, "revert"),
    ],
    "blocked-node-stays-healthy": [Symptom(Check.HEALTHY_NODE_FAILS, "block"), Symptom(Check.REMOVAL_ADVISED, "block")],
    "clock-jump-leaves-invalid-certificates": [
        Symptom(Check.FINDING_STAYS, "jump", "has a certificate that is not valid"),
        Symptom(Check.FINDING_STAYS, "jump", "^(region-|standby-|node-unreachable|rotation-awaiting-standby)"),
        Symptom(Check.GREEN_NODE_DOWN, "jump"),
        Symptom(Check.HEALTHY_NODE_FAILS, None, "certificate is not yet valid"),
    ],
}
_FAULTS_OF_0_12 = {
    "recover-drops-what-the-backup-has": [
        Symptom(Check.REVERT_NOT_REPORTED, "recover"),
        Symptom(Check.REVERT_LOSS_UNLISTED, "recover"),
        Symptom(Check.NEWER_BACKUP_UNNAMED, "recover"),
    ],
    "recover-dismisses-living-majority": [Symptom(Check.MAJORITY_DISMISSED, "recover")],
    "salvage-drops-what-the-backup-has": [
        Symptom(Check.REVERT_LOSS_UNLISTED, "salvage"),
        Symptom(Check.NEWER_BACKUP_UNNAMED, "salvage"),
    ],
    "leave-stops-the-application": [
        *(Symptom(Check.CLIENTS_STOPPED, cause) for cause in ("leave-accounts", "remove-rule", "remove-region")),
        Symptom(Check.HEALTHY_NODE_FAILS, None, "Credential should be scoped to a valid region"),
    ],
    "both-regions-forget-a-switch-over": [
        Symptom(Check.VALUE_REVERTED, "promote-orphans"),
        Symptom(Check.DENY_REVERTED, "promote-orphans"),
    ],
    "resumed-copy-ships-unreported": [Symptom(Check.RESUMED_COPY_NOT_REPORTED, "copy-resume")],
}
KNOWN_FAULTS = {"0.10.0": _FAULTS_OF_0_10, "0.11.0": _FAULTS_OF_0_11, "0.12.0": _FAULTS_OF_0_12}


class Expectations:
    def __init__(self, versions: dict[str, str]) -> None:
        """Takes the version that each region runs."""
        self._versions = versions
        self._is_mixed = len(set(versions.values())) > 1

    def name_of(self, violation: Violation) -> str | None:
        """Returns the known fault that explains the violation. A cluster's name begins with its region."""
        names = (
            name
            for region, version in self._versions.items()
            if not violation.culprit or violation.culprit.startswith(region)
            # A mixed run spares later releases the steps that show their faults.
            if not self._is_mixed or version == "0.10.0"
            for name, symptoms in KNOWN_FAULTS.get(version, {}).items()
            if any(symptom.matches(violation) for symptom in symptoms)
        )
        return next(names, None)

    def is_missing(self, script: str, violations: Iterable[Violation]) -> bool:
        """Whether the script of a known fault has not shown it, although all regions run the faulty release."""
        faults = {} if self._is_mixed else KNOWN_FAULTS.get(min(self._versions.values()), {})
        return script in faults and not any(map(faults[script][0].matches, violations))
