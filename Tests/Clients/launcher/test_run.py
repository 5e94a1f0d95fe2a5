"""`conclave run`: which variables a program gets, and when it is not started."""

from __future__ import annotations

import json
import os
import re
import resource
import socket
from pathlib import Path
from typing import Any

import pytest

from support.files import files_containing
from support.identities import document
from support.launched import program_variables, run, startup_error, store
from support.marks import LONG
from support.node import REPOSITORY, Node, new_name, new_value
from support.operator import conclave
from support.run_options import BOTH_MODES

pytestmark = pytest.mark.about("launcher")


# -- variables


def test_every_reference_form_resolves(node: Node, sm: Any, name: str) -> None:
    old = new_value()
    new = new_value(" ü\n'\"$HOME = {{secret:x}}\n")
    first = sm.create_secret(Name=name, SecretString=json.dumps({"password": old}))
    sm.put_secret_value(SecretId=name, SecretString=json.dumps({"password": new, "port": 5432}))
    arn = first["ARN"]
    references = {
        "WHOLE": store(sm, new),
        "BYTES": store(sm, new.encode()),
        "MEMBER": f"{name}#password",
        "ECS": f"{arn}:password::",
        "port": f"{arn}#port",
        "STAGE": f"{arn}:password:AWSPREVIOUS:",
        "VERSION": f"{arn}:password::{first['VersionId']}",
    }
    got, warnings = program_variables(
        node,
        *(f"--env={variable}={reference}" for variable, reference in references.items()),
        MEMBER="replaced",
        OTHER="kept",
    )
    assert [got[variable] for variable in (*references, "OTHER")] == [
        new,
        new,
        new,
        new,
        "5432",
        old,
        old,
        "kept",
    ] and not warnings


def test_variables_come_from_json_members_a_prefix_and_a_windows_env_file(
    node: Node, sm: Any, name: str, value: str, tmp_path: Path
) -> None:
    members = store(sm, {"db-url": value, "2fa": True, "empty": "", "hosts": ["a"], "mine": "bulk"})
    for below, content in {"/api.key": value, "/mail/login": '{"a": 1}', "/gone": "x", "2/beside": "x"}.items():
        store(sm, content, name + below)
    sm.delete_secret(SecretId=f"{name}/gone")
    file = tmp_path / "app.env"
    file.write_bytes(f"\ufeff# references\r\nMINE={members}#db-url # wins\r\n".encode())
    got, warnings = program_variables(node, "--secret", members, "--prefix", f"{name}/", "--env-file", file)
    added = {variable: content for variable, content in got.items() if variable not in node.client_environment()}
    assert added == {
        "DB_URL": value,
        "_2FA": "true",
        "EMPTY": "",
        "HOSTS": '["a"]',
        "MINE": value,
        "API_KEY": value,
        "MAIL_LOGIN": '{"a": 1}',
    }
    assert not warnings
    file.write_text(f"# references\nMINE={members}#pasword\n")
    assert startup_error(node, "--env-file", file).endswith(
        f"line 2 of '{file}': the secret '{members}' has no member 'pasword'\n"
    )


@LONG
def test_nested_members_can_be_named_in_every_command(node: Node, sm: Any, tmp_path: Path) -> None:
    name = store(sm, {"a.b": "flat", "a": {"b": "hidden", "c": [{"d.e": "deep"}]}})
    got, _ = program_variables(node, f"--env=FLAT={name}#a.b", f"--env=DEEP={name}#a.c.0.d.e")
    assert (got["FLAT"], got["DEEP"]) == ("flat", "deep")
    assert "has no member 'a.c.1'" in startup_error(node, f"--env=A={name}#a.c.1")
    (tmp_path / "template").write_text("{{secret:" + name + "#a.c.0.d.e}}")
    for words in (["secret", "get", f"{name}#a.c.0.d.e"], ["render", tmp_path / "template"]):
        assert conclave(*words, **node.client_environment()).stdout.strip() == "deep"


def test_secret_without_a_value_is_left_out_of_its_folder(node: Node, sm: Any, name: str) -> None:
    store(sm, "1", f"{name}/OLD")
    sm.create_secret(Name=f"{name}/NEW")
    got, warnings = program_variables(node, "--prefix", f"{name}/")
    assert got["OLD"] == "1" and "NEW" not in got and not warnings
    assert "ResourceNotFoundException" in startup_error(node, "--env", f"NEW={name}/NEW")


def test_later_prefix_or_secret_overrides_an_earlier_one(node: Node, sm: Any, name: str) -> None:
    for below in ("base/LOG", "base/ONLY", "prod/log"):
        store(sm, below, f"{name}/{below}")
    base = ["--prefix", f"{name}/base/"]
    prod = [f"--prefix={name}/prod/"]
    secret = ["--secret", store(sm, {"log": "member"})]
    for options, log in ((base + prod, "prod/log"), (secret + base, "base/LOG"), (base + secret, "member")):
        got, warnings = program_variables(node, *options)
        assert (got["LOG"], got["ONLY"], warnings) == (log, "base/ONLY", "")


def test_defaults_need_no_warning_and_have_options(node: Node, sm: Any) -> None:
    name = store(sm, {"TF_VAR_db": "pw", "OPT": None, "TEXT": "null", "TAKEN": "secret"})

    def outcome(*options: str) -> dict:
        got, warnings = program_variables(node, "--secret", name, f"--env=ONE={name}#OPT", *options, TAKEN="mine")
        assert not warnings
        return {variable: got[variable] for variable in got.keys() - node.client_environment().keys()}

    assert outcome() == {"TF_VAR_DB": "pw", "TF_VAR_db": "pw", "TEXT": "null", "TAKEN": "mine"}
    texts = {"TF_VAR_DB": "pw", "OPT": "null", "ONE": "null", "TEXT": "null", "TAKEN": "mine"}
    assert outcome("--names=upper", "--nulls=text") == texts
    assert outcome("--names=keep", "--nulls=omit", "--override") == {
        "TF_VAR_db": "pw",
        "TEXT": "null",
        "TAKEN": "secret",
    }


def test_the_endpoint_goes_where_the_credentials_go(node: Node, env_option: list) -> None:
    address = {"AWS_ENDPOINT_URL", "AWS_CA_BUNDLE", "AWS_DEFAULT_REGION", "CONCLAVE_ENDPOINTS"}
    key = {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"}
    more = {"CONCLAVE_ENDPOINTS": node.endpoint, "AWS_ENDPOINT_URL_S3": "https://127.0.0.1:1"}
    for options, expected in (
        ([], set()),
        (["--keep-credentials"], address | key),
        (["--connection-variables=keep"], address),
        (["--keep-credentials", "--connection-variables=drop"], key),
    ):
        got, warnings = program_variables(node, *env_option, *options, **more)
        assert (got.keys() & (address | key), warnings) == (expected, "") and "AWS_ENDPOINT_URL_S3" in got


def test_own_aws_settings_stay_beside_the_clusters_key(node: Node, env_option: list) -> None:
    own = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://127.0.0.1:1/", "AWS_DEFAULT_REGION": node.region}
    got, _ = program_variables(node, *env_option, **own)
    assert own.items() <= got.items() and not {"AWS_ACCESS_KEY_ID", "AWS_ENDPOINT_URL", "AWS_CA_BUNDLE"} & got.keys()


def test_bulk_options_skip_existing_and_protected_variables(node: Node, sm: Any, value: str) -> None:
    page = (REPOSITORY / "docs/reference/protected-variables.md").read_text()
    table = page.partition("\n| protected |")[2].partition("\n\n")[0]
    listed = re.findall(r"`(\w+\*?)`", table)
    source = (REPOSITORY / "Sources/Clients/SecretReader/Values/VariableName.swift").read_text()
    assert listed == source.split('"""')[1].split() and {"LD_*", "NODE_OPTIONS"} <= set(listed)
    names = [entry.replace("*", "PRELOAD").lower() for entry in listed] + ["taken", "empty"]
    secret = store(sm, dict.fromkeys([*names, "free"], value))
    got, warnings = program_variables(node, "--secret", secret, TAKEN="mine", EMPTY="")
    assert [variable for variable in got if got[variable] == value] == ["FREE"] and (got["TAKEN"], got["EMPTY"]) == (
        "mine",
        "",
    )
    assert re.findall(r"is left out: (\w+)", warnings) == [name.upper() for name in names[:-2]]
    assert program_variables(node, "--env", f"NODE_OPTIONS={secret}#free")[0]["NODE_OPTIONS"] == value


@BOTH_MODES
def test_program_inherits_credentials_only_with_keep_credentials(
    node: Node, sm: Any, env_option: list, mode: list
) -> None:
    got, _ = program_variables(node, *env_option, *mode, AWS_PROFILE="other")
    assert "AWS_ACCESS_KEY_ID" not in got and got["AWS_PROFILE"] == "other"
    assert node.secret_access_key not in got.values()
    own = ["--secret", store(sm, {"aws_secret_access_key": "for-s3"})]
    assert program_variables(node, *own, *mode)[0]["AWS_SECRET_ACCESS_KEY"] == "for-s3"
    assert (
        program_variables(node, *own, *mode, "--keep-credentials")[0]["AWS_SECRET_ACCESS_KEY"] == node.secret_access_key
    )


def test_credentials_file_path_is_hidden_from_the_program(node: Node, env_option: list, tmp_path: Path) -> None:
    file = tmp_path / "keys"
    file.touch(0o600)
    file.write_text(
        f"[default]\naws_access_key_id = {node.access_key_id}\naws_secret_access_key = {node.secret_access_key}\n"
    )
    assert (
        "AWS_SHARED_CREDENTIALS_FILE"
        not in program_variables(node, *env_option, AWS_SHARED_CREDENTIALS_FILE=str(file), AWS_ACCESS_KEY_ID="")[0]
    )
    assert (
        program_variables(node, *env_option, AWS_SHARED_CREDENTIALS_FILE=os.devnull)[0]["AWS_SHARED_CREDENTIALS_FILE"]
        == os.devnull
    )


# -- the program does not start


def test_env_file_of_plain_values_is_not_echoed_and_at_most_its_shortest_value_is_sent(
    own_node: Node, tmp_path: Path
) -> None:
    value = new_value()
    file = tmp_path / ".env"
    for last_line, cause in (
        ("PORT=3000", "for PORT in line 3 of"),
        (f"URL=postgres://app:{value}@db/shop", "looks like a value"),
        (f"PASSWORD={value}$", "looks like a value"),
    ):
        file.write_text(f"# values\nA={value}\n{last_line}\n")
        error = startup_error(own_node, "--env-file", file)
        assert cause in error and "line 3" in error
    assert "for A in --env" in startup_error(own_node, "--env", f"A={new_value()}")
    own_node.stop()
    assert not files_containing(value.encode(), own_node.directory)


@pytest.mark.parametrize(
    "content, options, cause",
    [
        (new_value("\0"), "--env A={}", "cannot set A: the secret '{}' contains a NUL byte"),
        (new_value().encode() + b"\xff", "--env A={}", "is not valid UTF-8"),
        ({"a": new_value("\0")}, "--secret {}", "the member 'a' of '{}' contains a NUL byte"),
        ({"a-b": new_value(), "a_b": new_value()}, "--secret {}", "both map to A_B"),
        (new_value(), "--secret {}", "not JSON"),
        ([new_value()], "--env A={}#a", "not an object"),
        ({"a": new_value()}, "--env A={}#b", "has no member 'b'"),
        ("x", "--restart --env A={0} --env B={0}x", "Did you mean '{}'?"),
        ("x", "--env A={0} --prefix {0}/", "found no secret in '{}/'"),
        ("x", "--env-file /{}", "cannot open '/{}'"),
        ("x", "--env A={} --restart --restart-signal NONE", "is not a signal"),
    ],
    ids=[
        "nul",
        "utf-8",
        "nul-member",
        "conflict",
        "no-json",
        "array",
        "no-member",
        "missing",
        "empty-folder",
        "no-file",
        "signal",
    ],
)
def test_bad_input_names_the_cause(node: Node, sm: Any, content: Any, options: str, cause: str) -> None:
    name = store(sm, content)
    assert cause.format(name) in startup_error(node, *options.format(name).split())


def test_oversized_environment_is_refused(node: Node, sm: Any) -> None:
    name = store(sm, new_value().ljust(65_536, "x"))
    options = [f"--env=A{number}={name}" for number in range(33)]
    how = {"preexec_fn": lambda: resource.setrlimit(resource.RLIMIT_STACK, (8 << 20, 8 << 20))}
    assert "too large for the environment" in startup_error(node, *options, how=how)
    assert run(node, *options[:30], "--", "true", how=how).returncode == 0


def test_one_denied_secret_under_a_prefix_prevents_the_start(node: Node, sm: Any, name: str) -> None:
    iam = node.client(service="iam")
    user = new_name("run-")
    iam.create_user(UserName=user)
    for action, below in (("DescribeSecret", "*"), ("GetSecretValue", "open-*")):
        policy = document(f"secretsmanager:{action}", Resource=node.arn(f"{name}/{below}"))
        iam.put_user_policy(UserName=user, PolicyName=action, PolicyDocument=policy)
    key = iam.create_access_key(UserName=user)["AccessKey"]
    caller = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
    store(sm, "yes", f"{name}/open")
    assert program_variables(node, "--prefix", f"{name}/", **caller)[0]["OPEN"] == "yes"
    store(sm, new_value(), f"{name}/closed")
    error = json.loads(startup_error(node, "--prefix", f"{name}/", "--format", "json", **caller))
    assert (
        error["level"] == "error"
        and f"'{name}/closed'" in error["message"]
        and "AccessDeniedException" in error["message"]
    )


@BOTH_MODES
def test_unreachable_endpoint_fails_unless_another_one_answers(node: Node, env_option: list, mode: list) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        dead = f"https://127.0.0.1:{closed.getsockname()[1]}"
        assert f"no answer from {dead}" in startup_error(node, *env_option, *mode, "--endpoint-url", dead)
        assert (
            program_variables(node, *env_option, *mode, "--endpoint-url", f"{dead},{node.endpoint}")[0]["ONE"] == "one"
        )


def test_usage_errors_exit_with_64(node: Node, env_option: list) -> None:
    for words in ([], ["--"], ["true"], ["--restart-signal", "HUP", "--", "true"]):
        assert run(node, *env_option, *words).returncode == 64, words
