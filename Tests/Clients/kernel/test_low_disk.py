"""Access can be revoked while disk space is low. The tests simulate low space with a reserve larger than any disk."""

from __future__ import annotations

import json

import pytest

from support.cluster import Cluster
from support.functions import TRUST, policy, register
from support.identities import client_with_credentials
from support.keys import allow_statement, key_policy, make_key, new_account_root, outcome, user
from support.marks import LONG
from support.node import ACCOUNT, new_name, new_value
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

LOW_DISK_OPTIONS = ["--reserve-free-bytes", str(1 << 50)]
READ = {"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}
DENY = {"Effect": "Deny", "Action": "*", "Resource": "*"}
DISK_FULL_CODES = ("ServiceUnavailable", "ServiceUnavailableException")


def name_of(somebody):
    return somebody.arn.rsplit("/", 1)[1]


def refuses_writes(node):
    return outcome(node.client().create_secret, Name=new_name()) in DISK_FULL_CODES


def restart(node, options):
    assert node.stop() == 0
    node.start(same_port=True, options=options)


@LONG
def test_every_revocation_works_while_a_follower_is_low_on_disk(tmp_path, request):
    cluster = Cluster(tmp_path)
    request.addfinalizer(cluster.end)
    node, (low, _) = cluster.start().leader_and_others()
    iam, kms, sm, functions = (node.client(service=service) for service in ("iam", "kms", "secretsmanager", "lambda"))
    sm.create_secret(Name="s", SecretString=new_value())
    reading = iam.create_policy(PolicyName="reading", PolicyDocument=policy(READ))["Policy"]["Arn"]
    iam.create_group(GroupName="readers")
    iam.attach_group_policy(GroupName="readers", PolicyArn=reading)
    # Maps each kind of revocation to a call that uses the access, and a call that revokes it.
    revocations = {}

    def add_reader(way, revoke, *actions, secret="s"):
        ann = user(node, *actions)
        revocations[way] = (
            lambda: outcome(ann.sm.get_secret_value, SecretId=secret),
            lambda: revoke(name_of(ann), ann.credentials["AccessKeyId"]),
        )
        return ann

    def attach_new_deny(name, _):
        iam.attach_user_policy(
            UserName=name, PolicyArn=iam.create_policy(PolicyName="deny", PolicyDocument=policy(DENY))["Policy"]["Arn"]
        )

    read = READ["Action"]
    inactive = add_reader(
        "key deactivated",
        lambda name, key: iam.update_access_key(UserName=name, AccessKeyId=key, Status="Inactive"),
        read,
    )
    add_reader("key deleted", lambda name, key: iam.delete_access_key(UserName=name, AccessKeyId=key), read)
    add_reader("policy deleted", lambda name, _: iam.delete_user_policy(UserName=name, PolicyName="work"), read)
    add_reader(
        "deny added",
        lambda name, _: iam.put_user_policy(UserName=name, PolicyName="deny", PolicyDocument=policy(DENY)),
        read,
    )
    add_reader("deny attached", attach_new_deny, read)
    ann = add_reader("policy detached", lambda name, _: iam.detach_user_policy(UserName=name, PolicyArn=reading))
    iam.attach_user_policy(UserName=name_of(ann), PolicyArn=reading)
    ann = add_reader("group left", lambda name, _: iam.remove_user_from_group(UserName=name, GroupName="readers"))
    iam.add_user_to_group(UserName=name_of(ann), GroupName="readers")
    for way, revoke, condition in (
        ("policy-deleted", lambda *_: sm.delete_resource_policy(SecretId="policy-deleted"), {}),
        (
            "policy-replaced",
            lambda *_: sm.put_resource_policy(
                SecretId="policy-replaced", ResourcePolicy=policy(allow_statement(ACCOUNT, read))
            ),
            {},
        ),
        (
            "untagged",
            lambda *_: sm.untag_resource(SecretId="untagged", TagKeys=["open"]),
            {"Condition": {"Null": {"aws:ResourceTag/open": "false"}}},
        ),
    ):
        sm.create_secret(Name=way, SecretString=new_value(), Tags=[{"Key": "open", "Value": "yes"}])
        sm.put_resource_policy(
            SecretId=way,
            ResourcePolicy=policy(allow_statement(add_reader(way, revoke, secret=way).arn, read, **condition)),
        )

    bob = user(node)
    other = new_account_root(node)
    disabled = make_key(node, allow_statement(bob.arn, "kms:Encrypt"))
    replaced = make_key(node, allow_statement(bob.arn, "kms:Encrypt"))
    granted = make_key(node)
    grant = kms.create_grant(KeyId=granted, GranteePrincipal=bob.arn, Operations=["Encrypt"])["GrantId"]
    trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": bob.arn}})
    role = iam.create_role(RoleName="role", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    function = register(node)
    functions.add_permission(FunctionName=function, StatementId="bob", Action="lambda:GetFunction", Principal=bob.arn)

    def encrypts(key):
        return lambda: outcome(bob.kms.encrypt, KeyId=key, Plaintext=b"x")

    def disable_account():
        done = conclave("operator", "account", "disable", other.arn.split(":")[4], "--data-dir", node.data)
        assert done.returncode == 0, done.stderr

    revocations |= {
        "KMS key disabled": (encrypts(disabled), lambda: kms.disable_key(KeyId=disabled)),
        "key policy replaced": (encrypts(replaced), lambda: kms.put_key_policy(KeyId=replaced, Policy=key_policy())),
        "grant revoked": (encrypts(granted), lambda: kms.revoke_grant(KeyId=granted, GrantId=grant)),
        "account disabled": (lambda: outcome(other.sm.list_secrets), disable_account),
        "trust policy replaced": (
            lambda: outcome(
                client_with_credentials(node, bob.credentials, "sts").assume_role, RoleArn=role, RoleSessionName="bob"
            ),
            lambda: iam.update_assume_role_policy(RoleName="role", PolicyDocument=policy(TRUST)),
        ),
        "permission removed": (
            lambda: outcome(
                client_with_credentials(node, bob.credentials, "lambda").get_function, FunctionName=function
            ),
            lambda: functions.remove_permission(FunctionName=function, StatementId="bob"),
        ),
    }

    restart(low, LOW_DISK_OPTIONS)
    wait_for(lambda: refuses_writes(node), 30, "the leader to hear of the low disk")
    for way, (use, revoke) in revocations.items():
        assert use() == "ok", way
        revoke()
        assert use() != "ok", way
    assert (
        outcome(client_with_credentials(low, inactive.credentials).get_secret_value, SecretId="s")
        == "UnrecognizedClientException"
    )

    # Writes that only grant access or use up space are still refused.
    for call, members in (
        (iam.create_user, {"UserName": "new"}),
        (iam.create_access_key, {"UserName": name_of(bob)}),
        (
            iam.update_access_key,
            {"UserName": name_of(inactive), "AccessKeyId": inactive.credentials["AccessKeyId"], "Status": "Active"},
        ),
        (iam.put_user_policy, {"UserName": name_of(bob), "PolicyName": "more", "PolicyDocument": policy(READ)}),
        (iam.attach_user_policy, {"UserName": name_of(bob), "PolicyArn": reading}),
        (kms.create_key, {}),
        (kms.enable_key, {"KeyId": disabled}),
        (kms.create_grant, {"KeyId": granted, "GranteePrincipal": bob.arn, "Operations": ["Encrypt"]}),
        (sm.put_secret_value, {"SecretId": "s", "SecretString": new_value()}),
    ):
        assert outcome(call, **members) in DISK_FULL_CODES, call


@LONG
def test_policy_writes_cannot_exhaust_the_reserve_or_block_key_deactivation(own_node):
    node = own_node
    ann = user(node)
    other = new_account_root(node)
    for client in (node.client(), other.sm):
        client.create_secret(Name="s")
    restart(node, LOW_DISK_OPTIONS)
    padded = (
        json.dumps({"Version": "2012-10-17", "Statement": [{**DENY, "Action": "secretsmanager:RotateSecret"}]})
        + " " * 100_000
    )
    iam = node.client(service="iam")
    outcomes = [
        outcome(iam.put_user_policy, UserName=name_of(ann), PolicyName="p", PolicyDocument=padded + " " * number)
        for number in range(30)
    ]
    # Each account may use 2 MiB of the reserve.
    assert outcomes == ["ok"] * 20 + ["ServiceUnavailable"] * 10
    assert node.log.read_text().count("used up their part of the reserve") == 1
    iam.update_access_key(UserName=name_of(ann), AccessKeyId=ann.credentials["AccessKeyId"], Status="Inactive")
    other.sm.put_resource_policy(SecretId="s", ResourcePolicy=policy(allow_statement(other.arn, "secretsmanager:*")))


@LONG
@pytest.mark.parametrize("low", [HOME, AWAY])
def test_revocations_reach_another_region_while_a_disk_is_low(tmp_path, request, low):
    regions = Regions(tmp_path)
    request.addfinalizer(regions.end)
    home = regions.home
    away = regions.away
    regions.region_command(away, "accounts", "follow", HOME)
    regions.region_command(home, "accounts", "share", AWAY)
    ann = user(home, READ["Action"])
    bob = user(home)
    regions.create_replicated("s", new_value())
    regions.create_replicated("busy", new_value())
    home.client().put_resource_policy(SecretId="s", ResourcePolicy=policy(allow_statement(bob.arn, READ["Action"])))

    def reads(somebody):
        return outcome(client_with_credentials(away, somebody.credentials).get_secret_value, SecretId="s") == "ok"

    wait_for(lambda: reads(ann) and reads(bob), ARRIVES_SECONDS, "both to read the replica")
    node = home if low == HOME else away
    assert node.stop() == 0
    node.options[:0] = LOW_DISK_OPTIONS
    regions.start(node)
    if low == AWAY:
        # A value that the replica region cannot store must not block the revocations that follow it.
        for secret in ("busy", "s"):
            home.client().put_secret_value(SecretId=secret, SecretString=new_value())
    home.client(service="iam").update_access_key(
        UserName=name_of(ann), AccessKeyId=ann.credentials["AccessKeyId"], Status="Inactive"
    )
    home.client().delete_resource_policy(SecretId="s")
    wait_for(lambda: not reads(ann) and not reads(bob), ARRIVES_SECONDS, "both to be refused")
    assert away.client().get_secret_value(SecretId="s") and refuses_writes(node)
    if low == AWAY:

        def replica():
            return home.client().describe_secret(SecretId="s")["ReplicationStatus"][0]

        wait_for(lambda: "is low" in replica().get("StatusMessage", ""), ARRIVES_SECONDS, "the cause")
        assert node.stop() == 0
        del node.options[: len(LOW_DISK_OPTIONS)]
        regions.start(node)
        wait_for(lambda: replica()["Status"] == "InSync", ARRIVES_SECONDS, "the value")
