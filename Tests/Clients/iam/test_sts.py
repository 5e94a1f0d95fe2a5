"""AWS Security Token Service (STS) on the API port: caller identity, which Terraform and users query first, and role
sessions.
"""

from __future__ import annotations

import json
import subprocess
import sys
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError

from support.marks import LONG
from support.node import ACCOUNT, Node, new_name

pytestmark = pytest.mark.about("iam")

IDENTITY = {"UserId": ACCOUNT, "Account": ACCOUNT, "Arn": f"arn:aws:iam::{ACCOUNT}:root"}


def client(node: Node, service: str = "sts", **other: Any) -> boto3.client:
    environment = node.client_environment()
    credentials = {
        "aws_access_key_id": environment["AWS_ACCESS_KEY_ID"],
        "aws_secret_access_key": environment["AWS_SECRET_ACCESS_KEY"],
        **other,
    }
    return boto3.client(
        service,
        region_name=environment["AWS_DEFAULT_REGION"],
        endpoint_url=node.endpoint,
        verify=environment["AWS_CA_BUNDLE"],
        **credentials,
    )


def test_boto3_gets_the_caller_identity(node: Node) -> None:
    answer = client(node).get_caller_identity()
    assert answer.pop("ResponseMetadata")["RequestId"]
    assert answer == IDENTITY


@LONG
def test_aws_cli_gets_the_caller_identity(node: Node, tmp_path: Path) -> None:
    aws = Path(sys.executable).with_name("aws")
    environment = {**node.client_environment(), "HOME": str(tmp_path)}
    done = subprocess.run(
        [str(aws), "sts", "get-caller-identity", "--output", "json"],
        env=environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout) == IDENTITY


def test_presigned_get_caller_identity_proves_the_identity(node: Node) -> None:
    """Presigns as `aws eks get-token` does: it requests 60 seconds, although verifiers rely on a longer validity."""
    url = client(node).generate_presigned_url("get_caller_identity", ExpiresIn=60, HttpMethod="GET")

    def fetch(url: str) -> tuple:
        target = url.removeprefix(node.endpoint)
        with node.connect() as connection:
            answer = connection.exchange(f"GET {target} HTTP/1.1\r\nHost: {node.host}\r\n\r\n".encode())
        return answer.status, answer.body.decode()

    status, body = fetch(url)
    assert status == 200 and f"<Arn>{IDENTITY['Arn']}</Arn>" in body
    status, body = fetch(url.replace("Expires=60", "Expires=61"))
    assert status == 403 and "<Code>SignatureDoesNotMatch</Code>" in body
    # No other operation accepts a presigned URL.
    assert fetch(client(node).generate_presigned_url("get_session_token", HttpMethod="GET"))[0] in (403, 404)


def document(**statement: object) -> str:
    return json.dumps(
        {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": "sts:AssumeRole", **statement}}
    )


def credentials(key: dict) -> dict:
    more = {"aws_session_token": key["SessionToken"]} if "SessionToken" in key else {}
    return {"aws_access_key_id": key["AccessKeyId"], "aws_secret_access_key": key["SecretAccessKey"], **more}


def test_boto3_assumes_a_role(node: Node) -> None:
    iam = client(node, "iam")
    name = new_name("")
    role = iam.create_role(RoleName=name, AssumeRolePolicyDocument=document(Principal={"AWS": ACCOUNT}))["Role"]
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="take", PolicyDocument=document(Resource=role["Arn"]))
    user = client(node, **credentials(iam.create_access_key(UserName=name)["AccessKey"]))

    answer = user.assume_role(RoleArn=role["Arn"], RoleSessionName="boto3", DurationSeconds=900)
    assert 840 < (answer["Credentials"]["Expiration"] - datetime.now(timezone.utc)).total_seconds() <= 900
    session = client(node, **credentials(answer["Credentials"])).get_caller_identity()
    assert session["Arn"] == answer["AssumedRoleUser"]["Arn"] == f"arn:aws:sts::{ACCOUNT}:assumed-role/{name}/boto3"
    assert session["UserId"] == f"{role['RoleId']}:boto3"


def test_disabling_or_deleting_a_key_revokes_its_sessions(node: Node, secret: dict, value: str) -> None:
    iam = client(node, "iam")
    name = new_name("")
    role = iam.create_role(RoleName=name, AssumeRolePolicyDocument=document(Principal={"AWS": ACCOUNT}))["Role"]
    iam.create_user(UserName=name)
    for put, holder in (iam.put_user_policy, {"UserName": name}), (iam.put_role_policy, {"RoleName": name}):
        put(PolicyName="all", PolicyDocument=document(Action="*", Resource="*"), **holder)
    lost, kept = (iam.create_access_key(UserName=name)["AccessKey"] for _ in range(2))

    def sessions(key: dict) -> list[dict]:
        sts = client(node, **credentials(key))
        role_session = sts.assume_role(RoleArn=role["Arn"], RoleSessionName="one")["Credentials"]
        next_session = client(node, **credentials(role_session)).assume_role(
            RoleArn=role["Arn"], RoleSessionName="two"
        )["Credentials"]
        return [sts.get_session_token()["Credentials"], role_session, next_session]

    def read(session: dict) -> str:
        try:
            return client(node, "secretsmanager", **credentials(session)).get_secret_value(SecretId=secret["ARN"])[
                "SecretString"
            ]
        except ClientError as error:
            return error.response["Error"]["Code"]

    lost_sessions = sessions(lost)
    kept_sessions = sessions(kept)
    assert {read(session) for session in lost_sessions + kept_sessions} == {value}
    iam.update_access_key(UserName=name, AccessKeyId=lost["AccessKeyId"], Status="Inactive")
    assert {read(session) for session in lost_sessions} == {"UnrecognizedClientException"}
    assert {read(session) for session in kept_sessions} == {value}
    iam.delete_access_key(UserName=name, AccessKeyId=kept["AccessKeyId"])
    assert {read(session) for session in kept_sessions} == {"UnrecognizedClientException"}


def test_repeated_bad_signatures_get_the_sts_throttling_error(node: Node) -> None:
    """All attempts use one connection, which the client keeps alive."""
    codes: list[str] = []
    guesser = client(node, aws_secret_access_key="x" * 40, config=Config(retries={"total_max_attempts": 1}))
    while "Throttling" not in codes and len(codes) < 200:
        with pytest.raises(ClientError) as refused:
            guesser.get_caller_identity()
        codes.append(refused.value.response["Error"]["Code"])
    assert codes[-1] == "Throttling" and set(codes[:-1]) == {"SignatureDoesNotMatch"}


@pytest.mark.parametrize(
    ("other", "code"),
    [
        ({"aws_secret_access_key": "x" * 40}, "SignatureDoesNotMatch"),
        ({"aws_access_key_id": "AKIAIOSFODNN7EXAMPLE"}, "InvalidClientTokenId"),
    ],
)
def test_bad_credentials_get_sts_error_codes(node: Node, other: dict, code: str) -> None:
    with pytest.raises(ClientError) as refused:
        client(node, **other).get_caller_identity()
    assert refused.value.response["Error"]["Code"] == code
    assert refused.value.response["ResponseMetadata"]["HTTPStatusCode"] == 403


def test_unsupported_operation_is_an_invalid_action(node: Node) -> None:
    with pytest.raises(ClientError) as refused:
        client(node).decode_authorization_message(EncodedMessage="text")
    assert refused.value.response["Error"] == {
        "Type": "Sender",
        "Code": "InvalidAction",
        "Message": "Could not find operation DecodeAuthorizationMessage for version 2011-06-15. "
        "Conclave does not offer the operation DecodeAuthorizationMessage of the service 'sts'.",
    }
