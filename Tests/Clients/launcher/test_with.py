"""`conclave with` points a program at the cluster, whatever AWS settings surround it."""

from __future__ import annotations

import json
import os
import re
import select
import shlex
import shutil
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from support.company import free_port
from support.grants import access
from support.marks import LONG
from support.moto import moto_server
from support.node import executable, new_name, plain_environment
from support.operator import conclave
from support.waiting import wait_for

pytestmark = pytest.mark.about("launcher", "entrypoint")

SERVICES = ["SECRETS_MANAGER", "SSM", "STS", "IAM", "KMS", "LAMBDA", "CLOUDTRAIL", "SIGNIN"]


def run(node, *words, **variables):
    return conclave("with", *words, **node.client_environment() | variables)


def output(node, *words, **variables):
    done = run(node, *words, **variables)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout


def program_variables(node, *options, **variables):
    done = run(node, *options, "env", "-0", **variables)
    assert done.returncode == 0, done.stderr
    return dict(entry.split("=", 1) for entry in done.stdout.split("\0") if entry)


def refusal(done):
    assert (done.returncode, done.stdout) == (125, ""), done.stderr
    return done.stderr


@pytest.fixture
def aws(tmp_path):
    """A program named `aws` that prints its arguments."""
    program = tmp_path / "aws"
    program.write_text('#!/bin/sh\nprintf "%s\\n" "$@"\n')
    program.chmod(0o755)
    return program


def test_the_connection_replaces_every_aws_variable(node):
    other = f"https://127.0.0.1:{free_port()}"
    leftovers = {f"AWS_ENDPOINT_URL_{service}": other for service in ("STS", "KMS", "S3")} | {
        "AWS_USE_FIPS_ENDPOINT": "true",
        "AWS_DATA_PATH": "models",
        "TF_AWS_STS_ENDPOINT": other,
        "BOTO_CONFIG": "boto.cfg",
        "CONCLAVE_ID_TOKEN": "token",
    }
    kept = {"AWS_PAGER": "cat", "AWS_DEFAULT_OUTPUT": "text", "AWS_CLI_FILE_ENCODING": "UTF-8"}
    kept["TF_AWS_DEFAULT_TAGS_team"] = "shop"
    found = program_variables(node, **leftovers, **kept, AWS_CA_BUNDLE=os.path.relpath(node.ca_file))
    assert "CONCLAVE_ID_TOKEN" not in found and found["BOTO_CONFIG"] == os.devnull
    assert found.pop("AWS_CONFIG_FILE").startswith("/proc/")
    assert {name: value for name, value in found.items() if "AWS_" in name} == {
        **kept,
        **{f"AWS_ENDPOINT_URL_{service}": node.endpoint for service in SERVICES},
        "AWS_ENDPOINT_URL": node.endpoint,
        "AWS_ACCESS_KEY_ID": node.access_key_id,
        "AWS_SECRET_ACCESS_KEY": node.secret_access_key,
        "AWS_REGION": node.region,
        "AWS_DEFAULT_REGION": node.region,
        "AWS_CA_BUNDLE": os.path.realpath(node.ca_file),
        "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
        "AWS_EC2_METADATA_DISABLED": "true",
    }


def test_a_profile_does_not_assume_the_role_of_a_pods_token(node, tmp_path):
    keys = tmp_path / "credentials"
    keys.write_text(
        f"[app]\naws_access_key_id = {node.access_key_id}\naws_secret_access_key = {node.secret_access_key}\n"
    )
    keys.chmod(0o600)
    role = {"AWS_SHARED_CREDENTIALS_FILE": str(keys), "AWS_ROLE_ARN": "arn:aws:iam::999999999999:role/pod"}
    pod = role | {"AWS_WEB_IDENTITY_TOKEN_FILE": str(tmp_path / "token")}
    assert program_variables(node, "--profile", "app", **pod)["AWS_ACCESS_KEY_ID"] == node.access_key_id
    assert "AccessDenied" in refusal(run(node, "--profile", "app", "true", **role))
    assert "AccessDenied" in refusal(run(node, "--profile", "app", "--role-arn", role["AWS_ROLE_ARN"], "true", **pod))


def test_words_after_the_program_are_the_programs(node):
    words = ["--help", "--version", "--region", "a", "--region", "b", "--", "", "-h", "with"]
    for options in [], ["--"], ["--region", node.region], [f"--region={node.region}", "--"]:
        assert output(node, *options, "printf", "%s\n", *words).splitlines() == words
    assert "USAGE: conclave with" in output(node, "--help")
    for words in [], ["--"], ["--region"], ["--unknown", "true"]:
        assert run(node, *words).returncode == 64


def test_the_program_takes_over_the_process(node):
    assert run(node, "sh", "-c", "exit 7").returncode == 7
    assert run(node, "sh", "-c", "kill -PIPE $$").returncode == -signal.SIGPIPE
    # The descriptors from 64 belong to the settings and the wrapper.
    state = ["sh", "-c", "umask; ulimit -H -c; ls /proc/self/fd | grep -v '^6[4-9]$'"]
    assert output(node, *state) == subprocess.check_output(state, text=True)
    missing = run(node, "aws", "help", PATH="/nonexistent")
    assert missing.returncode == 127 and "install the AWS CLI" in missing.stderr


def test_aws_gets_the_endpoint_as_an_option_and_no_other(node, aws):
    assert output(node, aws, "kms", "list-keys").split() == ["--endpoint-url", node.endpoint, "kms", "list-keys"]
    for option in "--endpoint-url", "--endpoint", "--endpoint-url=x", "--profile", "--prof=x":
        assert "put it before 'aws'" in refusal(run(node, aws, "kms", "list-keys", option, "x"))


def test_aws_in_a_script_gets_the_endpoint_and_leaves_no_files(node, aws, tmp_path):
    temporary = tmp_path / "temporary 'files'"
    temporary.mkdir(0o700)
    variables = {"PATH": f"{aws.parent}:/usr/bin:/bin", "TMPDIR": str(temporary), "XDG_RUNTIME_DIR": "/nonexistent"}

    def script(text):
        return run(node, "sh", "-c", text, **variables).stdout.splitlines()

    expected = ["--endpoint-url", node.endpoint, "kms", "a b"]
    assert script("aws kms 'a b'") == script("env aws kms 'a b'; kill -KILL $$") == expected
    assert script("""(while [ -e "$AWS_CONFIG_FILE" ]; do sleep 0.02; done; aws kms 'a b') &""") == expected
    assert script("unset AWS_ENDPOINT_URL; aws s3") == ["s3"]
    assert script("aws s3") == [*expected[:2], "s3"]
    # A script's endpoint for an emulator or a store takes no call of the cluster's services.
    other = "export AWS_ENDPOINT_URL=https://127.0.0.1:1; aws "
    for words in "secretsmanager x", "--debug ssm x", "--region s3 --output=text kms x":
        assert script(other + words) == [*expected[:2], *words.split()]
    assert script(other + "s3 cp kms x") == ["s3", "cp", "kms", "x"]
    wrapper, *lines = script('command -v aws; cat "$TMPDIR"/*/*')
    assert wrapper.startswith(str(temporary)) and node.secret_access_key not in "".join(lines)
    assert run(node, "/nonexistent", **variables).returncode == 127
    wait_for(lambda: not list(temporary.iterdir()), 10, "the removal of the wrappers")


def test_no_other_user_can_create_the_folder_that_is_first_on_the_path(node, aws, tmp_path):
    shared, next_choice = tmp_path / "shared", tmp_path / "next"
    shared.mkdir()
    shared.chmod(0o1777)
    next_choice.mkdir(0o700)
    variables = {"PATH": f"{aws.parent}:/usr/bin:/bin", "XDG_RUNTIME_DIR": str(shared), "TMPDIR": str(next_choice)}

    def parent_of_folder():
        return Path(program_variables(node, **variables)["PATH"].partition(":")[0]).parent

    own = shared / f"conclave-with-{os.geteuid()}"
    assert parent_of_folder() == own
    wait_for(lambda: not list(own.iterdir()), 10, "the removal of the wrapper")
    assert own.stat().st_mode & 0o777 == 0o700
    own.chmod(0o777)
    assert parent_of_folder() == next_choice


def test_the_path_stays_as_it_is_without_an_aws_cli(node, tmp_path):
    (tmp_path / "env").symlink_to(shutil.which("env"))
    assert program_variables(node, PATH=str(tmp_path))["PATH"] == str(tmp_path)


CLI_CONFIG = """
[default]
region = eu-west-1
output = text
cli_pager =
cli_history = enabled
cli_follow_urlparam = true
cli_binary_format = raw-in-base64-out
use_fips_endpoint = true

[profile work]
output = table
"""


def test_the_program_gets_only_the_settings_for_arguments_and_output(node, tmp_path):
    (tmp_path / "config").write_text(CLI_CONFIG)
    show = ["sh", "-c", 'cat "$AWS_CONFIG_FILE"']

    def settings(*words, **variables):
        return output(node, *words, *show, AWS_CONFIG_FILE=str(tmp_path / "config"), **variables).splitlines()

    kept = ["[default]", "cli_binary_format = raw-in-base64-out", "cli_follow_urlparam = false", "cli_pager = "]
    assert settings() == settings(executable(), "with") == [*kept, "output = text"]
    assert settings(AWS_PROFILE="work") == ["[default]", "cli_follow_urlparam = false", "output = table"]
    with open(tmp_path / "config", "a") as config:
        config.write(f"aws_access_key_id = {node.access_key_id}\naws_secret_access_key = {node.secret_access_key}\n")
    (tmp_path / "config").chmod(0o600)
    assert settings("--profile", "work") == [*kept, "output = table"]


@pytest.mark.parametrize(
    ("start", "config"),
    [((), None), *(pytest.param(start, CLI_CONFIG, marks=LONG) for start in ((), ("sh", "-c", '"$@"', "sh")))],
    ids=["no settings", "settings", "script"],
)
def test_the_aws_cli_stores_a_url_without_calling_it(node, tmp_path, start, config):
    if config:
        (tmp_path / "config").write_text(config)
    variables = {"PATH": f"{Path(sys.executable).parent}:/usr/bin:/bin", "AWS_CONFIG_FILE": str(tmp_path / "config")}
    name = new_name("hook")
    with socket.create_server(("127.0.0.1", 0)) as server:
        url = f"http://127.0.0.1:{server.getsockname()[1]}/hook/T0KEN"
        create = ["aws", "secretsmanager", "create-secret", "--name", name, "--secret-string", url, "--query", "Name"]
        assert output(node, *start, *create, **variables) == (f"{name}\n" if config else f'"{name}"\n')
        assert not select.select([server], [], [], 0)[0]
    assert node.client().get_secret_value(SecretId=name)["SecretString"] == url


ALIASES = """
[toplevel]
me = sts get-caller-identity
kms = kms
    # The emulator.
    "--endpoint-url" https://127.0.0.1:1
keys: kms list-keys
Script = !aws sts get-caller-identity
loop = loop

[command iam]
users = list-users --endpoint=https://127.0.0.1:1
"""


@pytest.mark.parametrize(
    ("command", "problem"),
    [
        ("me", None),
        ("loop", None),
        ("iam get-user --user-name kms", None),
        ("kms list-keys", "'kms' in .* sets an endpoint"),
        ("--debug --output text keys", "'kms' in .* sets an endpoint"),
        ("iam users", "'users' in .* sets an endpoint"),
        ("script", "'script' in .* runs a shell command"),
    ],
)
def test_an_alias_that_could_call_another_server_is_refused(node, aws, tmp_path, command, problem):
    (tmp_path / ".aws/cli").mkdir(parents=True)
    (tmp_path / ".aws/cli/alias").write_text(ALIASES)
    done = run(node, aws, *command.split(), HOME=str(tmp_path))
    if problem:
        assert re.search(problem, refusal(done))
    else:
        assert done.stdout.split()[2:] == command.split()


def test_the_program_does_not_start_without_a_working_connection(node, tmp_path):
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws/config").write_text("[default]\nregion = eu-west-1\n")
    only_aws = plain_environment(HOME=str(tmp_path), AWS_ACCESS_KEY_ID="AKIAOFTHECOMPANY", AWS_SECRET_ACCESS_KEY="x")
    assert "conclave login URL" in refusal(conclave("with", "echo", "started", **only_aws))
    for variables, cause in [
        ({"AWS_ENDPOINT_URL": "", "AWS_ENDPOINT_URL_KMS": node.endpoint}, "no cluster to ask"),
        ({"AWS_ENDPOINT_URL": f"https://127.0.0.1:{free_port()}"}, "no answer"),
        ({"AWS_SECRET_ACCESS_KEY": "wrong"}, "SignatureDoesNotMatch"),
        ({"AWS_CA_BUNDLE": str(tmp_path / "missing.pem")}, "missing.pem"),
    ]:
        assert cause in refusal(run(node, "echo", "started", **variables))


@LONG
def test_an_emulator_of_aws_is_not_taken_for_the_cluster(node, tmp_path):
    with moto_server(tmp_path) as (url, ca_file):
        done = run(node, "echo", "started", AWS_ENDPOINT_URL=url, AWS_CA_BUNDLE=ca_file)
    assert f"{url} (AWS_ENDPOINT_URL) is not a Conclave cluster" in refusal(done)


def test_the_program_gets_a_node_that_answers(node):
    nodes = f"https://127.0.0.1:{free_port()},{node.endpoint}"
    assert program_variables(node, "--endpoint-url", nodes)["AWS_ENDPOINT_URL"] == node.endpoint


def test_the_program_bypasses_the_proxy_where_conclave_does(node):
    found = program_variables(node, HTTPS_PROXY=f"http://127.0.0.1:{free_port()}", NO_PROXY="example.org")
    assert found["no_proxy"] == found["NO_PROXY"] == "example.org,127.0.0.1"
    assert program_variables(node, NO_PROXY="example.org")["NO_PROXY"] == "example.org"


def test_every_form_of_ca_reaches_the_programs_children_as_plain_pem(node, tmp_path):
    pem = Path(node.ca_file).read_text()
    (tmp_path / "folder").mkdir()
    shutil.copy(node.ca_file, tmp_path / "folder")
    (tmp_path / "utf-16.pem").write_text(pem, encoding="utf-16")
    # subprocess closes the inherited descriptors.
    reader = [sys.executable, "-c", "import os, subprocess; subprocess.run(['cat', os.environ['AWS_CA_BUNDLE']])"]
    for variables in (
        {"AWS_CA_BUNDLE": str(tmp_path / "folder")},
        {"AWS_CA_BUNDLE": str(tmp_path / "utf-16.pem")},
        {"AWS_CA_BUNDLE": "", "SSL_CERT_FILE": node.ca_file},
    ):
        assert output(node, *reader, **variables) == pem


def test_an_application_token_is_enough_and_does_not_reach_the_program(node):
    name = new_name("shop")
    token = access(node, "key", "create", name).stdout.strip()
    alone = plain_environment(CONCLAVE_APP_TOKEN=token)
    done = conclave("with", "env", **alone)
    assert f"AWS_ENDPOINT_URL={node.endpoint}\n" in done.stdout, done.stderr
    assert "CONCLAVE_APP_TOKEN" not in done.stdout and token not in done.stdout
    nested = conclave("with", executable(), "with", executable(), "whoami", "--format", "json", **alone)
    assert json.loads(nested.stdout)["arn"].endswith(f"user/{name}")
    for damaged in "", token[:-8]:
        assert "CONCLAVE_APP_TOKEN" in refusal(run(node, "echo", "started", CONCLAVE_APP_TOKEN=damaged))


@LONG
@pytest.mark.skipif(os.geteuid() != 0, reason="only root may change its user")
def test_a_child_of_another_user_trusts_the_tokens_cas(node):
    alone = plain_environment(CONCLAVE_APP_TOKEN=access(node, "key", "create", new_name("shop")).stdout.strip())
    script = """setpriv --reuid=65534 --regid=65534 --clear-groups cat "$AWS_CA_BUNDLE"; echo; echo "$AWS_CA_BUNDLE" """
    done = conclave("with", "sh", "-c", script, **alone)
    assert Path(node.ca_file).read_text().strip() in done.stdout, done.stderr
    file = Path(done.stdout.splitlines()[-1])
    assert not any(path.stat().st_mode & 0o022 for path in (file, file.parent))
    file.unlink()


def test_a_nested_command_has_the_same_connection(node):
    command = f"{shlex.quote(str(executable()))} whoami --format json"
    direct = json.loads(conclave("whoami", "--format", "json", **node.client_environment()).stdout)
    assert json.loads(output(node, "sh", "-c", command))["arn"] == direct["arn"]
