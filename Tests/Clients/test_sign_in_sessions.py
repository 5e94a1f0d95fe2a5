"""Which roles a person may sign in to, and how sessions end."""

from __future__ import annotations

import json
import re
import subprocess
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from support import audit
from support.admin import admin_json, run_admin
from support.cluster import Cluster
from support.findings import WATCHED, findings_with_code, wait_for_finding
from support.functions import call, policy, raw_call
from support.identities import client_with_credentials
from support.keys import SHORT, make_key, new_account_root, outcome
from support.laptop import Laptop
from support.marks import LONG
from support.node import ACCOUNT, REPOSITORY, Node, executable, new_name
from support.operator import conclave, refusal
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.release import previous_executable
from support.sign_in import Browser, Login, Refused, ScriptedProvider, enable, sign_in
from support.waiting import wait_for

pytestmark = pytest.mark.about("signin")

REVOKED = "UnrecognizedClientException"
EVERYTHING = policy({"Effect": "Allow", "Action": "*", "Resource": "*"})


@pytest.fixture(scope="module")
def provider(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ScriptedProvider]:
    with ScriptedProvider(tmp_path_factory.mktemp("provider")) as made:
        yield made


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory, provider: ScriptedProvider) -> Iterator[Cluster]:
    made = Cluster(tmp_path_factory.mktemp("sessions"), options=(*SHORT, *WATCHED))
    try:
        enable(made.start().nodes[0], provider, "--mfa-amr", "otp")
        yield made
    finally:
        made.end()


@pytest.fixture
def first_node(cluster: Cluster) -> Node:
    return cluster.nodes[0]


def administer(node: Node, *arguments: object) -> Any:
    return conclave("sign-in", *arguments, **node.client_environment())


def grant(node: Node, *whom: object, role: str | None = None) -> str:
    """Grants a role (a new one by default), gives it full permissions, and returns its name."""
    role = role or new_name("role-")
    done = administer(node, "grant", "--role", role, *whom)
    assert done.returncode == 0, done.stderr
    node.client(service="iam").put_role_policy(RoleName=role, PolicyName="all", PolicyDocument=EVERYTHING)
    return role


def new_person(provider: ScriptedProvider, **claims: Any) -> tuple[str, str]:
    """Adds a person with a verified email address to the provider, and returns their subject and address."""
    sub = new_name("sub-")[:20]
    claims = {"email": f"{sub}@example.org", "email_verified": True, **claims}
    provider.add_person(sub, **claims)
    return sub, claims["email"]


def new_session(node: Node, provider: ScriptedProvider) -> tuple[Login, str, str]:
    """Signs a new person in to a new role. Returns the login, the email address and the role name."""
    sub, email = new_person(provider)
    role = grant(node, "--email", email)
    return sign_in(node, provider, sub, role), email, role


def offered_roles(node: Node, provider: ScriptedProvider, sub: str) -> list[str]:
    try:
        return [arn.rsplit("/", 1)[1] for arn in Browser(node, provider).role_page(Login(node).url(), sub).roles]
    except Refused as refused:
        assert refused.status == 403
        return []


def try_renew(login: Login) -> str:
    try:
        login.renew()
    except Refused as refused:
        return refused.error
    return "ok"


def sessions(node: Node, *arguments: str) -> list[dict]:
    return admin_json(node, "sign-in", "sessions", *arguments)[0]["sessions"]


def trust_policy(node: Node, role: str) -> dict:
    return node.client(service="iam").get_role(RoleName=role)["Role"]["AssumeRolePolicyDocument"]


def set_trust(node: Node, role: str, *statements: dict) -> None:
    node.client(service="iam").update_assume_role_policy(RoleName=role, PolicyDocument=policy(*statements))


def test_manual_quick_start_grants_access_to_one_folder(first_node, provider, tmp_path):
    """`conclave login` replaces AWS CLI 2 here; test_aws_login.py runs the real CLI. The client secret is read from
    stdin.
    """
    screen = (REPOSITORY / "docs/run/sign-in.md").read_text().split("\n- [")[0]
    on_node, as_administrator, as_person = map(textwrap.dedent, re.findall(r"(?:^    .*\n)+", screen, flags=re.M))
    on_node = on_node.replace("https://login.example.org", provider.url).replace(
        "https://conclave.example.org:8443", first_node.endpoint
    )
    on_node = on_node.replace(
        "secret.txt", f"- --ca-file {provider.ca_file} --mfa-amr otp --data-dir {first_node.data}"
    )
    as_administrator = as_administrator.replace("/etc/conclave/ca.pem", str(first_node.ca_file))
    environment = first_node.client_environment()
    environment["PATH"] = f"{Path(executable()).parent}:{environment['PATH']}"
    done = subprocess.run(
        ["sh", "-ec", on_node + as_administrator],
        input=provider.secret_file.read_text(),
        env=environment,
        cwd=tmp_path,
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert done.returncode == 0 and provider.client_secret not in done.stdout + done.stderr, done.stderr

    laptop = Laptop(tmp_path, first_node, Browser(first_node, provider))
    assert "AWS_CA_BUNDLE" not in laptop.environment
    laptop.config.parent.mkdir()
    laptop.config.write_text((tmp_path / "conclave-profile.ini").read_text())
    laptop.login(new_person(provider, groups=["payments"])[0], *as_person.removeprefix("aws login ").split())
    names = ["prod/payments/db", "prod/billing/db"]
    client = first_node.client(**laptop.credentials())
    for name in names:
        first_node.client().create_secret(Name=name, SecretString="x")
    assert [outcome(client.get_secret_value, SecretId=name) for name in names] == ["ok", "AccessDeniedException"]


def test_groups_verified_email_and_mfa_determine_the_offered_roles(first_node, provider):
    group = "team ${aws:userid} <b>"
    domain = "roles.example.org"
    by_group = grant(first_node, "--group", group)
    by_domain = grant(first_node, "--domain", domain.upper())
    by_email = grant(first_node, "--email", f"Ann@{domain}")
    by_factor = grant(first_node, "--group", group, "--require-mfa")
    for claims, roles in [
        ({"groups": ["other", group]}, {by_group}),
        ({"groups": [group], "amr": ["pwd", "otp"]}, {by_group, by_factor}),
        ({"email": f"ANN@{domain}"}, {by_domain, by_email}),
        ({"email": f"ann@{domain}", "email_verified": False, "domain": domain}, set()),
        ({"email": f"ann@sub.{domain}"}, set()),
    ]:
        assert set(offered_roles(first_node, provider, new_person(provider, **claims)[0])) == roles, claims
    assert "second factor" in refusal(administer(first_node, "grant", "--group", group, "--role", by_factor))
    for claims in ({"groups": [{"name": "contractors"}]}, {"_claim_names": {"groups": "src1"}}):
        with pytest.raises(Refused, match="as a list of names"):
            sign_in(first_node, provider, new_person(provider, email=f"ann@{domain}", **claims)[0], by_email)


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


def test_allow_needs_the_sign_in_condition_key_but_any_deny_applies(first_node, provider):
    group = new_name("group-")
    role = grant(first_node, "--group", group)
    (sub, _) = new_person(provider, groups=[group, "contractors"], **{"conclave:SignIn": True})
    (allow,) = trust_policy(first_node, role)["Statement"]
    issuer = allow["Principal"]["Federated"].split("/", 1)[1]
    first_node.client(service="iam").create_open_id_connect_provider(
        Url=provider.url, ClientIDList=[provider.client_id]
    )

    def with_token() -> str:
        return outcome(
            first_node.client(service="sts").assume_role_with_web_identity,
            RoleArn=f"arn:aws:iam::{ACCOUNT}:role/{role}",
            RoleSessionName="ann",
            WebIdentityToken=provider.id_token(sub),
        )

    assert (offered_roles(first_node, provider, sub), with_token()) == ([role], "AccessDenied")
    set_trust(first_node, role, {**allow, "Condition": {"ForAnyValue:StringEquals": {f"{issuer}:groups": group}}})
    assert (offered_roles(first_node, provider, sub), with_token()) == ([], "ok")
    set_trust(
        first_node,
        role,
        allow,
        {**allow, "Effect": "Deny", "Condition": {"ForAnyValue:StringEquals": {f"{issuer}:groups": "contractors"}}},
    )
    assert offered_roles(first_node, provider, sub) == []

    set_trust(first_node, role, {**allow, "Condition": {"Bool": {"conclave:SignIn": "true"}}})
    arn = wait_for_finding(first_node, "role-open", f"arn:aws:iam::{ACCOUNT}:role/{role}")["subject"]
    set_trust(first_node, role, allow)
    wait_for(
        lambda: not findings_with_code(first_node, "role-open", arn),
        30,
        "a grant to a group to be no finding",
        every=0.5,
    )


def test_group_names_may_be_non_ascii(first_node):
    group = "支払い-é-😀"
    role = grant(first_node, "--group", group)
    assert group in json.dumps(trust_policy(first_node, role), ensure_ascii=False)
    assert (
        json.loads(administer(first_node, "grant", "--group", group, "--role", role, "--format", "json").stdout)[
            "changed"
        ]
        is False
    )
    assert administer(first_node, "revoke", "--group", group, "--role", role).returncode == 0
    assert group not in json.dumps(trust_policy(first_node, role), ensure_ascii=False)


def test_grant_and_revoke_edit_only_their_statement_and_renewal_reauthorizes(first_node, provider):
    login, email, role = new_session(first_node, provider)
    other = {"Effect": "Allow", "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}, "Action": "sts:AssumeRole"}
    (own,) = trust_policy(first_node, role)["Statement"]
    assert (
        json.loads(administer(first_node, "grant", "--email", email, "--role", role, "--format", "json").stdout)[
            "changed"
        ]
        is False
    )
    assert (
        len(json.loads(administer(first_node, "grant", "--group", "g", "--role", role, "--print").stdout)["Statement"])
        == 2
    )
    assert (try_renew(login), login.answer["expiresIn"]) == ("ok", 900)

    assert administer(first_node, "revoke", "--email", email, "--role", role).returncode == 0
    assert try_renew(login) == "INSUFFICIENT_PERMISSIONS"
    assert "no such grant" in refusal(administer(first_node, "revoke", "--email", email, "--role", role))
    grant(first_node, "--email", email, role=role)
    assert (trust_policy(first_node, role)["Statement"], try_renew(login)) == ([own], "ok")

    set_trust(first_node, role, other, {**own, "Sid": "ByTerraform", "Action": [own["Action"]]})
    assert administer(first_node, "revoke", "--email", email, "--role", role).returncode == 0
    assert trust_policy(first_node, role)["Statement"] == [other]

    iam = first_node.client(service="iam")
    iam.delete_role_policy(RoleName=role, PolicyName="all")
    iam.delete_role(RoleName=role)
    grant(first_node, "--email", email, role=role)
    assert try_renew(login) == "INSUFFICIENT_PERMISSIONS", "a new role of that name does not continue the session"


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


def test_policies_can_require_mfa(first_node, provider):
    group = new_name("group-")
    secret = new_name()
    role = grant(first_node, "--group", group)
    first_node.client().create_secret(Name=secret, SecretString="x")
    deny = {
        "Effect": "Deny",
        "Action": "*",
        "Resource": "*",
        "Condition": {"Bool": {"aws:MultiFactorAuthPresent": "false"}},
    }
    first_node.client(service="iam").put_role_policy(RoleName=role, PolicyName="factor", PolicyDocument=policy(deny))
    logins = [
        sign_in(first_node, provider, new_person(provider, groups=[group], amr=[method])[0], role)
        for method in ("otp", "pwd")
    ]
    assert [outcome(login.client().get_secret_value, SecretId=secret) for login in logins] == [
        "ok",
        "AccessDeniedException",
    ]
    records = audit.records(first_node, "--secret", secret, "--action", "GetSecretValue")
    assert sorted(record["userIdentity"]["sessionContext"]["attributes"]["mfaAuthenticated"] for record in records) == [
        "false",
        "true",
    ]


def test_explain_and_who_can_evaluate_the_trust_policy(first_node, provider):
    group = new_name("group-")
    secret = new_name()
    role = grant(first_node, "--group", group)
    (sub, email) = new_person(provider, groups=[group])

    def explain(*more: str) -> dict:
        return admin_json(
            first_node, "access", "explain", "--principal", email, "--action", "sign-in", "--resource", role, *more
        )[0]

    unknown = explain()
    assert unknown["decision"] == "implicit_deny" and ":groups" in unknown["changes"][0]
    given = explain("--context", f"groups={group}")
    assert (
        given["decision"] == "allowed" and "not known" in unknown["notes"][0] and "not known" not in given["notes"][0]
    )
    sign_in(first_node, provider, sub, role)
    assert explain()["decision"] == "allowed"
    first_node.client().create_secret(Name=secret, SecretString="x")
    text = conclave("access", "who-can", secret, "--data-dir", first_node.data).stdout
    assert "conclave:SignIn is true" in text and f":groups is {group}" in text


def test_mistyped_issuer_or_name_ends_no_session(first_node, provider):
    login, email, _ = new_session(first_node, provider)
    for issuer, words in [
        (f"{provider.url}/typo", "status 404; check --issuer"),
        (f"{provider.url}/", "exactly that as --issuer"),
    ]:
        with pytest.raises(AssertionError, match=f"{words}.*--force"):
            enable(first_node, provider, "--issuer", issuer)
    assert [one["issuer"] for one in admin_json(first_node, "provider", "list")[0]["providers"]] == [provider.url]
    typo = email.replace("example", "exmple")
    assert admin_json(first_node, "sign-in", "end", typo) == [
        {"ended_sessions": 0, "other_regions": [], "people": [], "similar_names": [email]}
    ]
    assert f"Did you mean {email}?" in conclave("sign-in", "end", typo, "--data-dir", first_node.data).stdout
    assert try_renew(login) == "ok"


def test_grants_for_a_previous_issuer_are_reported_replaced_and_revoked(first_node, provider):
    def checked() -> dict:
        return {
            (one["name"], one["result"]): one["detail"]
            for one in json.loads(run_admin(first_node, "sign-in", "check").stdout)["checks"]
        }

    group = new_name("group-")
    role = grant(first_node, "--group", group)
    (sub, email) = new_person(provider, groups=[group])
    own = trust_policy(first_node, role)["Statement"]
    try:
        done = conclave(
            "sign-in",
            "enable",
            "--data-dir",
            first_node.data,
            "--issuer",
            f"{provider.url}/old",
            "--client-id",
            "c",
            "--public-client",
            "--public-url",
            first_node.endpoint,
            "--ca-file",
            provider.ca_file,
            "--force",
        )
        assert "conclave sign-in check" in done.stdout and "grants for another issuer" in done.stderr, done.stderr
        checks = checked()
        assert checks["discovery", "failed"].endswith("check --issuer") and ("roles", "ok") not in checks
        grant(first_node, "--group", group, role=role)
        (stale,) = trust_policy(first_node, role)["Statement"]
    finally:
        enable(first_node, provider, "--mfa-amr", "otp")
    assert (
        f"role/{role} ({provider.host}/old)" in checked()["roles", "warning"]
        and offered_roles(first_node, provider, sub) == []
    )
    (answer,) = admin_json(
        first_node, "access", "explain", "--principal", email, "--action", "SignIn", "--resource", role
    )
    assert f"{provider.host}/old" in answer["changes"][0]
    grant(first_node, "--group", group, role=role)
    assert trust_policy(first_node, role)["Statement"] == own and ("roles", "warning") not in checked()
    set_trust(first_node, role, stale, *own)
    assert administer(first_node, "revoke", "--group", group, "--role", role).stderr == ""
    assert [statement["Effect"] for statement in trust_policy(first_node, role)["Statement"]] == ["Deny"]


@pytest.mark.parametrize(
    "flag, text",
    [
        ("--issuer", "http://127.0.0.1:1"),
        ("--public-url", "https://127.0.0.1:1/path"),
        ("--client-id", "a b"),
        ("--session-limit", "25h"),
        ("--session-limit", "soon"),
        ("--groups-claim", ""),
    ],
)
def test_bad_settings_are_refused_and_change_nothing(first_node, provider, flag, text):
    flags = {"--issuer": provider.url, "--client-id": "other", "--public-url": first_node.endpoint, flag: text}
    words = [word for pair in flags.items() for word in pair]
    assert flag in refusal(conclave("sign-in", "enable", "--data-dir", first_node.data, "--public-client", *words))
    assert call(first_node, "DescribeSignIn")["settings"]["client_id"] == provider.client_id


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
    assert not [file for file in cluster.directory.rglob("*") if file.is_file() and secret in file.read_bytes()]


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
        assert f"on a node of: {AWAY}" in conclave("sign-in", "end", email, "--data-dir", home.data).stdout
        assert try_renew(at_home) == "TOKEN_EXPIRED"
        home.kill()

        login = sign_in(away, provider, sub, role)
        assert (outcome(login.renew().client().list_secrets), len(sessions(away))) == ("ok", 1)
        assert conclave("operator", "snapshot", "save", tmp_path / "snapshot", "--data-dir", away.data).returncode == 0
        assert admin_json(away, "sign-in", "end", sub) == [
            {"ended_sessions": 1, "other_regions": [HOME], "people": [email]}
        ]
        regions.restore(away, tmp_path / "snapshot")
        assert (outcome(login.client().list_secrets), try_renew(login), sessions(away)) == (
            REVOKED,
            "TOKEN_EXPIRED",
            [],
        )
        assert outcome(sign_in(away, provider, sub, role).client().list_secrets) == "ok"
    finally:
        regions.end()


def test_enable_is_refused_until_the_upgrade_is_activated(make_node, provider):
    node = make_node(binary=previous_executable("--0.8"))
    assert conclave("cluster", "upgrade", "--hold", "--data-dir", node.start().data).returncode == 0
    node.stop()
    node.binary = executable()
    with pytest.raises(AssertionError, match="conclave cluster upgrade"):
        enable(node.start(same_port=True), provider)
    assert "upgrade" in refusal(
        conclave("provider", "allow", provider.url, "--ca-file", provider.ca_file, "--data-dir", node.data)
    )
