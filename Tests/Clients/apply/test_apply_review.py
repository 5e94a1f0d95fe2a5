"""What a reviewer of the file and its plan sees is all that gives access."""

from __future__ import annotations

import json

import pytest

from support.apply import apply
from support.functions import policy
from support.grants import access, call, put_grant
from support.identities import document
from support.keys import allow_statement, user
from support.marks import LONG
from support.node import ACCOUNT
from support.operator import conclave
from support.sign_in import enable

pytestmark = pytest.mark.about("apply")

MATCHES = "The cluster matches the file."
READ = document("secretsmanager:GetSecretValue", Resource="*")


def variables_of(identity):
    key = identity.credentials
    return {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}


def report(node, file, *options, status=0, **environment):
    return json.loads(apply(node, file, "--format", "json", *options, status=status, **environment).splitlines()[0])


@LONG
def test_each_kind_of_other_right_is_named_and_fails_a_strict_run(own_node, provider, write, tmp_path):
    node = own_node
    enable(node, provider)
    iam, sm = node.client(service="iam"), node.client()
    arn = iam.create_user(UserName="app")["User"]["Arn"]
    iam.create_group(GroupName="staff")
    sm.create_secret(Name="prod/db", SecretString="x")
    sm.put_resource_policy(SecretId="prod/db", ResourcePolicy=policy(allow_statement(ACCOUNT, "secretsmanager:*")))
    checker = variables_of(user(node, "conclave:ListAccessGrants"))
    file = write(grants=[{"team": "dev", "read": "dev/*"}])
    apply(node, file, "--yes")
    assert apply(node, file, "--dry-run", "--strict", **checker) == MATCHES + "\n"

    other = tmp_path / "other.yaml"
    other.write_text("{name: other, grants: [{team: ops, admin: true}]}")
    but_iam = policy({"Effect": "Allow", "NotAction": "iam:*", "Resource": "*"})
    trust = document("sts:AssumeRole", Principal={"AWS": f"arn:aws:iam::{ACCOUNT}:role/conclave-people"})
    shared = policy(allow_statement(arn, "secretsmanager:Get*"))
    ways = {
        "policy own of the role conclave-people": lambda: iam.put_role_policy(
            RoleName="conclave-people", PolicyName="own", PolicyDocument=READ
        ),
        "policy runner of the role conclave-people": lambda: iam.put_role_policy(
            RoleName="conclave-people",
            PolicyName="runner",
            PolicyDocument=document("conclave:ReceiveInvocations", Resource="*"),
        ),
        "policy runner of the group staff": lambda: iam.put_group_policy(
            GroupName="staff", PolicyName="runner", PolicyDocument=document("conclave:ReceiveInvocations", Resource="*")
        ),
        "policy own of the group staff": lambda: iam.put_group_policy(
            GroupName="staff", PolicyName="own", PolicyDocument=but_iam
        ),
        "policy keys of the user app": lambda: iam.put_user_policy(
            UserName="app", PolicyName="keys", PolicyDocument=document("iam:CreateAccessKey", Resource="*")
        ),
        "AdministratorAccess": lambda: iam.attach_user_policy(
            UserName="app", PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess"
        ),
        "team dev: admin is a timed grant": lambda: put_grant(node, Team="dev", Right="admin", DurationSeconds=9_000),
        "'other' can remove team ops: admin": lambda: apply(node, other, "--yes"),
        "may sign in to the role own": lambda: conclave(
            "sign-in", "grant", "--group", "dev", "--role", "own", **node.client_environment()
        ),
        "role/assumed": lambda: iam.create_role(RoleName="assumed", AssumeRolePolicyDocument=trust),
        "secret:prod/db": lambda: sm.put_resource_policy(SecretId="prod/db", ResourcePolicy=shared),
    }
    for count, (words, give) in enumerate(ways.items(), start=1):
        give()
        rights = report(node, file, "--dry-run", "--strict", status=1)["other_rights"]
        assert len(rights) == count and any(words in right for right in rights), rights
    output = apply(node, file, "--dry-run", **checker)
    assert MATCHES not in output and "prod/db" not in output and "the policies of secrets (1)" in output
    assert "the policy keys of the user app" in access(node, "list").stdout


@LONG
def test_roles_of_functions_and_runners_pass_until_they_are_widened(own_node, write):
    node = own_node
    iam = node.client(service="iam")
    command = ("function", "create", "f", "--kind", "postgresql-single-user", "--secret", "prod/db")
    created = conclave(*command, **node.client_environment())
    assert created.returncode == 0, created.stderr
    user(node, "conclave:ReceiveInvocations", "conclave:GetFunctionCode", "conclave:CompleteInvocation")
    (runner,) = [one["UserName"] for one in iam.list_users()["Users"]]
    second = document("conclave:ReceiveInvocations", Resource="*")
    iam.put_user_policy(UserName=runner, PolicyName="second", PolicyDocument=second)
    file = write(grants=[])
    passed = report(node, file, "--dry-run", "--strict")
    assert passed["matches"] and len(passed["service_roles"]) == 2
    assert access(node, "list").stdout.count("runs functions") == 1

    role = {"RoleName": f"f@{node.region}"}
    trust = json.dumps(iam.get_role(**role)["Role"]["AssumeRolePolicyDocument"])
    iam.update_assume_role_policy(**role, PolicyDocument=document("sts:AssumeRole", Principal={"AWS": ACCOUNT}))
    apply(node, file, "--dry-run", "--strict", status=1)
    iam.update_assume_role_policy(**role, PolicyDocument=trust)
    iam.put_role_policy(**role, PolicyName="rotation", PolicyDocument=document("*", Resource="*"))
    apply(node, file, "--dry-run", "--strict", status=1)


def test_edited_grant_stays_drift_after_it_has_left_the_file(own_node, write):
    iam = own_node.client(service="iam")
    iam.create_user(UserName="app")
    apply(own_node, write(grants=[{"user": "app", "read": "prod/*"}]), "--yes")
    (name,) = iam.list_user_policies(UserName="app")["PolicyNames"]
    stored = iam.get_user_policy(UserName="app", PolicyName=name)["PolicyDocument"]
    iam.put_user_policy(UserName="app", PolicyName=name, PolicyDocument=json.dumps(stored, indent=2))
    file = write(grants=[])
    assert MATCHES not in apply(own_node, file, "--yes", status=2)
    (drift,) = report(own_node, file, "--dry-run", status=1)["drift"]
    assert name in drift and name in access(own_node, "list").stdout
    access(own_node, "revoke", "--user", "app", "--read", "prod/*")
    assert MATCHES in apply(own_node, file, "--dry-run", "--strict")


def test_plan_names_a_repository_s_role_and_what_outlives_its_grant(own_node, write):
    (change,) = report(own_node, write(grants=[{"gitlab": "a/b", "branch": "main", "read": "a"}]), "--yes")["changes"]
    (row,) = call(own_node, None, "ListAccessGrants")["Grants"]
    assert change["details"] == [f"role: arn:aws:iam::{ACCOUNT}:role/{row['Role']}"]
    own_node.client(service="iam").put_role_policy(RoleName=row["Role"], PolicyName="own", PolicyDocument=READ)
    (other,) = report(own_node, write(grants=[]), "--yes")["other_rights"]
    assert other == f"the policy own of the role {row['Role']}"


@pytest.mark.parametrize("line_break", ["\r", "\x85", "\u2028", "\u2029"])
def test_comment_cannot_hold_a_grant_or_a_folder(node, tmp_path, line_break):
    file = tmp_path / "file.yaml"
    message = f"line 3 of '{file}' has the invisible character U+{ord(line_break):04X}"
    file.write_bytes(f"name: a\ngrants:\n  # example:{line_break}  - {{team: dev, admin: true}}\n".encode())
    assert message in apply(node, file, "--yes", status=2)
    file.write_bytes(f"environments:\n  dev:\n    # later:{line_break}    folders: [prod/]\n".encode())
    done = conclave("run", "--project-file", file, "--", "true", **node.client_environment())
    assert done.returncode == 125 and message in done.stderr
