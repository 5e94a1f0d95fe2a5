"""`conclave access revoke` says what else still gives the grantee access."""

# Tests take the imported fixtures as arguments, which ruff reports as redefinitions.
# ruff: noqa: F811

from __future__ import annotations

import json

import pytest

from support.functions import policy
from support.grants import access, node_with_sign_in, put_grant
from support.identities import document
from support.keys import allow_statement, user
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.operator import conclave
from support.sign_in_roles import provider  # noqa: F401

pytestmark = pytest.mark.about("explain", "iam")


@pytest.fixture(scope="module")
def node(tmp_path_factory, provider):
    with node_with_sign_in(tmp_path_factory.mktemp("revoke"), provider) as made:
        yield made


def revoke_again(node, *options):
    """Gives the grant, revokes it, and returns the JSON."""
    access(node, "grant", *options)
    return json.loads(access(node, "revoke", *options, "--format", "json").stdout)


def test_repository_s_role_stays_for_its_policy_to_sign(node):
    iam = node.client(service="iam")
    options = ("--gitlab", "acme/shop", "--branch", "main", "--read", "prod/shop/*")
    role = json.loads(access(node, "grant", *options, "--format", "json").stdout)["principal"].split("/")[-1]
    iam.put_role_policy(RoleName=role, PolicyName="sign", PolicyDocument=document("kms:Sign", Resource="*"))
    done = access(node, "revoke", *options)
    assert done.stdout.endswith("The role stays, since it has the policy sign. Its jobs can still get sessions.\n")
    assert done.stderr == f"Note: the role {role} still has access by:\n  the policy sign of the role {role}\n"
    kept = {"role_deleted": False, "role_kept_reason": "it has the policy sign"}
    assert revoke_again(node, *options).items() >= kept.items()

    iam.delete_role_policy(RoleName=role, PolicyName="sign")
    assert revoke_again(node, *options).items() >= {"role_deleted": True, "other_access": []}.items()


@LONG
def test_each_source_of_a_user_s_access_is_named(node):
    iam, kms, sm = (node.client(service=service) for service in ("iam", "kms", "secretsmanager"))
    name, group = new_name("user")[:30], new_name("group")[:30]
    arn = iam.create_user(UserName=name)["User"]["Arn"]
    options = ("--user", name, "--read", "ssm:/a/b/*")
    iam.put_user_policy(UserName=name, PolicyName="names", PolicyDocument=document("kms:ListKeys", Resource="*"))
    assert revoke_again(node, *options).items() >= {"other_access": [], "still_allowed_by": [], "unchecked": []}.items()

    iam.create_group(GroupName=group)
    iam.add_user_to_group(GroupName=group, UserName=name)
    access(node, "grant", "--group", group, "--write", "z/*")
    folder = document("ssm:GetParametersByPath", Resource=f"arn:aws:ssm:*:{ACCOUNT}:parameter/a")
    iam.put_user_policy(UserName=name, PolicyName="folder", PolicyDocument=folder)
    signing = policy(allow_statement(ACCOUNT, "kms:*"), allow_statement(arn, "kms:Encrypt"))
    keys = [kms.create_key(**members)["KeyMetadata"]["Arn"] for members in ({"Policy": signing}, {})]
    kms.create_grant(KeyId=keys[1], GranteePrincipal=arn, Operations=["Decrypt"])
    secret = sm.create_secret(Name=name, SecretString="x")["ARN"]
    sm.put_resource_policy(SecretId=secret, ResourcePolicy=policy(allow_statement(arn, "secretsmanager:Get*")))
    trust = document("sts:AssumeRole", Principal={"AWS": arn})
    role = iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    result = revoke_again(node, *options)
    assert result["still_allowed_by"] == [f"statement 1 of the policy folder of the user {name}"]
    assert result["other_access"] == [
        f"the policy folder of the user {name}",
        f"the grant of write on z/* to the group {group}",
        f"the policy of the secret {secret}",
        *(f"the policy or a KMS grant of the key {key}" for key in sorted(keys)),
        f"the trust policy of {role}",
    ]

    for actions, words in ((["conclave:ListAccessGrants"], "policies of secrets (1)"), ([], "was not checked")):
        key = user(node, "iam:*", *actions).credentials
        variables = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
        access(node, "grant", *options)
        done = conclave("access", "revoke", *options, **node.client_environment() | variables)
        assert done.returncode == 0 and words in done.stderr and secret not in done.stderr


@LONG
def test_each_source_of_a_team_s_access_is_named(node):
    team = new_name("team")
    options = ("--team", team, "--read", "a/*")
    access(node, "grant", *options)
    sign = document("kms:Sign", Resource="*")
    node.client(service="iam").put_role_policy(RoleName="conclave-people", PolicyName="sign", PolicyDocument=sign)
    assert revoke_again(node, *options)["other_access"] == []

    put_grant(node, Team=team, Pattern="z/*", Approvers="security")
    put_grant(node, Team="others", Pattern="y/*", Approvers=team)
    granted = conclave("sign-in", "grant", "--group", team, "--role", "builders", **node.client_environment())
    assert granted.returncode == 0, granted.stderr
    assert set(revoke_again(node, *options)["other_access"]) == {
        f"the grant of read on z/* to the team {team}, on request",
        "approving requests under the grant of read on y/* to the team others",
        "the policy sign of the role conclave-people, through the role conclave-people",
        "signing in to the role builders",
    }
