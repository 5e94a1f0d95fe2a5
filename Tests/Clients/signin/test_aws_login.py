"""The unmodified AWS CLI 2 signs in through a third-party identity provider, and secretspec uses its session."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.grants import ROLE, access
from support.manual import blocks
from support.node import Node, new_name, new_value, plain_environment
from support.operator import conclave
from support.programs import conda
from support.sign_in import Browser, MockProvider, enable

pytestmark = [pytest.mark.about("signin"), pytest.mark.real, pytest.mark.timeout(900)]


@pytest.fixture
def provider(tmp_path: Path) -> Iterator[MockProvider]:
    with MockProvider(tmp_path) as mock_provider:
        mock_provider.add_person("alice", email="alice@example.org", email_verified=True, groups=["payments"])
        yield mock_provider


def aws_login(node: Node, provider: MockProvider, home: Path, role: str, *flags: str) -> dict:
    """Signs Alice in with the printed profile, and returns her environment."""
    program = conda("awscli=2") / "bin" / "aws"
    done = conclave("sign-in", "profile", **node.client_environment())
    assert done.returncode == 0, done.stderr
    (home / "config").write_text(done.stdout)
    # AWS_ENDPOINT_URL keeps the CLI on loopback regardless of the profile. BROWSER=true makes opening a browser a
    # no-op.
    environment = plain_environment(
        HOME=str(home),
        AWS_CONFIG_FILE=str(home / "config"),
        AWS_PROFILE="conclave",
        AWS_ENDPOINT_URL=node.endpoint,
        AWS_CA_BUNDLE=node.ca_file,
        AWS_EC2_METADATA_DISABLED="true",
        AWS_PAGER="",
        NO_PROXY="127.0.0.1",
        BROWSER="true",
        PYTHONUNBUFFERED="1",
    )

    with subprocess.Popen(
        [program, "login", *flags], env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as process:
        try:
            url = next(line.strip() for line in process.stdout if "/v1/authorize?" in line)
            output, _ = process.communicate(Browser(node, provider).approve(url, "alice") + "\n", timeout=120)
        finally:
            process.kill()
    assert process.returncode == 0 and f"assumed-role/{role}/alice@example.org" in output
    return environment


def expire_credentials(home: Path) -> str:
    """Marks the cached credentials as expired. Returns their access key ID."""
    (cache,) = (home / ".aws" / "login" / "cache").iterdir()
    token = json.loads(cache.read_text())
    token["accessToken"]["expiresAt"] = "2020-01-01T00:00:00Z"
    cache.write_text(json.dumps(token))
    return token["accessToken"]["accessKeyId"]


@pytest.mark.parametrize("flags", [[], ["--remote"]], ids=["same-device", "remote"])
def test_aws_login_reads_a_secret_and_renews_credentials(
    own_node: Node, provider: MockProvider, tmp_path: Path, flags: list
) -> None:
    node = own_node
    program = conda("awscli=2") / "bin" / "aws"
    name = new_name("prod/payments/")
    value = new_value()
    node.client().create_secret(Name=name, SecretString=value)
    enable(node, provider)
    for arguments in [
        ("sign-in", "grant", "--group", "payments", "--role", "payments"),
        ("access", "grant", "--role", "payments", "--read", "prod/payments/*"),
    ]:
        done = conclave(*arguments, **node.client_environment())
        assert done.returncode == 0, done.stderr
    environment = aws_login(node, provider, tmp_path, "payments", *flags)

    def read() -> subprocess.CompletedProcess:
        command = [program, "secretsmanager", "get-secret-value", "--secret-id", name, "--output", "json"]
        return subprocess.run(
            command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False
        )

    keys = set()
    for _ in range(3):
        done = read()
        assert done.returncode == 0, done.stderr
        assert json.loads(done.stdout)["SecretString"] == value
        keys.add(expire_credentials(tmp_path))
    assert len(keys) == 3

    assert conclave("sign-in", "end", "alice@example.org", "--data-dir", node.data).returncode == 0
    done = read()
    assert done.returncode != 0 and "aws login" in done.stderr


def test_secretspec_reads_under_a_teams_grant(own_node: Node, provider: MockProvider, tmp_path: Path) -> None:
    node = own_node
    values = {"DB_PASSWORD": new_value(), "API_KEY": new_value()}
    for name, value in values.items():
        node.client().create_secret(Name=f"dev/shop/{name}", SecretString=value)
    enable(node, provider)
    access(node, "grant", "--team", "payments", "--read", "dev/shop/*")
    environment = aws_login(node, provider, tmp_path, ROLE)
    del environment["AWS_PROFILE"], environment["AWS_CA_BUNDLE"]
    environment |= {"SSL_CERT_FILE": node.ca_file, "AWS_ENDPOINT_URL_SIGNIN": node.endpoint}

    manifest, commands, _ = blocks("docs/support.md", "Start a program with secretspec")
    (address,) = [word.replace("us-east-1", node.region) for word in commands.split() if word.startswith("awssm:")]
    script = (
        "import json, secretspec;"
        f"resolved = secretspec.SecretSpec.builder().with_provider({address!r}).with_reason('test').load();"
        "print(json.dumps({name: secret.get for name, secret in resolved.secrets.items()}))"
    )

    def read(manifest: str) -> subprocess.CompletedProcess:
        (tmp_path / "secretspec.toml").write_text(manifest)
        command = [sys.executable, "-c", script]
        return subprocess.run(command, env=environment, cwd=tmp_path, capture_output=True, text=True, timeout=120)

    keys = set()
    for _ in range(2):
        done = read(manifest)
        assert done.returncode == 0, done.stderr
        assert json.loads(done.stdout) == values
        keys.add(expire_credentials(tmp_path))
    assert len(keys) == 2
    done = read(manifest.replace("dev/shop/API_KEY", "prod/shop/API_KEY"))
    assert done.returncode != 0 and "AccessDenied" in done.stderr
