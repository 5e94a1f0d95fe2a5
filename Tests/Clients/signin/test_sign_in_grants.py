"""Enabling sign-in, and which roles a person may sign in to."""

from __future__ import annotations

import json
import re
import subprocess
import textwrap
from pathlib import Path

import pytest

from support import audit
from support.admin import admin_json, run_admin
from support.findings import findings_with_code, wait_for_finding
from support.functions import call, policy
from support.keys import outcome
from support.laptop import Laptop
from support.manual import commands_of
from support.marks import LONG
from support.node import ACCOUNT, REPOSITORY, Node, executable, new_name
from support.operator import conclave, refusal
from support.sign_in import Browser, Login, Refused, ScriptedProvider, enable, sign_in
from support.sign_in_roles import administer, grant, new_person, new_session, set_trust, trust_policy, try_renew
from support.waiting import wait_for

pytestmark = pytest.mark.about("signin")


@pytest.fixture(scope="module")
def cluster(mfa_cluster):
    return mfa_cluster


def offered_roles(node: Node, provider: ScriptedProvider, sub: str) -> list[str]:
    try:
        return [arn.rsplit("/", 1)[1] for arn in Browser(node, provider).role_page(Login(node).url(), sub).roles]
    except Refused as refused:
        assert refused.status == 403
        return []


@LONG
def test_manual_quick_start_grants_access_to_one_folder(first_node, provider, tmp_path):
    """`conclave login` replaces AWS CLI 2 here; test_aws_login.py runs the real CLI. The client secret is read from
    stdin.
    """
    screen = (REPOSITORY / "docs/run/sign-in.md").read_text().split("\n- [")[0].replace("sudo ", "")
    on_node, as_administrator, as_person = map(textwrap.dedent, re.findall(r"(?:^    .*\n)+", screen, flags=re.M))
    on_node = (
        commands_of(on_node)
        .replace("https://login.example.org", provider.url)
        .replace("https://conclave.example.org:8443", first_node.endpoint)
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


@LONG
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
    assert "with a second factor" in administer(first_node, "grant", "--group", group, "--role", by_factor).stdout
    for claims in ({"groups": [{"name": "contractors"}]}, {"_claim_names": {"groups": "src1"}}):
        with pytest.raises(Refused, match="as a list of names"):
            sign_in(first_node, provider, new_person(provider, email=f"ann@{domain}", **claims)[0], by_email)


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


@LONG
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
        len(
            json.loads(administer(first_node, "grant", "--group", "g", "--role", role, "--dry-run").stdout)["Statement"]
        )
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


@LONG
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
