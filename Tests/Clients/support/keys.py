"""Helpers that create KMS keys, and principals that use them."""

from __future__ import annotations

import json
from typing import Any

from botocore.exceptions import ClientError

from support.cluster import Cluster
from support.functions import policy
from support.identities import client_with_credentials
from support.node import ACCOUNT, Node, new_name
from support.operator import conclave
from support.waiting import wait_for

SHORT = ("--short-schedules", "true")
NOT_ALLOWED = ("AccessDeniedException", "Access to KMS is not allowed")


def allow_statement(who: str, *actions: str, **more: Any) -> dict:
    """Returns an Allow statement for a key policy or a secret's resource policy."""
    return {"Effect": "Allow", "Principal": {"AWS": who}, "Action": actions, "Resource": "*", **more}


def key_policy(*statements: dict) -> str:
    """Returns a key policy with `statements`, plus the statement that gives the key's account full access."""
    return policy(allow_statement(ACCOUNT, "kms:*"), *statements)


def make_key(node: Node | Cluster, *statements: dict) -> str:
    """Creates a key and returns its ARN."""
    client = node.client(service="kms")
    return client.create_key(Policy=key_policy(*statements))["KeyMetadata"]["Arn"]


def delete_now(node: Node, key: str) -> None:
    """Deletes a key without a waiting period. The node must run with the options in `SHORT`."""
    kms = node.client(service="kms", check_parameters=False)
    kms.schedule_key_deletion(KeyId=key, PendingWindowInDays=0)
    wait_for(
        lambda: outcome(kms.describe_key, KeyId=key) == "NotFoundException",
        60,
        "the leader to delete the key",
        every=0.2,
    )


def outcome(call: Any, **members: Any) -> str:
    try:
        call(**members)
    except ClientError as error:
        return error.response["Error"]["Code"]
    return "ok"


class Identity:
    def __init__(self, node: Node, arn: str, credentials: dict) -> None:
        self.arn = arn
        self.credentials = credentials
        self.kms = client_with_credentials(node, credentials, "kms")
        self.sm = client_with_credentials(node, credentials)


def user(node: Node, *actions: str, of: Identity | None = None) -> Identity:
    """Creates a user whose inline policy allows `actions`. `of` is the root of another account to create the
    user in.
    """
    iam = client_with_credentials(node, of.credentials, "iam") if of else node.client(service="iam")
    name = new_name("user")
    arn = iam.create_user(UserName=name)["User"]["Arn"]
    if actions:
        iam.put_user_policy(
            UserName=name,
            PolicyName="work",
            PolicyDocument=policy({"Effect": "Allow", "Action": actions, "Resource": "*"}),
        )
    return Identity(node, arn, iam.create_access_key(UserName=name)["AccessKey"])


def new_account_root(node: Node) -> Identity:
    """Creates an account and returns its root."""
    made = json.loads(conclave("operator", "account", "create", "--data-dir", node.data, "--format", "json").stdout)
    credentials = {"AccessKeyId": made["access_key_id"], "SecretAccessKey": made["secret_access_key"]}
    return Identity(node, f"arn:aws:iam::{made['account']}:root", credentials)
