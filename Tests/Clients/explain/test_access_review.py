"""The three questions of an access review: who has read a folder, who can read it, and which values are old."""

from __future__ import annotations

import base64
import json
import re
import subprocess
import time
from email.utils import parsedate_to_datetime
from functools import partial

import pytest

from harness.clock import LIBRARY, Clock
from support.clock import start_with_fake_clock
from support.grants import GrantedUser, Person, access, call, new_folder, put_grant
from support.identities import document
from support.keys import allow_statement, make_key, new_account_root, user
from support.marks import LONG
from support.node import ACCOUNT, executable, new_name, plain_environment
from support.operator import refusal
from support.release import FIXTURES, unpack
from support.remote import run_remote
from support.review import as_root, moment, on_node, report, sheet
from support.samples.nodes import sample_nodes, start_at
from support.waiting import wait_for

pytestmark = pytest.mark.about("explain", "audit", "everyday")

ROOT = f"arn:aws:iam::{ACCOUNT}:root"
READ = "secretsmanager:GetSecretValue"
USAGE, WHO_CAN = ("secret", "usage"), ("access", "who-can")


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


def put_parameter(node, name, **members):
    node.client(service="ssm").put_parameter(Name=name, Value="value", Type="SecureString", **members)


def last_name(arn):
    return arn.split("/")[-1]


@LONG
def test_usage_names_every_reader_of_a_period_also_of_deleted_secrets(node, provider):
    folder, other = new_folder(node, "db", "gone", "idle"), new_folder(node, "db")
    put_parameter(node, f"/{folder}/key")
    put_grant(node, Team=folder, Pattern=f"{folder}/*")
    person, app = Person(node, provider, folder), GrantedUser(node, f"{folder}/*", f"{other}/*", f"ssm:/{folder}/*")
    node.client().get_secret_value(SecretId=f"{folder}/idle")
    since = moment()
    assert [person.read(f"{folder}/{name}") for name in ("db", "db", "gone")] == ["ok"] * 3
    app.sm.batch_get_secret_value(SecretIdList=[f"{folder}/db", f"{other}/db"])
    app.ssm.get_parameters_by_path(Path=f"/{folder}", WithDecryption=True)
    until = moment()
    app.sm.get_secret_value(SecretId=f"{folder}/idle")
    node.client().delete_secret(SecretId=f"{folder}/gone", ForceDeleteWithoutRecovery=True)

    question = (*USAGE, f"{folder}/", f"ssm:/{folder}/", "--since", since, "--until", until)
    expected = {
        (f"{folder}/db", person.email, 2),
        (f"{folder}/db", app.name, 1),
        (f"{folder}/gone", person.email, 1),
        (f"ssm:/{folder}/key", app.name, 1),
    }
    for run in (as_root(node), on_node(node)):
        found = report(run, *question)
        assert found["is_complete"] and found["until"] == until.replace("+00:00", "Z")
        readings = [(secret, one) for secret in found["secrets"] for one in secret["readings"]]
        assert {(secret["name"], last_name(one["reader"]), one["reads"]) for secret, one in readings} == expected
    rows = sheet(run, *question)
    assert {(row["name"], last_name(row["reader"]), int(row["reads"])) for row in rows} == expected | {
        (f"{folder}/idle", "", 0)
    }
    assert [row["name"] for row in rows if row["deleted"] == "true"] == [f"{folder}/gone"]
    lines = run(*question, "--readers").stdout.splitlines()
    assert len(lines) == 5 and sum(person.email in line for line in lines) == 2
    assert report(run, *USAGE, f"{folder}/gone", "--readers")["secrets"][0]["deleted"]
    for name in (f"{folder}x/", f"ssm:/{folder}x/"):
        assert "there is no" in refusal(run(*USAGE, name, "--since", since))
    assert "must be earlier" in refusal(run(*USAGE, "--since", until, "--until", since))
    for command in (USAGE, WHO_CAN):
        assert "give --since too" in refusal(run(*command, f"{folder}/", "--until", "40d"))


def test_usage_counts_every_way_to_read_a_parameter(node):
    name = f"/{new_name('folder')}/key"
    put_parameter(node, name, KeyId=make_key(node))
    ssm = node.client(service="ssm")
    sealed = ssm.get_parameter(Name=name)["Parameter"]
    reads = [
        partial(ssm.get_parameter, Name=name, WithDecryption=True),
        partial(ssm.get_parameters, Names=[name], WithDecryption=True),
        partial(ssm.get_parameters_by_path, Path="/", Recursive=True, WithDecryption=True),
        partial(ssm.get_parameter_history, Name=name, WithDecryption=True),
        partial(
            node.client(service="kms").decrypt,
            CiphertextBlob=base64.b64decode(sealed["Value"]),
            EncryptionContext={"PARAMETER_ARN": sealed["ARN"]},
        ),
    ]
    for count, read in enumerate([lambda: None, *reads]):
        read()
        [usage] = report(as_root(node), *USAGE, f"ssm:{name}")["secrets"]
        assert sum(one["reads"] for one in usage["readings"]) == count, read


@LONG
def test_readers_of_a_folder_are_those_of_its_secrets_and_parameters(node):
    """The answer for a folder evaluates only some principals for each name, so compare it with the single answers."""
    folder = new_folder(node, "a/db", "a/api", "b/db", "named", "public")
    sm, iam = node.client(), node.client(service="iam")
    named, outsider = user(node), new_account_root(node)
    key = make_key(node, *(allow_statement(who.arn, "kms:Decrypt") for who in (named, outsider)))
    sm.create_secret(Name=f"{folder}/keyed", SecretString="x", KmsKeyId=key)
    for name, principal in [("named", named.arn), ("keyed", [named.arn, outsider.arn]), ("public", "*")]:
        policy = document(READ, Principal={"AWS": principal}, Resource="*")
        sm.put_resource_policy(SecretId=f"{folder}/{name}", ResourcePolicy=policy, BlockPublicPolicy=False)
    parameters = [f"/{folder}/a/key", f"/{folder}/b/key"]
    for name in parameters:
        put_parameter(node, name)
    for pattern in (f"{folder}/a/*", "*/db", f"{folder}/?/api", f"ssm:/{folder}/a/*", "elsewhere/*"):
        put_grant(node, Team=new_name("team"), Pattern=pattern)
        GrantedUser(node, pattern)
    put_grant(node, Team=new_name("team"), Pattern=f"{folder}/b/*", Approvers="security")
    put_grant(node, Person=f"{folder}@example.org", Right="admin")
    put_grant(node, Team=new_name("auditors"), Right="audit")
    for statement in [
        {"Action": "secretsmanager:Get*", "NotResource": f"arn:aws:secretsmanager:*:*:secret:{folder}/a/*"},
        {"Action": "ssm:GetParametersByPath", "Resource": f"arn:aws:ssm:*:*:parameter/{folder}"},
        {
            "Action": READ,
            "Resource": "arn:aws:secretsmanager:*:*:*",
            "Condition": {"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}},
        },
    ]:
        role = new_name("role")
        iam.create_role(RoleName=role, AssumeRolePolicyDocument=document("sts:AssumeRole", Principal={"AWS": ACCOUNT}))
        policy = json.dumps({"Version": "2012-10-17", "Statement": {"Effect": "Allow", **statement}})
        iam.put_role_policy(RoleName=role, PolicyName="work", PolicyDocument=policy)

    for run in (as_root(node), on_node(node)):
        found = report(run, *WHO_CAN, f"{folder}/", f"ssm:/{folder}/")
        assert len(found["resources"]) == 8
        listed = {(arn, one["principal"], one["read"]) for one in found["readers"] for arn in one["resources"]}
        assert listed == {
            (arn, entry["principal"], entry["read"])
            for arn in found["resources"]
            for entry in report(run, *WHO_CAN, arn)["principals"]
            if entry["read"] != "no"
        }
    assert {"team", "person", "user", "role", "account"} < {one["type"] for one in found["readers"]}
    [trusted] = {json.dumps(one["assumed_by"]) for one in found["readers"] if one["principal"].endswith(role)}
    assert ROOT in trusted
    rows = [row for row in sheet(run, *WHO_CAN, f"{folder}/", f"ssm:/{folder}/") if row["row"] == "reader"]
    assert len(rows) == len(listed)


@LONG
def test_people_are_in_the_teams_of_their_last_sign_in_or_of_a_session(node, provider):
    folder = new_folder(node, "db")
    team, other, empty = f"{folder}, a", f"{folder}-other", f"{folder}-empty"
    for name in (team, empty):
        put_grant(node, Team=name, Pattern=f"{folder}/*")
    put_grant(node, Team=other, Pattern="elsewhere/*")
    stays, moved, moves = (Person(node, provider, team) for _ in range(3))
    Person(node, provider, other)
    for person in (stays, moved):
        assert on_node(node)("sign-in", "end", person.email).returncode == 0
    for person in (moved, moves):
        provider.add_person(person.subject, email=person.email, email_verified=True, groups=[other])
        person.sign_in()

    found = report(as_root(node), *WHO_CAN, f"{folder}/")
    teams = {one["team"]: {(each["person"], each["subject"]) for each in one["people"]} for one in found["teams"]}
    assert teams[team] == {(person.email, person.subject) for person in (stays, moves)}
    assert teams[empty] == set() and other not in teams
    text = as_root(node)(*WHO_CAN, f"{folder}/").stdout
    assert re.search(rf"{team} +{stays.email} +20", text) and re.search(rf"{empty} +\(nobody seen\)", text)


@LONG
def test_changes_of_a_period_are_those_that_may_concern_the_folder(node, tmp_path):
    folder = new_folder(node, "db")
    pattern, team = f"{folder}/*", new_name("team")
    put_grant(node, Team=team, Pattern=pattern)
    app = GrantedUser(node, f"{folder}/db")
    since = moment()
    access(node, "revoke", "--team", team, "--read", pattern)
    put_grant(node, Team=team, Pattern="elsewhere/*")
    put_grant(node, Team=team, Pattern=f"ssm:/{folder}/*")
    put_grant(node, Team=team, Right="audit")
    put_grant(node, Team=team, Right="admin", DurationSeconds=3600)
    assert "Grant" not in call(node, None, "PutAccessGrant", Team="*", Right="read", Pattern=pattern)
    for names in (pattern, "elsewhere/*"):
        for verb in ("grant", "revoke"):
            access(node, verb, "--user", app.name, "--write", names)
    (tmp_path / "file").write_text(json.dumps({"name": folder, "grants": [{"team": team, "write": [pattern, "x/*"]}]}))
    assert as_root(node)("apply", tmp_path / "file", "--yes").returncode in (0, 1)
    app.allow(READ)
    policy = document(READ, Principal={"AWS": ACCOUNT}, Resource="*")
    node.client().put_resource_policy(SecretId=f"{folder}/db", ResourcePolicy=policy)
    until = moment()
    access(node, "revoke", "--team", team, "--admin")

    question = (*WHO_CAN, f"{folder}/", "--since", since, "--until", until)
    changes = report(as_root(node), *question)["changes"]
    assert {change["by"] for change in changes} == {ROOT}
    assert sorted(
        tuple(one.get(key, "") for key in ("action", "principal", "right", "pattern")) for one in changes
    ) == [
        ("ApplyAccessGrant", f"team {team}", "write", pattern),
        ("DeleteAccessGrant", f"team {team}", "read", pattern),
        ("DeleteUserPolicy", f"user {app.name}", "write", pattern),
        ("PutAccessGrant", f"team {team}", "admin", ""),
        ("PutResourcePolicy", "", "", f"{folder}/db"),
        ("PutUserPolicy", f"user {app.name}", "", ""),
        ("PutUserPolicy", f"user {app.name}", "write", pattern),
    ]
    assert [row["type"] for row in sheet(on_node(node), *question) if row["row"] == "change"] == [
        change["action"] for change in changes
    ]


@LONG
def test_the_removal_of_an_applied_grant_names_its_pattern(node, tmp_path):
    folder, name = new_folder(node, "db"), user(node).arn.split("/")[-1]
    patterns, since = [f"{folder}/*", "elsewhere/*"], moment()
    (tmp_path / "file").write_text(json.dumps({"name": folder, "grants": [{"user": name, "read": patterns}]}))
    assert as_root(node)("apply", tmp_path / "file", "--yes").returncode == 0
    for pattern in patterns:
        access(node, "revoke", "--user", name, "--read", pattern)
    changes = report(as_root(node), *WHO_CAN, f"{folder}/", "--since", since)["changes"]
    assert sorted((one["pattern"], *one["details"]) for one in changes) == [
        (patterns[0], "added"),
        (patterns[0], "removed"),
    ]


@LONG
def test_a_policy_with_the_name_of_another_folders_grant_is_a_change(node):
    folder, iam, name = new_folder(node, "db"), node.client(service="iam"), new_name("user")
    pattern, everything = f"{new_name('other')}/*", document(READ, Resource="*")
    iam.create_user(UserName=name)
    access(node, "grant", "--user", name, "--read", pattern)
    [policy] = iam.list_user_policies(UserName=name)["PolicyNames"]
    arn = iam.create_policy(PolicyName=policy, PolicyDocument=everything)["Policy"]["Arn"]

    def actions():
        changes = report(as_root(node), *WHO_CAN, f"{folder}/", "--since", since)["changes"]
        return {change["action"] for change in changes}

    since = moment()
    access(node, "revoke", "--user", name, "--read", pattern)
    access(node, "grant", "--user", name, "--read", pattern)
    # No earlier record of the period shows what the removed policy contained.
    assert actions() == {"DeleteUserPolicy"}
    access(node, "revoke", "--user", name, "--read", pattern)
    since = moment()
    for verb in ("grant", "revoke"):
        access(node, verb, "--user", name, "--read", pattern)
    iam.attach_user_policy(UserName=name, PolicyArn=arn)
    iam.detach_user_policy(UserName=name, PolicyArn=arn)
    assert actions() == {"AttachUserPolicy", "DetachUserPolicy"}
    iam.put_user_policy(UserName=name, PolicyName=policy, PolicyDocument=everything)
    iam.delete_user_policy(UserName=name, PolicyName=policy)
    assert {"PutUserPolicy", "DeleteUserPolicy"} <= actions()


@LONG
def test_an_expiry_is_a_change_and_a_call_without_effect_is_none(node):
    folder, team = new_folder(node, "db"), new_name("team")
    app = GrantedUser(node, f"{folder}/db")
    access(node, "grant", "--user", app.name, "--read", f"{folder}/*")
    since = moment()
    access(node, "grant", "--user", app.name, "--read", f"{folder}/*")
    assert as_root(node)("access", "revoke", "--user", app.name, "--read", f"{folder}/typo").returncode == 1
    put_grant(node, Team=team, Pattern=f"{folder}/*", DurationSeconds=1)

    def changes():
        found = report(as_root(node), *WHO_CAN, f"{folder}/", "--since", since)["changes"]
        return [(one["action"], one["principal"], one["account"]) for one in found] if len(found) > 1 else None

    assert wait_for(changes, 30, "the expiry", every=0.3) == [
        (action, f"team {team}", ACCOUNT) for action in ("PutAccessGrant", "AccessGrantExpired")
    ]


@LONG
def test_a_caller_who_may_not_see_everything_is_told(node):
    folder = new_folder(node, "db", "hidden")
    trail = ("conclave:SearchAuditRecords", "conclave:ListSignInSessions")
    ask, describe, list_all = "conclave:ListSecretAccess", "secretsmanager:DescribeSecret", "secretsmanager:ListSecrets"
    for rights, missing in [((ask, describe, list_all), "SearchAuditRecords"), ((ask, describe, *trail), list_all)]:
        done = run_remote(node, user(node, *rights), *WHO_CAN, f"{folder}/")
        assert done.returncode == 2 and missing in done.stderr and ROOT in done.stdout, done.stderr

    caller = user(node, ask, describe, list_all, *trail)
    run = partial(run_remote, node, caller)
    assert len(report(run, *WHO_CAN, f"{folder}/")["resources"]) == 2
    deny = {"Effect": "Deny", "Principal": {"AWS": caller.arn}, "Action": describe, "Resource": "*"}
    policy = json.dumps({"Version": "2012-10-17", "Statement": [deny]})
    node.client().put_resource_policy(SecretId=f"{folder}/hidden", ResourcePolicy=policy)
    found = report(run, *WHO_CAN, f"{folder}/", status=2)
    assert not found["is_complete"] and len(found["resources"]) == 1
    assert "may be incomplete" in run(*WHO_CAN, f"{folder}/", "--format", "csv").stdout.splitlines()[-1]
    done = run("secret", "list", "--prefix", f"{folder}/", "--older-than", "1d")
    assert done.returncode == 2 and "on 1 of them" in done.stderr
    assert "there is no secret" in refusal(run(*WHO_CAN, f"{folder}x/"))
    assert "there is no secret" in refusal(run_remote(node, new_account_root(node), *WHO_CAN, f"{folder}/"))


@LONG
def test_a_period_with_a_pause_of_the_trail_is_incomplete(make_node):
    node = make_node().start()
    folder, times = new_folder(node, "db"), []
    for verb in ("enable", "disable", "enable"):
        times.append(moment())
        assert on_node(node)("audit", verb).returncode == 0
    after = moment()
    for command in (USAGE, WHO_CAN):
        done = as_root(node)(*command, f"{folder}/", "--since", times[1])
        assert done.returncode == 2 and "The audit trail was off from" in done.stderr, done.stderr
        assert report(as_root(node), *command, f"{folder}/", "--since", after)["is_complete"]


def test_a_secret_named_like_a_folder_keeps_its_answer(node):
    folder = new_folder(node, "", "db")
    assert report(as_root(node), *WHO_CAN, f"{folder}/")["principals"][0]["principal"] == ROOT
    assert len(report(as_root(node), *WHO_CAN, f"{folder}/*")["resources"]) == 2


@LONG
def test_no_cell_starts_a_formula(node, provider):
    folder = "=" + new_name("folder")
    texts = ["=1+1", " +1", "-1", "@SUM(A1)", '"=1', "a,=1", 'a;" =1', "\t=1", "a\n=1", "＝1", 'say "hi", ok']
    for number, text in enumerate(texts):
        node.client().create_secret(Name=f"{folder}/{number:02}", SecretString="x", Description=text)
    put_grant(node, Team="=cmd|x", Pattern=f"{folder}/*")
    Person(node, provider, "=cmd|x", email="+1@example.org").read(f"{folder}/00")
    questions = [(*USAGE, f"{folder}/"), (*WHO_CAN, f"{folder}/"), ("secret", "list", "--prefix", f"{folder}/")]
    for question in questions:
        text = as_root(node)(*question, "--format", "csv").stdout
        assert f"'{folder}/00" in text and not re.search(r'(^|[,;])[\s"]*[-=+@＝]', text, re.MULTILINE), text
    descriptions = [row["description"] for row in sheet(as_root(node), *questions[2])]
    assert len(descriptions) == len(texts) and (descriptions[0], descriptions[-1]) == ("'=1+1", texts[-1])
    assert as_root(node)("secret", "history", "a", "--format", "csv").returncode == 64


@LONG
def test_the_age_of_a_value_ignores_tags_and_follows_a_rollback(make_node):
    node = make_node()
    start_with_fake_clock(node)
    for name in ("prod/tagged", "prod/changed", "prod/reverted", "dev/old"):
        node.client().create_secret(Name=name, SecretString="old")
    node.client().create_secret(Name="prod/empty")
    for name in ("/prod/old", "/prod/changed"):
        put_parameter(node, name)
    # Signatures allow five minutes between the clocks.
    clock = Clock(node.directory / "clock")
    clock.jump(240)
    wait_for(
        lambda: (
            parsedate_to_datetime(node.call("GetRandomPassword", {}).headers["date"]).timestamp() > time.time() + 200
        ),
        30,
        "the clock",
    )
    sm = node.client()
    sm.tag_resource(SecretId="prod/tagged", Tags=[{"Key": "owner", "Value": "me"}])
    first = sm.get_secret_value(SecretId="prod/reverted")["VersionId"]
    for name in ("prod/changed", "prod/reverted"):
        second = sm.put_secret_value(SecretId=name, SecretString="new")["VersionId"]
    sm.update_secret_version_stage(
        SecretId="prod/reverted", VersionStage="AWSCURRENT", MoveToVersionId=first, RemoveFromVersionId=second
    )
    put_parameter(node, "/prod/changed", Overwrite=True)

    def run(*words):
        # Through `env`, for the same reason as in `start_with_fake_clock`.
        variables = plain_environment(**node.client_environment(), **clock.environment())
        return subprocess.run(["env", executable(), *words], env=variables, capture_output=True, text=True, timeout=60)

    question = ("secret", "list", "--prefix", "prod/", "--prefix", "ssm:/prod/", "--older-than")
    old = ["prod/reverted", "prod/tagged", "ssm:/prod/old"]
    assert [row["name"] for row in sheet(run, *question, "3m")] == old
    assert [line.split()[0] for line in run(*question, "3m").stdout.splitlines()] == ["NAME", *old]
    found = report(run, *question, "3m")
    assert all(one["value_created"] < one["last_changed"] for one in found["secrets"]) and len(found["parameters"]) == 1
    done = run(*question, "1h")
    assert done.returncode == 0 and not done.stdout and "Names checked: 6" in done.stderr
    assert "that you may describe" in done.stderr


@LONG
@pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")
def test_sign_ins_of_0_11_0_leave_the_teams_incomplete(tmp_path):
    unpack(FIXTURES / "0.11.0.tar.xz", tmp_path)
    made_at = json.loads((tmp_path / "regions/told.json").read_text())["made_at"]
    since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(made_at - 3_600))
    with sample_nodes(tmp_path / "regions") as nodes:
        # At the sample's date, two people still have sessions, which name their teams. Others have signed out.
        node = start_at(nodes["primary"], made_at)
        found = report(on_node(node), *WHO_CAN, "*", "--since", since, status=2)
    known = {one["person"] for team in found["teams"] for one in team["people"]}
    unknown = {one["person"] for one in found["people_with_unknown_teams"]}
    assert known and unknown and not known & unknown
