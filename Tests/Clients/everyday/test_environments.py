"""`conclave secret diff` and `copy`, and the guide to environments."""

from __future__ import annotations

import json
import re
import signal
import subprocess
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.audit import records, wait_for_records
from support.functions import policy, register
from support.importer import stored_values
from support.keys import allow_statement, make_key, user
from support.manual import Terminal
from support.marks import IS_LONG, LONG
from support.node import ACCOUNT, MARKER, executable, new_name
from support.operator import conclave
from support.secret_cli import SecretCLI, current_value, deny, granted_user, labels, make_folder, profile_files
from support.transcripts import check, checks_transcripts, steps
from support.waiting import wait_for

pytestmark = pytest.mark.about("everyday")


def diff(cli, *words):
    """Returns the exit status, and the result for each name, followed by its side if it has one."""
    done = cli.attempt("diff", *words, "--format", "json")
    assert done.stdout and MARKER.encode() not in done.stdout, done.stderr
    return done.returncode, {
        "#".join(filter(None, [row["name"], row.get("member")])): f"{row['result']} {row.get('side', '')}".strip()
        for row in json.loads(done.stdout)["entries"]
    }


def copy(cli, source, target, *options):
    """Returns the exit status, and the entry for each name within the target."""
    done = cli.attempt("copy", source, target, *options, "--format", "json")
    assert done.stdout and MARKER.encode() not in done.stdout, done.stderr
    return done.returncode, {entry["name"].removeprefix(target): entry for entry in json.loads(done.stdout)["secrets"]}


def results(outcome):
    return outcome[0], {name: entry["result"] for name, entry in outcome[1].items()}


@checks_transcripts("docs/use/environments.md")
def test_the_guide_works_as_printed(own_node, tmp_path):
    settings = {name: text for name, text in own_node.client_environment().items() if name.startswith("AWS_")}
    terminal = Terminal(tmp_path, **settings)
    guide = steps("docs/use/environments.md")
    for name, text in re.findall(r"==> (.+) <==\n([^=].*\n(?:[^=].*\n)*)", guide[0].printed):
        (tmp_path / name).write_text(text)
    for step in guide:
        check(terminal, step, status=int("different" in step.printed))


@LONG
def test_diff_compares_secrets_and_members(cli, sm, value):
    login = {"password": value, "port": 1, "tls": {"ca": "a", "key": "k"}, "hosts": [1, 2], "old": None}
    changed = {"password": value + "x", "port": "1", "tls": {"ca": "a"}, "hosts": [1, 2], "new": ""}
    left = make_folder(sm, {"db": login, "same": value, "a/only": "x", "bin": b"x", "spaced": '{"a": 1}', "gone": "x"})
    right = make_folder(sm, {"db": changed, "same": value, "bin": "x", "spaced": '{"a":1}', "gone": "x"})
    sm.delete_secret(SecretId=right + "gone")
    sm.create_secret(Name=right + "a/only")
    assert diff(cli, left, right) == (
        1,
        {
            "a/only": "missing to",
            "bin": "different",
            "db#hosts": "equal",
            "db#new": "missing from",
            "db#old": "missing to",
            "db#password": "different",
            "db#port": "different",
            "db#tls.ca": "equal",
            "db#tls.key": "missing to",
            "gone": "missing to",
            "same": "equal",
            "spaced": "equal",
        },
    )
    text = cli.attempt("diff", left, right).stdout.decode()
    assert MARKER not in text and "scheduled for deletion" in text and "has no value" in text
    shown = cli.attempt("diff", left + "db#password", right + "db", "--show-values").stdout.decode()
    assert f"  < {value}\n  > {value}x\n" in shown
    assert diff(cli, left + "db#port", right + "db")[0] == 1
    assert diff(cli, left, left)[0] == 0
    assert f"write {left}" in cli.refusal("diff", left[:-1], right[:-1], status=2)
    assert "found no secret" in cli.refusal("diff", "none/a/", "none/b/", status=2)
    assert b"none/b/ holds no secret" in cli.attempt("diff", left, "none/b/").stderr


def test_a_secret_named_like_a_folder_is_reported_by_its_full_name(cli, name):
    folder = name + "/"
    assert "looks like a folder" in cli.refusal("set", folder, typed=b"x")
    cli("set", folder, "--force", typed=b"x")
    assert diff(cli, folder, folder) == (0, {folder: "equal"})
    assert f"'{folder}' is not a variable's name" in cli.refusal("export", folder)


def test_what_the_caller_may_not_read_is_never_missing_equal_or_left_out(node, cli, sm, tmp_path):
    values = {"open": "x", "denied": "x", "hidden": "x"}
    left, right = make_folder(sm, values | {"unlisted": "x"}), make_folder(sm, values)
    somebody = user(node, "secretsmanager:*")
    deny(node, somebody, "GetSecretValue", left + "denied")
    deny(node, somebody, "*", left + "unlisted")
    deny(node, somebody, "*", right + "hidden")
    restricted = cli.as_identity(somebody)
    expected = {"open": "equal", "denied": "unreadable from", "hidden": "unreadable to", "unlisted": "unreadable from"}
    assert diff(restricted, left, right) == (2, expected)
    refused = dict.fromkeys(["denied", "hidden", "unlisted"], "refused")
    assert results(copy(restricted, left, right)) == (2, {"open": "equal", **refused})
    error = restricted.refusal("export", left, "--output", tmp_path / "out")
    assert left + "denied" in error and left + "unlisted" in error and not (tmp_path / "out").exists()
    # A caller who may not list the other folder at all.
    reader = cli.as_identity(granted_user(node, read=right))
    assert diff(reader, left, right) == (2, dict.fromkeys(values, "unreadable from"))


@LONG
def test_correct_use_leaves_no_denial_in_the_audit_trail(node, cli, sm):
    source, target = make_folder(sm, {"A": "1", "B": {"k": "1"}}), new_name() + "/"
    grantee, write_only = granted_user(node, read=source, write=target), user(node, "secretsmanager:PutSecretValue")
    granted = cli.as_identity(grantee)
    subprocess.run([executable(), "run", "--prefix", source, "--", "true"], env=granted.environment, check=True)
    granted("copy", source, target)
    granted("diff", source, target)
    granted("export", source)
    for name in ("A", "B#k", "new", "other#k"):
        granted("set", target + name, "--generate")
    granted.with_variables(EDITOR="sed -i s/^/x/")("edit", target + "A")
    granted("delete", target + "new")
    cli.as_identity(write_only)("set", target + "A", typed=b"2")
    assert current_value(sm, target + "A") == "2"
    for somebody, last_action in [(grantee, "DeleteSecret"), (write_only, "PutSecretValue")]:
        wait_for_records(node, last_action, "--principal", somebody.arn)
        trail = records(node, "--principal", somebody.arn)
        assert [record["eventName"] for record in trail if "AccessDenied" in record.get("errorCode", "")] == []


@LONG
def test_copy_creates_what_is_missing_and_overwrites_only_on_request(node, cli, sm, value):
    values = {"new/text": value, "binary": b"\xff\0", "same": "x", "changed": '{"a": 1, "b": 2}', "unset": "x"}
    source = make_folder(sm, values)
    target = make_folder(sm, {"same": "x", "changed": '{"b": 3, "c": 4}', "own": "x"})
    sm.update_secret(SecretId=source + "binary", Description="A key")
    before = stored_values(node, target)
    empty = sm.create_secret(Name=target + "unset")
    writer = cli.as_identity(granted_user(node, read=source, write=target))
    plan = {"new/text": "created", "binary": "created", "same": "equal", "changed": "different", "unset": "completed"}
    assert results(copy(writer, source, target, "--dry-run")) == (1, plan)
    assert diff(cli, source, target)[1]["binary"] == "missing to" and labels(sm, empty["ARN"]) == []
    status, entries = copy(writer, source, target)
    assert results((status, entries)) == (1, plan)
    assert entries["changed"]["reason"] == "--overwrite adds a; changes b; removes c"
    assert not any("skipped" in entry for entry in entries.values())
    assert stored_values(node, target) == values | before
    assert sm.describe_secret(SecretId=target + "binary")["Description"] == "A key"
    again = dict.fromkeys(plan, "equal") | {"changed": "overwritten"}
    assert results(copy(writer, source, target, "--overwrite")) == (0, again)
    assert stored_values(node, target) == before | values
    assert results(copy(writer, target, source, "--dry-run"))[1]["own"] == "refused"


@LONG
def test_copy_of_members_keeps_the_rest_of_the_target(cli, sm):
    folder = make_folder(sm, {"a": '{"n": 1.50, "x.y": "1", "same": [1], "k": "new"}', "plain": "p"})
    source, target = folder + "a", folder + "b"
    sm.create_secret(Name=target, SecretString='{"k": "old", "x": {}, "same": [ 1 ], "own": "\\u00e9"}')
    plan = {"#n": "created", "#x.y": "created", "#same": "equal", "#k": "different"}
    assert results(copy(cli, source, target, "--merge", "--dry-run")) == (1, plan) and len(labels(sm, target)) == 1
    assert results(copy(cli, source, target, "--merge")) == (1, plan) and len(labels(sm, target)) == 2
    merged = '{"k": "old", "x": {}, "same": [ 1 ], "own": "\\u00e9", "n": 1.50, "x.y": "1"}'
    assert current_value(sm, target) == merged
    cli("copy", source + "#k", target, "--overwrite")
    cli("copy", folder + "plain", target + "#x.p")
    assert current_value(sm, target) == merged.replace("old", "new").replace("{}", '{"p":"p"}')
    cli("copy", source + "#n", folder + "c#m")
    cli("copy", source + "#k", folder + "sub/")
    cli("copy", folder + "plain", folder + "sub/")
    assert [current_value(sm, folder + name) for name in ("c", "sub/k", "sub/plain")] == ['{"m":1.50}', "new", "p"]
    assert results(copy(cli, source + "#k", folder + "plain", "--overwrite")) == (2, {"#k": "refused"})
    assert "no member 'none'" in cli.refusal("copy", source + "#none", target, status=2)


@LONG
def test_a_copied_member_keeps_its_place(cli, sm):
    nested = {"smtp": {"password": "s"}}
    folder = make_folder(sm, {"staging": nested, "prod": {"x": "1"}, "flat": {"smtp.password": 1}})
    sm.create_secret(Name=folder + "unset")
    source = folder + "staging#smtp.password"
    for target, own in [("prod", {"x": "1"}), ("new", {}), ("unset", {})]:
        cli("copy", source, folder + target)
        assert json.loads(current_value(sm, folder + target)) == own | nested
    error = cli.refusal("copy", source, folder + "flat", "--overwrite", status=2)
    assert "is a number, and would become a string" in error and "is nested differently" in error
    cli("copy", source, folder + "flat", "--overwrite", "--force")
    assert json.loads(current_value(sm, folder + "flat")) == {"smtp.password": "s"}


def test_copy_writes_nothing_while_it_has_a_doubt_and_keeps_every_byte(node, cli, sm):
    values = {"a": "\ufeff new \n", "db": "password\n"}
    source, target = make_folder(sm, values), make_folder(sm, {"db": {"password": "old"}})
    error = cli.refusal("copy", source, target, "--overwrite", status=2)
    assert f"{target}db: the secret is a JSON object" in error and list(stored_values(node, target)) == ["db"]
    assert "the similar 'password'" in cli.refusal("copy", source + "db", target + "db#pasword", status=2)
    cli("copy", source, target, "--overwrite", "--force")
    assert stored_values(node, target) == values


@LONG
def test_merge_applies_to_a_copied_member(cli, sm):
    folder = make_folder(sm, {"a": {"tls": {"ca": "new"}}, "b": {"tls": {"ca": "old", "key": "k"}}})
    cli("copy", folder + "a#tls", folder + "b", "--merge", "--overwrite")
    assert json.loads(current_value(sm, folder + "b")) == {"tls": {"ca": "new", "key": "k"}}


@LONG
def test_diff_copy_and_import_agree_that_formatting_is_no_difference(cli, sm, tmp_path):
    folder = make_folder(sm, {"a": {"A": "1", "B": "2", "C": "3"}, "b": {"A": "1", "C": "3"}})
    a, b = folder + "a", folder + "b"
    cli("copy", a, b, "--merge")
    assert diff(cli, a, b) == (0, {b: "equal"})
    assert results(copy(cli, a, b)) == (0, {"": "equal"})
    for kind in ("env", "json"):
        cli("export", a, "--output", tmp_path / f"a.{kind}")
        done = conclave("import", kind, tmp_path / f"a.{kind}", "--secret", b, **cli.environment)
        assert done.returncode == 0 and "1 equal" in done.stdout
    cli("copy", a, b, "--overwrite")
    assert current_value(sm, a) == current_value(sm, b)


@LONG
@pytest.mark.parametrize("command", [["diff"], ["copy"], ["copy", "--merge"]], ids=" ".join)
def test_a_report_does_not_repeat_a_long_name_for_each_member(cli, sm, command):
    folder = make_folder(sm, {str(side): {"n" * 30_000: dict.fromkeys(range(300), side)} for side in (0, 1)})
    done = cli.attempt(*command, folder + "0", folder + "1")
    size = len(done.stdout)
    assert done.returncode == 1 and size < 100_000


def test_merge_never_removes_a_member_of_the_target(cli, sm):
    old = {"own": "1", "tls": {"ca": "old", "key": "k"}}
    source = make_folder(sm, {"empty": {}, "broken": '{"a": 1,}', "nested": {"tls": {"ca": "new", "crl": "c"}}})
    target = make_folder(sm, dict.fromkeys(["empty", "broken", "nested"], old))
    plan = {"empty": "equal", "broken": "different", "nested#tls.ca": "different", "nested#tls.crl": "created"}
    assert results(copy(cli, source, target, "--merge")) == (1, plan)
    plan |= {"broken": "refused", "nested#tls.ca": "overwritten", "nested#tls.crl": "equal"}
    assert results(copy(cli, source, target, "--merge", "--overwrite")) == (2, plan)
    stored = [json.loads(current_value(sm, target + name)) for name in ("empty", "broken", "nested")]
    assert stored == [old, old, {"own": "1", "tls": {"ca": "new", "key": "k", "crl": "c"}}]
    assert copy(cli, source, target)[1]["broken"]["reason"] == "--overwrite removes own, tls"


def test_copy_leaves_rotating_and_deleted_secrets_alone_and_names_what_it_skips(node, cli, sm):
    source = make_folder(sm, {"rotating": {"a": "new"}, "deleted": "new"})
    target = make_folder(sm, {"rotating": {"a": "old"}, "deleted": "old"})
    function = register(node, variables={"JSON_KEY": "a"})
    sm.rotate_secret(SecretId=target + "rotating", RotationLambdaARN=function, RotateImmediately=False)
    sm.delete_secret(SecretId=target + "deleted")
    key = make_key(node)
    sm.create_secret(Name=source + "guarded", SecretString="x", KmsKeyId=key, Tags=[{"Key": "team", "Value": "a"}])
    statement = allow_statement(ACCOUNT, "secretsmanager:GetSecretValue")
    sm.put_resource_policy(SecretId=source + "guarded", ResourcePolicy=policy(statement))
    assert f"{target}deleted: is scheduled for deletion" in cli.refusal("copy", source, target, status=2)
    status, entries = copy(cli, source, target, "--overwrite", "--force")
    assert results((status, entries)) == (2, {"rotating": "refused", "deleted": "refused", "guarded": "created"})
    assert entries["guarded"]["skipped"] == ["its resource policy", "its tags"]
    assert sm.describe_secret(SecretId=target + "guarded")["KmsKeyId"] == key
    line = b" ".join(cli("copy", source + "guarded", target + "again", "--dry-run").split()).decode()
    assert f": with the source's KMS key {key}; without its" in line
    assert "is rotating" in copy(cli, source, target, "--overwrite", "--merge", "--force")[1]["rotating"]["reason"]
    assert current_value(sm, target + "rotating") == '{"a": "old"}'


@LONG
def test_copy_and_diff_between_profiles(node, own_node, cli, sm, tmp_path):
    folder = make_folder(sm, {"a": "1", "b/a": "2"})
    cli = cli.with_variables(**profile_files(tmp_path, same=node, other=own_node))
    assert diff(cli, folder, folder, "--to-profile", "other") == (1, {"a": "missing to", "b/a": "missing to"})
    cli("copy", folder, folder, "--to-profile", "other")
    assert stored_values(own_node, folder) == {"a": "1", "b/a": "2"}
    assert diff(cli, folder, folder, "--from-profile", "other", "--to-profile", "same")[0] == 0
    profiles = ("--from-profile", "other", "--to-profile", "same")
    assert "select both clusters" in cli.refusal("diff", folder, folder, *profiles, "--region", "eu-west-1", status=64)
    assert "othr" in cli.refusal("copy", folder, "elsewhere/", "--to-profile", "othr", status=2)
    for options in [(), ("--to-profile", "same")]:
        assert "inside its source" in cli.refusal("copy", folder, folder + "b/", *options, status=2)
    assert "TO must be one too" in cli.refusal("copy", folder, "elsewhere", status=2)


@LONG
def test_interrupted_copy_says_what_is_done_and_resumes(node, cli, sm):
    source, target = make_folder(sm, {f"{number:03}": "x" for number in range(150)}), new_name() + "/"
    streams = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    with subprocess.Popen([executable(), "secret", "copy", source, target], env=cli.environment, **streams) as process:
        first = process.stdout.readline()
        process.send_signal(signal.SIGINT)
        output, error = first + process.stdout.read(), process.stderr.read()
    done = len(stored_values(node, target))
    assert process.returncode == -signal.SIGINT and f"{done} of 150 secrets are done" in error
    assert output.count("created     ") == done
    assert Counter(results(copy(cli, source, target))[1].values()) == {"equal": done, "created": 150 - done}


@LONG
def test_progress_is_shown_on_a_terminal(cli, sm):
    source = make_folder(sm, {f"{number:03}": "x" for number in range(400)})
    for command, label in [("diff", b"Comparing"), ("copy", b"Copying")]:
        with cli.with_variables(TERM="xterm").on_terminal(command, source, new_name() + "/") as session:
            wait_for(lambda label=label: re.search(label + rb": \d+ of 400", session.screen()), 60, "the progress line")


@LONG
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("count", [500, 5_000] if IS_LONG else [500])
def test_calls_grow_linearly_and_need_only_a_grant(own_node, count):
    """With pytest's -s, this also prints how long both commands take."""
    sm = own_node.client()
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda number: sm.create_secret(Name=f"from/{number}", SecretString="x"), range(count)))
    somebody = granted_user(own_node, read="from/", write="to/")
    environment = SecretCLI(own_node.client_environment()).as_identity(somebody).environment
    for command, summary in [("copy", "created"), ("diff", "equal")]:
        start = time.monotonic()
        words = [executable(), "secret", command, "from/", "to/"]
        done = subprocess.run(words, env=environment, capture_output=True, text=True)
        print(f"\n{command} of {count} secrets: {time.monotonic() - start:.1f} s")
        assert done.returncode == 0 and done.stdout.endswith(f"{count} {summary}.\n"), done.stderr

    def all_calls():
        found = records(own_node, "--principal", somebody.arn)
        calls = Counter(record["eventName"] for record in found)
        return calls["GetSecretValue"] >= 3 * count and calls

    calls = wait_for(all_calls, 120, "the audit records", every=1)
    assert calls.pop("SearchSecrets") <= 3 * (count // 100 + 1)
    # A copy describes each target twice: it looks for deleted ones before its first write.
    per_secret = {"GetSecretValue": 3 * count, "DescribeSecret": 2 * count, "CreateSecret": count}
    assert calls == {**per_secret, "ListMissingRights": 3, "CompareSecretAccess": count // 100}
