"""Helpers to register rotation functions as users do, and to act as their runner from a test."""

from __future__ import annotations

import io
import json
import subprocess
import zipfile
from typing import Any

from support.node import executable, new_name, new_token, with_options
from support.waiting import wait_for

STEPS = ("createSecret", "setSecret", "testSecret", "finishSecret")
TRUST = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "lambda.amazonaws.com"}}


def policy(*statements: dict) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def zip_archive(files: dict[str, str | bytes]) -> bytes:
    """Returns a ZIP archive in which every file is executable."""
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w") as archive:
        for name, data in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = 0o100755 << 16
            archive.writestr(entry, data)
    return content.getvalue()


def make_role(node: Any, actions: Any = "secretsmanager:*", resources: Any = "*") -> str:
    iam = node.client(service="iam")
    name = new_name("role")
    arn: str = iam.create_role(RoleName=name, AssumeRolePolicyDocument=policy(TRUST))["Role"]["Arn"]
    iam.put_role_policy(
        RoleName=name,
        PolicyName="work",
        PolicyDocument=policy({"Effect": "Allow", "Action": actions, "Resource": resources}),
    )
    return arn


def register(
    node: Any,
    handler: str = "conclave.generated",
    *,
    code: bytes | None = None,
    variables: dict | None = None,
    **members: Any,
) -> str:
    """Creates a function that Secrets Manager may invoke, and returns its ARN. `members` are passed to
    CreateFunction.
    """
    functions = node.client(service="lambda")
    members = {"FunctionName": new_name("function"), "Runtime": "provided.al2023", "Timeout": 30, **members}
    members["Role"] = members.get("Role") or make_role(node)
    made = functions.create_function(
        Handler=handler, Code={"ZipFile": code} if code else {}, Environment={"Variables": variables or {}}, **members
    )
    functions.add_permission(
        FunctionName=made["FunctionArn"],
        StatementId="for-rotation",
        Action="lambda:InvokeFunction",
        Principal="secretsmanager.amazonaws.com",
    )
    return made["FunctionArn"]


def user_clients(node: Any, *actions: str) -> Any:
    """Creates a user who is allowed `actions`. Returns a function that creates the user's client for a service."""
    iam = node.client(service="iam")
    name = new_name("user")
    iam.create_user(UserName=name)
    iam.put_user_policy(
        UserName=name, PolicyName="work", PolicyDocument=policy({"Effect": "Allow", "Action": actions, "Resource": "*"})
    )
    key = iam.create_access_key(UserName=name)["AccessKey"]
    keys = {"aws_access_key_id": key["AccessKeyId"], "aws_secret_access_key": key["SecretAccessKey"]}
    return lambda service="secretsmanager": node.client(service=service, **keys)


def raw_call(node: Any, operation: str, **members: Any) -> Any:
    """Calls an operation of the service `conclave` and returns the raw answer, even if it is an error."""
    signer = with_options(getattr(node, "nodes", [node])[0].signer, service="conclave")
    return node.call(None, members, by=signer, signed=[("X-Amz-Target", f"Conclave.{operation}")])


def call(node: Any, operation: str, **members: Any) -> dict:
    answer = raw_call(node, operation, **members)
    assert answer.status == 200, answer.body
    return answer.json


def rotation(node: Any, secret: str) -> dict:
    return call(node, "DescribeRotation", SecretId=secret)


def wait_for_event(node: Any, secret: str, version: str, *kinds: str, seconds: float = 90) -> dict:
    """Waits for a rotation event of one of these kinds (succeeded, stepFailed, testSucceeded, testFailed, ...). Returns
    the newest.
    """

    def found() -> list[dict]:
        return [
            event
            for event in rotation(node, secret)["Events"]
            if event["VersionId"] == version and event["Kind"] in kinds
        ]

    return wait_for(found, seconds, f"{kinds} in the rotation of {secret}", every=0.1)[-1]


def command(node: Any, *arguments: object) -> subprocess.CompletedProcess:
    """Runs `conclave ...` with the environment of an AWS client."""
    return subprocess.run(
        [executable(), *map(str, arguments)], env=node.client_environment(), capture_output=True, text=True, timeout=120
    )


class Invocation:
    """Claims one invocation of a function, so that a test can act as the runner."""

    def __init__(self, node: Any, function: str, **members: Any) -> None:
        """`members` are passed to ReceiveInvocations."""
        self.node = node
        self.invocation = wait_for(lambda: receive(node, function, wait=1, **members), 90, "an invocation")[0]
        self.event = json.loads(self.invocation["Payload"])

    def client(self, **options: Any) -> Any:
        """Returns a boto3 client with the function's credentials."""
        key = self.invocation["Credentials"]
        return self.node.client(
            aws_access_key_id=key["AccessKeyId"],
            aws_secret_access_key=key["SecretAccessKey"],
            aws_session_token=key["SessionToken"],
            **options,
        )

    def perform_step(self, value: str) -> Invocation:
        """Makes the change to the secret that a rotation function makes in this step."""
        secret = self.event["SecretId"]
        token = self.event["ClientRequestToken"]
        if self.event["Step"] == "createSecret":
            self.client().put_secret_value(
                SecretId=secret,
                ClientRequestToken=token,
                SecretString=value,
                VersionStages=["AWSPENDING"],
                RotationToken=self.event["RotationToken"],
            )
        if self.event["Step"] == "finishSecret":
            client = self.client()
            old = client.get_secret_value(SecretId=secret)["VersionId"]
            client.update_secret_version_stage(
                SecretId=secret, VersionStage="AWSCURRENT", MoveToVersionId=token, RemoveFromVersionId=old
            )
        return self

    def end(
        self,
        error: str | None = None,
        message: str | None = None,
        report: dict | None = None,
        error_type: str = "Error",
    ) -> None:
        """Without `report`, this acts as a runner of release 0.13.0."""
        payload = {"errorType": error_type, "errorMessage": error} if error else message and {"message": message}
        members = {
            "Id": self.invocation["Id"],
            "IsError": bool(error),
            "Payload": json.dumps(payload),
            "Report": report,
        }
        call(self.node, "CompleteInvocation", **members)


def receive(node: Any, function: str, *, wait: int = 0, receipt: str | None = None, **members: Any) -> list[dict]:
    members |= {
        "ReceiptId": receipt or new_token(),
        "Functions": [function.split(":")[-1]],
        "WaitSeconds": wait,
        "Runner": "by-hand",
    }
    members.setdefault("SupportsFollowers", True)
    return call(node, "ReceiveInvocations", **members, SupportsLoginShapes=True)["Invocations"]
