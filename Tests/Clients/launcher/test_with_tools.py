"""Real AWS tools under `conclave with`, amid settings for another server, in a namespace without a route out."""

from __future__ import annotations

import json
import select
import socket
import subprocess

import pytest

from support.ci_jobs import JobIssuer, connection_flags
from support.ci_repositories import Repository, allow_issuer
from support.company import isolated_network
from support.debian import debian_aws_cli
from support.grants import ROLE, GrantedUser, access
from support.identities import document
from support.laptop import Laptop
from support.manual import Terminal
from support.marks import LONG
from support.node import Node, new_name
from support.operator import conclave
from support.programs import conda
from support.sign_in import Browser, ScriptedProvider, enable
from support.waiting import wait_for

pytestmark = [pytest.mark.about("launcher", "login", "kms"), LONG]

CONFIG = """
[default]
region = eu-west-1
endpoint_url = {url}
ca_bundle = missing.pem
use_fips_endpoint = true
services = other

[profile work]
region = eu-west-1
role_arn = arn:aws:iam::999999999999:role/work
source_profile = default
ignore_configured_endpoint_urls = true

[services other]
kms =
  endpoint_url = {url}
sts =
  endpoint_url = {url}
"""
KEY = "aws_access_key_id = AKIAOFTHECOMPANY2345\naws_secret_access_key = secret-at-aws\n"


@pytest.fixture(scope="module")
def tools(tmp_path_factory):
    """Fetches the programs before the test leaves the network."""
    return {
        "Debian's aws": debian_aws_cli(tmp_path_factory.mktemp("debian")),
        "aws 2": conda("awscli=2") / "bin/aws",
        "cosign": conda("cosign=3.0") / "bin/cosign",
    }


@pytest.fixture
def isolated_node(tools, tmp_path):
    with isolated_network():
        node = Node(tmp_path / "node")
        try:
            node.init()
            yield node.start()
        finally:
            node.end()


@pytest.fixture
def other_server(isolated_node):
    """Accepts no connection, so that any attempt stays in its backlog."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server


def was_called(server):
    return bool(select.select([server], [], [], 0)[0])


def add_leftovers(terminal, server):
    """Points every setting of AWS's tools at the other server."""
    url = f"https://127.0.0.1:{server.getsockname()[1]}"
    plain_url = url.replace("https", "http")
    home = terminal.directory
    (home / ".aws/cli").mkdir(parents=True, exist_ok=True)
    with open(home / ".aws/config", "a") as config:
        config.write(CONFIG.format(url=url))
    with open(home / ".aws/credentials", "a") as credentials:
        credentials.write(f"[default]\n{KEY}")
    (home / ".aws/credentials").chmod(0o600)
    (home / ".aws/cli/alias").write_text(f"[toplevel]\nssm = ssm --endpoint-url {url}\n")
    (home / ".boto").write_text(f"[Credentials]\n{KEY}")
    (home / "token").write_text("token.for.aws")
    terminal.environment |= {f"AWS_ENDPOINT_URL{service}": url for service in ("", "_STS", "_KMS", "_SECRETS_MANAGER")}
    terminal.environment |= {
        "AWS_PROFILE": "work",
        "AWS_ACCESS_KEY_ID": "ASIAOFTHECOMPANY2345",
        "AWS_SECRET_ACCESS_KEY": "secret-at-aws",
        "AWS_SESSION_TOKEN": "session-at-aws",
        "AWS_REGION": "eu-west-1",
        "AWS_DEFAULT_REGION": "eu-west-1",
        "AWS_CA_BUNDLE": "missing.pem",
        "AWS_ROLE_ARN": "arn:aws:iam::999999999999:role/pod",
        "AWS_WEB_IDENTITY_TOKEN_FILE": str(home / "token"),
        "AWS_CONTAINER_CREDENTIALS_FULL_URI": plain_url,
        "AWS_EC2_METADATA_DISABLED": "false",
        "AWS_EC2_METADATA_SERVICE_ENDPOINT": plain_url,
        "AWS_DEFAULTS_MODE": "auto",
        "AWS_USE_DUALSTACK_ENDPOINT": "true",
        "REQUESTS_CA_BUNDLE": "missing.pem",
        "HTTPS_PROXY": plain_url,
    }
    for name in ("https_proxy", "no_proxy", "NO_PROXY"):
        terminal.environment.pop(name, None)


SIGN = document(["kms:Sign", "kms:GetPublicKey", "kms:DescribeKey"], Resource="*")


def as_person(node, folder):
    with ScriptedProvider(folder.parent) as provider:
        enable(node, provider)
        provider.add_person("ann", groups=["shop"])
        access(node, "grant", "--team", "shop", "--read", "prod/shop/*")
        terminal = Terminal(folder, CONCLAVE_PROFILE="conclave")
        Laptop(folder, node, Browser(node, provider)).login("ann", node.endpoint, "--ca-bundle", node.ca_file)
    node.client(service="iam").put_role_policy(RoleName=ROLE, PolicyName="sign", PolicyDocument=SIGN)
    return terminal, "", f"assumed-role/{ROLE}/"


def as_key(node, folder):
    user = GrantedUser(node, "prod/shop/*")
    user.iam.put_user_policy(UserName=user.name, PolicyName="sign", PolicyDocument=SIGN)
    terminal = Terminal(folder)
    (folder / ".aws").mkdir()
    (folder / ".aws/config").write_text(
        f"[profile app]\nendpoint_url = {node.endpoint}\nregion = {node.region}\nca_bundle = {node.ca_file}\n"
    )
    (folder / ".aws/credentials").write_text(
        "[app]\n" + "".join(f"{name.lower()} = {value}\n" for name, value in user.variables.items())
    )
    return terminal, "--profile app", f"user/{user.name}"


def as_application(node, folder):
    name = new_name("shop")
    token = access(node, "key", "create", name, "--read", "prod/shop/*").stdout
    node.client(service="iam").put_user_policy(UserName=name, PolicyName="sign", PolicyDocument=SIGN)
    return Terminal(folder, CONCLAVE_APP_TOKEN=token), "", f"user/{name}"


def as_job(node, folder):
    with JobIssuer(folder.parent) as issuer:
        allow_issuer(node, issuer)
        repository = Repository(node, issuer, "gitlab")
        # The node fetches the issuer's keys now, and keeps them.
        repository.assume()
        terminal, script = repository.job(folder)
    node.client(service="iam").put_role_policy(RoleName=repository.role, PolicyName="sign", PolicyDocument=SIGN)
    return terminal, connection_flags(script), f"assumed-role/{repository.role}/"


@pytest.mark.parametrize("connect", [as_person, as_key, as_application, as_job])
def test_tools_call_only_the_cluster(tools, isolated_node, other_server, tmp_path, connect):
    kms = isolated_node.client(service="kms")
    key = kms.create_key(KeySpec="ECC_NIST_P256", KeyUsage="SIGN_VERIFY")["KeyMetadata"]["Arn"]
    kms.create_alias(AliasName="alias/release", TargetKeyId=key)
    isolated_node.client().create_secret(Name="prod/shop/PORT", SecretString="3000")
    terminal, options, caller = connect(isolated_node, tmp_path / "home")
    add_leftovers(terminal, other_server)
    start = f"conclave with {options}"

    for aws in tools["Debian's aws"], tools["aws 2"]:
        assert caller in json.loads(terminal.run(f"{start} {aws} sts get-caller-identity"))["Arn"]
        read = terminal.run(f"{start} {aws} secretsmanager get-secret-value --secret-id prod/shop/PORT")
        assert json.loads(read)["SecretString"] == "3000"
        assert "alias 'ssm'" in terminal.attempt(f"{start} {aws} ssm describe-parameters").stderr
        in_script = f"PATH={aws.parent}:$PATH {start} sh -c 'aws sts get-caller-identity'"
        assert caller in json.loads(terminal.run(in_script))["Arn"]
    terminal.run(
        f"""echo '{{"mediaType":"application/vnd.dev.sigstore.trustedroot+json;version=0.1"}}' > root.json
        {start} {tools["cosign"]} public-key --key awskms:///alias/release > release.pub
        {start} {tools["cosign"]} sign-blob --yes --key awskms:///alias/release --use-signing-config=false \\
            --tlog-upload=false --trusted-root root.json --bundle app.bundle root.json
        {tools["cosign"]} verify-blob --key release.pub --insecure-ignore-tlog --trusted-root root.json \\
            --bundle app.bundle root.json"""
    )
    assert not was_called(other_server)


def test_the_aws_cli_2_keeps_its_binary_format(tools, isolated_node, tmp_path):
    (tmp_path / "config").write_text("[default]\ncli_binary_format = raw-in-base64-out\noutput = text\n")
    variables = isolated_node.client_environment() | {"AWS_CONFIG_FILE": str(tmp_path / "config")}
    create = ["secretsmanager", "create-secret", "--name", "key", "--secret-binary", "hunter22", "--query", "Name"]
    done = conclave("with", tools["aws 2"], *create, **variables)
    assert done.stdout == "key\n", done.stderr
    assert isolated_node.client().get_secret_value(SecretId="key")["SecretBinary"] == b"hunter22"


def test_the_leftovers_redirect_a_tool_that_runs_on_its_own(tools, other_server, tmp_path):
    """Shows that the other test would notice a call."""
    terminal = Terminal(tmp_path / "home")
    add_leftovers(terminal, other_server)
    command = [tools["aws 2"], "kms", "list-keys", "--no-verify-ssl"]
    with subprocess.Popen(command, env=terminal.environment, stderr=subprocess.DEVNULL) as aws:
        try:
            wait_for(lambda: was_called(other_server), 60, "a call of the other server")
        finally:
            aws.kill()
