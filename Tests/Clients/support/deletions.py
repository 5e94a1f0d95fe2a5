"""Schedules one deletion of each kind on a node whose clock may be moved."""

from __future__ import annotations

import json
from datetime import UTC, datetime, timedelta

from support.node import Node, new_token, new_value, with_options
from support.parameters import arn, parameter_policy
from support.wire import Answer

TARGET_PREFIXES = {"secretsmanager": "secretsmanager", "ssm": "AmazonSSM", "kms": "TrentService"}


def expiration(date: datetime) -> str:
    return json.dumps([parameter_policy("Expiration", Timestamp=date.isoformat(timespec="milliseconds"))])


def send(node: Node, service: str, operation: str, **members: object) -> Answer:
    """Sends a request that is signed with the node's skewed time, which boto3 cannot do."""
    target = ("X-Amz-Target", f"{TARGET_PREFIXES[service]}.{operation}")
    return node.call(None, members, by=with_options(node.signer, service=service), signed=[target])


def call(node: Node, service: str, operation: str, **members: object) -> dict:
    answer = send(node, service, operation, **members)
    assert answer.status == 200, answer.body
    return answer.json if answer.body else {}


def schedule_deletions(node: Node, name: str) -> dict[str, str]:
    """Creates a secret, a parameter and a KMS key that are due for deletion in seven days, and returns their ARNs by
    kind.
    """
    secret = call(
        node, "secretsmanager", "CreateSecret", Name=name, ClientRequestToken=new_token(), SecretString=new_value()
    )["ARN"]
    call(node, "secretsmanager", "DeleteSecret", SecretId=secret, RecoveryWindowInDays=7)
    key = call(node, "kms", "CreateKey")["KeyMetadata"]["Arn"]
    call(node, "kms", "ScheduleKeyDeletion", KeyId=key, PendingWindowInDays=7)
    policies = expiration(datetime.now(UTC) + node.skew + timedelta(days=7))
    call(node, "ssm", "PutParameter", Name=name, Type="String", Value=new_value(), Tier="Advanced", Policies=policies)
    return {"secret": secret, "parameter": arn(node, name), "key": key}


def existing_kinds(node: Node, arns: dict[str, str]) -> set[str]:
    """Returns the kinds whose resource has not been deleted yet."""
    answers = {
        "secret": send(node, "secretsmanager", "DescribeSecret", SecretId=arns["secret"]),
        "parameter": send(node, "ssm", "GetParameter", Name=arns["parameter"]),
        "key": send(node, "kms", "DescribeKey", KeyId=arns["key"]),
    }
    assert all(answer.status == 200 or "NotFound" in answer.code for answer in answers.values()), answers
    return {kind for kind, answer in answers.items() if answer.status == 200}
