"""Workloads without an access key assume a role with their platform's OIDC token. The SDKs and `conclave agent` do this
automatically.
"""

from __future__ import annotations

import json
import subprocess
import sys
import time
from pathlib import Path

import pytest

from support.identity_provider import IdentityProvider
from support.node import ACCOUNT, Node, executable, plain_environment
from support.operator import conclave, refusal
from support.web_identity import Platform

pytestmark = pytest.mark.about("iam", "agent")

AWS = Path(sys.executable).with_name("aws")
READ_SECRET = """
import boto3, sys
session = boto3.session.Session()
print(session.get_credentials().method, session.client("secretsmanager").get_secret_value(SecretId=sys.argv[1])["SecretString"])
"""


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
