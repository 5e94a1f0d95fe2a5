"""Which of AWS's variables a program inherits when the connection ignores them."""

from __future__ import annotations

import pytest

from support.manual import Terminal
from support.node import new_name

pytestmark = pytest.mark.about("launcher")

PROGRAM_SETTINGS = {
    "AWS_ACCESS_KEY_ID": "ASIAPROGRAM",
    "AWS_SECRET_ACCESS_KEY": "program-secret",
    "AWS_SESSION_TOKEN": "program-token",
    "AWS_PROFILE": "work",
    "AWS_ROLE_ARN": "arn:aws:iam::999999999999:role/program",
    "AWS_WEB_IDENTITY_TOKEN_FILE": "token",
    "AWS_CONFIG_FILE": "config",
    "AWS_ENDPOINT_URL": "https://127.0.0.1:1",
}


@pytest.fixture
def folder(node):
    name = new_name("dev/") + "/"
    for variable, value in ("AWS_REGION", "eu-west-1"), ("AWS_ACCESS_KEY_ID", "AKIASTORED"), ("COLOR", "green"):
        node.client().create_secret(Name=name + variable, SecretString=value)
    return name


@pytest.fixture
def shell(node, folder, tmp_path):
    """A shell with CONCLAVE_PROFILE. Its region and CA for AWS equal the cluster's."""
    (tmp_path / "config").touch(0o600)
    (tmp_path / "config").write_text(
        f"[profile work]\n[profile staging]\nendpoint_url = {node.endpoint}\nregion = {node.region}\n"
        f"ca_bundle = {node.ca_file}\n"
        f"aws_access_key_id = {node.access_key_id}\naws_secret_access_key = {node.secret_access_key}\n"
    )
    (tmp_path / ".conclave.yaml").write_text(f"default: dev\nenvironments:\n  dev:\n    folders: [{folder}]\n")
    return Terminal(
        tmp_path,
        **PROGRAM_SETTINGS,
        AWS_REGION=node.region,
        AWS_CA_BUNDLE=str(node.ca_file),
        CONCLAVE_PROFILE="staging",
    )


def inherited(shell, command):
    return dict(entry.split("=", 1) for entry in shell.run(f"{command} -- env -0").split("\0") if entry)


@pytest.mark.parametrize("command", ["conclave run", "conclave run --mask"])
def test_aws_variables_pass_and_conclaves_credentials_do_not(shell, command):
    variables = inherited(shell, f"CONCLAVE_ID_TOKEN=a CONCLAVE_SECRET_ACCESS_KEY=b {command}")
    assert all(variables[name] == value for name, value in shell.environment.items() if name.startswith("AWS_"))
    assert "COLOR" in variables and not {"CONCLAVE_ID_TOKEN", "CONCLAVE_SECRET_ACCESS_KEY", "CONCLAVE_PROFILE"} & set(
        variables
    )


def test_aws_variables_that_name_the_cluster_are_hidden(node, shell):
    assert "AWS_PROFILE" not in inherited(shell, "AWS_PROFILE=staging conclave run")
    variables = inherited(shell, f"AWS_ENDPOINT_URL={node.endpoint} conclave run")
    assert PROGRAM_SETTINGS.keys() - variables.keys() == {"AWS_ENDPOINT_URL"}
    # Without an exported key, the other credentials are those for that endpoint.
    variables = inherited(shell, f"env -u AWS_ACCESS_KEY_ID AWS_ENDPOINT_URL={node.endpoint} conclave run")
    assert set(PROGRAM_SETTINGS) & set(variables) == {"AWS_ACCESS_KEY_ID", "AWS_CONFIG_FILE"}
    assert (variables["AWS_ACCESS_KEY_ID"], variables["AWS_REGION"]) == ("AKIASTORED", "eu-west-1")


def test_a_copy_of_the_key_and_another_profile_of_the_cluster_are_hidden(node, shell, tmp_path):
    with (tmp_path / "config").open("a") as config:
        config.write(f"[profile admin]\nendpoint_url = {node.endpoint}\n")
    assert "AWS_PROFILE" not in inherited(shell, "AWS_PROFILE=admin conclave run")
    assert "AWS_SECRET_ACCESS_KEY" not in inherited(shell, f"AWS_ACCESS_KEY_ID={node.access_key_id} conclave run")


def test_a_stored_key_is_not_mixed_with_the_session_token_of_another(shell, folder):
    for option in ("--override", f"--env AWS_ACCESS_KEY_ID={folder}AWS_ACCESS_KEY_ID"):
        variables = inherited(shell, f"conclave run {option}")
        assert variables["AWS_ACCESS_KEY_ID"] == "AKIASTORED" and "AWS_SESSION_TOKEN" not in variables
    assert "AWS_SESSION_TOKEN" in inherited(shell, "AWS_ACCESS_KEY_ID=AKIASTORED conclave run --override")


def test_a_nested_command_does_not_fall_back_to_another_profile(shell, tmp_path):
    staging = (tmp_path / "config").read_text()
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws/config").touch(0o600)
    (tmp_path / ".aws/config").write_text(staging + staging.replace("work", "other").replace("staging", "conclave"))
    run = f'env -i PATH="$PATH" HOME={tmp_path} conclave run'
    shell.run(f"{run} -- conclave whoami")
    shell.run(f"{run} --profile staging -- conclave whoami --profile staging")
    assert shell.attempt(f"{run} --profile staging -- conclave whoami").returncode != 0
    run = run.replace("conclave run", "CONCLAVE_PROFILE=staging conclave run")
    assert shell.attempt(f"{run} -- conclave whoami").returncode != 0
    assert "staging" in shell.run(f"{run} --keep-credentials -- conclave whoami")


def test_mask_hides_inherited_copies_and_passwords_that_look_like_settings(node, shell, folder):
    values = {"DB_PASSWORD": "inherited-too", "ROOTPW": "hunter2", "passwords/app_user": "correct-horse"}
    values |= {"HOOK_HOST": "a1" * 16 + ".example.net", "SHARE_URL": "https://example.net/k7f3q9z"}
    for variable, value in values.items():
        node.client().create_secret(Name=folder + variable, SecretString=value)
    printed = shell.run("DB_PASSWORD=inherited-too conclave run --mask -- echo -p" + " -p".join(values.values()))
    assert printed.split() == ["-p***"] * len(values)
