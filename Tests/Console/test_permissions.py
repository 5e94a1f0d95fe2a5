"""A secret's Permissions tab: who has access, grants, and the resource policy."""

import json

import pytest
from looks import check_accessibility
from playwright.sync_api import expect

from support.identities import client_with_credentials, document
from support.keys import outcome
from support.marks import LONG
from support.node import ACCOUNT
from support.operator import conclave

pytestmark = pytest.mark.about("accessgrants", "explain")

READ = "secretsmanager:GetSecretValue"
MARKUP = "<img src=x onerror=alert(1)>"


@pytest.fixture
def secret(sm, name):
    return sm.create_secret(Name=f"{name}/shop/db", SecretString="value")["Name"]


def grant(console, kind, name, access, pattern):
    console.press("Grant access")
    console.choose("Grant to", kind)
    console.enter("Name", name)
    console.choose("Access", access)
    console.enter("Secrets", pattern)
    console.press("Grant")


def cli_grant_changes(node, *arguments):
    """Whether `conclave access grant` changes anything. It compares the policy's name and text byte for byte."""
    done = conclave("access", "grant", *arguments, "--format", "json", **node.client_environment())
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)["changed"]


@LONG
def test_console_grants_match_the_cli_and_the_list_explains_access(console, node, iam, name, secret):
    iam.create_user(UserName=name)
    iam.create_group(GroupName=f"team-{name}")
    iam.add_user_to_group(GroupName=f"team-{name}", UserName=name)
    iam.create_role(
        RoleName=f"role-{name}",
        AssumeRolePolicyDocument=document("sts:AssumeRole", Principal={"Service": "lambda.amazonaws.com"}),
    )
    by_agent = document(
        "secretsmanager:DeleteSecret",
        Resource=f"arn:aws:secretsmanager:*:*:secret:{name}/*",
        Condition={"StringEquals": {"aws:UserAgent": MARKUP}},
    )
    iam.put_role_policy(RoleName=f"role-{name}", PolicyName="own", PolicyDocument=by_agent)
    client = client_with_credentials(node, iam.create_access_key(UserName=name)["AccessKey"])
    console.load("secrets", secret, "permissions").sign_in().assert_text("The root needs no policy", MARKUP)
    expect(console.row(f"team-{name}")).to_have_count(0)

    grant(console, "Group", f"team-{name}", "Read and write", f"{name}/*")
    expect(console.row(f"of the group team-{name}")).to_contain_text(f"{name}UserYesYesPolicy conclave-write-")
    assert outcome(client.put_secret_value, SecretId=secret, SecretString="new") == "ok"
    grant(console, "Role", f"role-{name}", "Read", secret)
    expect(console.row(f"role-{name}")).to_contain_text("YesConditional")
    expect(console.row(f"role-{name}")).to_contain_text("Can be assumed by 1 principal")
    check_accessibility(console, "who-has-access")
    assert not cli_grant_changes(node, "--group", f"team-{name}", "--write", f"{name}/*")
    assert not cli_grant_changes(node, "--role", f"role-{name}", "--read", secret)
    assert iam.get_role_policy(RoleName=f"role-{name}", PolicyName="own")["PolicyDocument"] == json.loads(by_agent)
    console.follow(f"team-{name}")
    console.follow(name)
    expect(console.row("through the group")).to_contain_text(f"Read and write {name}/*")


@LONG
def test_grant_overwrites_nothing_and_falls_back_to_a_managed_policy(console, node, iam, name, secret):
    iam.create_user(UserName=name)
    assert cli_grant_changes(node, "--user", name, "--read", secret)
    (policy,) = iam.list_user_policies(UserName=name)["PolicyNames"]
    edited = document(READ, Resource="arn:aws:secretsmanager:*:*:secret:" + "x" * 1_800)
    iam.put_user_policy(UserName=name, PolicyName=policy, PolicyDocument=edited)
    grant(console.load("secrets", secret, "permissions").sign_in(), "User", name, "Read", secret)
    console.assert_text(f"Somebody has changed the policy {policy}")
    for pattern, advice in (
        ("arn:aws:x", "is an ARN"),
        ("a b", "up to 512"),
        ("${aws:UserAgent}", "unsupported variable"),
    ):
        console.enter("Secrets", pattern)
        console.press("Grant")
        console.assert_text(advice)
    console.enter("Secrets", f"{name}/")
    console.press("Grant")
    console.assert_text("Access is granted", f"managed policy conclave-read-{name}")
    assert iam.get_user_policy(UserName=name, PolicyName=policy)["PolicyDocument"] == json.loads(edited)
    assert not cli_grant_changes(node, "--user", name, "--read", f"{name}/*")


def test_the_resource_policy_is_built_checked_and_saved(console, sm, iam, name, secret):
    reader = iam.create_user(UserName=name)["User"]["Arn"]
    console.load("secrets", secret, "permissions").sign_in()
    console.enter("ARN of a user or role", reader)
    console.press("Check")
    console.assert_text("no policy allows it")
    console.enter("Policy", json.dumps(json.loads(document(READ, Principal="*", Resource="*")), indent=2))
    console.press("Validate")
    console.assert_text("Line 7: ", "grants Public access")
    console.enter("Policy", "")
    console.expand("Add a common statement")
    console.enter("User, role or account", reader)
    console.press("Save policy")
    console.assert_text("is not in the policy yet")
    console.press("Add to the policy", "Validate")
    console.assert_text("The policy is valid")
    console.press("Check")
    console.assert_text("Allowed.")
    console.press("Save policy")
    expect(console.row(name).first).to_contain_text("By statement 1 of the secret's own policy")

    theirs = document(READ, Principal={"AWS": ACCOUNT}, Resource="*")
    sm.put_resource_policy(SecretId=secret, ResourcePolicy=theirs)
    console.press("Save policy")
    console.assert_text("Somebody has changed this policy")
    assert sm.get_resource_policy(SecretId=secret)["ResourcePolicy"] == theirs


@LONG
def test_editing_the_policy_clears_earlier_check_results(window, iam, name, secret):
    reader = iam.create_user(UserName=name)["User"]["Arn"]
    console = window().load("secrets", secret, "permissions").sign_in()
    held = []
    editor = console.page.get_by_label("Policy", exact=True)
    editor.fill(document(READ, Principal={"AWS": reader}, Resource="*"))
    console.enter("ARN of a user or role", reader)
    console.press("Check")
    console.assert_text("Allowed.")
    console.page.route(
        "**/*",
        lambda route: (
            held.append(route) if "ValidateResourcePolicy" in str(route.request.headers) else route.fallback()
        ),
    )
    with console.page.expect_request(lambda request: "ValidateResourcePolicy" in str(request.headers)):
        console.press("Validate")
    editor.fill(document(READ, Principal="*", Resource="*"))
    held[0].fallback()
    console.assert_no_text("The policy is valid")
    console.assert_no_text("Allowed.")


@LONG
def test_delete_resource_policy_permission_suffices_to_remove_a_policy(window, sm, user, secret):
    arn = sm.put_resource_policy(
        SecretId=secret, ResourcePolicy=document(READ, Principal={"AWS": ACCOUNT}, Resource="*")
    )["ARN"]
    rights = [f"secretsmanager:{action}" for action in ("DescribeSecret", "GetResourcePolicy", "DeleteResourcePolicy")]
    console = window().load("secrets", secret, "permissions").sign_in(user(document(rights, Resource=arn)))
    console.enter("Policy", "")
    console.press("Save policy")
    console.assert_text("This secret has no resource policy.")
    console.assert_no_text("Save policy")
    assert "ResourcePolicy" not in sm.get_resource_policy(SecretId=secret)


@LONG
def test_the_root_can_remove_a_policy_that_denies_everything(window, sm, name):
    sm.create_secret(Name=name, SecretString="back")
    sm.put_resource_policy(
        SecretId=name, ResourcePolicy=document("secretsmanager:*", Effect="Deny", Principal="*", Resource="*")
    )
    console = window().load("secrets", name).sign_in()
    console.enter("Policy", "")
    console.press("Save policy", "Retrieve value")
    console.assert_text("back")
    assert "ResourcePolicy" not in sm.get_resource_policy(SecretId=name)


@LONG
def test_folder_reader_sees_the_permissions_that_the_tab_needs(console, reader, name, secret):
    console.load("secrets", secret, "permissions").sign_in(reader(f"{name}/"))
    console.assert_text("for conclave:ListSecretAccess", "for secretsmanager:GetResourcePolicy")
    console.assert_not_offered("Grant access", "iam:PutRolePolicy")
