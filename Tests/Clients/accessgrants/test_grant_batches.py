"""Every grant on secrets allows BatchGetSecretValue, and no more secrets through it."""

from __future__ import annotations

import pytest

from support.explain import READ, explain
from support.functions import policy
from support.grants import DENIED, OnRequest, Person, access, new_folder, put_grant
from support.identities import client_with_credentials, document
from support.keys import outcome, user
from support.marks import LONG, long_cases
from support.node import new_name

pytestmark = pytest.mark.about("explain", "iam", "secretsmanager")

BATCH = "secretsmanager:BatchGetSecretValue"


def assert_batches_only(server, client, folder):
    foreign = new_folder(server, "db")
    allowed = [f"{folder}/db", f"{folder}/api"]
    answer = client.batch_get_secret_value(SecretIdList=[*allowed, f"{foreign}/db", f"{foreign}/absent"])
    assert [entry["Name"] for entry in answer["SecretValues"]] == allowed
    hidden, absent = ((it["ErrorCode"], it["Message"].replace(it["SecretId"], "")) for it in answer["Errors"])
    assert hidden == absent and hidden[0] == DENIED
    assert outcome(client.batch_get_secret_value, Filters=[{"Key": "name", "Values": [folder]}]) == DENIED


def may_batch(server, client, arn):
    """Also checks that the call, `explain` and the simulator agree."""
    is_allowed = outcome(client.batch_get_secret_value, SecretIdList=["any"]) == "ok"
    simulated = server.client(service="iam").simulate_principal_policy(PolicySourceArn=arn, ActionNames=[BATCH])
    assert (simulated["EvaluationResults"][0]["EvalDecision"] == "allowed") == is_allowed
    assert (explain(server, arn, BATCH, "*")["decision"] == "allowed") == is_allowed
    return is_allowed


@pytest.mark.parametrize("right", ["--read", *long_cases("--write")])
@pytest.mark.parametrize("kind", ["user", *long_cases("group", "role")])
def test_stored_grant_allows_batches_and_keeps_its_text(runner_server, kind, right):
    folder, caller, iam = (
        new_folder(runner_server, "db", "api"),
        user(runner_server),
        runner_server.client(service="iam"),
    )
    name, arn, client = caller.arn.split("/")[-1], caller.arn, caller.sm
    if kind == "group":
        iam.create_group(GroupName=name)
        iam.add_user_to_group(GroupName=name, UserName=name)
    elif kind == "role":
        trust = document("sts:AssumeRole", Principal={"AWS": arn})
        arn = iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        sts = client_with_credentials(runner_server, caller.credentials, "sts")
        client = client_with_credentials(
            runner_server, sts.assume_role(RoleArn=arn, RoleSessionName="app")["Credentials"]
        )
    access(runner_server, "grant", f"--{kind}", name, right, f"{folder}/*")
    assert_batches_only(runner_server, client, folder)
    assert may_batch(runner_server, client, arn)
    stored = str(iam.get_account_authorization_details(Filter=[kind.title()]))
    assert folder in stored and "ImpliedByGrant" not in stored
    access(runner_server, "revoke", f"--{kind}", name, right, f"{folder}/*")
    assert not may_batch(runner_server, client, arn)


@pytest.mark.parametrize("kind", ["team", "request", *long_cases("person")])
def test_grant_to_people_allows_batches(runner_server, provider, kind):
    scene = OnRequest(runner_server, provider)
    person = scene.person
    assert outcome(person.sm.batch_get_secret_value, SecretIdList=[scene.db]) == DENIED
    if kind == "request":
        scene.approved(scene.pattern)
    else:
        grantee = {kind.title(): scene.team if kind == "team" else person.email}
        put_grant(runner_server, Pattern=f"{scene.folder}*", DurationSeconds=3_600, AcceptBypass=True, **grantee)
    assert_batches_only(runner_server, person.sm, scene.folder)
    assert explain(runner_server, person.email, BATCH, "*")["decision"] == "allowed"


@LONG
def test_grant_on_parameters_allows_no_batch_of_secrets(runner_server, provider):
    team = new_name("team")
    put_grant(runner_server, Team=team, Pattern="ssm:/*")
    assert outcome(Person(runner_server, provider, team).sm.batch_get_secret_value, SecretIdList=["any"]) == DENIED


@LONG
@pytest.mark.parametrize("limit", ["deny", "boundary", "session", "copied policy"])
def test_other_policies_keep_the_rules_of_aws(runner_server, limit):
    folder, caller, iam = (
        new_folder(runner_server, "db"),
        user(runner_server, "sts:GetFederationToken"),
        runner_server.client(service="iam"),
    )
    name, client, only_reads = caller.arn.split("/")[-1], caller.sm, document(READ, Resource="*")
    grant = ("grant", "--user", name, "--read", f"{folder}/*")
    if limit == "copied policy":
        iam.put_user_policy(
            UserName=name, PolicyName="own", PolicyDocument=access(runner_server, *grant, "--dry-run").stdout
        )
    else:
        access(runner_server, *grant)
    if limit == "deny":
        denial = policy({"Effect": "Deny", "Action": BATCH, "Resource": "*"})
        iam.put_user_policy(UserName=name, PolicyName="deny", PolicyDocument=denial)
    elif limit == "boundary":
        boundary = iam.create_policy(PolicyName=name, PolicyDocument=only_reads)["Policy"]["Arn"]
        iam.put_user_permissions_boundary(UserName=name, PermissionsBoundary=boundary)
    if limit == "session":
        sts = client_with_credentials(runner_server, caller.credentials, "sts")
        client = client_with_credentials(
            runner_server, sts.get_federation_token(Name="app", Policy=only_reads)["Credentials"]
        )
        assert outcome(client.batch_get_secret_value, SecretIdList=["any"]) == DENIED
    else:
        assert not may_batch(runner_server, client, caller.arn)
    assert outcome(client.get_secret_value, SecretId=f"{folder}/db") == "ok"
