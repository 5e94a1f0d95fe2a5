"""The sessions of people who signed in: their audit records, and how they end."""

from __future__ import annotations

import json

import pytest

from support import audit
from support.admin import admin_json
from support.files import files_containing
from support.functions import call, policy, raw_call
from support.identities import client_with_credentials
from support.keys import make_key, new_account_root, outcome
from support.marks import LONG
from support.node import ACCOUNT, Node, new_name
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.sign_in import Browser, Login, Refused, enable, sign_in
from support.sign_in_roles import EVERYTHING, grant, new_person, new_session, set_trust, trust_policy, try_renew
from support.waiting import wait_for

pytestmark = pytest.mark.about("signin")

REVOKED = "UnrecognizedClientException"


@pytest.fixture(scope="module")
def cluster(mfa_cluster):
    return mfa_cluster


def sessions(node: Node, *arguments: str) -> list[dict]:
    return admin_json(node, "sign-in", "sessions", *arguments)[0]["sessions"]


def test_role_chaining_keeps_the_expiry_and_honours_a_deny_on_source_identity(first_node, provider):
    login, email, role = new_session(first_node, provider)
    arn = f"arn:aws:iam::{ACCOUNT}:role/{role}"
    (own,) = trust_policy(first_node, role)["Statement"]
    chain = {"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"}
    set_trust(first_node, role, own, chain)
    link = login.client("sts").assume_role(RoleArn=arn, RoleSessionName="one", DurationSeconds=900)["Credentials"]
    assert (
        client_with_credentials(first_node, link, "sts").assume_role(RoleArn=arn, RoleSessionName="two")["Credentials"][
            "Expiration"
        ]
        == link["Expiration"]
    )
    for name, expected in ((email, "ok"), ("somebody@example.org", "AccessDenied")):
        deny = {
            **chain,
            "Effect": "Deny",
            "Action": "sts:SetSourceIdentity",
            "Condition": {"StringNotEquals": {"sts:SourceIdentity": name}},
        }
        set_trust(first_node, role, own, {**chain, "Action": ["sts:AssumeRole", "sts:SetSourceIdentity"]}, deny)
        assert outcome(login.client("sts").assume_role, RoleArn=arn, RoleSessionName="three") == expected


def test_end_revokes_own_and_derived_sessions_on_every_node_and_audit_names_the_person(cluster, first_node, provider):
    (login, email, role) = new_session(first_node, provider)
    (bystander, _, _) = new_session(first_node, provider)
    owner = new_account_root(first_node)
    secret = new_name()
    iam = client_with_credentials(first_node, owner.credentials, "iam")
    statement = {"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"}
    far = iam.create_role(RoleName="far", AssumeRolePolicyDocument=policy(statement))["Role"]["Arn"]
    iam.put_role_policy(RoleName="far", PolicyName="all", PolicyDocument=EVERYTHING)
    for client in (first_node.client(), owner.sm):
        client.create_secret(Name=secret, SecretString="x")
    assert (
        outcome(login.client("sts").assume_role, RoleArn=far, RoleSessionName="bob", SourceIdentity="bob")
        == "ValidationError"
    )
    derived = login.client("sts").assume_role(RoleArn=far, RoleSessionName="somebody-else")["Credentials"]
    clients = [
        client for node in cluster.nodes for client in (login.client(node=node), client_with_credentials(node, derived))
    ]

    def reads() -> set[str]:
        return {
            outcome(client.get_secret_value, SecretId=secret)
            for client in clients
            for _ in ("read", "from its plan", "by a known reader")
        }

    assert reads() == {"ok"}
    (listed,) = sessions(first_node, email)
    assert (listed["person"], listed["role"], listed["second_factor"]) == (
        email,
        f"arn:aws:iam::{ACCOUNT}:role/{role}",
        False,
    )
    remote = {
        "AWS_ACCESS_KEY_ID": owner.credentials["AccessKeyId"],
        "AWS_SECRET_ACCESS_KEY": owner.credentials["SecretAccessKey"],
    }
    assert (
        json.loads(
            conclave("sign-in", "sessions", "--format", "json", **{**first_node.client_environment(), **remote}).stdout
        )["sessions"]
        == []
    )

    choosing = Login(first_node)
    browser = Browser(first_node, provider)
    page = browser.role_page(choosing.url(), listed["subject"])
    assert admin_json(cluster.nodes[1], "sign-in", "end", email.upper()) == [
        {"ended_sessions": 1, "other_regions": [], "people": [email]}
    ]
    for client in clients:
        client.meta.events.register(
            "before-sign", lambda request, **_: request.headers.add_header("x-conclave-consistency", "stale")
        )
    assert reads() == {REVOKED}
    assert outcome(login.client().put_secret_value, SecretId=secret, SecretString="y") == REVOKED
    assert outcome(login.client("sts").assume_role, RoleArn=far, RoleSessionName="again") == "InvalidClientTokenId"
    assert (try_renew(login), sessions(first_node, email)) == ("TOKEN_EXPIRED", [])
    with pytest.raises(Refused, match="Sign in again"):
        browser.choose(page)
    assert (outcome(bystander.client().get_secret_value, SecretId=secret), try_renew(bystander)) == ("ok", "ok")

    identities = [
        record["userIdentity"]
        for record in audit.records(first_node, "--principal", email, "--action", "GetSecretValue", "--outcome", "ok")
    ]
    assert len(identities) == 18 and {identity["sessionContext"]["sourceIdentity"] for identity in identities} == {
        email
    }
    assert sum(identity["arn"].endswith("/far/somebody-else") for identity in identities) == 9
    assert len(audit.records(first_node, "--principal", email, "--action", "SignIn", "--outcome", "ok")) == 1


def test_account_ends_sessions_only_in_its_own_roles(cluster, first_node, provider):
    sub, email = new_person(provider)
    role = grant(first_node, "--email", email)
    owner = new_account_root(first_node)
    remote = {
        "AWS_ACCESS_KEY_ID": owner.credentials["AccessKeyId"],
        "AWS_SECRET_ACCESS_KEY": owner.credentials["SecretAccessKey"],
    }
    assert (
        conclave(
            "sign-in", "grant", "--email", email, "--role", "far", **{**first_node.client_environment(), **remote}
        ).returncode
        == 0
    )
    own = sign_in(first_node, provider, sub, role)
    foreign = sign_in(first_node, provider, sub, "far")
    (bystander, _, _) = new_session(first_node, provider)
    browser = Browser(first_node, provider)
    page = browser.role_page(Login(first_node).url(), sub)
    assert raw_call(first_node, "EndSignInSessions").json["__type"] == "ValidationException"
    assert call(first_node, "EndSignInSessions", Subject=email) == {"EndedSessions": 0}
    assert call(cluster.nodes[1], "EndSignInSessions", Subject=sub) == {"EndedSessions": 1}
    assert {outcome(own.client(node=node).list_secrets) for node in cluster.nodes} == {REVOKED}
    assert [try_renew(login) for login in (own, foreign, bystander)] == ["TOKEN_EXPIRED", "ok", "ok"]
    with pytest.raises(Refused, match="Sign in again"):
        browser.choose(page, role)
    assert call(first_node, "EndSignInSessions", Subject=sub) == {"EndedSessions": 0}
    assert (
        sum(
            f'"person": "{email}"' in json.dumps(record)
            for record in audit.records(first_node, "--action", "EndSignInSessions")
        )
        == 1
    )
    assert try_renew(sign_in(first_node, provider, sub, role)) == "ok"


def test_every_audit_record_of_a_session_names_the_person(first_node, provider):
    login, email, _ = new_session(first_node, provider)
    key = make_key(first_node)
    secret = new_name()
    login.client().create_secret(Name=secret, SecretString="x", KmsKeyId=key)
    login.client().batch_get_secret_value(SecretIdList=[secret])
    login.client("ssm").get_parameter(Name=f"/aws/reference/secretsmanager/{secret}", WithDecryption=True)
    login.client("kms").describe_key(KeyId=key)
    assert outcome(login.client("iam").get_role, RoleName="absent") == "NoSuchEntity"
    assert (
        outcome(login.client("sts").assume_role, RoleArn=f"arn:aws:iam::{ACCOUNT}:role/absent", RoleSessionName="ab")
        == "AccessDenied"
    )
    access_key = login.credentials["aws_access_key_id"]
    login.renew().sign_out()
    named = audit.records(first_node, "--principal", email)
    actions = {
        "SignIn",
        "CreateSecret",
        "BatchGetSecretValue",
        "GetParameter",
        "DescribeKey",
        "GetRole",
        "AssumeRole",
        "RenewSignIn",
        "SignOut",
    }
    assert actions <= {record["eventName"] for record in named}
    own = [record for record in audit.records(first_node) if record["userIdentity"].get("accessKeyId") == access_key]
    assert len(own) >= 6 and all(
        record in named and record["userIdentity"]["sessionContext"]["sourceIdentity"] == email for record in own
    )


@LONG
def test_mistyped_issuer_or_name_ends_no_session(first_node, provider):
    login, email, _ = new_session(first_node, provider)
    for issuer, words in [
        (f"{provider.url}/typo", "status 404; check --issuer"),
        (f"{provider.url}/", "exactly that as --issuer"),
    ]:
        with pytest.raises(AssertionError, match=f"{words}.*--force"):
            enable(first_node, provider, "--issuer", issuer)
    assert [one["issuer"] for one in admin_json(first_node, "operator", "provider", "list")[0]["providers"]] == [
        provider.url
    ]
    typo = email.replace("example", "exmple")
    missed = conclave("sign-in", "end", typo, "--data-dir", first_node.data, "--format", "json")
    assert missed.returncode == 1
    assert json.loads(missed.stdout) == {
        "ended_sessions": 0,
        "other_regions": [],
        "people": [],
        "similar_names": [email],
    }
    assert f"Did you mean {email}?" in conclave("sign-in", "end", typo, "--data-dir", first_node.data).stdout
    assert try_renew(login) == "ok"


@LONG
def test_sessions_and_client_secret_survive_key_rotation_but_sessions_end_on_limit_or_disable(
    cluster, first_node, provider
):
    login, email, role = new_session(first_node, provider)
    assert conclave("operator", "rotate-keys", "--data-dir", first_node.data).returncode == 0
    sub = sessions(first_node, email)[0]["subject"]
    assert try_renew(login) == "ok"
    try:
        enable(first_node, provider, "--session-limit", "3s")
        short = sign_in(first_node, provider, sub, role)
        assert short.answer["expiresIn"] <= 3
        wait_for(lambda: try_renew(short) == "TOKEN_EXPIRED", 15, "the session limit", every=0.5)
        assert "Expired" in outcome(short.client().list_secrets) and try_renew(login) == "ok"
        assert admin_json(first_node, "sign-in", "disable")[0]["ended_sessions"] >= 1
    finally:
        enable(first_node, provider, "--mfa-amr", "otp")
    assert (outcome(login.client().list_secrets), try_renew(login)) == (REVOKED, "TOKEN_EXPIRED")
    last = sign_in(first_node, provider, sub, role)
    assert conclave("operator", "rotate-keys", "--end-sessions", "--data-dir", first_node.data).returncode == 0
    assert (outcome(last.client().list_secrets), try_renew(last), sessions(first_node)) == (
        REVOKED,
        "TOKEN_EXPIRED",
        [],
    )
    secret = provider.secret_file.read_bytes().strip()
    assert not files_containing(secret, cluster.directory)


@LONG
def test_follower_region_signs_in_without_the_home_region_and_restore_revives_no_session(tmp_path, provider):
    regions = Regions(tmp_path)
    try:
        home = regions.home
        away = regions.away
        regions.region_command(away, "accounts", "follow", HOME)
        regions.region_command(home, "accounts", "share", AWAY)
        for node in regions.nodes:
            enable(node, provider)
        at_home, email, role = new_session(home, provider)
        sub = sessions(home)[0]["subject"]
        wait_for(
            lambda: outcome(away.client(service="iam").get_role_policy, RoleName=role, PolicyName="all") == "ok",
            ARRIVES_SECONDS,
            "the role",
        )
        assert f"Confirmed by {AWAY}." in conclave("sign-in", "end", email, "--data-dir", home.data).stdout
        assert try_renew(at_home) == "TOKEN_EXPIRED"
        home.kill()

        login = sign_in(away, provider, sub, role)
        assert (outcome(login.renew().client().list_secrets), len(sessions(away))) == ("ok", 1)
        assert conclave("operator", "snapshot", "save", tmp_path / "snapshot", "--data-dir", away.data).returncode == 0
        done = conclave("sign-in", "end", sub, "--format", "json", "--data-dir", away.data)
        report = json.loads(done.stdout)
        assert (done.returncode, [row["region"] for row in report.pop("unconfirmed_regions")]) == (1, [HOME])
        assert report == {"ended_sessions": 1, "other_regions": [HOME], "people": [email], "confirmed_regions": []}
        regions.restore(away, tmp_path / "snapshot")
        assert (outcome(login.client().list_secrets), try_renew(login), sessions(away)) == (
            REVOKED,
            "TOKEN_EXPIRED",
            [],
        )
        assert outcome(sign_in(away, provider, sub, role).client().list_secrets) == "ok"
    finally:
        regions.end()
