"""Runs admin commands over the API and on a node."""

from __future__ import annotations

import json
import subprocess

from support.identities import client_with_credentials, document
from support.keys import Identity
from support.node import Node, with_options
from support.operator import conclave

AUDITOR_POLICY = "arn:aws:iam::aws:policy/ConclaveAuditor"
READ_FILTER = ("--action", "GetSecretValue")


def remote_environment(node: Node, who: Identity) -> dict:
    return {
        "AWS_ENDPOINT_URL": node.endpoint,
        "AWS_CA_BUNDLE": node.ca_file,
        "AWS_REGION": node.region,
        "AWS_ACCESS_KEY_ID": who.credentials["AccessKeyId"],
        "AWS_SECRET_ACCESS_KEY": who.credentials["SecretAccessKey"],
    }


def run_remote(node: Node, who: Identity, *arguments: object) -> subprocess.CompletedProcess:
    return conclave(*arguments, **remote_environment(node, who))


def run_local(node: Node, *arguments: object) -> subprocess.CompletedProcess:
    return conclave(*arguments, "--data-dir", node.data)


def json_lines(done: subprocess.CompletedProcess) -> list[dict]:
    assert done.returncode == 0, done.stdout + done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def call(node: Node, who: Identity, operation: str, members: dict):
    key = who.credentials
    by = with_options(
        node.signer, service="conclave", access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"]
    )
    return node.call(None, members, by=by, signed=[("X-Amz-Target", f"Conclave.{operation}")])


def create_named_user(node: Node, name: str, *actions: str, of: Identity | None = None) -> Identity:
    """Creates a user who is allowed these actions. Without actions, the user gets only the auditor policy."""
    iam = client_with_credentials(node, of.credentials, "iam") if of else node.client(service="iam")
    arn = iam.create_user(UserName=name, Path="/people/")["User"]["Arn"]
    if actions:
        iam.put_user_policy(
            UserName=name, PolicyName=f"work-of-{name}", PolicyDocument=document(list(actions), Resource="*")
        )
    else:
        iam.attach_user_policy(UserName=name, PolicyArn=AUDITOR_POLICY)
    return Identity(node, arn, iam.create_access_key(UserName=name)["AccessKey"])
