"""The WatchSecrets API: which changes it reports to which callers, and when its cursors stay valid."""

from __future__ import annotations

import base64
import json
import os
from collections.abc import Iterator
from contextlib import ExitStack
from typing import Any

import pytest

from support.admin import admin_json
from support.audit import records
from support.cluster import Cluster
from support.functions import policy
from support.keys import Identity, allow_statement, make_key, new_account_root, user
from support.marks import LONG
from support.metrics import metrics
from support.node import Node, new_name, new_token
from support.operator import conclave
from support.regions import AWAY, Regions
from support.running import running_regions
from support.waiting import wait_for
from support.watch import Watcher, watcher_count

pytestmark = pytest.mark.about("watch")

WATCHED = ["--ops-listen", "127.0.0.1:0"]
READ = "secretsmanager:GetSecretValue"


def allow(node: Node, who: Identity, *statements: dict) -> None:
    node.client(service="iam").put_user_policy(
        UserName=who.arn.split("/")[-1], PolicyName="work", PolicyDocument=policy(*statements)
    )


def read_statement(**more: Any) -> dict:
    return {"Effect": "Allow", "Action": READ, "Resource": "*", **more}


def session(node: Node) -> Identity:
    return Identity(node, "", node.client(service="sts").get_session_token()["Credentials"])


@pytest.fixture(scope="module")
def regions(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Regions]:
    with running_regions(tmp_path_factory.mktemp("watch"), options=("--audit", "true")) as made:
        yield made


@pytest.fixture
def home(regions: Regions) -> Node:
    return regions.home


@pytest.fixture
def folder() -> str:
    return new_name() + "/"


def test_change_ends_the_long_poll_and_only_that_response_is_audited(home, folder, value):
    sm = home.client()
    name = folder + "db"
    first = sm.create_secret(Name=name, SecretString="first")
    watcher = Watcher(home, SecretIds=[name])
    bystander = Watcher(home, SecretIds=[name + "2"], Prefixes=[folder + "other/"])
    assert watcher.names() == []
    with bystander.begin():
        connection = watcher.begin()
        wakeups = metrics(home)["conclave_watch_wakeups_total"]
        second = sm.put_secret_value(SecretId=name, SecretString=value)["VersionId"]
        (change,) = watcher.finish(connection)
        assert (watcher_count(home), metrics(home)["conclave_watch_wakeups_total"]) == (1, wakeups + 1)
    assert change.pop("ChangedDate") == pytest.approx(
        sm.describe_secret(SecretId=name)["LastChangedDate"].timestamp(), abs=0.002
    )
    assert change == {
        "ARN": first["ARN"],
        "Name": name,
        "VersionId": second,
        "VersionIdsToStages": {first["VersionId"]: ["AWSPREVIOUS"], second: ["AWSCURRENT"]},
    }
    wait_for(lambda: watcher_count(home) == 0, 30, "the call of a client that has gone to end")
    (record,) = records(home, "--action", "WatchSecrets")
    assert first["ARN"] in json.dumps(record) and record["readOnly"]
    assert metrics(home)['conclave_request_duration_seconds_count{service="conclave",operation="WatchSecrets"}'] == 0


def test_create_update_delete_and_restore_are_reported_but_reads_are_not(home, folder):
    sm = home.client()
    name = folder + "s"
    watcher = Watcher(home, Prefixes=[folder])
    arn = sm.create_secret(Name=name, SecretString="a")["ARN"]
    sm.put_secret_value(SecretId=name, SecretString="b")
    by_arn = Watcher(home, SecretIds=[arn])
    assert watcher.poll().json["Changes"] == watcher.poll().json["Changes"] and watcher.names() == [name]
    sm.get_secret_value(SecretId=name)
    assert "LastAccessedDate" in sm.describe_secret(SecretId=name) and watcher.names() == []
    sm.delete_secret(SecretId=name)
    assert watcher.names() == ["-" + name]
    sm.restore_secret(SecretId=name)
    assert watcher.names() == [name]
    sm.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    sm.create_secret(Name=name)
    assert (watcher.names(), by_arn.names()) == (["-" + name, name], ["-" + name])


@LONG
def test_many_changes_are_paginated(home, folder):
    watcher = Watcher(home, Prefixes=[folder])
    names = [f"{folder}{number}" for number in range(260)]
    for name in names:
        assert home.call("CreateSecret", {"Name": name, "ClientRequestToken": new_token()}).status == 200
    assert [watcher.names() for _ in range(3)] == [names[:250], names[250:], []]


def test_only_readable_secrets_and_versions_are_reported(home, folder):
    sm = home.client()
    reader = user(home)
    allow(
        home,
        reader,
        read_statement(
            Condition={"StringEquals": {"aws:ResourceTag/team": "a", "secretsmanager:VersionStage": "AWSCURRENT"}}
        ),
    )
    watcher = Watcher(home, reader, Prefixes=[folder])
    tags = [{"Key": "team", "Value": "a"}]
    connection = watcher.begin()
    sm.create_secret(Name=folder + "other", SecretString="a")
    sm.create_secret(Name=folder + "locked", SecretString="a", Tags=tags, KmsKeyId=make_key(home))
    sm.create_secret(Name=folder + "ours", SecretString="a", Tags=tags)
    assert [change["Name"] for change in watcher.finish(connection)] == [folder + "ours"]
    version = sm.put_secret_value(SecretId=folder + "ours", SecretString="b")["VersionId"]
    assert [change["VersionIdsToStages"] for change in watcher.read_changes(watcher.poll())] == [
        {version: ["AWSCURRENT"]}
    ]
    for name in ("other", "locked", "ours"):
        sm.delete_secret(SecretId=folder + name, ForceDeleteWithoutRecovery=True)
    assert watcher.names() == [f"-{folder}ours"]


def test_another_account_sees_changes_only_to_shared_secrets(home, folder):
    sm = home.client()
    outsider = new_account_root(home)
    key = make_key(home, allow_statement(outsider.arn, "kms:Decrypt"))
    arns = [
        sm.create_secret(Name=folder + name, SecretString="a", KmsKeyId=key)["ARN"] for name in ("shared", "private")
    ]
    sm.put_resource_policy(SecretId=arns[0], ResourcePolicy=policy(allow_statement(outsider.arn, READ)))
    watcher = Watcher(home, outsider, SecretIds=arns, Prefixes=[""])
    for arn in arns:
        sm.put_secret_value(SecretId=arn, SecretString="b")
    assert watcher.names() == [folder + "shared"]
    assert watcher.poll(Cursor=Watcher(home, Prefixes=[""]).members["Cursor"]).json["ReadAgain"]


def test_waiting_calls_get_no_changes_after_access_is_revoked(home, folder):
    sm = home.client()
    iam = home.client(service="iam")
    name = folder + "s"
    sm.create_secret(Name=name, SecretString="a")
    kept, by_policy, by_secret, by_key, by_deny = (user(home, READ) for _ in range(5))
    watchers = [Watcher(home, who, SecretIds=[name]) for who in (by_policy, by_secret, by_key, by_deny, kept)]
    connections = [watcher.begin(4) for watcher in watchers]
    allow(home, by_policy, read_statement(Effect="Deny"))
    allow(home, by_deny, read_statement(), read_statement(Effect="Deny", Action="conclave:WatchSecrets"))
    iam.delete_access_key(UserName=by_key.arn.split("/")[-1], AccessKeyId=by_key.credentials["AccessKeyId"])
    sm.put_resource_policy(SecretId=name, ResourcePolicy=policy(allow_statement(by_secret.arn, READ, Effect="Deny")))
    assert len(watchers[-1].finish(connections.pop())) == 1
    # The other calls keep waiting, so not even their response time reveals the change.
    assert watcher_count(home) == 4
    answers = [connection.read_answer() for connection in connections]
    assert [answer.json.get("Changes") for answer in answers[:2]] == [[], []]
    assert [answer.code for answer in answers[2:]] == ["UnrecognizedClientException", "AccessDeniedException"]


def test_ended_sessions_get_no_changes_and_cursors_survive_key_rotation(home, folder):
    sm = home.client()
    watcher = Watcher(home, session(home), Prefixes=[folder])
    sm.create_secret(Name=folder + "a")
    sm.delete_secret(SecretId=folder + "a", ForceDeleteWithoutRecovery=True)
    idle = Watcher(home, watcher.who, Prefixes=[folder])
    with idle.begin(300) as connection:
        admin_json(home, "operator", "rotate-keys", "--end-sessions")
        sm.create_secret(Name=folder + "b")
        watcher.who = session(home)
        assert watcher.names() == [f"-{folder}a", folder + "b"]
        connection.socket.settimeout(1)
        with pytest.raises(TimeoutError):
            connection.read_answer()


def test_replica_changes_are_reported_and_cursors_are_per_region(regions, folder):
    sm = regions.home.client()
    name = folder + "s"
    watcher = Watcher(regions.away, Prefixes=[folder])
    regions.create_replicated(name, "a")
    assert watcher.names() == [name]
    connection = watcher.begin()
    version = sm.put_secret_value(SecretId=name, SecretString="b")["VersionId"]
    assert [(change["VersionId"], change["ARN"].split(":")[3]) for change in watcher.finish(connection)] == [
        (version, AWAY)
    ]
    connection = watcher.begin()
    sm.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[AWAY])
    assert [change["Deleted"] for change in watcher.finish(connection)] == [True]
    assert watcher.poll(Cursor=Watcher(regions.home, Prefixes=[""]).members["Cursor"]).json["ReadAgain"]


def test_cursors_are_opaque_and_bad_input_is_refused(home):
    watcher = Watcher(home, Prefixes=[""])
    one, other = (base64.b64decode(watcher.poll().json["Cursor"]) for _ in range(2))
    # After the header with their issue time, two cursors for the same position must look unrelated.
    assert len(one) == len(other) and sum(a == b for a, b in zip(one[9:], other[9:])) < 8
    assert watcher.poll(Cursor=base64.b64encode(one[:9] + os.urandom(len(one) - 9)).decode()).json["ReadAgain"]
    elsewhere = f"arn:aws:secretsmanager:{AWAY}:{home.account}:secret:s-AbC123"
    for members in ({"Cursor": "no cursor"}, {"Prefixes": []}, {"SecretIds": [elsewhere]}):
        assert watcher.poll(**members).code == "InvalidParameterException"
    for members in (
        {"Prefixes": ["prod/*"]},
        {"SecretIds": ["a b"]},
        {"SecretIds": ["s"] * 1001},
        {"WaitSeconds": 301},
    ):
        assert watcher.poll(**members).code == "ValidationException"


@LONG
def test_a_cursor_does_not_survive_a_restore(regions, folder, tmp_path):
    node = regions.away
    admin_json(node, "operator", "snapshot", "save", tmp_path / "snapshot")
    watcher = Watcher(node, Prefixes=[folder])
    regions.restore(node, tmp_path / "snapshot")
    # Grow the restored log beyond the cursor's position.
    for number in range(20):
        node.client().create_secret(Name=f"{folder}{number}")
    assert watcher.poll().json["ReadAgain"]


@LONG
def test_watchers_have_their_own_limit_and_do_not_delay_shutdown(make_node):
    node = make_node().start(
        options=[*WATCHED, "--connections-max", "3", "--watchers-max", "4", "--shutdown-grace-seconds", "60"]
    )
    watcher = Watcher(node, Prefixes=[""])
    with ExitStack() as stack:
        connections = [stack.enter_context(watcher.begin(300)) for _ in range(4)]
        assert watcher.poll().code == "ThrottlingException"
        for _ in range(2):
            assert (
                stack.enter_context(node.connect()).exchange(node.sign("GetRandomPassword", {}).render()).status == 200
            )
        node.process.terminate()
        assert [watcher.read_changes(connection.read_answer()) for connection in connections] == [[]] * 4
    assert node.stop() == 0


@LONG
def test_cursor_is_valid_on_every_node_until_the_cluster_is_recovered(tmp_path, folder):
    cluster = Cluster(tmp_path, options=WATCHED)
    try:
        leader, (one, survivor) = cluster.start().leader_and_others()
        watcher = Watcher(leader, Prefixes=[folder])
        watcher.node = one
        connection = watcher.begin()
        leader.client().create_secret(Name=folder + "a")
        assert len(watcher.finish(connection)) == 1

        survivor.kill()
        leader.client().delete_secret(SecretId=folder + "a", ForceDeleteWithoutRecovery=True)
        leader.client().create_secret(Name=folder + "b")
        watcher.node = survivor.start(same_port=True)
        assert watcher.names() == [f"-{folder}a", folder + "b"]

        connection = watcher.begin(300)
        for node in (leader, one):
            node.kill()
        assert watcher.finish(connection) == []
        survivor.kill()
        done = conclave("cluster", "recover", "--data-dir", survivor.data, "--accept-data-loss")
        assert done.returncode == 0, done.stderr
        survivor.start(same_port=True)
        assert watcher.poll().json["ReadAgain"]
    finally:
        cluster.end()
