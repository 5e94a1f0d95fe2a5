"""`conclave access who-can` lists exactly the principals whose real calls succeed."""

from __future__ import annotations

import json
import random

import pytest

from support.functions import policy
from support.identities import client_with_credentials
from support.keys import Identity, allow_statement, key_policy, make_key, new_account_root, outcome, user
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.operator import conclave, refusal
from support.remote import call, run_local, run_remote

pytestmark = pytest.mark.about("explain")

READ, WRITE, SHARE = (f"secretsmanager:{name}" for name in ("GetSecretValue", "PutSecretValue", "PutResourcePolicy"))
ROOT = f"arn:aws:iam::{ACCOUNT}:root"
HERE, ELSEWHERE = ({"IpAddress": {"aws:SourceIp": network}} for network in ("127.0.0.0/8", "10.0.0.0/8"))


def statement(effect, action, resource="*", **more):
    return {"Effect": effect, "Action": action, "Resource": resource, **more}


def entries(done):
    assert done.returncode == 0, done.stderr
    listed = json.loads(done.stdout)["principals"]
    found = {entry["principal"]: entry for entry in listed}
    assert len(found) == len(listed)
    return found


def who_can(node, secret):
    return entries(run_local(node, "access", "who-can", secret, "--format", "json"))


def find_grant(found, arn, action=READ):
    return next((one for one in found.get(arn, {"grants": []})["grants"] if action in one["actions"]), None)


def name(arn):
    return arn.split("/")[-1]


def put_policy(node, who, *statements):
    node.client(service="iam").put_user_policy(
        UserName=name(who.arn), PolicyName="work", PolicyDocument=policy(*statements)
    )


def secret(node, **members):
    return node.client().create_secret(Name=new_name(""), SecretString="x", **members)["ARN"]


def trust_statement(who, *actions, **more):
    return {"Effect": "Allow", "Action": ["sts:AssumeRole", *actions], "Principal": {"AWS": who}, **more}


class Scenario:
    """A secret encrypted with a KMS key, and one caller of each kind. `shuffle` replaces all policies with
    random ones.
    """

    def __init__(self, node):
        self.node = node
        self.iam = node.client(service="iam")
        self.name = new_name("")
        self.key = make_key(node)
        self.secret = secret(node, KmsKeyId=self.key, Tags=[{"Key": "team", "Value": "red"}])
        self.plain = user(node)
        self.member = user(node)
        self.bounded = user(node)
        self.other = new_account_root(node)
        self.iam.create_group(GroupName=self.name)
        self.iam.add_user_to_group(GroupName=self.name, UserName=name(self.member.arn))
        self.boundary = self.iam.create_policy(PolicyName=self.name, PolicyDocument=policy(statement("Allow", "*")))[
            "Policy"
        ]["Arn"]
        self.iam.put_user_permissions_boundary(UserName=name(self.bounded.arn), PermissionsBoundary=self.boundary)
        role = self.iam.create_role(
            RoleName=self.name, Path="/apps/", AssumeRolePolicyDocument=policy(trust_statement(self.plain.arn))
        )["Role"]["Arn"]
        session = client_with_credentials(node, self.plain.credentials, "sts").assume_role(
            RoleArn=role, RoleSessionName="session"
        )
        root = Identity(node, ROOT, {"AccessKeyId": node.access_key_id, "SecretAccessKey": node.secret_access_key})
        self.callers = [
            root,
            self.plain,
            self.member,
            self.bounded,
            Identity(node, role, session["Credentials"]),
            self.other,
        ]

    def shuffle(self, dice):
        conditions = [HERE, ELSEWHERE, *({"StringEquals": {"aws:ResourceTag/team": team}} for team in ("red", "blue"))]

        def some(effect, actions, **more):
            made = statement(effect, dice.sample(actions, 1 if effect == "Deny" else min(3, len(actions))), **more)
            return made | (
                {"Condition": dice.choice(conditions)} if dice.random() < (0.6 if effect == "Deny" else 0.3) else {}
            )

        def own():
            actions = [READ, WRITE, SHARE, "kms:*"]
            second = some(dice.choice(["Allow", "Deny"]), actions, resource=[self.secret])
            return policy(some("Allow", actions, resource=[self.secret, self.key]), second)

        def naming(actions):
            names = [who.arn for who in self.callers[1:]]
            return [
                some(effect, actions, Principal={"AWS": dice.sample(names, count)})
                for effect, count in (("Allow", 3), ("Deny", 1))
            ]

        for who in (self.plain, self.bounded):
            self.iam.put_user_policy(UserName=name(who.arn), PolicyName="work", PolicyDocument=own())
        self.iam.put_group_policy(GroupName=self.name, PolicyName="work", PolicyDocument=own())
        self.iam.put_role_policy(RoleName=self.name, PolicyName="work", PolicyDocument=own())
        version = self.iam.create_policy_version(PolicyArn=self.boundary, PolicyDocument=own(), SetAsDefault=True)[
            "PolicyVersion"
        ]["VersionId"]
        self.iam.delete_policy_version(PolicyArn=self.boundary, VersionId=f"v{int(version[1:]) - 1}")
        self.node.client(service="kms").put_key_policy(
            KeyId=self.key, Policy=key_policy(*naming(["kms:Decrypt", "kms:GenerateDataKey"]))
        )
        self.policy = policy(*naming([READ, WRITE, SHARE, "secretsmanager:TagResource"]))
        self.node.client().put_resource_policy(SecretId=self.secret, ResourcePolicy=self.policy)

    def allowed_actions(self, who):
        return {
            READ: outcome(who.sm.get_secret_value, SecretId=self.secret) == "ok",
            WRITE: outcome(who.sm.put_secret_value, SecretId=self.secret, SecretString="x") == "ok",
            SHARE: outcome(who.sm.put_resource_policy, SecretId=self.secret, ResourcePolicy=self.policy) == "ok",
        }


def is_met_locally(condition):
    """Whether the condition holds for a call from loopback by a caller whose own account allows the call."""
    return any(part in condition for part in ("is in 127.0.0.0/8", "is not in 10.0.0.0/8", "own account allows it"))


@LONG
def test_listing_matches_real_calls_of_each_principal(node):
    scene = Scenario(node)
    seen = set()
    for seed in range(20):
        scene.shuffle(random.Random(seed))
        found = who_can(node, scene.secret)
        for who in scene.callers:
            for action, may in scene.allowed_actions(who).items():
                listed = find_grant(found, who.arn, action)
                assert may == (listed is not None and all(map(is_met_locally, listed["only_if"]))), (
                    seed,
                    who.arn,
                    action,
                    listed,
                )
                seen.add((may, listed and bool(listed["only_if"])))
    assert seen == {(True, False), (True, True), (False, True), (False, None)}


def test_each_grant_names_its_statement_and_conditions(node):
    arn = secret(node)
    iam = node.client(service="iam")
    group = new_name("")
    member = user(node)
    remote_worker = user(node)
    sharer = user(node)
    denied = user(node)
    iam.create_group(GroupName=group)
    iam.put_group_policy(
        GroupName=group, PolicyName="read", PolicyDocument=policy(statement("Allow", READ, arn, Sid="Ours"))
    )
    for who in (member, denied):
        iam.add_user_to_group(GroupName=group, UserName=name(who.arn))
    put_policy(node, denied, statement("Deny", "*"))
    put_policy(node, sharer, statement("Allow", SHARE, arn))
    late = {"DateGreaterThan": {"aws:CurrentTime": "2099-01-01T00:00:00Z"}}
    put_policy(
        node, remote_worker, statement("Allow", READ, arn, Condition=ELSEWHERE), statement("Deny", READ, Condition=late)
    )

    found = who_can(node, arn.split(":")[-1][:-7])
    assert [
        (found[who]["read"], found[who]["change"]) for who in (ROOT, member.arn, remote_worker.arn, sharer.arn)
    ] == [("yes", "yes"), ("yes", "no"), ("conditional", "no"), ("no", "yes")]
    assert denied.arn not in found
    place = f"statement 1 (Ours) of the policy read of the group {group}"
    assert find_grant(found, member.arn)["statements"] == [{"place": place, "sid": "Ours"}]
    conditions = [
        f"aws:SourceIp is in 10.0.0.0/8 (statement 1 of the policy work of the user {name(remote_worker.arn)})",
        "aws:CurrentTime is not after 2099-01-01T00:00:00Z (statement 2 of the policy "
        f"work of the user {name(remote_worker.arn)})",
    ]
    assert find_grant(found, remote_worker.arn)["only_if"] == conditions
    text = run_local(node, "access", "who-can", arn).stdout
    assert f"{member.arn}\n  can read\n    by {place}\n" in text and f"    only if {conditions[0]}\n" in text


def test_role_is_listed_with_the_principals_that_may_assume_it(node):
    arn = secret(node, Tags=[{"Key": "team", "Value": "red"}])
    iam = node.client(service="iam")
    other = new_account_root(node)
    named = user(node)
    allowed = user(node, "sts:*")
    outsider = user(node)
    by_team = statement(
        "Allow", READ, arn, Condition={"StringEquals": {"aws:ResourceTag/team": "${aws:PrincipalTag/team}"}}
    )
    lambda_ = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "lambda.amazonaws.com"}}
    outside = trust_statement(other.arn, Condition={"StringEquals": {"sts:ExternalId": "sesame"}})

    def role(*trust):
        made = iam.create_role(RoleName=new_name(""), AssumeRolePolicyDocument=policy(*trust))["Role"]["Arn"]
        iam.put_role_policy(RoleName=name(made), PolicyName="work", PolicyDocument=policy(by_team))
        return made

    tagged = role(trust_statement([ACCOUNT, named.arn], "sts:TagSession"), lambda_, outside)
    untagged = role(trust_statement(ACCOUNT))
    found = who_can(node, arn)
    assert untagged not in found and "is ${aws:PrincipalTag/team}" in find_grant(found, tagged)["only_if"][0]
    trusted = {one["principal"]: one["only_if"] for one in found[tagged]["assumed_by"]}
    assert (
        trusted["lambda.amazonaws.com"] == []
        and "sts:ExternalId is sesame" in trusted[other.arn][1]
        and ROOT not in trusted
    )
    for who in (named, allowed, outsider):
        real = outcome(
            client_with_credentials(node, who.credentials, "sts").assume_role, RoleArn=tagged, RoleSessionName="session"
        )
        assert (real == "ok") == (trusted.get(who.arn) == []) == (who is not outsider)
    tags = [{"Key": "team", "Value": "red"}]
    session = client_with_credentials(node, allowed.credentials, "sts").assume_role(
        RoleArn=tagged, RoleSessionName="session", Tags=tags
    )
    assert outcome(client_with_credentials(node, session["Credentials"]).get_secret_value, SecretId=arn) == "ok"


@LONG
def test_kms_key_limits_who_can_read_values(node):
    other = new_account_root(node)
    kms = node.client(service="kms")
    sm = node.client()
    guest = user(node, "*", of=other)
    reader = user(node, READ)
    key = make_key(node)
    arn = secret(node)
    sm.put_resource_policy(SecretId=arn, ResourcePolicy=policy(allow_statement("*", READ)))
    assert "*" not in who_can(node, arn), "values under the default key are never shared"

    # The first version loses its staging labels, so the key change leaves it encrypted with the default key.
    for value in "yz":
        sm.put_secret_value(SecretId=arn, SecretString=value)
    sm.update_secret(SecretId=arn, KmsKeyId=key)
    kms.create_grant(KeyId=key, GranteePrincipal=guest.arn, Operations=["Decrypt"])
    found = who_can(node, arn)
    assert (
        "*" not in found
        and found[guest.arn]["type"] == "external"
        and "the grant" in find_grant(found, guest.arn)["statements"][-1]["place"]
    )
    assert outcome(guest.sm.get_secret_value, SecretId=arn) == "ok"
    [condition] = find_grant(found, reader.arn)["only_if"]
    assert outcome(reader.sm.get_secret_value, SecretId=arn) != "ok"
    assert outcome(reader.sm.get_secret_value, SecretId=arn, VersionId=condition.split()[-1]) == "ok"

    kms.put_key_policy(KeyId=key, Policy=key_policy(allow_statement("*", "kms:Decrypt")))
    assert who_can(node, arn)["*"]["type"] == "public"
    kms.disable_key(KeyId=key)
    assert (
        find_grant(who_can(node, arn), ROOT, WRITE) is None
        and "is disabled" in run_local(node, "access", "who-can", arn).stdout
    )


def test_caller_learns_nothing_about_other_accounts_or_hidden_secrets(node):
    tenant = new_account_root(node)
    other = new_account_root(node)
    insider = user(node, "*", of=other)
    key = other.kms.create_key(
        Policy=policy(
            allow_statement(other.arn, "kms:*", Sid="Private"), allow_statement(tenant.arn, "kms:*", Condition=HERE)
        )
    )["KeyMetadata"]["Arn"]
    arn = tenant.sm.create_secret(Name="ours", SecretString="x", KmsKeyId=key)["ARN"]
    tenant.sm.put_resource_policy(SecretId=arn, ResourcePolicy=policy(allow_statement(other.arn, READ)))
    done = run_remote(node, tenant, "access", "who-can", "ours", "--format", "json")
    assert {arn: entry["read"] for arn, entry in entries(done).items()} == {
        tenant.arn: "conditional",
        other.arn: "conditional",
    }
    assert not any(private in done.stdout for private in (name(insider.arn), "Private", "127.0.0.0"))

    blind = user(node, "conclave:ListSecretAccess", of=tenant)
    for who, asked in ((blind, "ours"), (blind, "missing"), (other, arn), (other, arn.replace("ours", "missing"))):
        assert f"there is no secret '{asked}' that you may describe" in refusal(
            run_remote(node, who, "access", "who-can", asked)
        )
    assert "conclave:ListSecretAccess" in refusal(
        run_remote(node, user(node, "secretsmanager:*", of=tenant), "access", "who-can", "ours")
    )


@LONG
def test_parameter_readers_include_parent_paths_old_versions_and_direct_decryption(node):
    ssm, top = node.client(service="ssm"), "/" + new_name("p")
    path = f"{top}/app/db"
    ssm.put_parameter(Name=path, Value="old", Type="SecureString")
    ssm.put_parameter(Name=path, Value="new", Type="SecureString", KeyId=make_key(node), Overwrite=True)
    arn = ssm.get_parameter(Name=path)["Parameter"]["ARN"]
    get, decrypt = statement("Allow", "ssm:GetParameter"), statement("Allow", "kms:Decrypt")
    listing = statement("Allow", "ssm:GetParametersByPath", arn.removesuffix("/app/db"))
    for statements, read, condition in [
        ([get, decrypt], "yes", ""),
        ([get], "conditional", "another KMS key, such as 1"),
        ([get, {**decrypt, "Condition": {"Null": {"kms:ViaService": "true"}}}], "conditional", "ciphertext"),
        ([listing, decrypt], "conditional", f"{top} recursively"),
        ([listing], "no", ""),
        ([listing, decrypt, statement("Deny", "ssm:GetParameter", arn)], "no", ""),
    ]:
        who = user(node)
        put_policy(node, who, *statements)
        entry = who_can(node, f"ssm:{path}").get(who.arn, {"read": "no"})
        assert entry["read"] == read and condition in json.dumps(entry), statements
        client = client_with_credentials(node, who.credentials, "ssm")
        assert (outcome(client.get_parameter, Name=path, WithDecryption=True) == "ok") == (read == "yes")

    writer = user(node, "ssm:PutParameter", "kms:Encrypt")
    entry = who_can(node, arn)[writer.arn]
    assert (entry["read"], entry["change"]) == ("no", "yes")
    for who in (user(node, "conclave:ListSecretAccess"), new_account_root(node)):
        for asked in (f"ssm:{path}", arn, f"{arn}-missing", "ssm:a b"):
            assert "there is no parameter" in refusal(run_remote(node, who, "access", "who-can", asked))


def test_ambiguous_or_unknown_secret_name_is_refused(node):
    shared = new_name("")
    for client in (node.client(), new_account_root(node).sm):
        client.create_secret(Name=shared)
    assert f"2 accounts have a secret '{shared}': give an ARN" in refusal(run_local(node, "access", "who-can", shared))
    assert "there is no secret 'a b'" in refusal(run_local(node, "access", "who-can", "a b"))


@LONG
def test_many_principals_are_paginated(own_node):
    node = own_node
    iam = own_node.client(service="iam")
    arn = secret(own_node)
    users = {iam.create_user(UserName=f"user-{number}")["User"]["Arn"] for number in range(210)}
    ours = {"StringEquals": {"aws:PrincipalAccount": ACCOUNT}}
    role = iam.create_role(RoleName="open", AssumeRolePolicyDocument=policy(trust_statement("*", Condition=ours)))[
        "Role"
    ]["Arn"]
    node.client().put_resource_policy(SecretId=arn, ResourcePolicy=policy(allow_statement("*", READ)))
    root = Identity(node, ROOT, {"AccessKeyId": node.access_key_id, "SecretAccessKey": node.secret_access_key})
    page = json.loads(call(node, root, "ListSecretAccess", {"secret": arn}).body)
    assert 0 < len(page["principals"]) <= 200 and page["next_token"]
    found = entries(run_remote(node, root, "access", "who-can", arn, "--format", "json"))
    assert set(found) == users | {ROOT, role}
    assert len(found[role]["assumed_by"]) == 100 and found[role]["assumed_by_is_truncated"]
    assert json.loads(conclave("access", "who-can", arn, "--data-dir", node.data, "--format", "json").stdout)[
        "principals"
    ] == list(found.values())
