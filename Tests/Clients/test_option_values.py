"""All commands read times, durations and selections of names in the same way."""

from __future__ import annotations

import json
import subprocess

import pytest

from support.admin import admin_output
from support.audit import records
from support.functions import command
from support.marks import LONG
from support.operator import conclave, refusal
from support.regions import AWAY
from support.snapshots import schedule
from support.standby import standby  # noqa: F401
from support.undo import backed_up, moment, parameter_value, put, undo, undo_arguments  # noqa: F401
from support.waiting import wait_for
from support.watch import watch  # noqa: F401

pytestmark = pytest.mark.about("backups", "audit", "everyday")

# What a command needs before it reads its other options. One that is not listed fails the test instead of running.
REQUIRED = {
    **dict.fromkeys(["audit export", "audit search", "audit tail", "cluster token create", "region token create"], ""),
    **dict.fromkeys(["operator snapshot schedule", "operator undo"], ""),
    "access grant": "--team t --read a --approvers s",
    "access request": "a --reason r",
    "operator provider allow": "https://127.0.0.1:1",
    "operator snapshot restore": "{missing}",
    "operator snapshot restore-secret": "a",
    "sign-in enable": "--issuer https://127.0.0.1:1 --client-id c --public-client --public-url https://127.0.0.1:1",
}


def options_of_kind(kind, entry, path=()):
    """Yields each command and option whose value has that name in the help."""
    for argument in entry.get("arguments", []):
        if argument["kind"] == "option" and argument["valueName"] == kind:
            yield " ".join(path), "--" + argument["preferredName"]["name"]
    for child in entry.get("subcommands", []):
        if child.get("shouldDisplay", True):
            yield from options_of_kind(kind, child, (*path, child["commandName"]))


def output(node, *arguments):
    done = command(node, *arguments)
    assert done.returncode == 0, done.stderr
    return done.stdout


def create_items(node):
    for name in ("a/x", "b/x", "c/x"):
        node.client().create_secret(Name=name, SecretString="good")
    put(node.client(service="ssm"), "/a/p", "good")


@LONG
@pytest.mark.parametrize(
    ("kind", "valid", "invalid"),
    [
        (
            "time",
            ["today", "10min", "20260131T120000Z"],
            {"2026-02-30": "does not exist", "20260131T1200": "no time zone"},
        ),
        ("duration", ["30min", "1 hour"], {"soon": "is not a length of time"}),
    ],
    ids=["time", "duration"],
)
def test_every_option_of_a_kind_takes_the_same_spellings(tmp_path, kind, valid, invalid):
    missing = str(tmp_path / "missing")
    options = list(options_of_kind(kind, json.loads(conclave("--experimental-dump-help").stdout)["command"]))
    assert len(options) >= 8
    for path, option in options:
        if path == "access revoke":  # It accepts a grant's whole command line, and does not read the terms.
            continue
        words = [*path.split(), *REQUIRED[path].format(missing=missing).split(), option]
        for text, reason in {**dict.fromkeys(valid), **invalid, "30M": "M means minutes"}.items():
            said = conclave(*words, text, CONCLAVE_DATA_DIR=missing, HOME=missing).stderr
            assert reason in said if reason else text not in said, (words, text, said)


@LONG
def test_times_that_date_prints_are_understood(own_node):
    for zone in ("UTC0", "CET-1", "EST5", "<+0545>-5:45"):
        for style in ([], ["-R"], ["-Ins"], ["-Iminutes"], ["--rfc-3339=ns"], ["+%s"], ["+%a %d %b %Y %r %Z"]):
            text = subprocess.check_output(["date", "-d", "@1704110400", *style], env={"TZ": zone}, text=True)
            done = conclave(*undo_arguments(own_node, text, "--dry-run", "--format", "json"))
            assert "2024-01-01T12:00:00.000Z" in done.stdout, (text, done.stderr)


@LONG
def test_a_schedule_does_not_change_to_what_may_be_months(backed_up):  # noqa: F811
    monthly = ["operator", "snapshot", "schedule", "--every", "1M", "--data-dir", backed_up.data]
    assert "1m for minutes, or 30d" in refusal(conclave(*monthly))
    assert schedule(backed_up)["interval_seconds"] == 3600
    assert schedule(backed_up, "--every", "60M")["interval_seconds"] == 3600


@LONG
def test_a_duration_beyond_the_limit_is_refused_in_days(node):
    assert "at most 366d" in refusal(command(node, "access", "grant", "--team", "t", "--read", "a", "--for", "400d"))
    assert "at most 30d" in refusal(command(node, "access", "request", "a", "--reason", "r", "--for", "5w"))
    assert "--every" not in command(node, "secret", "rotate", "missing", "--every", "2w").stderr


@LONG
def test_undo_and_restore_understand_selections(backed_up):  # noqa: F811
    node = backed_up
    create_items(node)
    since = moment()
    for name in ("a/x", "b/x"):
        node.client().put_secret_value(SecretId=name, SecretString="bad")
    put(node.client(service="ssm"), "/a/p", "bad")

    assert set(undo(node, since, "--dry-run", "--prefix=a/", "--prefix=b/")) == {"a/x", "b/x", "/a/p"}
    assert set(undo(node, since, "--dry-run", "--prefix=ssm:/a/", "--prefix=b/*")) == {"b/x", "/a/p"}
    caller = node.client(service="sts").get_caller_identity()["Arn"]
    assert len(undo(node, since, "--dry-run", "--principal", caller, "--principal", caller + "x")) == 3
    said = conclave(*undo_arguments(node, since, "--dry-run", "--prefix=A/", "--prefix=b/", "--prefix=c/")).stderr
    assert "no name starts with 'A/'" in said and said.count("no name starts") == 1
    for prefix, reason in ("a/,b/", "repeat --prefix"), ("*", "is empty"), ("ssm:", "is empty"):
        assert reason in conclave(*undo_arguments(node, since, "--prefix", prefix)).stderr
    admin_output(node, "operator", "snapshot", "restore-secret", "ssm:/a/p", "--at", since, "--as", "ssm:/a/old")
    assert parameter_value(node, "/a/old") == "good"


@LONG
def test_repeated_audit_filters_add_up(backed_up):  # noqa: F811
    create_items(backed_up)
    created = ["--action", "CreateSecret"]
    wait_for(lambda: len(records(backed_up, *created)) == 3, 60, "the records")
    ids = [record["requestID"] for record in records(backed_up, *created)][:2]
    for options in [*created, "--secret=a/", "--secret=b/x"], [f"--request-id={request}" for request in ids]:
        assert [record["requestID"] for record in records(backed_up, *options)] == ids
        remote = output(backed_up, "audit", "export", "--since", "20240101T000000Z", *options)
        assert [json.loads(line)["requestID"] for line in remote.splitlines()] == ids
    assert "No record matches" in command(backed_up, "audit", "export", "--secret", "A/").stderr
    backed_up.client().get_secret_value(SecretId="a/x")
    usage = ["secret", "usage", "a/", "--days=1w", "--principal=root", "--principal=nobody"]
    wait_for(lambda: "a/x" in output(backed_up, *usage), 60, "the read")


def test_both_spellings_of_a_folder_select_the_same_names(own_node):
    create_items(own_node)
    for words, expected in (
        ("secret list {}", "a/x"),
        ("secret list --prefix {} --prefix b/", "a/x"),
        ("secret list --prefix ssm:/{}", "ssm:/a/p"),
        ("secret export {} --format json", "good"),
        ("secret diff {} b/", ""),
        ("run --prefix {} -- printenv X", "good"),
        ("run --prefix ssm:/{} -- printenv P", "good"),
    ):
        plain, starred = (output(own_node, *words.format(folder).split()) for folder in ("a/", "a/*"))
        assert plain == starred and expected in plain and "c/x" not in plain, words
    done = command(own_node, "secret", "list", "--prefix=a/", "--prefix=a", "--prefix=A/")
    assert done.stdout.count("a/x") == 1 and "No secret was found under 'A/'" in done.stderr


@LONG
def test_a_folder_in_a_policy_becomes_a_pattern(own_node):
    iam = own_node.client(service="iam")
    iam.create_user(UserName="u")
    output(own_node, "access", "grant", "--user", "u", "--read", "a/")
    output(own_node, "access", "revoke", "--user", "u", "--read", "a/*")
    assert iam.list_user_policies(UserName="u")["PolicyNames"] == []
    own_node.client().create_secret(Name="b/", SecretString="1")
    output(own_node, "function", "create", "f", "--kind", "generated", "--secret", "a/", "--secret", "b/")
    policy = str(iam.get_role_policy(RoleName=f"f@{own_node.region}", PolicyName="rotation"))
    assert "secret:a/*" in policy and "secret:b/*" not in policy


@LONG
def test_a_watched_prefix_without_names_gets_a_warning(node, sm, name, watch):  # noqa: F811
    running = watch(node, "--prefix", f"{name}/*")
    running.wait_for_log_text("no name that you can see has this prefix")
    sm.create_secret(Name=f"{name}/new", SecretString="1")
    assert running.events(1)[0]["name"] == f"{name}/new"


@LONG
def test_a_standby_rule_without_names_gets_a_warning(standby):  # noqa: F811
    create_items(standby.home)
    assert "no name starts with 'A/'" in standby.region_command(standby.home, "standby", "add", AWAY, "--prefix=A/")
    prefixes = ["--prefix=b/*", "--prefix=ssm:/a/"]
    added = standby.region_json(standby.home, "standby", "add", AWAY, *prefixes)
    assert {rule["prefix"] for rule in added["rules"]} == {"A/", "b/", "/a/"}
    assert "no name starts" not in str(added["warnings"])
    assert len(standby.region_json(standby.home, "standby", "remove", AWAY, *prefixes)["rules"]) == 1
