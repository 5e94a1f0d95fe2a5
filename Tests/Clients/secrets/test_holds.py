"""HoldSecrets: whose holds count, for how long, on which nodes, and what they leave in the log and the trail."""

from __future__ import annotations

import json
import time
from contextlib import ExitStack

import pytest

from support.admin import admin_json, admin_output
from support.app_tokens import Token, create_token
from support.audit import AUDITED, records
from support.copies import OldSnapshot
from support.failover_calls import populate
from support.functions import policy
from support.grants import Person, access, call, put_grant
from support.holds import LAPSE_SECONDS, RENEW_SECONDS, Hold
from support.keys import allow_statement, make_key, new_account_root, user
from support.marks import LONG, long_cases
from support.node import Node, new_name
from support.regions import AWAY, HOME
from support.release import previous_executable
from support.running import running_cluster, running_node
from support.waiting import wait_for

pytestmark = pytest.mark.about("holds", "audit")

CLUSTER_OPTIONS = AUDITED
READ = "secretsmanager:GetSecretValue"


@pytest.fixture
def server(sign_in_node: Node) -> Node:
    return sign_in_node


def create(node: Node, name: str | None = None, **members: str) -> tuple[str, str]:
    created = node.client().create_secret(Name=name or new_name(), SecretString="first", **members)
    return created["ARN"], created["VersionId"]


def usage(node: Node, item: str) -> dict:
    page = call(node, None, "GetSecretUsage", secret=item)
    return {"holders": [], "holder_count": 0, "complete": page["holders_complete"], **page["secrets"][0]}


def hosts(node: Node, item: str) -> list[str]:
    return [holder["host"] for holder in usage(node, item)["holders"]]


def hold_records(node: Node, arn: str) -> list[dict]:
    return records(node, "--action", "HoldSecrets", "--secret", arn)


def new_session(node: Node, role: str, name: str, by) -> dict:
    sts = node.client(service="sts", aws_access_key_id=by["AccessKeyId"], aws_secret_access_key=by["SecretAccessKey"])
    return sts.assume_role(RoleArn=role, RoleSessionName=name)["Credentials"]


def reading_role(node: Node, trusted: str) -> str:
    iam, name = node.client(service="iam"), new_name("role")
    trust = policy({"Effect": "Allow", "Principal": {"AWS": trusted}, "Action": "sts:AssumeRole"})
    arn = iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    document = policy({"Effect": "Allow", "Action": READ, "Resource": "*"})
    iam.put_role_policy(RoleName=name, PolicyName="read", PolicyDocument=document)
    return arn


def test_usage_shows_a_hold_until_it_is_released_and_counts_no_read(server):
    arn, version = create(server)
    reader = user(server, READ)
    hold = Hold(server, (arn, version), credentials=reader.credentials, host="web\x1b[2J")
    assert hold.send().json == {"RenewSeconds": RENEW_SECONDS}
    (report,) = admin_json(server, "secret", "usage", arn, "--format", "json")
    (found,) = report["secrets"]
    expected = {"host": "web\\u001b[2J", "program": "gunicorn", "caller": reader.arn, "version": version, "count": 1}
    assert (found["holders"], found["readings"], found["unused"]) == ([expected], [], False)
    assert "holders_complete" not in report
    assert admin_output(server, "secret", "usage", arn).splitlines()[-1].split() == [*map(str, expected.values())]
    assert "LastAccessedDate" not in server.client().describe_secret(SecretId=arn)
    hold.release()
    assert hosts(server, arn) == []


def test_answer_is_the_same_for_missing_and_forbidden_secrets_and_leaves_no_record(server):
    arn, version = create(server)
    stranger = user(server).credentials
    for target in (arn, arn[:-6] + "AAAAAA", arn.replace(":secret:", ":secret:x"), "name", "arn:*", "arn:aws:ssm:::"):
        assert Hold(server, (target, version), credentials=stranger).send().json == {"RenewSeconds": RENEW_SECONDS}
    assert hosts(server, arn) == []
    assert hold_records(server, arn) == []


def test_another_caller_cannot_replace_or_release_a_hold(server):
    held = create(server)
    hold = Hold(server, held, credentials=user(server, READ).credentials).state()
    other = Hold(server, held, credentials=user(server, READ).credentials, host="other")
    other.members["HoldId"] = hold.members["HoldId"]
    other.state()
    assert hosts(server, held[0]) == ["other", "web-1"]
    other.release()
    assert hosts(server, held[0]) == ["web-1"]
    assert hold.members["HoldId"] not in json.dumps(hold_records(server, held[0]))


def test_malformed_holds_are_refused(server):
    hold = Hold(server, create(server))
    too_many = [{"ARN": "a", "VersionId": "1"}] * 1_001
    for members in ({"HoldId": "z" * 32}, {"Host": "a" * 256}, {"Versions": None}, {"Versions": too_many}):
        assert hold.send(**members).json["__type"] == "ValidationException"


@pytest.mark.parametrize(
    "loss", ["key", *long_cases("policy", "deny", "kms", "token", "grant", "sign-in", "session", "other-account")]
)
def test_hold_ends_at_once_with_the_right_to_read(server, provider, loss):
    folder, iam = new_name("folder"), server.client(service="iam")
    reader = user(server, READ)
    credentials, name = reader.credentials, reader.arn.rpartition("/")[2]
    key = {"KmsKeyId": make_key(server, allow_statement(reader.arn, "kms:Decrypt"))} if loss == "kms" else {}
    if loss == "other-account":
        reader = new_account_root(server)
        credentials, key = (
            reader.credentials,
            {"KmsKeyId": make_key(server, allow_statement(reader.arn, "kms:Decrypt"))},
        )
    arn, version = create(server, f"{folder}/db", **key)
    if loss == "other-account":
        server.client().put_resource_policy(SecretId=arn, ResourcePolicy=policy(allow_statement(reader.arn, READ)))
    elif loss == "token":
        name = new_name("app")
        credentials = Token.parse(create_token(server, "--read", f"{folder}/*", user=name)).credentials
    elif loss in ("grant", "sign-in"):
        put_grant(server, Team=folder, Pattern=f"{folder}/*")
        put_grant(server, Team=folder, Pattern="elsewhere/*")
        person = Person(server, provider, folder)
        credentials = person.credentials
    elif loss == "session":
        credentials = new_session(server, reading_role(server, reader.arn), "app", reader.credentials)
    for host in ("web-1", "web-2"):
        Hold(server, (arn, version), credentials=credentials, host=host).state()
    assert usage(server, arn)["holder_count"] == 2
    if loss == "other-account":
        assert "web-1" in admin_output(server, "secret", "usage", arn)
        assert hosts(server, arn) == ["(another account)"] * 2
        server.client().delete_resource_policy(SecretId=arn)
    elif loss in ("key", "session", "token"):
        key_id = (credentials if loss == "token" else reader.credentials)["AccessKeyId"]
        iam.delete_access_key(UserName=name, AccessKeyId=key_id)
    elif loss == "policy":
        iam.delete_user_policy(UserName=name, PolicyName="work")
    elif loss == "deny":
        denial = allow_statement(reader.arn, READ, Effect="Deny")
        server.client().put_resource_policy(SecretId=arn, ResourcePolicy=policy(denial))
    elif loss == "kms":
        document = policy(allow_statement(arn.split(":")[4], "kms:*"))
        server.client(service="kms").put_key_policy(KeyId=key["KmsKeyId"], PolicyName="default", Policy=document)
    elif loss == "grant":
        access(server, "revoke", "--team", folder, "--read", f"{folder}/*")
    else:
        assert "__type" not in call(server, None, "EndSignInSessions", Subject=person.subject)
    assert hosts(server, arn) == []


@LONG
def test_reader_of_only_the_current_version_goes_on_holding_the_previous_one(server):
    arn, version = create(server)
    reader = user(server)
    condition = {"StringEqualsIfExists": {"secretsmanager:VersionStage": "AWSCURRENT"}}
    condition["Null"] = {"secretsmanager:VersionId": "true"}
    statement = allow_statement(reader.arn, READ, Condition=condition)
    server.client().put_resource_policy(SecretId=arn, ResourcePolicy=policy(statement))
    for value in ("second", "third"):
        server.client().put_secret_value(SecretId=arn, SecretString=value)
    Hold(server, (arn, version), credentials=reader.credentials).state()
    assert [holder["version"] for holder in usage(server, arn)["holders"]] == [version]


@LONG
def test_parameter_is_held_only_with_the_right_to_its_key(server):
    name, ssm = "/" + new_name(), server.client(service="ssm")
    allowed, without_key = user(server, "ssm:GetParameter", "kms:Decrypt"), user(server, "ssm:GetParameter")
    ssm.put_parameter(Name=name, Value="first", Type="SecureString", KeyId=make_key(server))
    arn = ssm.get_parameter(Name=name)["Parameter"]["ARN"]
    for host, who in (("allowed", allowed), ("without-key", without_key), ("stranger", user(server))):
        Hold(server, (arn, "1"), credentials=who.credentials, host=host).state()
    assert hosts(server, f"ssm:{name}") == ["allowed"]


@LONG
def test_hold_outlasts_the_deletion_of_its_item(server):
    name, ssm = "/" + new_name(), server.client(service="ssm")
    ssm.put_parameter(Name=name, Value="first", Type="String")
    parameter = ssm.get_parameter(Name=name)["Parameter"]["ARN"]
    arn, version = create(server)
    hold = Hold(server, (arn, version), (parameter, "1"), credentials=user(server, READ, "ssm:Get*").credentials)
    with hold.renewed():
        ssm.delete_parameter(Name=name)
        server.client().delete_secret(SecretId=arn, ForceDeleteWithoutRecovery=True)
        hold.state()
        Hold(server, *hold.versions, credentials=user(server).credentials).state()
        assert len(hold_records(server, arn)) == 1, "the hold has changed, or a stranger has one"


@LONG
def test_replicas_are_counted_and_a_caller_at_its_limit_displaces_nobody(tmp_path):
    # On a busy machine, short holds would lapse before they reach the limit.
    with running_node(tmp_path, options=["--hold-renew-seconds", "20"]) as server:
        arn, version = create(server)
        replicas, greedy = user(server, READ).credentials, user(server, READ).credentials
        for number in range(100):
            Hold(server, (arn, version), credentials=replicas, host=f"web-{number}").state()
        found = usage(server, arn)
        assert (len(found["holders"]), found["holder_count"]) == (21, 100)
        assert (found["holders"][0]["host"], found["holders"][0]["count"]) == ("(other hosts)", 80)
        other, _ = create(server)
        kept = Hold(server, (arn, version), credentials=replicas, program="celery").state()
        holds = [
            Hold(server, *[(other, f"{n:032}{k:032}") for k in range(1_000)], credentials=greedy) for n in range(8)
        ]
        assert [hold.send().json.get("__type") for hold in holds][::7] == [None, "ThrottlingException"]
        assert "celery" in [holder["program"] for holder in usage(server, arn)["holders"]]
        kept.state()
        Hold(server, (arn, version), credentials=greedy, program="refused").send()
        assert "(programs past the limit of holds)" in [holder["program"] for holder in usage(server, arn)["holders"]]


@LONG
def test_only_changes_are_recorded_while_a_holder_moves_between_nodes_and_sessions(cluster):
    nodes = cluster.nodes
    arn, version = create(nodes[0])
    launcher = user(nodes[0])
    role = reading_role(nodes[0], launcher.arn)
    sessions = [new_session(nodes[0], role, name, launcher.credentials) for name in ("first", "second")]
    hold = Hold(nodes[0], (arn, version), credentials=sessions[0]).state(nodes[1])

    before = records(nodes[0], "--action", "HoldSecrets")
    for turn in range(12):
        hold.credentials = sessions[turn % 2]
        hold.state(nodes[turn % 3])
    assert records(nodes[0], "--action", "HoldSecrets") == before
    assert [usage(node, arn)["holder_count"] for node in nodes] == [1, 1, 1]
    assert all(usage(node, arn)["complete"] for node in nodes)
    hold.versions = [(arn, "b" * 32)]
    hold.state(nodes[0])
    assert [holder["version"] for holder in usage(nodes[2], arn)["holders"]] == ["b" * 32]
    hold.release(nodes[1])
    assert [hosts(node, arn) for node in nodes] == [[], [], []]
    assert len(hold_records(nodes[0], arn)) == 3


@LONG
def test_hold_lapses_without_renewals(server):
    arn, version = create(server)
    began = time.monotonic()
    Hold(server, (arn, version)).state()
    wait_for(lambda: not hosts(server, arn), 60, "the hold to lapse", every=0.5)
    assert time.monotonic() - began >= LAPSE_SECONDS


def assert_incomplete_for_three_periods(node: Node, arn: str, since: float) -> None:
    assert not usage(node, arn)["complete"]
    wait_for(lambda: usage(node, arn)["complete"], 90, "a complete answer", every=0.5)
    assert time.monotonic() - since >= LAPSE_SECONDS


@LONG
def test_answer_is_incomplete_after_a_node_vanishes_or_restarts_and_a_lone_node_sends_holders_away(own_cluster):
    leader, (first, second) = own_cluster.leader_and_others()
    arn, version = create(leader)
    wait_for(lambda: usage(leader, arn)["complete"], 5, "a complete answer in a new cluster")
    Hold(first, (arn, version)).state()
    wait_for(lambda: hosts(leader, arn), 10, "the leader to hear from the node")
    first.kill()
    assert_incomplete_for_three_periods(leader, arn, time.monotonic())
    second.pause()
    hold = Hold(leader, (arn, version))
    wait_for(lambda: hold.send().status == 503, 30, "the lone node to refuse", every=0.5)
    second.resume()
    began = time.monotonic()
    first.start(same_port=True)
    with ExitStack() as stack:
        wait_for(lambda: hold.send().status == 200, 30, "the node to accept holds")
        stack.enter_context(hold.renewed())
        own_cluster.wait_until_healthy()
        assert_incomplete_for_three_periods(second, arn, began)
        assert hosts(first, arn) == ["web-1"]


@LONG
def test_answer_is_incomplete_after_a_restore(server, tmp_path):
    arn, _ = create(server)
    snapshot = OldSnapshot(server, tmp_path / "snapshot")
    try:
        began = time.monotonic()
        assert_incomplete_for_three_periods(snapshot.restore().start(), arn, began)
    finally:
        snapshot.end()


@LONG
def test_nodes_of_the_last_release_leave_the_answer_complete(tmp_path):
    with running_cluster(tmp_path / "cluster", binary=previous_executable()) as cluster:
        _, (upgraded, _) = cluster.leader_and_others()
        arn, version = create(upgraded)
        upgraded.stop()
        upgraded.binary = str(cluster.program.path)
        upgraded.start(same_port=True)
        cluster.wait_until_healthy()
        with Hold(upgraded, (arn, version)).renewed():
            wait_for(lambda: usage(upgraded, arn)["complete"], 60, "a complete answer", every=0.5)
            assert hosts(upgraded, arn) == ["web-1"]
        assert call(upgraded, None, "ListRunners")["Complete"]


@LONG
def test_standby_holds_its_replicas_under_either_arn(standby):
    populate(standby)
    away = standby.away
    secret = away.client().get_secret_value(SecretId="app/db")
    parameter = away.client(service="ssm").get_parameter(Name="/app/db")["Parameter"]["ARN"]
    own = away.client().describe_secret(SecretId="app/own")["ARN"]
    for host, signed_for, named in (("a", AWAY, AWAY), ("b", AWAY, HOME), ("c", HOME, HOME)):
        versions = [(secret["ARN"], secret["VersionId"]), (parameter, "1"), (own, "a" * 32)]
        hold = Hold(away, *((arn.replace(AWAY, named), version) for arn, version in versions), host=host)
        assert hold.send(region=signed_for).status == 200
    assert hosts(away, "app/db") == hosts(away, "ssm:/app/db") == ["a", "b", "c"]
    assert hosts(away, "app/own") == ["a"]
