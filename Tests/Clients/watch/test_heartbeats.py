"""A watch call that asks for heartbeats keeps waiting, but only while its next call would."""

from __future__ import annotations

import json
from contextlib import ExitStack

import pytest

from harness.syncs import failing_syncs
from support.identities import client_with_credentials, document
from support.keys import Identity, new_account_root, user
from support.marks import LONG
from support.node import new_name, new_token
from support.operator import conclave
from support.watch import Watcher

pytestmark = [pytest.mark.about("watch"), LONG]

DENY = json.dumps({"Version": "2012-10-17", "Statement": {"Effect": "Deny", "Action": "conclave:*", "Resource": "*"}})


@pytest.fixture
def monitored_node(make_node):
    return make_node(options=["--ops-listen", "127.0.0.1:0"]).start()


def name_of(identity: Identity) -> str:
    return identity.arn.rpartition("/")[2]


def role_session(node) -> Identity:
    caller = user(node)
    trust = document("sts:AssumeRole", Principal={"AWS": caller.arn})
    role = node.client(service="iam").create_role(RoleName=new_name("role"), AssumeRolePolicyDocument=trust)["Role"]
    sts = client_with_credentials(node, caller.credentials, "sts")
    return Identity(node, role["Arn"], sts.assume_role(RoleArn=role["Arn"], RoleSessionName="app")["Credentials"])


def test_heartbeats_replace_empty_answers_until_a_change(monitored_node):
    node = monitored_node
    watcher = Watcher(node, user(node, "secretsmanager:GetSecretValue"), Prefixes=["beats/"])
    with (
        watcher.begin(10, heartbeats_for=300) as beating,
        watcher.begin(10, heartbeats_for=25) as limited,
        watcher.begin(10) as plain,
    ):
        with watcher.begin(1, heartbeats_for=300) as short:
            assert short.read_any_answer().json["Changes"] == []
        assert plain.read_any_answer().json["Changes"] == []
        assert [beating.read_any_answer().status for _ in range(2)] == [102, 102]
        assert [limited.read_any_answer().status for _ in range(2)] == [102, 200]
        node.client().create_secret(Name="beats/db", SecretString="x")
        assert [change["Name"] for change in beating.read_answer().json["Changes"]] == ["beats/db"]


def test_every_end_of_access_ends_the_heartbeats(monitored_node):
    node = monitored_node
    iam = node.client(service="iam")

    def key(who: Identity) -> dict:
        return {"UserName": name_of(who), "AccessKeyId": who.credentials["AccessKeyId"]}

    def deny(put, **target) -> None:
        put(PolicyName="deny", PolicyDocument=DENY, **target)

    def disable_account(who: Identity) -> None:
        done = conclave("operator", "account", "disable", who.arn.split(":")[4], "--data-dir", node.data)
        assert done.returncode == 0, done.stderr

    ends = {
        "a deleted key": (user, lambda who: iam.delete_access_key(**key(who))),
        "an inactive key": (user, lambda who: iam.update_access_key(Status="Inactive", **key(who))),
        "a Deny for the user": (user, lambda who: deny(iam.put_user_policy, UserName=name_of(who))),
        "a Deny for the role": (role_session, lambda who: deny(iam.put_role_policy, RoleName=name_of(who))),
        "a deleted role": (role_session, lambda who: iam.delete_role(RoleName=name_of(who))),
        "a disabled account": (new_account_root, disable_account),
        "nothing": (role_session, lambda who: None),
    }
    with ExitStack() as stack:
        calls = {}
        for what, (make, _) in ends.items():
            who = make(node)
            calls[what] = who, stack.enter_context(Watcher(node, who, Prefixes=["ends/"]).begin(10, heartbeats_for=300))
        for what, (who, connection) in calls.items():
            assert connection.read_any_answer().status == 102, what
            ends[what][1](who)
        statuses = {what: connection.read_any_answer().status for what, (_, connection) in calls.items()}
    assert [what for what, status in statuses.items() if status == 102] == ["nothing"]


def test_a_node_whose_state_store_hangs_sends_no_heartbeat(make_node, tmp_path, request):
    trigger = tmp_path / "trigger"
    hanging = failing_syncs("state/data.mdb", trigger, seconds=600)
    node = make_node(options=["--ops-listen", "127.0.0.1:0"]).start(environment=hanging)
    request.addfinalizer(lambda: trigger.unlink(missing_ok=True))
    with Watcher(node, Prefixes=["beats/"]).begin(10, heartbeats_for=300) as waiting, node.connect() as writer:
        assert waiting.read_any_answer().status == 102
        trigger.touch()
        secret = {"Name": "other", "SecretString": "x", "ClientRequestToken": new_token()}
        writer.send(node.sign("CreateSecret", secret).render())
        assert waiting.read_any_answer().status != 102
