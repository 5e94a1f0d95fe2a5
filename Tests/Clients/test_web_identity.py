"""Workloads without an access key assume a role with their platform's OIDC token. The SDKs and `conclave agent` do this
automatically.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import boto3
import pytest
from botocore import UNSIGNED
from botocore.config import Config
from botocore.exceptions import ClientError

from support.identity_provider import IdentityProvider
from support.node import ACCOUNT, Node, executable, new_name, new_value, plain_environment
from support.operator import conclave, refusal

pytestmark = pytest.mark.about("iam", "agent")

AWS = Path(sys.executable).with_name("aws")
READ_SECRET = """
import boto3, sys
session = boto3.session.Session()
print(session.get_credentials().method, session.client("secretsmanager").get_secret_value(SecretId=sys.argv[1])["SecretString"])
"""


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


@pytest.fixture
def platform(node: Node, tmp_path: Path) -> Platform:
    return Platform(node, tmp_path)


def test_sdk_cli_and_agent_use_the_web_identity_token_file(platform):
    assert platform.register().returncode == 0
    token = platform.provider.token()
    assert (
        platform.run(sys.executable, "-c", READ_SECRET, platform.secret, token=token)
        == f"assume-role-with-web-identity {platform.value}"
    )
    read = (
        "secretsmanager",
        "get-secret-value",
        "--secret-id",
        platform.secret,
        "--query",
        "SecretString",
        "--output",
        "text",
    )
    assert platform.run(AWS, *read, token=token) == platform.value
    credentials = json.loads(platform.run(executable(), "agent", "credentials", token=token))
    assert credentials["AccessKeyId"].startswith("ASIA") and credentials["SessionToken"]


def test_invalid_tokens_are_refused(platform, tmp_path):
    provider = platform.provider
    now = int(time.time())
    genuine = provider.token()
    assert platform.error_for_token(genuine) == "InvalidIdentityToken"  # no keys yet
    assert platform.register().returncode == 0
    header, claims, signature = genuine.split(".")
    middle = len(signature) // 2
    changed = signature[:middle] + ("A" if signature[middle] != "A" else "B") + signature[middle + 1 :]
    other = IdentityProvider(tmp_path, "other.example.org")
    for token in [
        f"{header}.{claims}.{changed}",
        provider.token(aud="someone-else"),
        other.token(),
        other.token(iss=provider.url),
        "a.b.c",
    ]:
        assert platform.error_for_token(token) == "InvalidIdentityToken"
    assert (
        platform.error_for_token(provider.token(iat=now - 7200, nbf=now - 7200, exp=now - 3600))
        == "ExpiredTokenException"
    )
    assert platform.error_for_token(provider.token(sub="system:serviceaccount:default:other")) == "AccessDenied"


def test_operator_registers_provider_keys(platform, tmp_path):
    assert "has no keys" in platform.register("--format", "text").stdout
    done = subprocess.run(
        [
            executable(),
            "access",
            "provider-keys",
            platform.arn,
            "-",
            "--data-dir",
            str(platform.node.data),
            "--format",
            "json",
        ],
        env=plain_environment(),
        input=platform.provider.key_set.read_text(),
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert json.loads(done.stdout) == {"keys": [platform.provider.key_id], "provider": platform.arn}

    page = tmp_path / "page"
    missing = tmp_path / "missing"
    page.write_text("<html>404</html>")
    assert f"'{page}' is of no use: the key set is not valid JSON, in line 1" in refusal(platform.register(page))
    assert "No such file" in refusal(platform.register(missing))
    assert "standard input is of no use" in refusal(platform.register("-"))
    assert platform.provider.key_id in platform.register("--format", "text").stdout

    for arn, sentence in [
        ("kubernetes.example.org", "is not the ARN of a provider"),
        (f"arn:aws:iam::{ACCOUNT}:oidc-provider/none", "there is no"),
    ]:
        assert sentence in refusal(
            conclave("access", "provider-keys", arn, platform.provider.key_set, "--data-dir", platform.node.data)
        )
