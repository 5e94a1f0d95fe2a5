"""The row types and rare files of the last release, and a check that its sample has each of them."""

from __future__ import annotations

import re
from pathlib import Path

from harness.state_file import StateFile


def numbered(names: str, offset: int = 0) -> dict[str, bytes]:
    """Returns the patterns of types whose keys have 1, 2, and so on in the byte at `offset`."""
    return {name: rb".{%d}\x%02x" % (offset, number) for number, name in enumerate(names.split(), 1)}


def named(keys: str) -> dict[str, bytes]:
    return {key: key.encode() + rb"(/|\Z)" for key in keys.split()}


# For each table with several types of row, a pattern for the start of each type's keys. Other tables have one type.
KEY_PATTERNS = {
    "accessRequests": numbered("open ended LoginHolders"),
    "alarms": numbered("rotation invocation upload", offset=8),
    "audit": {"AuditAnchor": rb"\x00", "PendingAuditRecords": rb"\x01"},
    "cluster": named(
        "account applied-section audit backups backupsBeforeRestore cluster foreignWriter formerMembers history pods "
        "provider-keys provider-rule recoveryChecks rekeying resumedAt revert rotationsPaused seals sessionKeys timeline"
    ),
    "identities": numbered(
        "account user group role policy instanceProfile openIDProvider lastUse providerKeys grant grantRevocation",
        offset=8,
    ),
    "keys": numbered("key alias grant"),
    "listing": numbered("created changed accessed name", offset=8),
    "meta": named("cluster format membership migration partition position region"),
    "notifications": numbered("receiver deliveryState"),
    "parameterRemovals": {"header": rb".{8}\Z", "tombstone": rb".{9}"},
    "regions": {
        **numbered("RegionRecord RegionTokenRecord AccountsHome AccountSyncState stagedRow AccountLink"),
        "ReplacedSecret, unindexed": rb"\x10",
        "PendingAccount": rb"\x11",
        "RegionLevel": rb"\x12",
        "StandbyRecord, outgoing": rb"\x13",
        "StandbyRecord, incoming": rb"\x14",
        "ReplacedSecret": rb"\x15\x00",
        "ReplacedSecret, index": rb"\x15\x01",
        "ReplacedParameter": rb"\x16",
        "RemoteKey": rb"\x17\x00",
        "KeyReport, outgoing": rb"\x17\x13",
        "KeyReport, incoming": rb"\x17\x14",
        "SwitchOver": rb"\x18",
        "IncomingSwitchOver": rb"\x19",
        "facts, local": rb"\x1a\x01",
        "facts, remote": rb"\x1a\x02",
        "TakeoverCheck": rb"\x1b.*\d\Z",
        "FunctionUpload": rb"\x1b.*\x01\Z",
        "CompleteKeyCopies": rb"\x17\x01",
        "KeyCopyPart": rb"\x17\x02",
        "AliasLoss": rb"\x17\x03",
        "RegionSuccession": rb"\x32",
        "ComparisonRecord": rb"\x34.[\w-]+[\x01-\x05]\Z",
        "StoredComparisonPage": rb"\x34.[\w-]+[\x01-\x05].{4}\Z",
        "DeliveryCheckpoint, sent": rb"\x34.[\w-]+\x80\Z",
        "DeliveryCheckpoint, received": rb"\x34.[\w-]+\x81\Z",
        "ResumeHold": rb"\x36",
        "RecoveryMark": rb"\x37",
        "StoredRevocation": rb"\x3a",
        "LastRevocation": rb"\x3b\x01",
        "SharedRootKey": rb"\x3b\x02",
        "CurrentAccountVersion": rb"\x3b\x03",
        "ReceivedAccountVersion": rb"\x3b\x04",
        "UnfinishedRejoin": rb"\x3b\x05",
        "ReportedHome": rb"\x3b\x06",
        "OversizedAccount": rb"\x3b\x07",
        "HeldResource": rb"\x3b\x08",
        "LastFetch": rb"\x3b\x0a",
        "Tombstone": rb"\x3b\x0b",
        "SharingStopped": rb"\x3b\x0c",
        "LocalRevocation": rb"\x3b\x0d",
        "KeyCreatedDuringHold": rb"\x3b\x0e",
        "FailoverClients, local": rb"\x3b\x0f\x01",
        "FailoverClients, remote": rb"\x3b\x0f\x02",
        "StandInRecord": rb"\x3b\x10",
    },
    "removals": {"header": rb".{8}\Z", "tombstone": rb".{9}"},
    "signIn": numbered("settings session lastEnded revocation lastEndedInAccount allEnded"),
}

# The row types that the sample's states lack, each with the reason.
ABSENT = {
    ("alarms", "upload"): "exists only during an upload of code; the sample's logs have one",
    ("meta", "migration"): "exists only during an upgrade; opening the samples of 0.1.0 and 0.2.0 writes it",
    ("regions", "IncomingSwitchOver"): "exists only during a switch-over; the sample's logs have one",
    ("regions", "OversizedAccount"): "needs an account beyond IAM's quotas; AccountsHomeTests spells out its bytes",
    ("regions", "ReplacedSecret, unindexed"): "is written only below level 9",
    ("regions", "stagedRow"): "exists only until the last part of a large account has arrived",
}

# Patterns of the files that a data directory or a backup has only after an incident, or with a certain setting.
# The note `changes/*-revert-*` is written only below level 11, so only the sample of 0.12.0 has it.
RARE_FILES = (
    "data/clock-jump",
    "data/audit/forwarded-copies",
    "data/pending-recovery",
    "data/recovery",
    "data/snapshot-store",
    "changes/*-writer-*-confirmed",
    "changes/*-writer-*-contested",
    "changes/*-writer-*-mixed",
)


def row_types(data: Path) -> dict[tuple[str, str], bool]:
    """Returns whether a data directory has a row of each table and type. Fails if a row has no known type."""
    found = {}
    # A state lists every table of its release, also the empty ones.
    for table, rows in StateFile(data).rows.items():
        patterns = KEY_PATTERNS.get(table, {"row": b""})
        found |= {(table, name): False for name in patterns}
        for row in rows:
            names = [name for name, pattern in patterns.items() if re.match(pattern, row.key, re.S)]
            assert len(names) == 1, f"the key {row.key!r} of the table {table} has the types {names}"
            found[table, names[0]] = True
    return found


def check_coverage(sample: Path) -> None:
    """Asserts that the states of an unpacked sample together lack only the types in `ABSENT`, and no rare file."""
    missing_files = [pattern for pattern in RARE_FILES if not any(sample.rglob(pattern))]
    assert not missing_files, f"missing files: {missing_files}"
    states = [row_types(data) for data in sample.rglob("data")]
    missing = {row_type for row_type in states[0] if not any(state[row_type] for state in states)}
    assert missing == ABSENT.keys(), f"missing: {missing - ABSENT.keys()}; not absent: {ABSENT.keys() - missing}"
