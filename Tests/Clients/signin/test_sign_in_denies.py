"""A Deny on signed-in people applies in trust, identity and secret policies, also to derived sessions. A Deny that can
never apply is reported as a finding.
"""

from __future__ import annotations

import json
import time

import pytest

from support.admin import run_admin
from support.findings import findings_with_code
from support.functions import policy
from support.identities import client_with_credentials
from support.keys import make_key, outcome
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.sign_in import enable, sign_in
from support.sign_in_flow import add_person, create_role, role_page, trust_statement
from support.waiting import wait_for

pytestmark = pytest.mark.about("signin", "explain")

NODE_COUNT = 1
DENIED = "AccessDeniedException"
NEVER_APPLIES = "deny-never-applies"
SETTINGS = ("--mfa-amr", "otp", "--userinfo")
CHAIN = {"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"}
DENY_READ = {"Effect": "Deny", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}
COLLEAGUE = {
    "email": "ann@example.org",
    "email_verified": True,
    "groups": ["staff"],
    "realm_access": {"roles": ["staff"]},
    "amr": ["otp"],
}


@pytest.fixture(scope="module", autouse=True)
def settings(cluster, shared_provider) -> None:
    enable(cluster.nodes[0], shared_provider, *SETTINGS)


def deny_in_secret(node, condition: dict) -> str:
    """Creates a secret whose policy denies reading under `condition`, and returns its ARN."""
    arn = node.client().create_secret(Name=new_name(), SecretString="x")["ARN"]
    node.client().put_resource_policy(
        SecretId=arn, ResourcePolicy=policy({**DENY_READ, "Principal": "*", "Condition": condition})
    )
    return arn


def test_a_deny_on_the_source_identity_matches_an_address_in_any_case(first_node, shared_provider) -> None:
    address = "Jose.Garcia@Example.org"
    person = add_person(shared_provider, **{**COLLEAGUE, "email": address})
    role = create_role(first_node, shared_provider, CHAIN)
    allowed = deny_in_secret(first_node, {"StringEquals": {"aws:SourceIdentity": "Ann@Example.org"}})
    denied = deny_in_secret(first_node, {"StringEquals": {"aws:SourceIdentity": address}})
    condition = {"StringEquals": {"sts:SourceIdentity": address}}
    guarded = create_role(first_node, shared_provider, trust_statement(shared_provider, condition, "Deny"))
    assert {role, guarded} & set(role_page(first_node, shared_provider, person).roles) == {role}
    for client in session_clients(first_node, shared_provider, person, role):
        assert [outcome(client.get_secret_value, SecretId=arn) for arn in (allowed, denied)] == ["ok", DENIED]


def session_clients(node, provider, sub: str, role: str) -> list:
    """Returns clients for the person's session and for a session derived from it."""
    login = sign_in(node, provider, sub, role)
    return [
        login.client(),
        client_with_credentials(
            node, login.client("sts").assume_role(RoleArn=role, RoleSessionName="derived")["Credentials"]
        ),
    ]


def assert_deny_holds(
    node, provider, condition: dict, denied: str, colleague: str, userinfo: dict | None = None
) -> None:
    """Checks that, in each kind of policy, a Deny with `condition` blocks the subject `denied` but not `colleague`.

    `userinfo` is the provider's userinfo response for `denied`, which may differ from the ID token.
    """
    role = create_role(node, provider, CHAIN)
    guarded = create_role(node, provider, trust_statement(provider, condition, "Deny"))
    chained = create_role(node, provider, CHAIN, {**CHAIN, "Effect": "Deny", "Condition": condition})
    by_identity = node.client().create_secret(Name=new_name(), SecretString="x")["ARN"]
    document = policy({**DENY_READ, "Resource": by_identity, "Condition": condition})
    node.client(service="iam").put_role_policy(
        RoleName=role.rsplit("/", 1)[1], PolicyName="deny", PolicyDocument=document
    )
    by_secret = deny_in_secret(node, condition)

    def results(sub: str) -> dict:
        login = sign_in(node, provider, sub, role)
        derived = client_with_credentials(
            node, login.client("sts").assume_role(RoleArn=role, RoleSessionName="derived")["Credentials"]
        )
        found = {
            f"{kind} policy, {session} session": outcome(client.get_secret_value, SecretId=arn)
            for kind, arn in (("identity", by_identity), ("secret", by_secret))
            for session, client in (("own", login.client()), ("derived", derived))
        }
        found["trust policy, AssumeRole"] = outcome(
            login.client("sts").assume_role, RoleArn=chained, RoleSessionName="derived"
        )
        found["trust policy, sign-in"] = "ok" if guarded in role_page(node, provider, sub).roles else DENIED
        return found

    assert not {place: result for place, result in results(colleague).items() if result != "ok"}
    provider.userinfo = userinfo or {}
    assert not {place: result for place, result in results(denied).items() if not result.startswith("AccessDenied")}
    assert not [
        finding
        for finding in findings_with_code(node, NEVER_APPLIES)
        if finding["subject"] in (role, guarded, chained, by_secret)
    ]


@pytest.mark.parametrize(
    "operator, key, value, claims",
    [
        pytest.param(
            "StringEquals", "email", "Bob.Smith@example.org", {"email": "Bob.Smith@example.org"}, id="address as sent"
        ),
        pytest.param(
            "StringEquals",
            "email",
            "BOB@example.org",
            {"email": "bob@Example.ORG"},
            id="address in another case",
            marks=LONG,
        ),
        pytest.param(
            "StringLike",
            "email",
            "*@Partner.example",
            {"email": "bob@PARTNER.example"},
            id="address by pattern",
            marks=LONG,
        ),
        pytest.param(
            "StringNotEquals",
            "email",
            "Ann@Example.org",
            {"email": "bob@example.org"},
            id="all but one address",
            marks=LONG,
        ),
        pytest.param(
            "StringEquals",
            "email",
            "Bob@example.org",
            {"email": "bob@example.org", "email_verified": False},
            id="unverified",
            marks=LONG,
        ),
        pytest.param(
            "StringEquals", "domain", "Partner.example", {"email": "bob@partner.EXAMPLE"}, id="domain", marks=LONG
        ),
        pytest.param(
            "ForAnyValue:StringEquals", "groups", "contractors", {"groups": ["staff", "contractors"]}, id="group"
        ),
        pytest.param(
            "StringEquals",
            "groups",
            "contractors",
            {"groups": ["staff", "contractors"]},
            id="group without ForAnyValue",
            marks=LONG,
        ),
        pytest.param(
            "ForAnyValue:StringEquals",
            "realm_access.roles",
            "temp",
            {"realm_access": {"roles": ["temp"]}},
            id="nested claim",
            marks=LONG,
        ),
    ],
)
def test_deny_on_a_claim_applies(first_node, flow_provider, operator, key, value, claims):
    denied = add_person(flow_provider, **{**COLLEAGUE, **claims})
    colleague = add_person(flow_provider, **COLLEAGUE)
    assert_deny_holds(first_node, flow_provider, {operator: {f"{flow_provider.host}:{key}": value}}, denied, colleague)


@LONG
def test_deny_on_the_subject_applies(first_node, flow_provider):
    denied, colleague = (add_person(flow_provider, **COLLEAGUE) for _ in range(2))
    assert_deny_holds(
        first_node, flow_provider, {"StringEquals": {f"{flow_provider.host}:sub": denied}}, denied, colleague
    )


@LONG
def test_deny_applies_to_a_group_sent_only_in_userinfo(first_node, flow_provider):
    denied, colleague = (add_person(flow_provider, **COLLEAGUE) for _ in range(2))
    condition = {"ForAnyValue:StringEquals": {f"{flow_provider.host}:groups": "contractors"}}
    assert_deny_holds(
        first_node, flow_provider, condition, denied, colleague, userinfo={"groups": ["staff", "contractors"]}
    )


@LONG
def test_deny_applies_to_a_group_from_a_nested_claim(first_node, flow_provider):
    denied, colleague = (
        add_person(flow_provider, realm_access={"roles": [group]}) for group in ("contractors", "staff")
    )
    enable(first_node, flow_provider, "--groups-claim", "realm_access.roles")
    try:
        assert_deny_holds(
            first_node,
            flow_provider,
            {"ForAnyValue:StringEquals": {f"{flow_provider.host}:groups": "contractors"}},
            denied,
            colleague,
        )
    finally:
        enable(first_node, flow_provider, *SETTINGS)


@LONG
def test_deny_on_mfa_age_applies(first_node, flow_provider):
    denied = add_person(flow_provider, **COLLEAGUE, auth_time=int(time.time()) - 7200)
    colleague = add_person(flow_provider, **COLLEAGUE)
    assert_deny_holds(
        first_node, flow_provider, {"NumericGreaterThan": {"aws:MultiFactorAuthAge": "3600"}}, denied, colleague
    )


@LONG
def test_mfa_age_increases_during_a_session(first_node, flow_provider):
    arn = deny_in_secret(first_node, {"NumericGreaterThan": {"aws:MultiFactorAuthAge": "3600"}})
    role = create_role(first_node, flow_provider, CHAIN)
    clients = session_clients(
        first_node, flow_provider, add_person(flow_provider, **COLLEAGUE, auth_time=int(time.time()) - 3596), role
    )

    def reads() -> set[str]:
        return {outcome(client.get_secret_value, SecretId=arn) for client in clients for _ in range(3)}

    assert reads() == {"ok"}
    wait_for(lambda: reads() == {DENIED}, 15, "the Deny to apply", every=0.3)


def test_deny_on_the_sign_in_key_blocks_only_signed_in_people(first_node, flow_provider):
    arn = deny_in_secret(first_node, {"Bool": {"conclave:SignIn": "true"}})
    clients = [
        *session_clients(
            first_node,
            flow_provider,
            add_person(flow_provider, **COLLEAGUE),
            create_role(first_node, flow_provider, CHAIN),
        ),
        first_node.client(),
    ]
    assert [outcome(client.get_secret_value, SecretId=arn) for client in clients] == [DENIED, DENIED, "ok"]


@LONG
def test_batch_reads_and_explain_honour_a_deny_on_a_group(first_node, flow_provider):
    arn = deny_in_secret(first_node, {"ForAnyValue:StringEquals": {f"{flow_provider.host}:groups": "contractors"}})
    role = create_role(first_node, flow_provider, CHAIN)
    for group, decision, count in [("staff", "allowed", 1), ("contractors", "explicit_deny", 0)]:
        sub = add_person(flow_provider, groups=[group])
        for client in session_clients(first_node, flow_provider, sub, role):
            assert len(client.batch_get_secret_value(SecretIdList=[arn])["SecretValues"]) == count
        done = run_admin(
            first_node, "access", "explain", "--principal", sub, "--action", "GetSecretValue", "--resource", arn
        )
        assert json.loads(done.stdout)["decision"] == decision


def test_a_deny_that_can_never_apply_is_a_finding_until_it_is_corrected(first_node, flow_provider):
    def findings() -> dict[str, dict]:
        return {finding["subject"]: finding for finding in findings_with_code(first_node, NEVER_APPLIES)}

    iam = first_node.client(service="iam")
    user = new_name("user-")
    in_vpc = {"StringEquals": {"aws:SourceVpc": "vpc-1"}}
    user_arn = iam.create_user(UserName=user)["User"]["Arn"]
    iam.put_user_policy(
        UserName=user, PolicyName="deny", PolicyDocument=policy({**DENY_READ, "Sid": "InVpc", "Condition": in_vpc})
    )
    secret = deny_in_secret(first_node, {"ForAnyValue:StringEquals": {"other.example.org:groups": "contractors"}})
    role = create_role(
        first_node, flow_provider, trust_statement(flow_provider, {"Bool": {"conclave:SignedIn": "true"}}, "Deny")
    )
    key = make_key(
        first_node, {"Effect": "Deny", "Principal": "*", "Action": "kms:Decrypt", "Resource": "*", "Condition": in_vpc}
    )
    # A negated condition is true when the key is absent, so this Deny does apply and is not a finding.
    deny_in_secret(first_node, {"StringNotEquals": {"aws:SourceVpc": "vpc-1"}})
    expected = {
        user_arn: "'InVpc'",
        secret: "other.example.org:groups",
        role: "conclave:SignedIn",
        key: "aws:SourceVpc",
    }
    wait_for(lambda: set(findings()) == set(expected), 15, "a finding for each policy", every=0.3)
    for subject, finding in findings().items():
        assert finding["severity"] == "warning" and expected[subject] in finding["text"], finding

    iam.delete_user_policy(UserName=user, PolicyName="deny")
    first_node.client().delete_resource_policy(SecretId=secret)
    wait_for(lambda: set(findings()) == {role, key}, 15, "the corrected policies to be no findings", every=0.3)


@LONG
def test_deny_on_mfa_age_is_a_finding_while_mfa_is_not_configured(first_node, flow_provider):
    arn = deny_in_secret(first_node, {"NumericGreaterThan": {"aws:MultiFactorAuthAge": "3600"}})
    enable(first_node, flow_provider)
    try:
        assert (
            "--mfa-amr"
            in wait_for(lambda: findings_with_code(first_node, NEVER_APPLIES, arn), 15, "the finding", every=0.3)[0][
                "text"
            ]
        )
    finally:
        enable(first_node, flow_provider, *SETTINGS)
    wait_for(lambda: not findings_with_code(first_node, NEVER_APPLIES, arn), 15, "the finding to end", every=0.3)
