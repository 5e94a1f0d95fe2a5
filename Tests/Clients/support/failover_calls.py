"""A standby with shared and separate items, and calls to it that are signed for its primary."""

from __future__ import annotations

import json

from support.denials import signed_call
from support.regions import ARRIVES_SECONDS, AWAY, HOME
from support.standby import signing_for, wait_for_value
from support.standby_access import wait_for_decryption
from support.waiting import wait_for

NOT_SERVED = "RegionNotServedException"


def send(node, action, members, user=None):
    service, _, operation = action.rpartition(":")
    user = user or {"AccessKeyId": node.access_key_id, "SecretAccessKey": node.secret_access_key}
    return signed_call(node, user, service or "secretsmanager", operation, members)


def error_of(node, action, members, user=None):
    body = json.loads(send(node, action, members, user).body or "{}")
    return body.get("__type") or next((each["ErrorCode"] for each in body.get("Errors", [])), None)


def create(node, name, value="1"):
    node.client().create_secret(Name=name, SecretString=value)
    node.client(service="ssm").put_parameter(Name=f"/{name}", Value=value, Type="String")


def wait_for_replicas(node, name, value="1"):
    wait_for_value(node, name, value)
    wait_for_decryption(node, f"/{name}", None if value else "ParameterNotFound")


def populate(regions):
    """Returns the standby, as a client of the primary sees it."""
    for name in ("app/own", "other/own"):
        create(regions.away, name)
    regions.region_command(regions.home, "standby", "add", AWAY, "--prefix", "app/")
    create(regions.home, "app/db")
    wait_for_replicas(regions.away, "app/db")
    moved = signing_for(HOME, regions.away)
    wait_for(lambda: not error_of(moved, "ListSecrets", {}), ARRIVES_SECONDS, "the rule")
    return moved


def promote(regions):
    regions.region_command(regions.away, "promote", "--from", HOME, "--accept-data-loss")
