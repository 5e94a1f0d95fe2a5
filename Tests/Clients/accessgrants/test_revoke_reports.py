"""`conclave access revoke` says what else still gives the grantee access, and which personal logins may rotate."""

from __future__ import annotations

import json

import pytest

from support.audit import records, wait_for_records
from support.databases import MariaDBWithoutPerformanceSchema
from support.functions import policy
from support.grants import access, put_grant
from support.identities import document
from support.keys import allow_statement, user
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.operator import conclave
from support.personal_logins import add_person, create_function, prepared_database
from support.runner import running_runner

pytestmark = pytest.mark.about("explain", "iam")


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


def revoke_again(node, *options):
    """Gives the grant, revokes it, and returns the JSON."""
    access(node, "grant", *options)
    return json.loads(access(node, "revoke", *options, "--format", "json").stdout)


@LONG
def test_repository_s_role_stays_for_its_policy_to_sign(node):
    iam = node.client(service="iam")
    options = ("--gitlab", "acme/shop", "--branch", "main", "--read", "prod/shop/*")
    role = json.loads(access(node, "grant", *options, "--format", "json").stdout)["principal"].split("/")[-1]
    iam.put_role_policy(RoleName=role, PolicyName="sign", PolicyDocument=document("kms:Sign", Resource="*"))
    done = access(node, "revoke", *options)
    assert done.stdout.endswith("since it has the policy sign. Its jobs can still get sessions and use that policy.\n")
    assert done.stderr == f"Note: the role {role} still has access through:\n  the policy sign of the role {role}\n"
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


@LONG
def test_covered_personal_logins_are_named_to_those_who_may_describe_them(node):
    iam, folder = node.client(service="iam"), new_name("folder")
    logins = [f"{folder}/{letter}" for letter in "abcdef"]
    with prepared_database(MariaDBWithoutPerformanceSchema) as database:
        function = create_function(node, database, folder)
        trust = ("--trust-file", database.authority.file)
        with running_runner(node, node.directory / new_name(), *trust, uses_test_python=False):
            for login in logins:
                add_person(node, function, login)
    node.client().create_secret(Name=f"{folder}/plain", SecretString="x")
    iam.create_user(UserName="reader")
    iam.create_role(RoleName="reader", AssumeRolePolicyDocument=document("sts:AssumeRole", Principal={"AWS": ACCOUNT}))

    def revoke(*options, **variables):
        access(node, "grant", *options)
        done = conclave("access", "revoke", *options, **node.client_environment() | variables)
        assert done.returncode == 0, done.stderr
        return done

    grantees = ["--person=a@example.org", "--team=readers", "--user=reader", "--role=reader"]
    for grantee in [*([one] for one in grantees), ["--github=acme/reader", "--branch=main"]]:
        done = revoke(*grantee, "--read", logins[0])
        assert f"has read them and keeps no other right:\n  {logins[0]}\n" in done.stderr
        assert f"conclave rotation show {logins[0]}\nOpen sessions may remain for {logins[0]}: " in done.stderr
        assert "performance_schema=ON" in done.stderr and "personal login" not in done.stdout
        listed = revoke_again(node, *grantee, "--write", f"{folder}/*")["personal_logins"]
        assert [login["name"] for login in listed] == logins and all(login["sessions_may_remain"] for login in listed)

    options = ("--user=reader", "--read", f"{folder}/*")
    text = revoke(*options).stderr
    assert f"{logins[4]}\n  and 1 more\n" in text and logins[5] not in text and "for more of them" in text
    for other in (["--admin"], ["--read", f"{folder}/plain"], ["--read", "ssm:/*"]):
        assert "personal login" not in revoke("--team=readers", *other).stderr
    unchanged = conclave("access", "revoke", *options, **node.client_environment())
    assert unchanged.returncode != 0 and "personal login" not in unchanged.stderr

    caller = user(node, "iam:*", "conclave:*")
    describe = document("secretsmanager:DescribeSecret", Resource=f"arn:aws:secretsmanager:*:*:secret:{logins[1]}-*")
    name = caller.arn.split("/")[-1]
    iam.put_user_policy(UserName=name, PolicyName="describe", PolicyDocument=describe)
    key = caller.credentials
    variables = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
    text = revoke("--team=readers", "--read", f"{folder}/*", **variables).stderr
    assert [login for login in logins if login in text] == [logins[1]] and "more" not in text
    wait_for_records(node, "ListAccessGrants", "--principal", name)
    calls = records(node, "--principal", name)
    assert not any("errorCode" in record or logins[0] in json.dumps(record) for record in calls), calls
