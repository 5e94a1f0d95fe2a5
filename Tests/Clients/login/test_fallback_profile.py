"""The profile `conclave` does not stand in for a variable that was meant to select another cluster."""

from __future__ import annotations

import pytest

from support.operator import conclave, refusal

pytestmark = pytest.mark.about("login", "launcher", "agent", "everyday")

OTHER_NODE = "https://127.0.0.1:1"
SECOND_NODE = "https://127.0.0.1:2"
SERVICES = ["SECRETS_MANAGER", "SSM", "STS", "IAM", "KMS", "LAMBDA", "CLOUDTRAIL", "SIGNIN"]
SELECTORS = [
    "CONCLAVE_PROFILE",
    "CONCLAVE_ENDPOINTS",
    "AWS_ENDPOINT_URL",
    *(f"AWS_ENDPOINT_URL_{service}" for service in SERVICES),
]


@pytest.fixture
def command(node, tmp_path):
    """Runs a command in a home directory whose only profile is `conclave`."""
    config = tmp_path / ".aws/config"
    config.parent.mkdir()
    config.touch(0o600)
    config.write_text(
        f"[profile conclave]\nendpoint_url = {node.endpoint}\nconclave_endpoints = {node.endpoint},{SECOND_NODE}\n"
        f"region = {node.region}\nca_bundle = {node.ca_file}\n"
        f"aws_access_key_id = {node.access_key_id}\naws_secret_access_key = {node.secret_access_key}\n"
    )
    return lambda *words, **variables: conclave(*words, HOME=str(tmp_path), **variables)


def test_a_failed_selection_writes_nothing(command, name):
    write = ["secret", "set", name, "--generate"]
    for variable in SELECTORS:
        message = refusal(command(*write, **{variable: ""}))
        assert f"{variable} is empty" in message and message.endswith(f"unset {variable} to use the profile conclave")
    for nodes in (OTHER_NODE, "no address"):
        assert "CONCLAVE_ENDPOINTS lists no node of the profile" in refusal(command(*write, CONCLAVE_ENDPOINTS=nodes))
    both = refusal(command(*write, CONCLAVE_PROFILE="", AWS_ENDPOINT_URL=""))
    assert "unset CONCLAVE_PROFILE and AWS_ENDPOINT_URL to" in both
    assert command(*write).stdout.startswith("Created")


def test_every_kind_of_command_names_the_empty_variable(command, secret, tmp_path):
    template = tmp_path / "template"
    template.write_text("{{secret:" + secret["Name"] + "}}")
    for words in (
        ["run", "--env", f"A={secret['Name']}", "--", "true"],
        ["render", template],
        ["agent", "--once", "--template", f"{template}={tmp_path}/output"],
        ["agent", "credentials"],
        ["cluster", "status"],
        ["whoami"],
        ["login", "--remote"],
        ["logout"],
    ):
        done = command(*words, AWS_ENDPOINT_URL="")
        assert done.returncode != 0 and "AWS_ENDPOINT_URL is empty" in done.stderr, (words, done.stderr)


def test_a_named_cluster_and_unrelated_variables_keep_working(node, command):
    empty = dict.fromkeys(SELECTORS, "")
    for options, variables in (
        ([], {"CONCLAVE_ENDPOINTS": node.endpoint}),
        ([], {"CONCLAVE_ENDPOINTS": SECOND_NODE}),
        ([], {"AWS_ENDPOINT_URL_S3": ""}),
        (["--profile", "conclave"], empty),
        ([], empty | {"CONCLAVE_PROFILE": "conclave"}),
        ([], empty | {"AWS_PROFILE": "conclave"}),
    ):
        done = command("whoami", *options, **variables)
        assert done.returncode == 0 and node.endpoint in done.stdout, (variables, done.stderr)
