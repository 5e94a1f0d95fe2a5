"""Tests `conclave operator account`: creating, disabling and enabling accounts, and replacing lost root keys."""

from __future__ import annotations

import json
import re
from typing import Any, Callable

import boto3
import pytest
from botocore.exceptions import ClientError

from harness.syncs import failing_syncs
from support.cluster import Cluster
from support.marks import LONG
from support.node import Node
from support.operator import conclave, refusal

pytestmark = pytest.mark.about("iam")


def account_cli(node: Node, *arguments: str) -> Any:
    done = conclave("operator", "account", *arguments, "--data-dir", node.data, "--format", "json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def client(node: Node, key: dict, service: str = "secretsmanager") -> Any:
    credentials = {"aws_access_key_id": key["access_key_id"], "aws_secret_access_key": key["secret_access_key"]}
    if service == "secretsmanager":
        return node.client(**credentials)
    return boto3.client(
        service, region_name=node.region, endpoint_url=node.endpoint, verify=node.ca_file, **credentials
    )


def error_code(call: Callable[[], Any]) -> str:
    with pytest.raises(ClientError) as error:
        call()
    return error.value.response["Error"]["Code"]


def test_accounts_are_isolated(node, name, value):
    keys = [account_cli(node, "create"), account_cli(node, "create")]
    assert all(re.fullmatch(r"[1-9]\d{11}", key["account"]) for key in keys)
    for key in keys:
        assert client(node, key, "sts").get_caller_identity()["Arn"] == f"arn:aws:iam::{key['account']}:root"
    arn = client(node, keys[0]).create_secret(Name=name, SecretString=value)["ARN"]
    assert f":{keys[0]['account']}:" in arn
    assert client(node, keys[1]).list_secrets()["SecretList"] == []
    assert error_code(lambda: client(node, keys[1]).get_secret_value(SecretId=arn)) == "AccessDeniedException"


def test_chosen_account_id_and_name_are_listed(node):
    key = account_cli(node, "create", "000000000042", "--name", "team-42")
    listed = {account["account"]: account for account in account_cli(node, "list")["accounts"]}
    assert node.account in listed
    account = listed["000000000042"]
    assert account["alias"] == "team-42" and account["state"] == "open"
    assert [(one["access_key_id"], one["active"]) for one in account["root_keys"]] == [(key["access_key_id"], True)]
    table = conclave("operator", "account", "list", "--data-dir", node.data).stdout
    assert re.search(rf"^000000000042 +team-42 +open +{key['access_key_id']}$", table, re.MULTILINE), table


def test_disabled_account_is_refused_until_it_is_enabled(node, name, value):
    key = account_cli(node, "create")
    mine = client(node, key)
    mine.create_secret(Name=name, SecretString=value)
    assert mine.get_secret_value(SecretId=name)["SecretString"] == value
    unknown = error_code(lambda: client(node, {**key, "access_key_id": "AKIAIOSFODNN7EXAMPLE"}).list_secrets())

    account_cli(node, "disable", key["account"])
    assert error_code(lambda: mine.get_secret_value(SecretId=name)) == error_code(mine.list_secrets) == unknown
    assert error_code(client(node, key, "sts").get_caller_identity) == "InvalidClientTokenId"
    assert {one["account"]: one["state"] for one in account_cli(node, "list")["accounts"]}[key["account"]] == "disabled"
    account_cli(node, "disable", key["account"])

    account_cli(node, "enable", key["account"])
    assert mine.get_secret_value(SecretId=name)["SecretString"] == value


def test_a_lost_root_key_is_replaced(node, name, value):
    lost = account_cli(node, "create")
    client(node, lost).create_secret(Name=name, SecretString=value)
    key = account_cli(node, "root-key", lost["account"])
    assert key["account"] == lost["account"] and key["access_key_id"] != lost["access_key_id"]
    account_cli(node, "root-key", lost["account"], "--disable", lost["access_key_id"])
    assert error_code(client(node, lost).list_secrets) == "UnrecognizedClientException"
    assert client(node, key).get_secret_value(SecretId=name)["SecretString"] == value
    table = conclave("operator", "account", "list", "--data-dir", node.data).stdout
    assert f"{lost['access_key_id']} (inactive)" in table and f"{key['access_key_id']} (" not in table


def test_new_root_key_is_printed_as_text_and_not_logged(node):
    done = conclave("operator", "account", "create", "--data-dir", node.data)
    assert done.returncode == 0, done.stderr
    lines = dict(line.split() for line in done.stdout.splitlines()[:3])
    assert client(node, lines).list_secrets()["SecretList"] == []
    assert lines["secret_access_key"] not in node.log.read_text()


@LONG
def test_every_node_accepts_a_new_root_key_immediately(tmp_path):
    cluster = Cluster(tmp_path)
    trigger = tmp_path / "trigger"
    try:
        leader, (slow, _) = cluster.start().leader_and_others()
        assert slow.stop() == 0
        slow.start(same_port=True, environment=failing_syncs("state/data.mdb", trigger, seconds=1))
        cluster.wait_until_healthy()
        trigger.touch()
        key = account_cli(leader, "create")
        assert client(slow, key).list_secrets()["SecretList"] == []
    finally:
        cluster.end()


def test_every_node_refuses_a_disabled_account_immediately(tmp_path):
    cluster = Cluster(tmp_path)
    try:
        first, *others = cluster.start().nodes
        for _ in range(5):
            key = account_cli(first, "create")
            for one in others:
                assert client(one, key).list_secrets()["SecretList"] == []
            account_cli(others[0], "disable", key["account"])
            assert {error_code(client(one, key).list_secrets) for one in cluster.nodes} == {
                "UnrecognizedClientException"
            }

        # Disabling an account does not wait for a dead node.
        key = account_cli(first, "create")
        others[1].kill()
        account_cli(first, "disable", key["account"])
        assert error_code(client(others[0], key).list_secrets) == "UnrecognizedClientException"
    finally:
        cluster.end()


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (["create", "12"], "'12' is not the number of an account: give 12 digits"),
        (["create", "000000000000"], "give 12 digits that are not all 0"),
        (
            ["create", "123456789012"],
            "there is an account 123456789012 already; 'conclave operator account root-key 123456789012'",
        ),
        (["create", "--name", "Team 1"], "'Team 1' is not a name for an account: give 3 to 63 lower-case letters"),
        (["disable", "999999999999"], "there is no account 999999999999; 'conclave operator account list' shows"),
        (["enable", "one"], "'one' is not the number of an account"),
        (["root-key", "999999999999"], "there is no account 999999999999"),
        (
            ["root-key", "123456789012", "--disable", "AKIAIOSFODNN7EXAMPLE"],
            "'AKIAIOSFODNN7EXAMPLE' is not a root key of the account 123456789012",
        ),
    ],
)
def test_invalid_arguments_get_actionable_errors(node, arguments, sentence):
    assert sentence in refusal(conclave("operator", "account", *arguments, "--data-dir", node.data))


def test_account_names_are_unique(node):
    account = account_cli(node, "create", "--name", "taken")["account"]
    message = refusal(conclave("operator", "account", "create", "--name", "taken", "--data-dir", node.data))
    assert f"the account {account} is called 'taken' already" in message


def test_account_aliases_are_unique(node):
    first, second = (client(node, account_cli(node, "create"), "iam") for _ in range(2))
    first.create_account_alias(AccountAlias="only-one")
    assert error_code(lambda: second.create_account_alias(AccountAlias="only-one")) == "EntityAlreadyExists"
    first.delete_account_alias(AccountAlias="only-one")
    second.create_account_alias(AccountAlias="only-one")
    assert second.get_account_summary()["SummaryMap"]["AccountAccessKeysPresent"] == 1


def test_cross_account_trust_does_not_pass_to_a_recreated_user(node):
    ours = account_cli(node, "create")
    theirs = account_cli(node, "create")
    iam = client(node, ours, "iam")
    their_iam = client(node, theirs, "iam")
    base = {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": "sts:AssumeRole"}}

    def user() -> tuple[str, Any]:
        """Creates the user `eve`, who may assume any role that trusts her."""
        arn = their_iam.create_user(UserName="eve")["User"]["Arn"]
        policy = {**base, "Statement": {**base["Statement"], "Resource": "*"}}
        their_iam.put_user_policy(UserName="eve", PolicyName="take", PolicyDocument=json.dumps(policy))
        key = their_iam.create_access_key(UserName="eve")["AccessKey"]
        return arn, client(
            node, {"access_key_id": key["AccessKeyId"], "secret_access_key": key["SecretAccessKey"]}, "sts"
        )

    arn = f"arn:aws:iam::{theirs['account']}:user/eve"
    trust = {**base, "Statement": {**base["Statement"], "Principal": {"AWS": arn}}}
    make = {"RoleName": "app", "AssumeRolePolicyDocument": json.dumps(trust)}
    assert error_code(lambda: iam.create_role(**make)) == "MalformedPolicyDocument"
    made, eve = user()
    assert made == arn
    role = iam.create_role(**make)["Role"]
    assert role["AssumeRolePolicyDocument"] == iam.get_role(RoleName="app")["Role"]["AssumeRolePolicyDocument"] == trust
    assume = {"RoleArn": role["Arn"], "RoleSessionName": "s1"}
    assert eve.assume_role(**assume)["AssumedRoleUser"]["Arn"].endswith(":assumed-role/app/s1")

    for key in their_iam.list_access_keys(UserName="eve")["AccessKeyMetadata"]:
        their_iam.delete_access_key(UserName="eve", AccessKeyId=key["AccessKeyId"])
    their_iam.delete_user_policy(UserName="eve", PolicyName="take")
    their_iam.delete_user(UserName="eve")
    _, next_eve = user()
    assert error_code(lambda: next_eve.assume_role(**assume)) == "AccessDenied"
    # As in AWS, a deleted principal is shown by its unique ID.
    assert iam.get_role(RoleName="app")["Role"]["AssumeRolePolicyDocument"]["Statement"]["Principal"]["AWS"].startswith(
        "AIDA"
    )


def test_command_fails_without_a_running_node(tmp_path):
    assert "conclave" in refusal(conclave("operator", "account", "list", "--data-dir", tmp_path))
