"""Creates users and KMS keys in paired regions, and checks what they can read."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

from botocore.exceptions import ClientError

from support.identities import client_with_credentials
from support.node import Node, with_options
from support.regions import ARRIVES_SECONDS, Regions
from support.waiting import wait_for

ALLOW_ALL = {"Effect": "Allow", "Action": ["secretsmanager:*", "ssm:Get*", "ssm:List*", "conclave:*"], "Resource": "*"}


def policy(*statements: dict) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def error_code(call: Callable[..., Any], **members: Any) -> str | None:
    try:
        call(**members)
    except ClientError as error:
        code: str = error.response["Error"]["Code"]
        return code
    return None


def create_user(regions: Regions, name: str, *statements: dict) -> dict:
    """Returns the user's access key once the standby accepts it."""
    iam = regions.home.client(service="iam")
    arn = iam.create_user(UserName=name)["User"]["Arn"]
    iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=policy(*statements))
    key = iam.create_access_key(UserName=name)["AccessKey"]
    sts = client_with_credentials(regions.away, key, "sts")
    wait_for(lambda: error_code(sts.get_caller_identity) is None, ARRIVES_SECONDS, "the user")
    return {**key, "Arn": arn}


def call(node: Node, user: dict, operation: str, **members: Any) -> dict:
    """Calls one of Conclave's own operations."""
    signer = with_options(
        node.signer, service="conclave", access_key_id=user["AccessKeyId"], secret_access_key=user["SecretAccessKey"]
    )
    answer = node.send(node.sign(None, members, by=signer, signed=[("X-Amz-Target", f"Conclave.{operation}")]).render())
    assert answer.status == 200, answer.body
    result: dict = answer.json
    return result


def create_key(node: Node, alias: str | None = None, **members: Any) -> str:
    kms = node.client(service="kms")
    key: str = kms.create_key(**members)["KeyMetadata"]["KeyId"]
    if alias:
        kms.create_alias(AliasName=alias, TargetKeyId=key)
    return key


def wait_for_read(node: Node, name: str, code: str | None) -> None:
    read = node.client().get_secret_value
    wait_for(lambda: error_code(read, SecretId=name) == code, ARRIVES_SECONDS, f"a read of {name} to give {code}")


def wait_for_decryption(node: Node, name: str, code: str | None) -> None:
    read = node.client(service="ssm").get_parameter
    wait_for(
        lambda: error_code(read, Name=name, WithDecryption=True) == code, ARRIVES_SECONDS, f"{name} to give {code}"
    )
