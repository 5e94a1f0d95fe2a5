"""Grants to teams and people: they add up, need no role, and are decided by the one authorizer."""

from __future__ import annotations

import json
import time

import pytest

from support.functions import policy
from support.grants import DENIED, ROLE, Person, access, call, new_folder, put_grant
from support.identities import client_with_credentials
from support.keys import new_account_root, outcome, user
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.operator import conclave, refusal
from support.sign_in import CONSOLE, Browser, Login, Refused, ScriptedProvider, enable
from support.sign_in_roles import administer
from support.waiting import wait_for

pytestmark = pytest.mark.about("signin", "explain")


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


@pytest.fixture
def team():
    return new_name("team")


def refused(node, *arguments):
    return refusal(conclave("access", *arguments, **node.client_environment()))


def test_grants_of_teams_and_the_person_add_up_in_one_session(node, provider, team):
    shop, payments, own, other = (new_folder(node, "db") for _ in range(4))
    done = access(node, "grant", "--team", team, "--read", f"{shop}/*")
    assert (done.stdout, done.stderr) == (f"Granted: the team {team} can read {shop}/*\n", "")
    put_grant(node, Team=team + "2", Right="write", Pattern=f"{payments}/*")
    put_grant(node, Team=team.upper(), Pattern=f"{other}/*")
    person = Person(node, provider, team, team + "2")
    put_grant(node, Person=person.email.upper(), Pattern=f"{own}/db")
    assert [person.read(f"{folder}/db") for folder in (shop, payments, own, other)] == ["ok", "ok", "ok", DENIED]
    writes = [outcome(person.sm.put_secret_value, SecretId=f"{at}/db", SecretString="x") for at in (shop, payments)]
    assert writes == [DENIED, "ok"]
    found = [secret["Name"] for secret in person.call("SearchSecrets")["SecretList"]]
    assert found == sorted(f"{folder}/db" for folder in (shop, payments, own))
    assert access(node, "grant", "--team", team, "--read", f"{shop}/*").stdout.startswith("Already granted")

    assert access(node, "revoke", "--team", team, "--read", f"{shop}/*").stdout == "Removed the grant.\n"
    assert [person.read(f"{folder}/db") for folder in (shop, payments)] == [DENIED, "ok"]
    assert "no such grant" in refused(node, "revoke", "--team", team, "--read", f"{shop}/*")


def test_person_is_a_verified_address_or_a_subject(node, provider):
    folder = new_folder(node, "db")
    address = f"{new_name('a')[:20]}@example.org"
    put_grant(node, Person=address, Pattern=f"{folder}/*")
    with pytest.raises(Refused):
        Person(node, provider, email=address, email_verified=False)
    provider.add_person(address)
    with pytest.raises(Refused):
        Browser(node, provider).role_page(Login(node).url(), address)
    person = Person(node, provider, signs_in=False, email_verified=False)
    put_grant(node, Person=person.subject, Pattern=f"{folder}/*")
    assert person.sign_in().read(f"{folder}/db") == "ok"
    revoked = access(node, "revoke", "--person", person.subject, "--read", f"{folder}/*").stdout
    assert "their teams still count" in revoked and "conclave access who-can" in revoked


def test_sign_in_asks_for_no_role_but_a_command_line_is_still_confirmed(node, provider, team):
    put_grant(node, Team=team, Pattern="any/*")
    subject = Person(node, provider, team, signs_in=False).subject
    browser = Browser(node, provider)
    page = browser.role_page(Login(node).url(), subject)
    assert page.heading == "Confirm the sign-in" and "Role" not in page.text
    login = Login(node, CONSOLE)
    login.redeem(login.code_of(browser.request(browser.callback_url(login.url(), subject))))
    assert f":assumed-role/{ROLE}/" in login.arn


def test_grants_count_in_every_role_of_the_person_but_in_no_derived_session(node, provider, team):
    folder = new_folder(node, "db")
    put_grant(node, Team=team, Pattern=f"{folder}/*")
    assert administer(node, "grant", "--group", team, "--role", team).returncode == 0
    person = Person(node, provider, team, signs_in=False).sign_in(team)
    assert person.read(f"{folder}/db") == "ok"
    trust = {
        "Effect": "Allow",
        "Action": ["sts:AssumeRole", "sts:SetSourceIdentity"],
        "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:role/{team}"},
    }
    arn = node.client(service="iam").create_role(RoleName=team + "2", AssumeRolePolicyDocument=policy(trust))["Role"]
    derived = person.login.client("sts").assume_role(RoleArn=arn["Arn"], RoleSessionName=person.email)["Credentials"]
    assert outcome(client_with_credentials(node, derived).get_secret_value, SecretId=f"{folder}/db") == DENIED


def test_limits_of_conclave_people_cannot_be_bypassed_in_another_role(node, provider, team):
    folder = new_folder(node, "granted", "own", "requested")
    granted, own, requested = (f"{folder}/{name}" for name in ("granted", "own", "requested"))
    put_grant(node, Team=team, Pattern=granted)
    put_grant(node, Team=team, Pattern=requested, Approvers=team)
    assert administer(node, "grant", "--group", team, "--role", team).returncode == 0
    access(node, "grant", "--role", team, "--read", own)
    inside = Person(node, provider, team)
    request = inside.request(requested)
    outside = Person(node, provider, team, signs_in=False).sign_in(team)
    iam = node.client(service="iam")
    trust = iam.get_role(RoleName=ROLE)["Role"]["AssumeRolePolicyDocument"]
    edited = {**trust["Statement"][0]}
    edited["Condition"] = {**edited["Condition"], "IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}
    deny = policy({"Effect": "Deny", "Action": "secretsmanager:DeleteSecret", "Resource": "*"})
    boundary = "arn:aws:iam::aws:policy/PowerUserAccess"
    limits = [
        (
            lambda: iam.put_role_policy(RoleName=ROLE, PolicyName="limit", PolicyDocument=deny),
            lambda: iam.delete_role_policy(RoleName=ROLE, PolicyName="limit"),
        ),
        (
            lambda: iam.put_role_permissions_boundary(RoleName=ROLE, PermissionsBoundary=boundary),
            lambda: iam.delete_role_permissions_boundary(RoleName=ROLE),
        ),
        (
            lambda: iam.update_assume_role_policy(RoleName=ROLE, PolicyDocument=policy(edited)),
            lambda: iam.update_assume_role_policy(RoleName=ROLE, PolicyDocument=json.dumps(trust, indent=2)),
        ),
    ]
    note = f"Grants count only in the role {ROLE}"
    query = ("--principal", outside.email, "--action", "GetSecretValue", "--resource", granted, "--format", "json")
    for add_limit, remove_limit in limits:
        add_limit()
        try:
            assert [inside.read(granted), outside.read(granted), outside.read(own)] == ["ok", DENIED, "ok"]
            assert note in access(node, "explain", *query).stdout
            assert note in json.dumps(outside.call("CreateAccessRequest", Pattern=requested, Reason="r"))
            assert note in json.dumps(outside.call("ApproveAccessRequest", RequestId=request))
        finally:
            remove_limit()
        assert outside.read(granted) == "ok"


def test_session_from_assume_role_expires_with_the_grant_that_allowed_it(node, provider, team):
    grant = call(node, None, "PutAccessGrant", Team=team, Right="admin", DurationSeconds=600)
    assert "AssumeRole" in grant["Warnings"][0]
    sts = Person(node, provider, team).login.client("sts")
    iam = node.client(service="iam")

    def expiry(trusted):
        statement = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": trusted}}
        role = iam.create_role(RoleName=new_name("role"), AssumeRolePolicyDocument=policy(statement))["Role"]
        return sts.assume_role(RoleArn=role["Arn"], RoleSessionName="derived")["Credentials"]["Expiration"].timestamp()

    assert expiry(f"arn:aws:iam::{ACCOUNT}:root") == grant["Grant"]["ExpiresAt"]
    # A trust policy that names the role needs no grant.
    assert expiry(f"arn:aws:iam::{ACCOUNT}:role/{ROLE}") > time.time() + 1_800


def test_token_of_a_program_does_not_open_the_role(node, provider, team):
    put_grant(node, Team=team, Right="admin")
    person = Person(node, provider, team, signs_in=False)
    node.client(service="iam").create_open_id_connect_provider(Url=provider.url, ClientIDList=[provider.client_id])
    result = outcome(
        node.client(service="sts").assume_role_with_web_identity,
        RoleArn=f"arn:aws:iam::{ACCOUNT}:role/{ROLE}",
        RoleSessionName="job",
        WebIdentityToken=provider.id_token(person.subject),
    )
    assert result == "AccessDenied"


def test_grants_cover_their_kms_keys_and_parameters(node, provider, team):
    key = node.client(service="kms").create_key()["KeyMetadata"]["Arn"]
    ssm = node.client(service="ssm")
    folder = new_name("folder")
    for name in ("a/db", "b/db", "b/db/child"):
        node.client().create_secret(Name=f"{folder}/{name}", SecretString="x", KmsKeyId=key)
        ssm.put_parameter(Name=f"/{folder}/{name}", Value="x", Type="SecureString", KeyId=key)
    put_grant(node, Team=team, Right="write", Pattern=f"{folder}/a/*")
    assert access(node, "grant", "--team", team, "--write", f"ssm:/{folder}/a/*").stderr == ""
    put_grant(node, Team=team, Pattern=f"ssm:{folder}/b/db")
    person = Person(node, provider, team)
    assert [person.read(f"{folder}/{name}/db") for name in "ab"] == ["ok", DENIED]
    person.sm.put_secret_value(SecretId=f"{folder}/a/db", SecretString="y")
    own = person.login.client("ssm")
    own.put_parameter(Name=f"/{folder}/a/db", Value="y", Overwrite=True)
    found = own.get_parameters_by_path(Path=f"/{folder}/a", WithDecryption=True)["Parameters"]
    assert [parameter["Value"] for parameter in found] == ["y"]
    assert outcome(own.get_parameter, Name=f"/{folder}/b/db", WithDecryption=True) == "ok"
    assert outcome(own.get_parameters_by_path, Path=f"/{folder}/b/db") == DENIED
    assert outcome(own.delete_parameter, Name=f"/{folder}/b/db") == DENIED


def test_wildcard_before_the_last_slash_does_not_open_the_folder_above(node, provider, team):
    folder = new_name("folder")
    for name in ("root-password", "app/db"):
        node.client(service="ssm").put_parameter(Name=f"/{folder}/{name}", Value="x", Type="String")
    for pattern in ("/*/*", "?/*", ""):
        put_grant(node, Team=team, Pattern=f"ssm:/{folder}{pattern}")
    read = Person(node, provider, team).login.client("ssm").get_parameters_by_path
    assert [outcome(read, Path=f"/{folder}{slash}", Recursive=True) for slash in ("", "/")] == [DENIED, DENIED]
    assert [found["Name"] for found in read(Path=f"/{folder}/app/")["Parameters"]] == [f"/{folder}/app/db"]


def test_grant_ends_by_itself_and_can_require_a_second_factor(node, provider, team):
    folder = new_folder(node, "db", "api")
    access(node, "grant", "--team", team, "--read", f"{folder}/api", "--require-mfa")
    assert "Already granted" in access(node, "grant", "--team", team, "--read", f"{folder}/api").stdout
    assert "revoke it first" in str(
        call(node, None, "PutAccessGrant", Team=team, Right="read", Pattern=f"{folder}/api")
    )
    people = [Person(node, provider, team), Person(node, provider, team, amr=["otp"])]
    assert [person.read(f"{folder}/api") for person in people] == [DENIED, "ok"]
    access(node, "grant", "--team", team, "--read", f"{folder}/db", "--for", "1h")
    assert people[0].read(f"{folder}/db") == "ok"
    assert "It replaces" in access(node, "grant", "--team", team, "--read", f"{folder}/db", "--for", "1s").stdout
    wait_for(lambda: people[0].read(f"{folder}/db") == DENIED, 30, "the grant to end")
    members = {"Team": team, "Right": "read", "Pattern": f"{folder}/*"}
    wait_for(lambda: len(call(node, None, "DeleteAccessGrant", **members)["Remaining"]) == 1, 30, "its removal")


def test_only_who_may_change_every_role_can_grant(node, team):
    iam = node.client(service="iam")
    put_grant(node, Team=team, Pattern="any/*")
    boundary = "arn:aws:iam::aws:policy/PowerUserAccess"
    own = {"Effect": "Allow", "Action": "conclave:*", "Resource": "*"}
    everything = {"Effect": "Allow", "Action": "*", "Resource": "*"}
    bounded = {"StringEquals": {"iam:PermissionsBoundary": boundary}}
    cases = [
        ([{"Effect": "Allow", "NotAction": "iam:*", "Resource": "*"}], False),
        ([own, {"Effect": "Allow", "Action": "iam:*", "Resource": f"arn:aws:iam::*:role/{ROLE}"}], False),
        ([own, {"Effect": "Allow", "Action": "iam:*", "Resource": "*", "Condition": bounded}], False),
        ([everything, {"Effect": "Deny", "Action": "iam:*", "Resource": f"arn:aws:iam::*:role/{ROLE}"}], False),
        ([everything], True),
    ]
    caller = user(node)
    name = caller.arn.rpartition("/")[2]
    for statements, is_allowed in cases:
        iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=policy(*statements))
        for operation in ("PutAccessGrant", "DeleteAccessGrant"):
            answer = call(node, caller.credentials, operation, Team=team, Right="admin")
            assert answer.get("__type") == (None if is_allowed else DENIED), statements
    iam.put_user_permissions_boundary(UserName=name, PermissionsBoundary=boundary)
    assert call(node, caller.credentials, "PutAccessGrant", Team=team, Right="admin")["__type"] == DENIED


def test_conclave_people_is_not_taken_over_or_deleted_and_its_denies_count(node, provider, team):
    root = new_account_root(node)
    iam = client_with_credentials(node, root.credentials, "iam")
    trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": root.arn}})
    iam.create_role(RoleName=ROLE, AssumeRolePolicyDocument=trust)
    grant = {"Team": team, "Right": "admin"}
    assert "Delete the role" in json.dumps(call(node, root.credentials, "PutAccessGrant", **grant))
    iam.delete_role(RoleName=ROLE)
    assert call(node, root.credentials, "PutAccessGrant", **grant)["Changed"]
    assert outcome(iam.delete_role, RoleName=ROLE) == "DeleteConflict"
    person = Person(node, provider, team)
    assert outcome(person.login.client("iam").list_users) == "ok"

    statements = iam.get_role(RoleName=ROLE)["Role"]["AssumeRolePolicyDocument"]["Statement"]
    deny = {**statements[0], "Sid": "No", "Effect": "Deny", "Condition": {"Bool": {"conclave:SignIn": "true"}}}
    iam.update_assume_role_policy(RoleName=ROLE, PolicyDocument=policy(*statements, deny))
    with pytest.raises(Refused):
        person.sign_in()
    assert call(node, root.credentials, "DeleteAccessGrant", **grant)["Changed"]
    assert outcome(iam.delete_role, RoleName=ROLE) == "ok"


def test_list_shows_every_kind_of_grant(node, team):
    assert administer(node, "grant", "--group", team, "--role", team).returncode == 0
    access(node, "grant", "--role", team, "--write", "ssm:/app/*")
    access(node, "grant", "--team", team, "--read", "app/*", "--approvers", "security", "--rotate-after")
    assert "permanent" in access(node, "grant", "--team", team, "--admin", "--for", "8h", "--yes").stderr
    rows = [line.split() for line in access(node, "list").stdout.splitlines() if team in line]
    assert rows[0][:4] == ["team", team, "everything", "admin"] and rows[0][4].endswith("Z")
    assert [" ".join(row) for row in rows[1:]] == [
        f"team {team} app/* read - by security, for up to 1h, then rotate",
        f"team {team} role {team} sign-in - -",
        f"role {team} ssm:/app/* write - -",
    ]


def test_mistakes_are_refused_or_warned_about(node, team):
    folder = new_folder(node, "db")
    assert f"use '{folder}/*'" in access(node, "grant", "--team", team, "--read", folder).stderr
    assert "matches no secret" in access(node, "grant", "--team", team, "--read", f"{folder}x/*").stderr
    assert "matches no parameter" in access(node, "grant", "--team", team, "--read", f"ssm:/{folder}/*").stderr
    assert "use --team" in refused(node, "grant", "--group", team, "--read", "a")
    assert "without wildcards" in refused(node, "grant", "--person", "*@example.org", "--read", "a")
    assert "address in ASCII" in refused(node, "grant", "--person", "a@b@c", "--read", "a")
    assert "SourceIdentity" in refused(node, "grant", "--team", team, "--read", "${aws:username}/*")
    assert "no rotation" in refused(
        node, "grant", "--team", team, "--read", "ssm:/a", "--approvers", "b", "--rotate-after"
    )


def test_explain_who_can_and_missing_rights_see_grants(node, provider, team):
    folder = new_folder(node, "db", "api")
    put_grant(node, Team=team, Pattern=f"{folder}/db")
    put_grant(node, Team=team + "2", Right="write", Pattern=f"{folder}/*", Approvers="security")

    def explain(name, secret, *more):
        arguments = ("--principal", name, "--action", "GetSecretValue", "--resource", f"{folder}/{secret}", *more)
        return json.loads(access(node, "explain", *arguments, "--format", "json").stdout)

    person = Person(node, provider, team, team + "2")
    assert explain(person.email, "db")["reason"].startswith(f"The grant of read on {folder}/db to the team {team}")
    assert "They can request it" in explain(person.email, "api")["changes"][0]
    assert explain("absent@example.org", "db", "--context", f"groups={team}")["decision"] == "allowed"
    entries = json.loads(access(node, "who-can", f"{folder}/db", "--format", "json").stdout)["principals"]
    entries = [entry for entry in entries if team in entry["principal"]]
    assert {entry["type"] for entry in entries} == {"session"}
    assert [team, "team", "yes", "no"] in map(str.split, access(node, "who-can", f"{folder}/db").stdout.splitlines())
    assert [(e["principal"], e["grantee"], e["read"], e["change"]) for e in entries] == [
        (team, "team", "yes", "no"),
        (team + "2", "team", "conditional", "conditional"),
    ]
    questions = [{"Action": "GetSecretValue", "Resource": f"{folder}/{name}"} for name in ("db", "api")]
    answers = person.call("ListMissingRights", Questions=questions)["Answers"]
    assert answers == [{}, {"Missing": "secretsmanager:GetSecretValue"}]


@LONG
def test_grants_need_sign_in_and_name_their_issuer(own_node, provider, team, tmp_path):
    assert "sign-in enable" in refused(own_node, "grant", "--team", team, "--admin")
    enable(own_node, provider)
    put_grant(own_node, Team=team, Right="admin")
    with ScriptedProvider(tmp_path) as other:
        enable(own_node, other)
        with pytest.raises(Refused):
            Person(own_node, other, team)
        assert f"(of {provider.host}" in access(own_node, "list").stdout
        assert "another issuer" in conclave("sign-in", "check", "--data-dir", own_node.data).stdout
    access(own_node, "revoke", "--team", team, "--admin")
