"""`conclave secret get`, `set`, `list`, `history`, `rollback`, `delete` and `restore`."""

from __future__ import annotations

import base64
import json
import re
import subprocess

import pytest

from harness.network import free_ports
from support.keys import user
from support.manual import Terminal, blocks
from support.marks import LONG
from support.node import MARKER, executable, new_name, new_value
from support.secret_cli import current_value, labels
from support.waiting import wait_for

pytestmark = pytest.mark.about("everyday", "secretsmanager")

TIME_PATTERN = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ"


# -- get and set


def test_set_creates_and_updates_and_get_returns_the_same_bytes(cli, sm, name, tmp_path):
    text = new_value("\n\x1b[2J\0é\r\n").encode()
    made = cli.json("set", name, typed=text)
    assert made["created"] and current_value(sm, name).encode() == text == cli("get", name)

    binary = bytes(range(256)) * 256
    (tmp_path / "value").write_bytes(binary)
    assert not cli.json("set", made["arn"], "--file", tmp_path / "value")["created"]
    assert sm.get_secret_value(SecretId=name)["SecretBinary"] == binary == cli("get", name)
    assert base64.b64decode(cli.json("get", name)["value_base64"]) == binary
    assert cli("get", name, "--label", "AWSPREVIOUS") == text
    expected = {"name": name, "arn": made["arn"], "version_id": made["version_id"], "value": text.decode()}
    assert cli.json("get", name, "--version-id", made["version_id"]) == expected

    cli("set", name, "--binary", typed=b"text")
    assert sm.get_secret_value(SecretId=name)["SecretBinary"] == b"text"


def test_json_member_can_be_read_but_not_deleted(cli, sm, name, value):
    sm.create_secret(Name=name, SecretString=json.dumps({"password": value + '"\\', "port": 5432}))
    assert cli("get", f"{name}#password").decode() == value + '"\\'
    assert cli("get", f"{name}#port") == b"5432"
    assert "no member 'user'" in cli.refusal("get", f"{name}#user")
    error = cli.refusal("delete", f"{name}#port", status=64)
    assert (
        "secret set NAME#member" in error
        and "\nUsage: conclave secret delete " in error
        and "See 'conclave secret delete --help'" in error
    )
    assert "See 'conclave secret --help'" in cli.refusal("gte", name, status=64)
    sm.put_secret_value(SecretId=name, SecretString=value)
    assert "not JSON" in cli.refusal("get", f"{name}#password")


def test_a_generated_value_is_not_printed(cli, sm, name):
    printed = cli("set", name, "--generate").decode()
    assert re.fullmatch("[A-Za-z0-9]{32}", current_value(sm, name)) and current_value(sm, name) not in printed
    cli("set", name, "--generate", "--length", 100)
    assert len(current_value(sm, name)) == 100


def test_one_line_loses_what_echo_and_editors_add(cli, sm, name, value, tmp_path):
    assert cli.attempt("set", name, typed=value.encode() + b"\n").stderr == b""
    assert current_value(sm, name) == value
    (tmp_path / "value").write_bytes("other\r\n".encode("utf-8-sig"))
    cli("set", name, "--file", tmp_path / "value", "--force")
    assert current_value(sm, name) == "other"
    cli("set", name, "--binary", typed=b" kept\n")
    assert cli("get", name) == b" kept\n"


def test_an_object_stays_one_and_all_doubts_are_named(cli, sm, name):
    sm.create_secret(Name=name, SecretString='\ufeff{"password": "old"}')
    for options in (["--generate"], ["--binary"]):
        assert "all its members would be lost" in cli.refusal("set", name, *options, typed=b"{}")
    error = cli.refusal("set", name, typed=b"pw \n")
    assert "ends with a space" in error and "is a JSON object" in error and len(labels(sm, name)) == 1
    cli("set", name, typed=b'{"other": 1}')
    cli("set", name, "--force", typed=b"pw \n")
    assert current_value(sm, name) == "pw "


def test_rejected_set_creates_nothing(cli, sm, name, value, tmp_path):
    for argument in (value, f"--value={value}"):
        assert "never an argument" in cli.refusal("set", name, argument, status=64)
    assert "empty" in cli.refusal("set", name)
    assert "65536 bytes" in cli.refusal("set", name, "--file", "/dev/zero")
    assert "No such file" in cli.refusal("set", name, "--file", tmp_path / "missing")
    assert "either" in cli.refusal("set", name, "--generate", "--file", "x", status=64)
    assert "invalid name" in cli.refusal("set", name + "!", typed=b"x")
    assert "ResourceNotFoundException" in cli.refusal("get", name)


def test_set_needs_only_the_create_or_put_permission(node, cli, sm, name):
    creator, writer = (
        cli.as_identity(user(node, f"secretsmanager:{action}")) for action in ("CreateSecret", "PutSecretValue")
    )
    assert "secretsmanager:CreateSecret" in writer.refusal("set", name, typed=b"0")
    creator("set", name, typed=b"1")
    assert "secretsmanager:PutSecretValue" in creator.refusal("set", name, typed=b"2")
    writer("set", name, typed=b"3")
    assert current_value(sm, name) == "3"


def test_prompt_hides_the_value_and_accepts_a_long_line(cli, sm, name):
    value = new_value("x" * 5000)
    with cli.on_terminal("set", name) as session:
        session.answer(b"(hidden)", b"slip\x15" + value.encode() + "é\x7f\r".encode())
        assert session.end() == 0 and MARKER.encode() not in session.screen()
    assert current_value(sm, name) == value


@pytest.mark.parametrize(
    "keys, reason", [(b"half\x03", b"cancelled"), (b"one\rtwo\r", b"one line"), (b"a\x1b[Db\r", b"arrow")]
)
def test_prompt_rejects_cancellation_multiple_lines_and_arrow_keys(cli, sm, secret, value, keys, reason):
    with cli.on_terminal("set", secret["Name"]) as session:
        session.answer(b"(hidden)", keys)
        assert session.end() == 1 and reason in session.screen()
    assert current_value(sm, secret["Name"]) == value


@LONG
def test_a_doubtful_name_is_refused_before_the_prompt(cli, name):
    for argument, cause in [(f"{name}=sk_live_1", b"assignment"), (name + "/", b"slash")]:
        with cli.on_terminal("set", argument) as session:
            session.answer(cause, b"")
            assert session.end() == 1 and b"sk_live" not in session.screen() and b"(hidden)" not in session.screen()


def test_name_equals_value_is_refused_before_any_request_and_is_never_echoed(node, cli, sm, name):
    argument = f"{name}=sk_live_1"
    # A caller without rights would get a denial from any request.
    nobody = cli.as_identity(user(node))
    error = nobody.refusal("set", argument, typed=b"x")
    denial = nobody.refusal("set", argument, "--generate", "--force")
    invalid = cli.refusal("set", f"{argument}#!", "--generate", status=64)
    assert "looks like an assignment" in error and "AccessDeniedException" in denial and "never an argument" in invalid
    printed = cli("set", argument, "--force", typed=b"x").decode()
    assert current_value(sm, argument) == "x" and "sk_live" not in error + denial + invalid + printed


def test_version_option_is_a_usage_error_that_names_the_right_one(cli):
    for words, advice in [
        ("get db --version=2", "--version-id"),
        ("get --version 2 db", "--version-id"),
        ("get --version", "--version-id"),
        ("--version get db", "--version-id"),
        ("rollback db --version 1", "--to"),
        ("set db --version", "'conclave --version'"),
        ("list --tree --version", "'conclave --version'"),
    ]:
        assert advice in cli.refusal(*words.split(), status=64)
    for words in ([], ["serve"], ["secret"]):
        assert re.fullmatch(rb"\d+\.\d+\.\d+\S*\n", subprocess.check_output([executable(), *words, "--version"]))


def test_get_escapes_control_characters_on_a_terminal(cli, sm, name):
    sm.create_secret(Name=name, SecretString="a\x1b[2J")
    with cli.on_terminal("get", name) as session:
        assert session.end() == 0
        wait_for(lambda: session.screen() == b"a\\u001b[2J\r\n", 10, "the escaped value")


def test_a_mistyped_name_gets_a_suggestion(cli, secret):
    assert f"Did you mean '{secret['Name']}'?" in cli.refusal("get", secret["Name"][:-1])


def test_fails_over_to_the_next_endpoint(node, cli, secret, value):
    down = f"https://127.0.0.1:{free_ports(1)[0]}"
    both = f"{down},{node.endpoint}"
    assert cli("get", secret["Name"], "--endpoint-url", both).decode() == value
    assert cli.with_variables(AWS_ENDPOINT_URL=down, CONCLAVE_ENDPOINTS=both)("get", secret["Name"]).decode() == value
    # CONCLAVE_ENDPOINTS is ignored if it does not include AWS_ENDPOINT_URL, or if --endpoint-url is given.
    assert f"no answer from {down}" in cli.with_variables(
        AWS_ENDPOINT_URL=down, CONCLAVE_ENDPOINTS=node.endpoint
    ).refusal("get", secret["Name"])
    assert f"no answer from {down}" in cli.with_variables(CONCLAVE_ENDPOINTS=both).refusal(
        "get", secret["Name"], "--endpoint-url", down
    )


# -- list, history, rollback, delete, restore


def test_list_matches_substrings_and_prints_a_tree(node, cli, sm):
    top = new_name("list")
    for name in ("api", "pay", "pay/Stripe-key", "pay/eu/db", "zoo/stripe"):
        sm.create_secret(Name=f"{top}/{name}", Description="a\nb")
    found = cli.json("list", "sTRIPE", "--prefix", top)["secrets"]
    assert [entry["name"] for entry in found] == [f"{top}/pay/Stripe-key", f"{top}/zoo/stripe"] and re.fullmatch(
        TIME_PATTERN, found[0]["last_changed"]
    )
    assert re.fullmatch(
        rf"NAME +CHANGED +DESCRIPTION\n{top}/api +{TIME_PATTERN} +a\\u000ab\n", cli("list", f"{top}/api").decode()
    )
    assert cli("list", top, "--tree").decode().splitlines() == [
        f"{top}/",
        "├── api",
        "├── pay",
        "├── pay/",
        "│   ├── Stripe-key",
        "│   └── eu/",
        "│       └── db",
        "└── zoo/",
        "    └── stripe",
    ]
    assert cli.as_identity(user(node)).json("list", top) == {"secrets": []}


def test_history_shows_authors_and_rollback_restores_a_version(node, cli, sm, secret, value):
    name = secret["Name"]
    writer = user(node, "secretsmanager:PutSecretValue")
    assert "no version 'AWSPREVIOUS'" in cli.refusal("rollback", name)
    ids = [secret["VersionId"]] + [
        writer.sm.put_secret_value(SecretId=name, SecretString=f"v{n}")["VersionId"] for n in (1, 2)
    ]
    versions = cli.json("history", name)["versions"]
    assert [version["version_id"] for version in versions] == ids[::-1]
    assert (versions[0]["created_by"], versions[-1]["created_by"]) == (writer.arn, f"arn:aws:iam::{node.account}:root")
    assert re.fullmatch(
        rf"{ids[-1]} +{TIME_PATTERN} +AWSCURRENT +{writer.arn}", cli("history", name).decode().splitlines()[1]
    )

    for expected in ("v1", "v2"):
        cli("rollback", name)
        assert current_value(sm, name) == expected
    assert cli.json("rollback", name, "--to", ids[0])["changed"] and current_value(sm, name) == value
    assert "ResourceNotFoundException" in cli.refusal("rollback", name, "--to", "0" * 32)


def test_deleted_secret_can_be_restored_unless_forced(cli, sm, secret, value):
    name = secret["Name"]
    assert re.fullmatch(TIME_PATTERN, cli.json("delete", name, "--recovery-days", 7)["deletion_date"])
    for error in (cli.refusal("get", name), cli.refusal("set", name, typed=b"x")):
        assert "marked for deletion" in error and f"'conclave secret restore {name}' brings it back" in error
    assert cli.json("list", name)["secrets"] == [] and name in cli("list", name, "--deleted").decode()
    for _ in ("deleted", "live"):
        assert cli("restore", name).decode() == f"{name} is available, and not scheduled for deletion.\n"
    assert cli.attempt("delete", name, "--force").returncode == 1
    assert current_value(sm, name) == value
    assert "ResourceNotFoundException" in cli.refusal("delete", name + "x", "--force", "--accept-data-loss")
    with cli.on_terminal("delete", name, "--force") as session:
        session.answer(b"type", name.encode() + b"\n")
        assert session.end() == 0
    assert "ResourceNotFoundException" in cli.refusal("restore", name)


@LONG
def test_delete_accepts_needless_consent_and_a_deleted_secret(cli, secret):
    for flag in ("--accept-data-loss", "--yes"):
        assert b"brings it back" in cli("delete", secret["Name"], flag)


def test_delete_has_hints_for_a_member_and_a_folder(cli, sm, name, value):
    assert "secret edit NAME" in cli.refusal("delete", f"{name}#port", status=64)
    for flags in ([], ["--dry-run"]):
        assert "not a folder" in cli.refusal("delete", name + "/", *flags)
    sm.create_secret(Name=name + "/", SecretString=value)
    assert cli.json("delete", name + "/")["name"] == name + "/"


def test_documented_commands_work(own_node, tmp_path):
    (tmp_path / "db.json").write_text('{"password": "s3cret"}')
    settings = {name: text for name, text in own_node.client_environment().items() if name.startswith("AWS_")}
    [block] = blocks("docs/use/secrets.md", "Secrets on the command line")
    assert "s3cret" in Terminal(tmp_path, EDITOR="sed -i s/s3cret/other/", **settings).run(block)
