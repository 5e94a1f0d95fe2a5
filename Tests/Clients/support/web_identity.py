"""An OIDC provider and a role that trusts it, for tests that sign in with a web identity token."""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path
from typing import Any

import boto3
import pytest
from botocore import UNSIGNED
from botocore.config import Config
from botocore.exceptions import ClientError

from support.identity_provider import IdentityProvider
from support.node import Node, new_name, new_value, plain_environment
from support.operator import conclave


def document(**statement: Any) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": {"Effect": "Allow", **statement}})


class Platform:
    """A registered OIDC provider, and a role for its service account `app` that may read one secret."""

    def __init__(self, node: Node, folder: Path) -> None:
        self.node = node
        self.folder = folder
        self.provider = IdentityProvider(folder, f"{new_name('')}.example.org".lower())
        iam = node.client(service="iam")
        self.arn = iam.create_open_id_connect_provider(Url=self.provider.url, ClientIDList=["sts.amazonaws.com"])[
            "OpenIDConnectProviderArn"
        ]
        self.secret = new_name()
        self.value = new_value()
        name = new_name("")
        node.client().create_secret(Name=self.secret, SecretString=self.value)
        condition = {"StringEquals": {f"{self.provider.host}:sub": "system:serviceaccount:default:app"}}
        self.role = iam.create_role(
            RoleName=name,
            AssumeRolePolicyDocument=document(
                Action="sts:AssumeRoleWithWebIdentity", Principal={"Federated": self.arn}, Condition=condition
            ),
        )["Role"]["Arn"]
        iam.put_role_policy(
            RoleName=name,
            PolicyName="read",
            PolicyDocument=document(
                Action="secretsmanager:GetSecretValue",
                Resource=f"arn:aws:secretsmanager:*:*:secret:{self.secret}-??????",
            ),
        )

    def register(self, *source: object, **options: Any) -> subprocess.CompletedProcess:
        return conclave(
            "access",
            "provider-keys",
            self.arn,
            *(source or [self.provider.key_set]),
            "--data-dir",
            self.node.data,
            **options,
        )

    def environment(self, token: str) -> dict:
        """Returns a pod's environment, in which the token file is the only source of credentials."""
        file = self.folder / "token"
        file.write_text(f"{token}\n")  # as `echo` writes it
        return plain_environment(
            HOME=str(self.folder),
            AWS_CONFIG_FILE=os.devnull,
            AWS_SHARED_CREDENTIALS_FILE=os.devnull,
            AWS_EC2_METADATA_DISABLED="true",
            AWS_MAX_ATTEMPTS="1",
            AWS_PAGER="",
            AWS_REGION=self.node.region,
            AWS_DEFAULT_REGION=self.node.region,
            AWS_CA_BUNDLE=self.node.ca_file,
            AWS_ENDPOINT_URL_STS=self.node.endpoint,
            AWS_ENDPOINT_URL_SECRETS_MANAGER=self.node.endpoint,
            AWS_ENDPOINT_URL=self.node.endpoint,
            AWS_ROLE_ARN=self.role,
            AWS_WEB_IDENTITY_TOKEN_FILE=str(file),
        )

    def run(self, *command: object, token: str) -> str:
        done = subprocess.run(
            [str(part) for part in command],
            env=self.environment(token),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def error_for_token(self, token: str) -> str:
        sts = boto3.client(
            "sts",
            region_name=self.node.region,
            endpoint_url=self.node.endpoint,
            verify=self.node.ca_file,
            config=Config(signature_version=UNSIGNED, retries={"total_max_attempts": 1}),
        )
        with pytest.raises(ClientError) as error:
            sts.assume_role_with_web_identity(RoleArn=self.role, RoleSessionName="pod", WebIdentityToken=token)
        return error.value.response["Error"]["Code"]
