"""The page that compares two folders."""

import json

import pytest
from looks import check_accessibility
from playwright.sync_api import expect

from support.functions import policy
from support.marks import LONG
from support.node import ACCOUNT, new_name, new_value

MARKUP = "<img id=planted src=x>"
VALUE = new_value()
# Each secret's JSON members in staging/ and in prod/. "plain" means a non-JSON value, and None that the secret is
# absent.
SECRETS = {
    "db": (["host", "password", MARKUP], ["host", "password", "port"]),
    "cache": (["url"], ["url"]),
    "token": ("plain", "plain"),
    "mixed": (["key"], "plain"),
    "mail/relay": (["user"], None),
    "legacy": (None, "plain"),
    "retired": ("plain", "plain"),
}


@pytest.fixture(scope="module")
def folders(sm):
    top = new_name("app-")[:10]
    left = f"{top}/staging/"
    right = f"{top}/prod/"
    for name, sides in SECRETS.items():
        for folder, members in zip((left, right), sides):
            if members:
                sm.create_secret(
                    Name=folder + name,
                    SecretString=VALUE if members == "plain" else json.dumps(dict.fromkeys(members, VALUE)),
                )
    sm.delete_secret(SecretId=f"{right}retired")
    return left, right


def assert_row(console, name, *cells):
    row = console.active_area.get_by_role("row").filter(has=console.page.get_by_text(name, exact=True))
    expect(row.locator("td")).to_contain_text([name, *cells])


def read_count(console):
    return sum(request.headers.get("x-amz-target", "").endswith("GetSecretValue") for request in console.requests)


def test_comparison_shows_missing_secrets_and_members_but_no_values(console, folders):
    left, right = folders
    console.load("secrets", folder=left).sign_in().press("Compare folders")
    console.enter("Second folder", right.rstrip("/"))
    console.press("Compare")
    console.assert_text(f"1 missing in {left}", f"2 missing in {right}", "4 in both, members not compared yet")
    assert console.page.url.endswith(f"#/compare?left={left}&right={right}")
    assert_row(console, "mail/relay", "Present", "Missing")
    assert_row(console, "legacy", "Missing", "Present")
    assert_row(console, "retired", "Present", "Scheduled for deletion")
    assert read_count(console) == 0
    console.press("Compare members")
    console.assert_text("2 with different members", "1 with the same members", "1 in both, without members")
    assert_row(console, "db", "port", MARKUP)
    assert_row(console, "mixed", "1 member", "No key/value pairs")
    assert (
        read_count(console) == 8
        and VALUE not in console.page.content()
        and console.page.locator("#planted").count() == 0
    )
    console.tick("Only differences")
    expect(console.active_area.locator("tbody strong")).to_have_text(["db", "legacy", "mail/relay", "mixed", "retired"])
    console.follow(f"Create {right}mail/relay")
    expect(console.active_area.get_by_label("Name", exact=True)).to_have_value(f"{right}mail/relay")


@LONG
def test_unread_members_are_not_reported_as_equal(window, sm, name):
    for side in "ab":
        sm.create_secret(Name=f"{name}/{side}/db", SecretString=json.dumps({"host": VALUE}))
    console = window().load("compare", left=f"{name}/a/", right=f"{name}/b/").sign_in()
    console.tick("Only differences")
    console.assert_text("The members are not compared yet")
    console.assert_no_text("No differences")

    console.press("Compare members")
    console.follow("Keys")
    console.back()
    console.assert_text("1 with the same members")
    assert read_count(console) == 2
    console.press("Compare")
    console.assert_text("members not compared yet")
    console.press("Compare members")
    console.follow(f"Open {name}/a/db")
    sm.put_secret_value(SecretId=f"{name}/a/db", SecretString=json.dumps({"port": VALUE}))
    console.back()
    console.assert_text("members not compared yet")


@LONG
def test_inaccessible_secrets_are_reported_as_neither_missing_nor_equal(console, window, reader, user, folders):
    left, right = folders
    console.load("compare", left=left, right=right).sign_in(reader(left)).assert_text("6 could not be compared")
    assert_row(console, "cache", "Present", "You may not describe")
    console.assert_no_text("missing in")
    describe = {"Effect": "Allow", "Action": "secretsmanager:DescribeSecret", "Resource": "*"}
    read = {
        "Effect": "Allow",
        "Action": "secretsmanager:GetSecretValue",
        "Resource": f"arn:aws:secretsmanager:*:*:secret:{left}*",
    }
    console = (
        window(by_keyboard=console.by_keyboard)
        .load("compare", left=left, right=right)
        .sign_in(user(policy(describe, read)))
    )
    console.press("Compare members")
    console.assert_text("4 could not be compared")
    assert_row(console, "cache", "1 member", "You need secretsmanager:GetSecretValue")
    console.assert_no_text("the same members")


@LONG
def test_permission_from_a_resource_policy_keeps_buttons_enabled(window, user, sm, name):
    key = user(policy({"Effect": "Allow", "Action": "secretsmanager:DescribeSecret", "Resource": "*"}))
    actions = ["secretsmanager:GetSecretValue", "secretsmanager:TagResource"]
    caller = f"arn:aws:iam::{ACCOUNT}:user/{key['UserName']}"
    for path in ("a/db", "a/mail", "b/db"):
        sm.create_secret(Name=f"{name}/{path}", SecretString='{"host": "h"}')
    for path in ("a/db", "b/db"):
        sharing = policy({"Effect": "Allow", "Action": actions, "Principal": {"AWS": caller}, "Resource": "*"})
        sm.put_resource_policy(SecretId=f"{name}/{path}", ResourcePolicy=sharing)
    console = window().load("compare", left=f"{name}/a/", right=f"{name}/b/").sign_in(key)
    console.press("Compare members")
    console.assert_text("1 with the same members")
    console.go("secrets", folder=f"{name}/a/")
    console.assert_text("mail")
    console.tick("Select all on this page")
    console.assert_disabled("Delete selected", "secretsmanager:DeleteSecret")
    expect(console.active_area.get_by_role("button", name="Tag selected")).to_be_enabled()


@LONG
def test_invalid_input_accessibility_and_layout(window, user, folders):
    left, right = folders
    console = window().load("compare", left=left, right=left).sign_in()
    console.assert_text("Enter two different folders")
    console.go("compare", left="no-such/", right="nor-this/")
    console.assert_text("Neither folder has a secret")
    console.go("compare", left=left, right=right)
    console.press("Compare members")
    check_accessibility(console, "compare-folders")
    key = user(policy({"Effect": "Allow", "Action": "secretsmanager:DescribeSecret", "Resource": "*"}))
    window().load("compare", left=left, right=right).sign_in(key).assert_disabled(
        "Compare members", "secretsmanager:GetSecretValue"
    )
