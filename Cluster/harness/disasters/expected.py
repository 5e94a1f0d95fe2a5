"""The faults of release 0.10.0. Each has a script of its name in Tests/Chaos/disasters, which fails only there."""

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


FAULTY_RELEASE = "0.10.0"
# A fault's script must show its first symptom. Any others are variants or consequences.
KNOWN_FAULTS = {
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


class Expectations:
    def __init__(self, versions: dict[str, str]) -> None:
        """Takes the version that each region runs."""
        self._faulty_regions = tuple(region for region, version in versions.items() if version == FAULTY_RELEASE)
        self._are_all_faulty = len(self._faulty_regions) == len(versions)

    def name_of(self, violation: Violation) -> str | None:
        """Returns the known fault that explains the violation. A cluster's name begins with its region."""
        if not self._faulty_regions or (violation.culprit and not violation.culprit.startswith(self._faulty_regions)):
            return None
        names = (name for name, symptoms in KNOWN_FAULTS.items() if any(s.matches(violation) for s in symptoms))
        return next(names, None)

    def is_missing(self, script: str, violations: Iterable[Violation]) -> bool:
        """Whether the script of a known fault has not shown it, although all regions run the faulty release."""
        is_due = self._are_all_faulty and script in KNOWN_FAULTS
        return is_due and not any(map(KNOWN_FAULTS[script][0].matches, violations))
