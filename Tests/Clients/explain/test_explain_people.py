"""`access explain` decides with a person's teams, and its advice gives nobody else a right."""

from __future__ import annotations

import json
import re
import shlex

import pytest

from support.explain import READ, explain
from support.functions import policy
from support.grants import DENIED, ROLE, OnRequest, Person, access, new_folder, put_grant
from support.keys import allow_statement, outcome, user
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.operator import conclave
from support.sign_in_roles import administer
from support.standby_access import create_key
from support.waiting import wait_for

pytestmark = pytest.mark.about("signin", "explain")


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


@pytest.fixture
def team(node):
    name = new_name("team")
    put_grant(node, Team=name, Pattern="any/*")
    return name


def last_denied(node, person, *more):
    def refusals():
        arguments = ("--last-denied", "--principal", person.login.arn, *more, "--format", "json")
        return json.loads(access(node, "explain", *arguments).stdout)["refusals"]

    return wait_for(refusals, 30, "the audit record")[0]["answer"]


@LONG
@pytest.mark.parametrize("role", [ROLE, pytest.param("developers", marks=LONG)])
def test_past_refusal_is_decided_with_the_persons_teams(node, provider, team, role):
    if role != ROLE:
        assert administer(node, "grant", "--group", team, "--role", role).returncode == 0
    person = Person(node, provider, team, signs_in=False).sign_in(role)
    secret = new_folder(node, "db") + "/db"
    assert person.read(secret) == DENIED
    assert last_denied(node, person)["decision"] == "implicit_deny"
    put_grant(node, Team=team, Pattern=secret)
    assert person.read(secret) == "ok"
    assert f"to the team {team} allows it" in last_denied(node, person)["reason"]
    assert explain(node, f"{role}/{person.email}", READ, secret)["decision"] == "allowed"

    done = conclave("sign-in", "end", person.email, "--data-dir", node.data)
    assert done.returncode == 0, done.stderr
    assert "their groups are not known" in last_denied(node, person)["notes"][-1]
    assert last_denied(node, person)["changes"][0].endswith(f"ask again with --context groups={team}")
    assert last_denied(node, person, "--context", f"groups={team}")["decision"] == "allowed"


@LONG
def test_only_advice_for_a_secret_on_request_is_the_request(node, provider):
    folder = OnRequest(node, provider)
    person = folder.person
    assert person.read(folder.db) == DENIED
    for answer in (last_denied(node, person), explain(node, person.email, READ, folder.db)):
        assert answer["changes"] == [f"They can request it: conclave access request '{folder.db}' --reason TEXT"]
    assert explain(node, ROLE, READ, folder.db)["changes"] == [
        f"Grant it: conclave access grant --person PERSON --read {folder.db}"
    ]
    request = folder.approved()
    assert f"approved request {request} allows it" in last_denied(node, person)["reason"]


@LONG
@pytest.mark.parametrize("shared_role", [ROLE, "engineers"])
def test_following_the_advice_helps_only_that_person(node, provider, team, shared_role):
    iam, kms = node.client(service="iam"), node.client(service="kms")
    if shared_role != ROLE:
        assert administer(node, "grant", "--group", team, "--role", shared_role).returncode == 0
    person, colleague = (Person(node, provider, team, signs_in=False).sign_in(shared_role) for _ in range(2))
    folder = new_folder(node, "db", "denied")
    secret, denied, parameter = f"{folder}/db", f"{folder}/denied", f"/{folder}/db"
    node.client(service="ssm").put_parameter(Name=parameter, Value="1", Type="String")
    key = create_key(node)
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "lambda.amazonaws.com"}}
    role = iam.create_role(RoleName=team, AssumeRolePolicyDocument=policy(trust))["Role"]["Arn"]
    near_miss = {"Effect": "Allow", "Action": "*", "Resource": f"arn:aws:secretsmanager:*:{ACCOUNT}:secret:public/*"}
    iam.put_role_policy(RoleName=shared_role, PolicyName="public", PolicyDocument=policy(near_miss))
    deny = {"Effect": "Deny", "Action": READ, "Principal": "*", "Resource": "*"}
    node.client().put_resource_policy(SecretId=denied, ResourcePolicy=policy(deny))
    put_grant(node, Team=team, Pattern=denied)

    def follow(advice):
        document = advice[advice.find("{") :]
        if advice.startswith("Grant it: conclave access"):
            access(node, *shlex.split(advice)[4:])
        elif advice.startswith("Exclude only this person"):
            condition = json.loads("{" + advice.partition("with the condition ")[2][:-1] + "}")
            node.client().put_resource_policy(SecretId=denied, ResourcePolicy=policy({**deny, "Condition": condition}))
        elif command := re.search(r"\(conclave sign-in (.*?)\)", advice):
            assert administer(node, *shlex.split(command[1].replace("ROLE", "own"))).returncode == 0
            iam.put_role_policy(RoleName="own", PolicyName="own", PolicyDocument=document)
            person.sign_in("own")
        elif advice.startswith("Give the role engineers"):
            iam.put_role_policy(RoleName=shared_role, PolicyName="advised", PolicyDocument=document)
        elif "trust policy" in advice:
            iam.update_assume_role_policy(RoleName=team, PolicyDocument=policy(trust, json.loads(document)))
        else:
            statements = json.loads(kms.get_key_policy(KeyId=key)["Policy"])["Statement"]
            kms.put_key_policy(KeyId=key, Policy=policy(*statements, json.loads(document)))

    calls = [
        ("secretsmanager", "describe_secret", secret, {"SecretId": secret}),
        ("secretsmanager", "put_secret_value", secret, {"SecretId": secret, "SecretString": "2"}),
        ("secretsmanager", "create_secret", f"{folder}/new", {"Name": f"{folder}/new"}),
        ("secretsmanager", "get_secret_value", denied, {"SecretId": denied}),
        ("ssm", "get_parameter", parameter, {"Name": parameter}),
        ("ssm", "get_parameters_by_path", f"/{folder}", {"Path": f"/{folder}"}),
        ("ssm", "delete_parameter", parameter, {"Name": parameter}),
        ("kms", "encrypt", key, {"KeyId": key, "Plaintext": b"1"}),
        ("sts", "assume_role", role, {"RoleArn": role, "RoleSessionName": "derived"}),
        ("secretsmanager", "list_secrets", "*", {}),
    ]
    for service, operation, resource, members in calls:
        *notes, advice = explain(node, person.login.arn, f"{service}:{operation.replace('_', '')}", resource)["changes"]
        assert all("allows it only if this holds" in note for note in notes), notes
        follow(advice)
        other, own = (outcome(getattr(who.login.client(service), operation), **members) for who in (colleague, person))
        assert other.startswith("AccessDenied") and own == "ok", advice
        if "/own/" in person.login.arn:
            person.sign_in(shared_role)


@LONG
def test_list_shows_every_allow_of_the_shared_role(node, team):
    iam = node.client(service="iam")
    allow = {"Effect": "Allow", "Action": READ, "Resource": "arn:aws:secretsmanager:*:*:secret:listed/*"}
    inverted = {"Effect": "Allow", "NotAction": "iam:*", "Resource": "arn:aws:ssm:*:*:parameter/listed"}
    iam.put_role_policy(RoleName=ROLE, PolicyName="inline", PolicyDocument=policy(allow))
    managed = iam.create_policy(PolicyName="managed", PolicyDocument=policy(inverted))["Policy"]["Arn"]
    iam.attach_role_policy(RoleName=ROLE, PolicyArn=managed)
    granted = access(node, "grant", "--role", ROLE, "--read", "listed/db").stdout
    iam.put_role_policy(RoleName=ROLE, PolicyName="limit", PolicyDocument=policy({**allow, "Effect": "Deny"}))
    secret = node.client().create_secret(Name="open", SecretString="x")["ARN"]
    everybody = allow_statement("*", READ, Condition={"StringEquals": {"aws:PrincipalAccount": ACCOUNT}})
    node.client().put_resource_policy(SecretId=secret, ResourcePolicy=policy(everybody))
    try:
        text = access(node, "list").stdout
    finally:
        iam.delete_role_policy(RoleName=ROLE, PolicyName="limit")
    assert f"policy inline: {READ} on {allow['Resource']}" in text
    assert f"policy managed: everything but iam:* on {inverted['Resource']}" in text
    assert f"policy {secret}: {READ}, under conditions" in text and f"role/{ROLE}" not in text
    assert "read listed/db" in text and "policy limit" not in text
    assert "without approval" in text and "Everybody who has a grant" in granted
    rows = json.loads(access(node, "list", "--format", "json").stdout)["grants"]
    assert {"inline", "managed"} <= {row["policy_name"] for row in rows if row.get("allows")}


@LONG
def test_list_shows_kms_grants_to_the_shared_role(node, team):
    kms, key = node.client(service="kms"), create_key(node)
    kms.create_grant(KeyId=key, GranteePrincipal=user(node).arn, Operations=["Encrypt"])
    role = f"arn:aws:iam::{ACCOUNT}:role/{ROLE}"
    grant = kms.create_grant(KeyId=key, GranteePrincipal=role, Operations=["Decrypt"])["GrantId"]
    assert f"{key}: kms:Decrypt, by a KMS grant" in access(node, "list").stdout
    kms.revoke_grant(KeyId=key, GrantId=grant)
    assert key not in access(node, "list").stdout


@LONG
@pytest.mark.parametrize("required_by", ["grant", "deny"])
def test_advice_keeps_the_need_for_a_second_factor(node, provider, team, required_by):
    secret = new_folder(node, "db") + "/db"
    put_grant(node, Team=team, Pattern=secret, RequireMfa=required_by == "grant")
    if required_by == "deny":
        too_old = {"NumericGreaterThanIfExists": {"aws:MultiFactorAuthAge": 3600}}
        deny = allow_statement("*", READ, Effect="Deny", Condition=too_old)
        node.client().put_resource_policy(SecretId=secret, ResourcePolicy=policy(deny))
    person = Person(node, provider, team)
    assert person.read(secret) == DENIED
    assert last_denied(node, person)["changes"] == ["They can sign in with a second factor."]


@LONG
def test_who_can_knows_claims_and_grants_in_other_roles(node, provider, team):
    folder = new_folder(node, "claim", "role")
    put_grant(node, Team=team, Pattern=f"{folder}/*")
    assert administer(node, "grant", "--group", team, "--role", team).returncode == 0
    denies = {
        "claim": allow_statement("*", READ, Condition={"ForAnyValue:StringEquals": {f"{provider.host}:groups": team}}),
        "role": allow_statement(f"arn:aws:iam::{ACCOUNT}:role/{ROLE}", READ),
    }
    person = Person(node, provider, team, signs_in=False).sign_in(team)
    for name, deny in denies.items():
        secret = f"{folder}/{name}"
        node.client().put_resource_policy(SecretId=secret, ResourcePolicy=policy({**deny, "Effect": "Deny"}))
        assert person.read(secret) == ("ok" if name == "role" else DENIED)
        entries = json.loads(access(node, "who-can", secret, "--format", "json").stdout)["principals"]
        assert [entry["read"] for entry in entries if entry["principal"] == team] == ["conditional"]


@LONG
def test_causes_other_than_policies_are_named(node, provider, team):
    person = Person(node, provider, team, email_verified=False)
    assert "verified no address" in str(explain(node, person.login.arn, READ, "db")["notes"])
    assert person.call("CreateAccessRequest", Pattern="db", Reason="incident")["__type"] == DENIED
    query = ("explain", "--last-denied", "--principal", person.login.arn)
    wait_for(lambda: "no policy refused it" in access(node, *query).stdout, 30, "the audit record")
