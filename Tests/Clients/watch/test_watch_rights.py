"""A watcher notices a change of its own rights at once, and no change of anybody else's."""

from __future__ import annotations

import json
import os
from contextlib import contextmanager

import pytest

from support.app_tokens import create_token
from support.functions import policy
from support.grants import OnRequest, Person, access, new_folder, node_with_sign_in
from support.keys import allow_statement, new_account_root, user
from support.marks import LONG
from support.node import new_name
from support.parameters import new_path, put
from support.running import running_node
from support.sign_in import ScriptedProvider
from support.waiting import wait_for
from support.watch import Watcher, WatchProcess, watcher_count

pytestmark = [pytest.mark.about("watch", "launcher", "agent"), LONG]

READ = "secretsmanager:GetSecretValue"
DENIED = "the program keeps running with the old ones"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("rights"), options=["--ops-listen", "127.0.0.1:0"]) as node:
        yield node


def following(node, who, **members):
    """Returns a watcher that has the fingerprint of its current rights."""
    watcher = Watcher(node, who, **members)
    watcher.members["Rights"] = watcher.poll(Rights="unknown").json["Rights"]
    return watcher


def expect_read_again(watcher, change):
    with watcher.begin(20) as connection:
        change()
        answer = connection.read_answer().json
    assert answer.get("ReadAgain") and not answer["Changes"] and "ParameterChanges" not in answer, answer
    watcher.members |= {name: answer[name] for name in ("Cursor", "Rights")}
    assert watcher.names() == []


@contextmanager
def started(folder, environment, *arguments):
    command = WatchProcess(folder, environment | {"PATH": os.environ["PATH"]}, *arguments)
    try:
        yield command
    finally:
        command.process.terminate()
        command.process.wait(30)


def restarting(folder, environment, *options):
    program = ("sh", "-c", 'echo "$A $B"; exec sleep 1000')
    return started(folder, environment, "run", "--restart", "--restart-delay-seconds=0", *options, "--", *program)


def test_each_change_of_the_callers_own_rights_ends_the_wait(node):
    iam = node.client(service="iam")
    who, bystander = user(node, READ), user(node, READ)
    name, group = {"UserName": who.arn.split("/")[-1]}, {"GroupName": new_name("group")}
    document = policy({"Effect": "Allow", "Action": "ssm:GetParameter", "Resource": "*"})
    managed = iam.create_policy(PolicyName=new_name("policy"), PolicyDocument=document)["Policy"]["Arn"]
    iam.create_group(**group)
    iam.add_user_to_group(**group, **name)
    watcher, unaffected = following(node, who, Prefixes=[""]), following(node, bystander, Prefixes=[""])
    with unaffected.begin(120):
        for change in (
            lambda: iam.put_user_policy(**name, PolicyName="more", PolicyDocument=document),
            lambda: iam.attach_group_policy(**group, PolicyArn=managed),
            lambda: iam.create_policy_version(
                PolicyArn=managed, PolicyDocument=document.replace("GetParameter", "Get*"), SetAsDefault=True
            ),
            lambda: iam.remove_user_from_group(**group, **name),
            lambda: iam.put_user_permissions_boundary(**name, PermissionsBoundary=managed),
            lambda: iam.tag_user(**name, Tags=[{"Key": "team", "Value": "shop"}]),
        ):
            expect_read_again(watcher, change)
        assert watcher_count(node) == 1
    iam.delete_user_permissions_boundary(**name)
    assert watcher.poll().json["ReadAgain"]


def test_only_a_caller_who_loses_access_hears_of_a_resources_policy_or_tags(node, sm):
    ssm = node.client(service="ssm")
    who, stranger = user(node, READ, "ssm:GetParameter"), new_account_root(node)
    hidden = {"StringEquals": {"aws:ResourceTag/hidden": "yes"}}
    node.client(service="iam").put_user_policy(
        UserName=who.arn.split("/")[-1],
        PolicyName="tags",
        PolicyDocument=policy({"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": hidden}),
    )
    first, second = (sm.create_secret(Name=new_name(), SecretString="a")["ARN"] for _ in range(2))
    put(ssm, parameter := new_path() + "/a")
    watcher = following(node, who, SecretIds=[first, second], ParameterNames=[parameter])
    unaffected = following(node, stranger, SecretIds=[first, second])
    tags, deny = [{"Key": "hidden", "Value": "yes"}], policy(allow_statement(who.arn, READ, Effect="Deny"))
    for change in (
        lambda: sm.put_resource_policy(SecretId=first, ResourcePolicy=deny),
        lambda: sm.tag_resource(SecretId=second, Tags=tags),
        lambda: ssm.add_tags_to_resource(ResourceType="Parameter", ResourceId=parameter, Tags=tags),
    ):
        expect_read_again(watcher, change)
    sm.put_secret_value(SecretId=first, SecretString="b")
    sm.tag_resource(SecretId=first, Tags=[{"Key": "other", "Value": "tag"}])
    assert watcher.names() == unaffected.names() == []
    sm.delete_resource_policy(SecretId=first)
    assert len(watcher.names()) == 1


def test_each_change_of_a_key_ends_the_wait_of_those_whom_it_concerns(node, sm):
    kms = node.client(service="kms")
    who, partner, stranger = user(node, READ), new_account_root(node), new_account_root(node)
    key = {"KeyId": kms.create_key()["KeyMetadata"]["Arn"]}
    secret = sm.create_secret(Name=new_name(), SecretString="a", KmsKeyId=key["KeyId"])["ARN"]
    statements = json.loads(kms.get_key_policy(**key, PolicyName="default")["Policy"])["Statement"]
    watcher, unaffected = (following(node, each, SecretIds=[secret]) for each in (who, stranger))

    def allow(caller):
        document = policy(*statements, allow_statement(caller.arn, "kms:Decrypt"))
        kms.put_key_policy(**key, PolicyName="default", Policy=document)

    with unaffected.begin(120):
        for change in (
            lambda: allow(who),
            lambda: kms.create_grant(**key, GranteePrincipal=who.arn, Operations=["Decrypt"]),
            lambda: kms.revoke_grant(**key, GrantId=kms.list_grants(**key)["Grants"][0]["GrantId"]),
            lambda: kms.tag_resource(**key, Tags=[{"TagKey": "team", "TagValue": "shop"}]),
            lambda: kms.create_alias(AliasName=f"alias/{new_name('key')}", TargetKeyId=key["KeyId"]),
            lambda: kms.disable_key(**key),
            lambda: kms.enable_key(**key),
        ):
            expect_read_again(watcher, change)
        kms.update_key_description(**key, Description="no right")
        assert not watcher.poll().json.get("ReadAgain")
        expect_read_again(following(node, partner, SecretIds=[secret]), lambda: allow(partner))
        assert watcher_count(node) == 1


def test_run_and_the_agent_log_a_revoked_grant_and_catch_up_with_a_new_one(node, sm, tmp_path):
    folder, name = new_folder(node, "A", "B") + "/", new_name("app")
    environment = {"CONCLAVE_APP_TOKEN": create_token(node, "--read", f"{folder}A", user=name)}
    file = tmp_path / "value"
    sm.put_secret_value(SecretId=f"{folder}B", SecretString="b")
    with (
        restarting(tmp_path / "run", environment, "--prefix", folder) as run,
        started(tmp_path / "agent", environment, "agent", "--listen=none", "--secret", f"{folder}A={file}") as agent,
    ):
        run.lines(1)
        wait_for(file.exists, 30, "the agent's file")
        access(node, "revoke", "--user", name, "--read", f"{folder}A")
        run.wait_for_log_text(DENIED)
        agent.wait_for_log_text("AccessDenied")
        sm.put_secret_value(SecretId=f"{folder}A", SecretString="new")
        access(node, "grant", "--user", name, "--read", f"{folder}A")
        assert run.lines(2)[1] == "new "
        wait_for(lambda: file.read_text() == "new", 10, "the new value")
        access(node, "grant", "--user", name, "--read", f"{folder}B")
        assert run.lines(3)[2] == "new b"


def test_the_end_of_an_approvals_time_ends_the_wait(runner_server, provider):
    scene = OnRequest(runner_server, provider)
    scene.approved(DurationSeconds=8)
    watcher = following(runner_server, scene.person, Prefixes=[scene.folder])
    assert scene.person.read(scene.db) == "ok"
    assert watcher.poll(WaitSeconds=15).json.get("ReadAgain") and scene.person.read(scene.db) != "ok"


def test_run_follows_the_grants_of_a_team(tmp_path):
    (tmp_path / "provider").mkdir()
    with ScriptedProvider(tmp_path / "provider") as provider, node_with_sign_in(tmp_path / "node", provider) as node:
        folder = new_folder(node, "A", "B") + "/"
        access(node, "grant", "--team", "shop", "--read", f"{folder}A")
        person = Person(node, provider, "shop")
        with restarting(tmp_path / "run", node.client_environment() | person.environment, "--prefix", folder) as run:
            assert len(run.lines(1)[0].split()) == 1
            access(node, "grant", "--team", "shop", "--read", f"{folder}B")
            assert len(run.lines(2)[1].split()) == 2
            access(node, "revoke", "--team", "shop", "--read", f"{folder}B")
            run.wait_for_log_text(DENIED)
