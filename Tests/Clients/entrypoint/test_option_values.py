"""All commands read times, durations and selections of names in the same way."""

from __future__ import annotations

import json
import re
import subprocess

import pytest

from support.admin import admin_output
from support.audit import records
from support.functions import command
from support.marks import LONG
from support.operator import conclave, refusal
from support.regions import AWAY
from support.snapshots import schedule
from support.undo import moment, parameter_value, put, undo, undo_arguments
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups", "audit", "everyday")

# What a command needs before it reads its other options. One that is not listed fails the test instead of running.
REQUIRED = {
    **dict.fromkeys(["audit export", "audit search", "audit tail", "cluster token create", "region token create"], ""),
    **dict.fromkeys(["operator snapshot schedule", "operator undo"], ""),
    **dict.fromkeys(["check", "operator check", "secret list", "secret usage", "serve"], ""),
    **dict.fromkeys(["access offboard", "access who-can", "secret delete", "secret rotate"], "a"),
    **dict.fromkeys(["access grant", "access revoke"], "--team t --read a --approvers s"),
    # The invalid signal ends the agent after it has read its interval.
    "agent run": "--secret a={missing} --listen none --endpoint-url https://127.0.0.1:1 --region us-east-1"
    " --reload-signal none",
    "function create": "f --kind generated --secret a",
    "function runner": "--work-dir {missing}",
    "run": "--restart --secret a -- true",
    "access request": "a --reason r",
    "operator provider allow": "https://127.0.0.1:1",
    "operator snapshot restore": "{missing}",
    "operator snapshot restore-secret": "a",
    "setup": "--restore --dry-run",
    "sign-in enable": "--issuer https://127.0.0.1:1 --client-id c --public-client --public-url https://127.0.0.1:1",
}

# By kind of option: spellings, each with what the command must say about it, or None if it is accepted silently.
MINUTES = {"10min": None, "10M": "minutes or months"}
SPELLINGS = {
    "time": MINUTES
    | {"today": None, "20260131T120000Z": None, "2026-02-30": "does not exist", "20260131T1200": "no time zone"},
    "duration": {"30min": None, "1 hour": None, "30M": "minutes or months", "soon": "is not a length of time"},
    "seconds": MINUTES | {"soon": "length of time"},
    "days": {"2 weeks": None, "soon": "length of time"},
    "schedule": {"2 weeks": None, "1M": "minutes or months", "soon": "is not a schedule"},
}
TIME_NAME = re.compile(r"\b(at|since|until|every|for|age|ttl|time|timeout|interval|duration|minutes|hours)$")
TIME_HELP = re.compile(r"\b(\d+[smhdw]|\d{4}-\d\d-\d\d|[Hh]ow long|this time|[Ss]econds)\b")


def walk_arguments(entry=None, path=()):
    """Yields the command, the option ('' if positional) and the help of each argument with a value, hidden or not."""
    entry = entry or json.loads(conclave("--experimental-dump-help").stdout)["command"]
    for argument in entry.get("arguments", []):
        if argument["kind"] != "flag":
            option = "--" + argument["preferredName"]["name"] if argument["kind"] == "option" else ""
            yield " ".join(path), option, argument
    for child in entry.get("subcommands", []):
        yield from walk_arguments(child, (*path, child["commandName"]))


def time_options():
    """Yields each command, option and kind. Fails for an option that looks like a time, but has no known kind."""
    for path, option, argument in walk_arguments():
        kind = argument["valueName"].split("-")[-1]
        if kind in SPELLINGS:
            yield path, option, kind
        # The option is a boolean. The date of an expiry counts forward, and test_secret_expires.py has its spellings.
        elif option != "--short-schedules" and path != "secret expires":
            is_time = TIME_NAME.search(option) or TIME_HELP.search(argument.get("abstract", ""))
            assert not is_time, f"{path} {option}: name its value one of {list(SPELLINGS)}"


def output(node, *arguments):
    done = command(node, *arguments)
    assert done.returncode == 0, done.stderr
    return done.stdout


def create_items(node):
    for name in ("a/x", "b/x", "c/x"):
        node.client().create_secret(Name=name, SecretString="good")
    put(node.client(service="ssm"), "/a/p", "good")


def test_every_command_with_a_time_option_is_listed():
    assert {path for path, _, _ in time_options()} == set(REQUIRED)


@LONG
def test_every_option_of_a_kind_takes_the_same_spellings(tmp_path):
    missing = str(tmp_path / "missing")
    environment = {
        "CONCLAVE_DATA_DIR": missing,
        "HOME": missing,
        "AWS_ACCESS_KEY_ID": "a",
        "AWS_SECRET_ACCESS_KEY": "b",
    }
    for path, option, kind in time_options():
        for text, reason in SPELLINGS[kind].items():
            words = [*path.split(), option, text, *REQUIRED[path].format(missing=missing).split()]
            said = conclave(*words, **environment).stderr
            if path == "access revoke":
                assert "removes the whole grant" in said, (words, said)
            else:
                assert reason in said if reason else text not in said, (words, said)


@LONG
def test_every_command_takes_parameters_or_says_that_it_does_not(own_node):
    take_parameters = {
        *("secret get", "secret list", "secret watch", "run", "agent run", "access who-can", "operator undo"),
        *("audit search", "audit tail", "audit export", "secret usage"),
        *("region replaced list", "region standby add", "region standby remove"),
    }
    lines = ["secret diff ssm:/a/ b/", "secret copy a/ ssm:/b/", "secret export ssm:/a/", "secret list ssm:/ --deleted"]
    for path, option, argument in walk_arguments():
        is_selection = (option or argument["valueName"]) in ("secret", "--secret", "--read-secret", "--prefix")
        if is_selection and path not in take_parameters:
            file = "missing" if path.startswith("import") and path != "import vault" else ""
            date = "never" if path == "secret expires" else ""
            lines.append(f"{path} {REQUIRED.get(path, file) if option else ''} {option} ssm:/a {date}")
    for line in lines:
        done = command(own_node, *line.split())
        assert done.returncode != 0 and "only secrets" in done.stderr, (line, done.stderr)
    assert "with --prefix too" in command(own_node, "secret", "list", "ssm:/a", "--prefix=b/").stderr


@LONG
def test_times_that_date_prints_are_understood(own_node):
    for zone in ("UTC0", "CET-1", "EST5", "<+0545>-5:45"):
        for style in ([], ["-R"], ["-Ins"], ["-Iminutes"], ["--rfc-3339=ns"], ["+%s"], ["+%a %d %b %Y %r %Z"]):
            text = subprocess.check_output(["date", "-d", "@1704110400", *style], env={"TZ": zone}, text=True)
            done = conclave(*undo_arguments(own_node, text, "--dry-run", "--format", "json"))
            assert "2024-01-01T12:00:00.000Z" in done.stdout, (text, done.stderr)


@LONG
def test_a_schedule_does_not_change_to_what_may_be_months(backed_up):
    monthly = ["operator", "snapshot", "schedule", "--every", "1M", "--data-dir", backed_up.data]
    assert "1m for minutes, or 30d" in refusal(conclave(*monthly))
    assert schedule(backed_up)["interval_seconds"] == 3600


@LONG
def test_a_duration_beyond_the_limit_is_refused_in_days(node):
    assert "at most 366d" in refusal(command(node, "access", "grant", "--team", "t", "--read", "a", "--for", "400d"))
    assert "at most 30d" in refusal(command(node, "access", "request", "a", "--reason", "r", "--for", "5w"))
    assert "--every" not in command(node, "secret", "rotate", "missing", "--every", "2w").stderr


@LONG
def test_undo_and_restore_understand_selections(backed_up):
    node = backed_up
    create_items(node)
    since = moment()
    for name in ("a/x", "b/x"):
        node.client().put_secret_value(SecretId=name, SecretString="bad")
    put(node.client(service="ssm"), "/a/p", "bad")

    assert set(undo(node, since, "--dry-run", "--prefix=a/", "--prefix=b/")) == {"a/x", "b/x", "/a/p"}
    assert set(undo(node, since, "--dry-run", "--prefix=ssm:/a/", "--prefix=b/*")) == {"b/x", "/a/p"}
    caller = node.client(service="sts").get_caller_identity()["Arn"]
    assert len(undo(node, since, "--dry-run", "--principal", caller, "--principal", "root")) == 3
    mistyped = conclave(*undo_arguments(node, since, "--yes", "--principal", caller, "--principal", caller + "x"))
    assert mistyped.returncode == 1 and f"no change is known to be by {caller}x," in mistyped.stderr
    assert conclave(*undo_arguments(node, since, "--dry-run")).stdout.endswith("Dry run: nothing was changed.\n")
    unmatched = conclave(*undo_arguments(node, since, "--yes", "--prefix=b/", "--prefix=c/", "--prefix=A/"))
    assert unmatched.returncode == 1 and "no name starts with 'A/'" in unmatched.stderr
    assert node.client().get_secret_value(SecretId="b/x")["SecretString"] == "bad"
    for prefix, reason in ("a/,b/", "repeat --prefix"), ("*", "is empty"), ("ssm:", "is empty"):
        assert reason in conclave(*undo_arguments(node, since, "--prefix", prefix)).stderr
    admin_output(node, "operator", "snapshot", "restore-secret", "ssm:/a/p", "--at", since, "--as", "ssm:/a/old")
    assert parameter_value(node, "/a/old") == "good"


@LONG
def test_repeated_audit_filters_add_up(backed_up):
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
    backed_up.client().create_secret(Name="b/", SecretString="1")
    assert ["b/x" in output(backed_up, "secret", "usage", text) for text in ("b/", "b/*")] == [False, True]


@LONG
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
        ("run --prefix ssm:{} -- printenv P", "good"),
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
def test_a_watched_prefix_without_names_gets_a_warning(node, sm, name, watch):
    running = watch(node, "--prefix", f"{name}/*")
    running.wait_for_log_text("no name that you can see has this prefix")
    sm.create_secret(Name=f"{name}/new", SecretString="1")
    assert running.events(1)[0]["name"] == f"{name}/new"


@LONG
def test_a_standby_rule_without_names_gets_a_warning(standby):
    create_items(standby.home)
    assert "no name starts with 'A/'" in standby.region_command(standby.home, "standby", "add", AWAY, "--prefix=A/")
    prefixes = ["--prefix=b/*", "--prefix=ssm:/a/"]
    added = standby.region_json(standby.home, "standby", "add", AWAY, *prefixes)
    assert {rule["prefix"] for rule in added["rules"]} == {"A/", "b/", "/a/"}
    assert "no name starts" not in str(added["warnings"])
    assert len(standby.region_json(standby.home, "standby", "remove", AWAY, *prefixes)["rules"]) == 1
