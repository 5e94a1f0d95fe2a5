"""Reads what a sample's nodes report. The sample stores the release's reports, and tests compare this build's."""

from __future__ import annotations

from typing import Any

from botocore.exceptions import ClientError

from support.admin import admin_json
from support.contents import all_secrets, as_json
from support.findings import findings_with_code
from support.functions import call
from support.identities import dump_identities
from support.node import Node, with_options
from support.release import all_parameters
from support.snapshots import schedule
from support.wire import Answer

# The prefix of secrets that change by themselves, because their rotation or deletion becomes due.
SCHEDULED = "prod/scheduled/"
# The prefix of secrets whose KMS keys refuse some or all readers.
RESTRICTED = "prod/keys/"
# Members that change when a node runs or a client reads.
VOLATILE = {"ResponseMetadata", "LastAccessedDate", "progress", "stale"}


def without_volatile(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: without_volatile(member) for name, member in value.items() if name not in VOLATILE}
    return [without_volatile(item) for item in value] if isinstance(value, list) else value


def without_new_members(value: Any, recorded: Any) -> Any:
    """Omits the members that `recorded` lacks, since a later release may add some. Lists keep all their items."""
    if isinstance(value, dict) and isinstance(recorded, dict):
        return {name: without_new_members(member, recorded[name]) for name, member in value.items() if name in recorded}
    if isinstance(value, list) and isinstance(recorded, list) and len(value) == len(recorded):
        return [without_new_members(*pair) for pair in zip(value, recorded)]
    return value


def select(answer: dict, *members: str) -> dict:
    return {member: answer.get(member) for member in members}


def run_commands(node: Node, *commands: str) -> dict:
    return {command: admin_json(node, *command.split()) for command in commands}


def resources(node: Node) -> dict:
    """Returns what clients have stored, which neither time nor a restore changes."""
    kms = node.client(service="kms")
    keys = [key["KeyId"] for key in kms.list_keys()["Keys"]]
    secrets = all_secrets(node.client(), excluded=("noise/", SCHEDULED, RESTRICTED))
    found = {
        "secrets": sorted(secrets.items()),
        "parameters": all_parameters(node),
        "identities": dump_identities(node),
        "keys": [(kms.describe_key(KeyId=key), kms.list_grants(KeyId=key)) for key in keys],
        "aliases": kms.list_aliases(),
        "functions": node.client(service="lambda").list_functions(),
        "grants": call(node, "ListAccessGrants"),
    }
    return without_volatile(as_json(found))


def settings(node: Node) -> dict:
    """Returns what the operator has set up, which time does not change."""
    found = run_commands(
        node,
        "cluster account show",
        "cluster pods show",
        "notify list",
        "operator account list",
        "operator provider list",
        "operator seal list",
        "region accounts show",
        "region standby list",
    )
    (region,) = admin_json(node, "region", "list")[0]["regions"]
    found["region"] = select(region, "region", "cluster_id", "endpoints", "promotion", "needs_rejoin")
    found["schedule"] = select(schedule(node), "continuous", "interval_seconds", "kept_count")
    found["sign-in"] = select(call(node, "DescribeSignIn"), "settings", "has_client_secret")
    return without_volatile(found)


def expiring(node: Node) -> dict:
    """Returns what expires or becomes due, and so is the same only at the time when the sample was made."""
    found = run_commands(node, "region replaced list", "sign-in sessions") | {
        "requests": call(node, "ListAccessRequests", IncludeEnded=True),
        "rotations": call(node, "ListRotations"),
        "scheduled": call(node, "SearchSecrets", Prefix=SCHEDULED, IncludePlannedDeletion=True),
    }
    return without_volatile(found)


def secrets_or_refusal(node: Node) -> list | str:
    """Returns the secrets, or the error code with which a former primary refuses those that were taken over."""
    try:
        return sorted(all_secrets(node.client(), excluded=("noise/",)).items())
    except ClientError as error:
        if error.response["Error"]["Code"] != "ServiceUnavailableException":
            raise
        return "ServiceUnavailableException"


def recovery(node: Node) -> dict:
    """Returns how far a region's recovery has come, which does not change while the other regions are down."""
    regions = admin_json(node, "region", "list")[0]["regions"]
    found = run_commands(node, "region accounts show") | {
        "regions": [select(region, "region", "cluster_id", "promotion", "needs_rejoin") for region in regions],
        "paused": [region["region"] for region in regions if region["state"] == "paused"],
        "secrets": secrets_or_refusal(node),
        "identities": dump_identities(node),
    }
    return without_volatile(as_json(found))


def call_as(node: Node, session: dict, service: str, target: str, **members: Any) -> Answer:
    """Makes a call with an access key or a session, signing by the node's clock."""
    signer = with_options(
        node.signer, access_key_id=session["AccessKeyId"], secret_access_key=session["SecretAccessKey"], service=service
    )
    token = [("X-Amz-Security-Token", session["SessionToken"])] if "SessionToken" in session else []
    return node.call(None, members, by=signer, signed=[("X-Amz-Target", target), *token])


def read_as(node: Node, session: dict, name: str) -> str:
    """Reads a secret with `call_as`. Returns "ok" or the error."""
    answer = call_as(node, session, "secretsmanager", "secretsmanager.GetSecretValue", SecretId=name)
    return "ok" if answer.status == 200 else answer.code


def restricted_reads(node: Node, users: dict[str, dict]) -> list[str]:
    """Returns the reads of the secrets under `RESTRICTED` that succeed."""
    return [
        f"{user} reads {name}"
        for user, key in users.items()
        for name in ("restricted", "disabled")
        if read_as(node, key, RESTRICTED + name) == "ok"
    ]


def is_unrotated(node: Node, name: str) -> bool:
    return any(name in finding["subject"] for finding in findings_with_code(node, "value-not-rotated"))
