"""The Access pages: users, groups, roles, policies, access keys and sign-in sessions."""

import json
import re

import pytest
from botocore.exceptions import ClientError
from looks import check_accessibility
from playwright.sync_api import expect

from support.identities import client_with_credentials, document
from support.keys import outcome
from support.marks import LONG
from support.node import ACCOUNT
from support.operator import conclave
from support.sign_in import ScriptedProvider, enable, sign_in
from support.waiting import wait_for

pytestmark = pytest.mark.about("iam", "explain")

MARKUP = "<img/src=x/onerror=alert(1)>"


def create(console, noun, name, **fields):
    """Creates a user, role or policy. `fields` fills in the form for the first of the common statements."""
    console.press(f"Create {noun}")
    console.enter("Name", name)
    for label, text in fields.items():
        console.enter(label, text)
        console.press("Add to the policy")
    console.press("Create")
    expect(console.control(name, "heading")).to_be_focused()


def test_new_user_gets_a_policy_and_an_access_key(console, node, sm, iam, name):
    arn = sm.create_secret(Name=name, SecretString="read")["ARN"]
    iam.create_group(GroupName=name)
    create(console.load("access", "users").sign_in(), "user", name)
    console.press("Write a policy")
    console.enter("Name", "reader")
    console.enter("Policy", document("secretsmanager:GetSecretValue", Resource=arn))
    console.press("Save")
    console.enter("Name of a secret", name)
    console.press("Check")
    console.assert_text("Allowed.")

    console.press("Write a policy")
    console.enter("Name", "Reader")
    console.enter("Policy", document("*", Resource="*"))
    console.press("Save")
    console.assert_text("has a policy reader already")
    console.press("Cancel")
    expect(console.row("reader")).to_contain_text(f"Allow GetSecretValue on {name}")

    console.press("Create access key")
    console.assert_text("Copy the secret now")
    for _ in range(2):
        console.page.keyboard.press("Escape")
    console.press("Copy secret", "Close")
    key = {"SecretAccessKey": console.page.evaluate("() => navigator.clipboard.readText()")}
    key_id = key["AccessKeyId"] = console.row("None recorded").locator("code").inner_text()
    client = client_with_credentials(node, key)
    assert client.get_secret_value(SecretId=name)["SecretString"] == "read"
    console.press(f"Revoke {key_id}", "Revoke")
    console.assert_text("Revoked")
    with pytest.raises(ClientError, match="UnrecognizedClient"):
        client.get_secret_value(SecretId=name)
    console.press("Add to a group")
    console.enter("Group", name)
    console.press("Add")
    console.assert_rows([name])


@LONG
def test_user_page_shows_policies_inherited_from_groups(console, iam, name):
    iam.create_user(UserName=name)
    iam.create_group(GroupName=f"{name}-team")
    iam.put_group_policy(
        GroupName=f"{name}-team",
        PolicyName="read-dev",
        PolicyDocument=document("secretsmanager:GetSecretValue", Resource="*"),
    )
    odd = document("s3:*", Effect="Deny", Resource=f"arn:aws:s3:::{MARKUP}")
    iam.put_group_policy(GroupName=f"{name}-team", PolicyName="odd", PolicyDocument=odd)
    iam.attach_group_policy(GroupName=f"{name}-team", PolicyArn="arn:aws:iam::aws:policy/SecretsManagerReadWrite")
    console.load("access", "users", name).sign_in().assert_text("Nothing is allowed")
    console.press("Add to a group")
    console.enter("Group", f"{name}-team")
    console.press("Add")
    expect(console.row("read-dev")).to_contain_text(f"Inline, through the group {name}-team")
    expect(console.row("SecretsManagerReadWrite")).to_contain_text(f"Attached, through the group {name}-team")
    expect(console.row("read-dev")).to_contain_text("Allow GetSecretValue on everything")
    console.assert_text(f"Deny s3:* on arn:aws:s3:::{MARKUP}")
    expect(console.row("through the group").get_by_role("button")).to_have_count(0)
    console.assert_no_text("Nothing is allowed")
    console.row("read-dev").get_by_role("link").click()
    expect(console.control(f"{name}-team", "heading")).to_be_visible()


@LONG
def test_last_use_of_an_access_key_is_shown(window, fresh_node):
    """Uses a fresh node, because a node stores its first key use immediately but later uses only once a minute."""
    iam = fresh_node.client(service="iam")
    iam.create_user(UserName="ann")
    key = iam.create_access_key(UserName="ann")["AccessKey"]
    client_with_credentials(fresh_node, key, "sts").get_caller_identity()
    wait_for(
        lambda: "LastUsedDate" in iam.get_access_key_last_used(AccessKeyId=key["AccessKeyId"])["AccessKeyLastUsed"],
        90,
        "the use of the key",
    )
    console = window(fresh_node).load("access", "users").sign_in()
    expect(console.row("ann").locator("[data-label='Last used'] time")).to_be_visible()
    console.follow("ann")
    console.assert_text(f"sts in {fresh_node.region}")


@LONG
def test_managed_policy_is_edited_attached_to_a_role_and_detached(console, iam, name):
    arn = f"arn:aws:iam::{ACCOUNT}:policy/{name}"
    create(console.load("access", "policies").sign_in(), "policy", name, Secrets="prod/*")
    console.press("Edit policy")
    console.enter(
        "Policy", document("secretsmanager:DescribeSecret", Resource="arn:aws:secretsmanager:*:*:secret:<a&b>+100%")
    )
    console.press("Save")
    console.assert_text("<a&b>+100%", "v1")
    for _ in range(3):
        iam.create_policy_version(PolicyArn=arn, PolicyDocument=document("kms:Decrypt", Resource="*"))
    console.press("Edit policy")
    console.assert_text("Delete an older version")
    console.press("Close")
    console.go("access", "roles")
    create(console, "role", name, **{"User, role or account": ACCOUNT})
    console.press("Attach a policy")
    console.enter("ARN of the policy", arn)
    console.press("Attach")
    console.assert_rows([name])
    assert iam.get_policy(PolicyArn=arn)["Policy"]["AttachmentCount"] == 1
    console.press(f"Detach {name}", "Detach", "Delete role", "Delete")
    console.assert_text("The role is deleted")
    with pytest.raises(ClientError, match="NoSuchEntity"):
        iam.get_role(RoleName=name)


@LONG
def test_user_list_searches_substrings_and_loads_details_only_for_the_visible_page(console, iam, name):
    names = [f"{name}-{number:02}" for number in range(22)]
    for each in names:
        iam.create_user(UserName=each)
    iam.create_group(GroupName=f"team-{name}")
    iam.add_user_to_group(GroupName=f"team-{name}", UserName=names[21])
    key = iam.create_access_key(UserName=names[21])["AccessKey"]["AccessKeyId"]
    iam.update_access_key(UserName=names[21], AccessKeyId=key, Status="Inactive")
    console.load("access", "users", q=name[3:].upper()).sign_in().assert_rows(names[:20])
    assert sum("Action=ListAccessKeys" in (request.post_data or "") for request in console.requests) == 20
    console.enter("Search users", names[21][3:])
    console.assert_rows([names[21], f"team-{name}"])
    expect(console.row(names[21])).to_contain_text("RevokedNone recorded")
    assert re.search(r"#/access/users\?search=[0-9a-f]{8}$", console.page.url)
    console.enter("Search users", MARKUP)
    console.assert_text("No user matches.")


def test_buttons_without_their_permission_are_not_offered(console, iam, user, name):
    key = user(
        document(
            ["iam:Get*", "iam:ListUsers", "iam:ListRoles", "iam:List*Policies", "iam:ListAccessKeys"], Resource="*"
        )
    )
    me = key["UserName"]
    key_id = key["AccessKeyId"]
    iam.create_role(RoleName=name, AssumeRolePolicyDocument=document("sts:AssumeRole", Principal={"AWS": ACCOUNT}))
    console.load("access", "users", q=me).sign_in(key).assert_not_offered("Create user", "iam:CreateUser")
    expect(console.row(me)).to_contain_text("Needs iam:ListGroupsForUser")
    console.follow(me)
    for label, action in {
        "Delete user": "DeleteUser",
        "Grant access": "PutUserPolicy",
        "Attach a policy": "AttachUserPolicy",
        "Write a policy": "PutUserPolicy",
        "Delete work": "DeleteUserPolicy",
        "Add to a group": "AddUserToGroup",
        "Create access key": "CreateAccessKey",
        f"Revoke {key_id}": "UpdateAccessKey",
        f"Delete {key_id}": "DeleteAccessKey",
        "Check": "SimulatePrincipalPolicy",
    }.items():
        console.assert_not_offered(label, f"iam:{action}")
    console.press("Open work")
    expect(console.active_area.get_by_role("button")).to_have_text(["Close"])
    console.press("Close")
    console.go("access", "roles", name)
    console.assert_not_offered("Edit trust policy", "iam:UpdateAssumeRolePolicy")


@pytest.fixture
def provider(node, tmp_path):
    with ScriptedProvider(tmp_path) as provider:
        enable(node, provider, "--mfa-amr", "otp")
        yield provider
        assert conclave("sign-in", "disable", "--data-dir", node.data).returncode == 0


def sign_in_by_key(console, key=None):
    """Signs in with an access key. That form is collapsed while OIDC sign-in is enabled."""
    console.expand("Use an access key")
    return console.sign_in(key)


@LONG
def test_form_grants_a_role_to_a_group_and_sessions_can_be_ended(console, node, provider, user, window, name):
    sign_in_by_key(console.load("access", "roles")).press("Create role")
    console.enter("Name", name)
    console.choose("Whom to trust", "People who sign in, by group")
    console.enter("Group", "支払${x}")
    console.tick("Require a second factor")
    console.press("Add to the policy", "Create")
    console.assert_text("The role is created")
    again = conclave(
        "sign-in",
        "grant",
        "--group",
        "支払${x}",
        "--role",
        name,
        "--require-mfa",
        "--format",
        "json",
        **node.client_environment(),
    )
    assert json.loads(again.stdout)["changed"] is False

    ann = f"<b>ann-{name[-8:]}@example.org"
    bob = f"bob-{name[-8:]}@example.org"
    other = f"other-{name[-8:]}"
    for email in (ann, bob):
        provider.add_person(email[:-12], email=email, email_verified=True, groups=["支払${x}", other], amr=["otp"])
    assert conclave("sign-in", "grant", "--group", other, "--role", other, **node.client_environment()).returncode == 0
    logins = [sign_in(node, provider, email[:-12], role) for email, role in ((ann, name), (ann, other), (bob, name))]
    auditor = sign_in_by_key(
        window().load("access", "sessions"), user(document("conclave:ListSignInSessions", Resource="*"))
    )
    auditor.assert_not_offered(f"End sessions of {bob}", "conclave:EndSignInSessions")

    console.go("access", "sessions", q=name)
    console.assert_text("3 sessions", "Second factor", "command line from 127.0.0.1", ann)
    console.enter("Search people", f"ANN-{name[-8:]}")
    console.assert_text("2 sessions")
    console.press(f"End sessions of {console.row(ann).locator('strong').inner_text()}")
    console.assert_text("This ends 2 sessions")
    console.press("End sessions")
    console.assert_text("The sessions have ended", "Nobody matches")
    assert [outcome(login.client("sts").get_caller_identity) for login in logins] == [
        "InvalidClientTokenId",
        "InvalidClientTokenId",
        "ok",
    ]


@LONG
def test_folder_reader_sees_the_permissions_that_the_lists_need(console, reader):
    console.load("access", "users").sign_in(reader("prod/shop/")).assert_text("for iam:ListUsers")
    console.go("access", "sessions")
    console.assert_text("for conclave:ListSignInSessions")


@LONG
def test_accessibility_and_layout(window, node, iam, sm, provider):
    def run(*arguments):
        assert conclave(*arguments, **node.client_environment()).returncode == 0

    secret = sm.create_secret(Name="prod/billing/database", SecretString="x")["ARN"]
    iam.create_group(GroupName="billing-team")
    for each in ("billing-ann", "billing-ci", "billing-export"):
        iam.create_user(UserName=each)
        iam.create_access_key(UserName=each)
    iam.add_user_to_group(GroupName="billing-team", UserName="billing-ann")
    run("access", "grant", "--group", "billing-team", "--write", "prod/billing/*")
    run("sign-in", "grant", "--group", "billing", "--role", "billing")
    run("access", "grant", "--role", "billing", "--read", "prod/billing/*")
    office = document(
        "secretsmanager:GetSecretValue", Resource=secret, Condition={"IpAddress": {"aws:SourceIp": "10.20.0.0/16"}}
    )
    policy = iam.create_policy(PolicyName="billing-from-office", PolicyDocument=office)["Policy"]["Arn"]
    for each in ("billing-ann", "billing-export"):
        iam.attach_user_policy(UserName=each, PolicyArn=policy)
    for each in ("maria.keller", "maria.keller", "tom.berg"):
        provider.add_person(each, email=f"{each}@example.org", email_verified=True, groups=["billing"], amr=["otp"])
        sign_in(node, provider, each, "billing")

    console = sign_in_by_key(window().load("access", "users", q="billing"))
    check_accessibility(console, "users")
    for kind, name in (
        ("users", "billing-ann"),
        ("groups", "billing-team"),
        ("policies", policy),
        ("roles", "billing"),
    ):
        console.go("access", kind, name)
        check_accessibility(console, f"one-of-{kind}")
    console.press("Edit trust policy")
    console.enter(
        "Policy", console.active_area.get_by_label("Policy", exact=True).input_value().replace('"Allow",', '"Allow"')
    )
    console.assert_text("A comma is missing")
    check_accessibility(console, "policy-error")
    console.press("Cancel")
    console.go("access", "roles")
    check_accessibility(console, "roles")
    console.press("Create role")
    check_accessibility(console, "new-role")
    console.press("Cancel")
    console.follow("Signed in")
    check_accessibility(console, "signed-in")
    console.press("End sessions of tom.berg@example.org")
    check_accessibility(console, "end-sessions")
    console.press("Cancel")
    console.go("secrets", "prod/billing/database", "permissions")
    check_accessibility(console, "permissions")
    console.press("Grant access")
    check_accessibility(console, "grant-to-people")
    console.choose("Grant to", "Role")
    console.expand("Show the policy")
    console.assert_text(":secret:prod/billing/database-??????")
    check_accessibility(console, "grant")
