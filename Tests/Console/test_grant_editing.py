"""Editing a grant loses none of its terms, and never gives more than the old or the new grant does."""

import json

import pytest
from looks import check_accessibility
from playwright.sync_api import expect

from support.ci_jobs import JobIssuer, github_claims
from support.grants import access, call, put_grant
from support.identities import document
from support.keys import outcome
from support.marks import LONG
from support.node import ACCOUNT
from support.operator import conclave

pytestmark = [LONG, pytest.mark.about("accessgrants", "explain")]


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


def open_grants(console):
    console.load("access").expand("Use an access key")
    return console.sign_in()


def grants_of(node, name):
    rows = [row for row in call(node, None, "ListAccessGrants")["Grants"] if row["Name"] == name]
    return [{key: value for key, value in row.items() if key not in ("GrantId", "Warnings")} for row in rows]


def patterns_of(node, name):
    return [row["Pattern"] for row in grants_of(node, name)]


def change_pattern(console, name, old, new):
    console.press(f"Edit read {old} for {name}")
    console.enter("Secrets", new)
    console.press("Save")


@pytest.fixture
def program(node, name):
    node.client(service="iam").create_user(UserName=name)
    access(node, "grant", "--user", name, "--read", "prod/*")
    return name


def test_edit_keeps_every_term_and_refuses_to_undo_another_edit(console, node, name):
    approvers = {"ApproverTeams": ["cn=leads,dc=example", "security"], "ApproverPeople": ["ann@example.org", "a,b"]}
    flags = dict.fromkeys(("RequireMfa", "RotateAfter", "ShowNames"), True)
    put_grant(node, Team=name, Pattern="prod/*", DurationSeconds=5000, MaxDurationSeconds=1234, **approvers, **flags)
    (before,) = grants_of(node, name)
    change_pattern(open_grants(console), name, "prod/*", "prod/shop/")
    console.assert_text("The grant is saved.")
    assert grants_of(node, name) == [{**before, "Pattern": "prod/shop/*"}]

    console.press(f"Edit read prod/shop/* for {name}")
    check_accessibility(console, "grant-edit")
    call(node, None, "DeleteAccessGrant", Team=name, Right="read", Pattern="prod/shop/*")
    console.press("Save")
    console.assert_text("The grant has changed or ended meanwhile")
    assert grants_of(node, name) == []


@pytest.mark.parametrize("pattern", ["prod/shop/*", "dev/*", "ssm:/dev/*"])
def test_edit_of_a_policy_is_one_write(window, node, program, pattern):
    console = open_grants(window())
    change_pattern(console, program, "prod/*", pattern)
    console.assert_text("The grant is saved.", f"Nothing that you can see matches {pattern}")
    assert patterns_of(node, program) == [pattern]
    console.go("overview")
    console.assert_text(f"changed a grant of the user {program} to read on {pattern}")


def test_revocation_names_what_remains_and_outlasts_the_file(window, node, program, tmp_path):
    file = tmp_path / "access.yaml"
    file.write_text(json.dumps({"name": program, "grants": [{"user": program, "read": "prod/*"}]}))
    assert conclave("apply", file, "--yes", **node.client_environment()).returncode == 0
    own = document("secretsmanager:Get*", Resource="*")
    node.client(service="iam").put_user_policy(UserName=program, PolicyName="own", PolicyDocument=own)
    console = open_grants(window())
    console.expand("These give access too")
    console.assert_text(f"the policy own of the user {program}")
    console.press(f"Revoke read prod/* from {program}", "Revoke")
    console.assert_text("The grant is revoked.", f"may still be allowed by the policy own of the user {program}")
    again = conclave("apply", file, "--yes", **node.client_environment())
    assert again.returncode == 2 and "was revoked" in again.stdout and patterns_of(node, program) == []


def test_failed_edit_keeps_a_hand_written_policy_with_the_new_name(window, node, program):
    iam = node.client(service="iam")
    granted = json.loads(access(node, "grant", "--user", program, "--read", "dev/*", "--format", "json").stdout)
    policy = {"UserName": program, "PolicyName": granted["policy_name"]}
    iam.put_user_policy(**policy, PolicyDocument=document(["kms:ListKeys"], Resource="*"))
    console = open_grants(window())
    change_pattern(console, program, "prod/*", "dev/*")
    console.assert_text("Somebody has changed the policy")
    assert patterns_of(node, program) == ["prod/*"]
    assert "kms:ListKeys" in str(iam.get_user_policy(**policy))


def test_revoke_removes_the_inline_and_the_managed_copy(window, node, program):
    iam = node.client(service="iam")
    (grant,) = grants_of(node, program)
    text = access(node, "grant", "--user", program, "--read", "prod/*", "--dry-run").stdout.strip()
    managed = iam.create_policy(PolicyName=grant["PolicyName"], PolicyDocument=text)["Policy"]
    iam.attach_user_policy(UserName=program, PolicyArn=managed["Arn"])
    console = open_grants(window())
    console.control(f"Revoke read prod/* from {program}").first.click()
    console.press("Revoke")
    console.assert_text("The grant is revoked.")
    assert grants_of(node, program) == []


def test_edit_says_that_a_file_manages_the_grant(window, node, name, tmp_path):
    file = tmp_path / "access.yaml"
    file.write_text(f"name: production\ngrants:\n  - {{team: {name}, read: prod/*}}\n")
    applied = conclave("apply", file, "--yes", **node.client_environment())
    assert applied.returncode == 0, applied.stderr
    console = open_grants(window())
    console.press(f"Edit read prod/* for {name}")
    console.assert_text("A file manages this grant: production.")
    console.tick("Require a second factor")
    console.press("Save")
    console.assert_text("The grant is saved.")
    assert [(row["RequireMfa"], row["ManagedBy"]) for row in grants_of(node, name)] == [(True, ["production"])]
    console.go("overview")
    console.assert_text(f"applied a file that adds the grant to team {name}: read prod/*")


def test_grant_to_a_repository_is_edited_and_revoked(window, node, provider):
    repository = ("--gitlab", "acme/shop", "--issuer", f"https://{provider.host}", "--branch", "main")
    access(node, "grant", *repository, "--read", "prod/*")
    access(node, "grant", *repository, "--read", "dev/*")
    role = grants_of(node, "acme/shop")[0]["Role"]
    console = open_grants(window())
    expect(console.page.get_by_text("if acme/shop is renamed")).to_have_count(1)
    console.press("Revoke read dev/* from acme/shop", "Revoke")
    console.assert_text("The grant is revoked.")
    console.assert_no_text("deleted.")
    change_pattern(console, "acme/shop", "prod/*", "${aws:userid}/*")
    console.assert_text("takes no policy variable")
    console.enter("Secrets", "prod/shop/*")
    console.press("Save")
    console.assert_text("The grant is saved.", f"acme/shopRepository · GitLab at {provider.host} · branch main")
    check_accessibility(console, "grants-of-all-kinds")
    console.press("Revoke read prod/shop/* from acme/shop", "Revoke")
    console.assert_text("It was the last one, so its role is deleted.")
    assert outcome(node.client(service="iam").get_role, RoleName=role) == "NoSuchEntity"


def test_a_job_outside_its_grant_is_explained(window, node, tmp_path):
    with JobIssuer(tmp_path) as issuer:
        access(node, "grant", "--github", "acme/web", "--issuer", issuer.url, "--branch", "main", "--read", "prod/*")
        prefix = f"arn:aws:iam::{ACCOUNT}"
        access(node, "provider-keys", f"{prefix}:oidc-provider/{issuer.host}", issuer.key_set, "--data-dir", node.data)
        claims = github_claims("acme/web", ref="refs/heads/<b>")
        token = issuer.token(claims, f"conclave:{ACCOUNT}")
    role = grants_of(node, "acme/web")[0]["Role"]
    members = {"RoleArn": f"{prefix}:role/{role}", "RoleSessionName": "job", "WebIdentityToken": token}
    assert outcome(node.client(service="sts").assume_role_with_web_identity, **members) == "AccessDenied"
    console = open_grants(window())
    console.go("audit")
    console.press(f"Explain AssumeRoleWithWebIdentity by {claims['sub']}")
    console.assert_text("claim ref is 'refs/heads/<b>'", "Run5001", "Started byann", f"Role{role}")
    check_accessibility(console, "audit-explain-token")
    console.press("Close")
    console.go("overview")
    console.assert_text(f"created the identity provider {issuer.host}")
