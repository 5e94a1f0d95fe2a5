"""Trust policy conditions on tokens apply to every claim and every spelling of the issuer. Conditions that can never
apply are refused.
"""

from __future__ import annotations

from typing import Any

import pytest

from support import audit
from support.findings import findings_with_code, wait_for_finding, wait_for_no_finding
from support.functions import policy
from support.identities import client_with_credentials
from support.identity_provider import IdentityProvider
from support.keys import outcome, user
from support.marks import LONG
from support.node import ACCOUNT, Node, new_name
from support.operator import conclave
from support.refusals import refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("iam")

ASSUME_ACTION = "sts:AssumeRoleWithWebIdentity"
PROVIDERS = f"arn:aws:iam::{ACCOUNT}:oidc-provider/"
GITHUB = "token.actions.githubusercontent.com"
GITLAB = "gitlab.com"
CODEBERG = "codeberg.org/api/actions"
GOOGLE = "accounts.google.com"


@pytest.fixture(scope="module")
def signer(tmp_path_factory: pytest.TempPathFactory) -> IdentityProvider:
    """One key signs the tokens of every issuer in this file."""
    return IdentityProvider(tmp_path_factory.mktemp("signer"), "signer.example.org")


class Issuer:
    """An OIDC provider that is registered on the node together with its signing keys. With `arn`, it exists."""

    def __init__(self, node: Node, signer: IdentityProvider, name: str | None = None, arn: str | None = None) -> None:
        self.node = node
        self.signer = signer
        self.name = name or new_host()
        create = node.client(service="iam").create_open_id_connect_provider
        self.arn = (
            arn or create(Url=f"https://{self.name}", ClientIDList=["sts.amazonaws.com"])["OpenIDConnectProviderArn"]
        )
        done = conclave("access", "provider-keys", self.arn, signer.key_set, "--data-dir", node.data)
        assert done.returncode == 0, done.stderr

    def assume(self, role: str, **claims: Any) -> dict:
        token = self.signer.token(**{"iss": f"https://{self.name}", "sub": "app", **claims})
        return self.node.client(service="sts").assume_role_with_web_identity(
            RoleArn=role, RoleSessionName="job", WebIdentityToken=token
        )

    def answer(self, role: str, **claims: Any) -> str:
        return outcome(lambda: self.assume(role, **claims))


@pytest.fixture(scope="module")
def issuer(node: Node, signer: IdentityProvider) -> Issuer:
    return Issuer(node, signer)


def new_host() -> str:
    return f"{new_name('')}.example.org".lower()


def statement(effect: str, provider: str, condition: dict | None = None) -> dict:
    return {
        "Effect": effect,
        "Action": ASSUME_ACTION,
        "Principal": "*" if provider == "*" else {"Federated": provider},
        "Condition": condition or {},
    }


def new_role(node: Node, *statements: dict) -> str:
    return node.client(service="iam").create_role(RoleName=new_name(""), AssumeRolePolicyDocument=policy(*statements))[
        "Role"
    ]["Arn"]


# ---------------------------------------------------------------- claims


@pytest.mark.parametrize(
    ("operator", "claim", "value", "meeting", "failing"),
    [
        ("StringEquals", "actor", "dependabot[bot]", "dependabot[bot]", "ann"),
        ("StringLike", "ref", "refs/heads/feature*", "refs/heads/feature-1", "refs/heads/main"),
        ("StringNotEquals", "ref", "refs/heads/dev", "refs/heads/main", "refs/heads/dev"),
        ("ForAllValues:StringEquals", "ref", "refs/heads/main", "refs/heads/main", "refs/heads/dev"),
        ("StringEquals", "ref_protected", "false", False, True),
        ("Bool", "emailVerified", "true", True, False),
        ("StringEquals", "repository_id", "74", 74, "75"),
        ("NumericLessThan", "run_attempt", "2", 1, 2),
        ("ForAnyValue:StringEquals", "teams", "7", ["red", 7, True], ["red"]),
        ("StringEquals", "https://example.org/tier", "gold", "gold", "tin"),
    ],
)
def test_a_condition_on_any_claim_allows_and_denies(node, issuer, operator, claim, value, meeting, failing):
    condition = {operator: {f"{issuer.name}:{claim}": value}}
    allowing = new_role(node, statement("Allow", issuer.arn, condition))
    denying = new_role(node, statement("Allow", issuer.arn), statement("Deny", issuer.arn, condition))
    answers = [issuer.answer(role, **{claim: given}) for role in (allowing, denying) for given in (meeting, failing)]
    assert answers == ["ok", "AccessDenied", "AccessDenied", "ok"]


def test_deny_matches_scalar_and_list_claims(node, issuer):
    role = new_role(
        node,
        statement("Allow", issuer.arn),
        statement("Deny", issuer.arn, {"StringEquals": {f"{issuer.name}:teams": "guests"}}),
    )
    for teams in ("guests", ["staff", "guests"], [{"id": 1}, "guests"]):
        assert issuer.answer(role, teams=teams) == "AccessDenied"
    assert issuer.answer(role, teams=["staff"]) == "ok"


def test_condition_keys_that_aws_adds_are_available(node, issuer):
    role = new_role(
        node,
        statement(
            "Allow",
            issuer.arn,
            {
                "StringEquals": {f"{issuer.name}:oaud": "web", f"{issuer.name}:aud": "sts.amazonaws.com"},
                "Bool": {"sts:RoleAuthorizedByIdp": "true"},
            },
        ),
    )
    listed = {"https://aws.amazon.com/roles": [role]}
    assert issuer.answer(role, aud="web", azp="sts.amazonaws.com", **listed) == "ok"
    assert issuer.answer(role, aud="other", azp="sts.amazonaws.com", oaud="web", **listed) == "AccessDenied"
    unlisted = new_role(
        node, statement("Allow", issuer.arn), statement("Deny", "*", {"Bool": {"sts:RoleAuthorizedByIdp": "false"}})
    )
    assert issuer.answer(unlisted) == "AccessDenied"


def test_token_with_claims_differing_only_in_case_is_refused(node, issuer):
    role = new_role(node, statement("Allow", issuer.arn))
    for claims in ({"ref": "a", "REF": "b"}, {"Sub": "other"}):
        with refusal("InvalidIdentityToken", containing=["differ only in case"]):
            issuer.assume(role, **claims)


def test_claim_cannot_set_a_condition_key_of_a_service_or_another_issuer(node, signer, issuer):
    service = Issuer(node, signer, "aws")
    for key in ("SourceVpc", "Ec2InstanceSourceVpc", "PrincipalTag/team"):
        role = new_role(node, statement("Allow", service.arn, {"StringEquals": {f"aws:{key}": "x"}}))
        assert service.answer(role, **{key: "x", f"aws:{key}": "x"}) == "AccessDenied"
    role = new_role(node, statement("Allow", issuer.arn, {"StringEquals": {f"{issuer.name}:8443:sub": "x"}}))
    assert issuer.answer(role, **{"8443:sub": "x"}) == "AccessDenied"


def test_a_deny_that_could_never_apply_is_refused(node, issuer):
    allow = statement("Allow", issuer.arn)
    for key in (f"https://{issuer.name}:ref", f"x{issuer.name}:ref", "ref"):
        for statements in (
            [allow, statement("Deny", issuer.arn, {"StringEquals": {key: "dev"}})],
            [statement("Allow", issuer.arn, {"StringNotEquals": {key: "dev"}})],
        ):
            with refusal("MalformedPolicyDocument", containing=[f"supplies the condition key {key}"]):
                new_role(node, *statements)
    for provider in (f"{PROVIDERS}*", f"https://{issuer.name}"):
        with refusal("MalformedPolicyDocument", containing=["would match nobody"]):
            new_role(node, allow, statement("Deny", provider))


# ---------------------------------------------------------------- spellings of an issuer


@pytest.mark.parametrize(("port", "path"), [("", "/tenant/"), ("", "/"), (":8443", "/realms/x"), (":6443", "")])
def test_an_issuer_keeps_its_trailing_slash_and_its_port(node, signer, port, path):
    host = new_host()
    issuer = Issuer(node, signer, host + port + path)
    assert issuer.arn == PROVIDERS + issuer.name
    assert (
        node.client(service="iam").get_open_id_connect_provider(OpenIDConnectProviderArn=issuer.arn)["Url"]
        == issuer.name
    )
    role = new_role(node, statement("Allow", issuer.arn, {"StringNotEquals": {f"{issuer.name}:sub": "excluded"}}))
    assert [issuer.answer(role), issuer.answer(role, sub="excluded")] == ["ok", "AccessDenied"]
    assert issuer.answer(role, iss=f"https://{host}:1{path}") == "InvalidIdentityToken"


@pytest.mark.parametrize(("registered", "written"), [("/t/", "/t"), ("/t", "/t/"), ("/t", ":443/t")])
def test_deny_applies_to_either_issuer_spelling(node, signer, registered, written):
    host = new_host()
    issuer = Issuer(node, signer, host + registered)
    other = host + written
    for deny in (
        statement("Deny", PROVIDERS + other),
        statement("Deny", issuer.arn, {"StringEquals": {f"{other}:sub": "app"}}),
        statement("Deny", other),
    ):
        assert issuer.answer(new_role(node, statement("Allow", issuer.arn), deny)) == "AccessDenied"
    assert (
        issuer.answer(new_role(node, statement("Allow", PROVIDERS + other, {"StringEquals": {f"{other}:sub": "app"}})))
        == "ok"
    )
    with refusal("EntityAlreadyExists", status=409):
        node.client(service="iam").create_open_id_connect_provider(Url=f"https://{other}")


@pytest.mark.parametrize(("denied", "asked"), [("", "/"), ("/", "")])
def test_deny_on_a_provider_arn_applies_to_either_spelling(node, denied, asked):
    host = new_host()
    admin = user(node, "iam:*")
    deny = {"Effect": "Deny", "Action": "iam:*", "Resource": PROVIDERS + host + denied}
    node.client(service="iam").put_user_policy(
        UserName=admin.arn.rpartition("/")[2], PolicyName="not", PolicyDocument=policy(deny)
    )
    create = client_with_credentials(node, admin.credentials, "iam").create_open_id_connect_provider
    assert [outcome(create, Url=f"https://{name}{asked}") for name in (host, new_host())] == ["AccessDenied", "ok"]


def test_identity_policies_match_both_issuer_spellings(node, signer, secret):
    issuer = Issuer(node, signer, f"{new_host()}/t/")
    iam = node.client(service="iam")
    role = new_role(node, statement("Allow", issuer.arn))
    session = issuer.assume(role)["Credentials"]
    everything = {"Effect": "Allow", "Action": "*", "Resource": "*"}

    def deny(**members: Any) -> None:
        document = policy(everything, {**everything, "Effect": "Deny", **members})
        iam.put_role_policy(RoleName=role.split("/")[-1], PolicyName="p", PolicyDocument=document)

    for slash in ("", "/"):
        for key, value in (
            (f"{issuer.name[:-1]}{slash}:sub", "app"),
            ("aws:FederatedProvider", issuer.arn[:-1] + slash),
        ):
            deny(Condition={"StringEquals": {key: value}})
            assert (
                outcome(client_with_credentials(node, session).get_secret_value, SecretId=secret["ARN"])
                == "AccessDeniedException"
            )
    deny(Resource=issuer.arn)
    assert outcome(client_with_credentials(node, session).get_secret_value, SecretId=secret["ARN"]) == "ok"
    assert (
        outcome(
            client_with_credentials(node, session, "iam").delete_open_id_connect_provider,
            OpenIDConnectProviderArn=issuer.arn[:-1],
        )
        == "AccessDenied"
    )


# ---------------------------------------------------------------- public issuers, which anyone can get a token from


def test_google_principal_is_its_host_name(node, signer):
    google = Issuer(node, signer, GOOGLE)
    role = new_role(node, statement("Allow", GOOGLE, {"NumericEquals": {f"{GOOGLE}:google/organization_number": "42"}}))
    assert [google.answer(role, google={"organization_number": number}) for number in (42, 43)] == [
        "ok",
        "AccessDenied",
    ]


@pytest.mark.parametrize(
    ("provider", "condition"),
    [
        (PROVIDERS + GITHUB, {}),
        (PROVIDERS + GITHUB, {"StringLike": {f"{GITHUB}:sub": "*"}}),
        (PROVIDERS + GITHUB, {"StringEquals": {f"{GITHUB}:aud": "sts.amazonaws.com"}}),
        (PROVIDERS + GITLAB, {"StringLike": {f"{GITLAB}:sub": "project_path:*"}}),
        (PROVIDERS + CODEBERG, {"StringEquals": {f"{CODEBERG}:actor": "ann"}}),
        (GOOGLE, {}),
        ("*", {}),
    ],
)
def test_trust_policy_for_a_public_issuer_must_restrict_callers(node, provider, condition):
    name = new_role(
        node, statement("Allow", PROVIDERS + GITHUB, {"StringLike": {f"{GITHUB}:sub": "repo:acme/*"}})
    ).split("/")[-1]
    unrestricted = statement("Allow", provider, condition)
    expected = ["every token of every provider" if provider == "*" else "which is not scoped to all"]
    with refusal("MalformedPolicyDocument", containing=expected):
        new_role(node, unrestricted)
    with refusal("MalformedPolicyDocument", containing=expected):
        node.client(service="iam").update_assume_role_policy(RoleName=name, PolicyDocument=policy(unrestricted))


# ---------------------------------------------------------------- data stored by release 0.8


@LONG
def test_stored_providers_and_trust_policies_survive_the_upgrade(stored_case, signer):
    case = stored_case("policies")
    node = case.nodes[0].start()
    assert conclave("audit", "enable", "--data-dir", node.data).returncode == 0
    iam = node.client(service="iam")
    entra, github, google = (
        Issuer(node, signer, name, PROVIDERS + name.rstrip("/")) for name in ("sts.example.org/tenant/", GITHUB, GOOGLE)
    )
    role, unrestricted, dormant = case.recorded["roles"]

    def check(issuer: Issuer) -> None:
        assert [issuer.answer(role, sub=subject) for subject in ("app", "one", "two")] == [
            "ok",
            "AccessDenied",
            "AccessDenied",
        ]

    check(entra)
    assert [github.answer(unrestricted), google.answer(dormant)] == ["AccessDenied", "AccessDenied"]
    wait_for(
        lambda: "The role is suspended" in str(audit.records(node, "--action", "AssumeRoleWithWebIdentity")),
        30,
        "the cause in the trail",
    )
    assert wait_for_finding(node, "role-public", unrestricted)["severity"] == "critical" and not findings_with_code(
        node, "role-public", dormant
    )
    restricted = policy(statement("Allow", github.arn, {"StringLike": {f"{GITHUB}:sub": "repo:acme/*"}}))
    iam.update_assume_role_policy(RoleName=unrestricted.split("/")[-1], PolicyDocument=restricted)
    wait_for_no_finding(node, "role-public")
    answers = [github.answer(unrestricted, sub=f"repo:{owner}/app:ref:main") for owner in ("acme", "eve")]
    assert answers == ["ok", "AccessDenied"]
    iam.delete_open_id_connect_provider(OpenIDConnectProviderArn=entra.arn + "/")
    again = Issuer(node, signer, entra.name)
    assert again.arn == entra.arn + "/"
    check(again)
