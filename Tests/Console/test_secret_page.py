"""A secret's page: its value, usage snippets, versions, tags and replicas. Results are verified with boto3."""

import json
import re
import subprocess
import sys

import pytest
import yaml
from looks import check_accessibility
from playwright.sync_api import expect

from support.account_replicas import OTHER, Pair
from support.identities import client_with_credentials, document
from support.marks import LONG
from support.node import executable, new_value
from support.operator import conclave
from support.regions import AWAY, HOME

pytestmark = pytest.mark.about("secrets", "replicas")

LOGIN = {"engine": "postgres", "host": "db.example.org", "port": 5432, "username": "shop", "password": "an example"}


def value_of(sm, name):
    return sm.get_secret_value(SecretId=name)["SecretString"]


def test_members_are_revealed_and_copied_one_by_one(console, sm, reader, name):
    password = new_value()
    token = new_value()
    name = f"{name}/db"
    text = f'{{"password": "{password}", "token": "{token}", "id": 12345678901234567890, "2": 1.0}}'
    sm.create_secret(Name=name, SecretString=text)
    console.page.clock.install()
    console.load("secrets", name).sign_in(reader(name.removesuffix("db"))).press("Copy value")
    assert console.clipboard() == text
    console.press("Retrieve value")
    expect(console.active_area.locator("td:first-child")).to_have_text(["password", "token", "id", "2"])
    for key, value in (("token", token), ("id", "12345678901234567890"), ("2", "1.0")):
        console.press(f"Copy {key}")
        assert console.clipboard() == value
    console.press("Reveal password")
    console.assert_text(password)
    assert token not in console.page.content()
    console.page.clock.fast_forward("00:31")
    console.assert_no_text(password)
    console.press("Reveal all as JSON")
    console.assert_text(text)
    console.press("Hide all as JSON")
    check_accessibility(console, "secret-reader")

    sm.put_secret_value(SecretId=name, SecretString='{"password": "newer"}')
    console.press("Copy password")
    console.assert_text("The value has changed since you retrieved it")


@LONG
def test_read_only_user_sees_the_permission_that_each_change_needs(window, sm, reader, name):
    first = sm.create_secret(Name=f"{name}/db", SecretString="a", Tags=[{"Key": "team", "Value": "shop"}])["VersionId"]
    sm.put_secret_value(SecretId=f"{name}/db", SecretString="b")
    console = window().load().sign_in(reader(f"{name}/"))
    for tab, buttons in {
        "overview": {"Edit value": "PutSecretValue", "Edit details": "UpdateSecret", "Delete secret": "DeleteSecret"},
        "versions": {f"Make current {first}": "UpdateSecretVersionStage"},
        "replication": {"Add a replica": "ReplicateSecretToRegions"},
        "tags": {"Edit tags": "TagResource", "Remove team": "UntagResource"},
    }.items():
        console.go("secrets", f"{name}/db", tab)
        for button, action in buttons.items():
            console.assert_not_offered(button, f"secretsmanager:{action}")
    sm.delete_secret(SecretId=f"{name}/db")
    console.go("secrets", f"{name}/db")
    console.assert_not_offered("Restore secret", "secretsmanager:RestoreSecret")
    console.go("new")
    console.assert_not_offered("Store secret", "secretsmanager:CreateSecret")


@LONG
def test_snippets_work_with_special_characters_in_names(console, node, sm, name, tmp_path):
    name = f"-{name}/=1+@"
    key = """it's "$(touch run)" #a.b\\*ü"""
    value = new_value()
    text = json.dumps({key: value, "line\nend": ""})
    sm.create_secret(Name=name, SecretString=text)
    (tmp_path / "conclave").symlink_to(executable())
    (tmp_path / "app").symlink_to("/usr/bin/env")
    environment = {**node.client_environment(), "PATH": str(tmp_path), "AWS_EC2_METADATA_DISABLED": "true"}

    def output(*command):
        return subprocess.run(
            command, cwd=tmp_path, env=environment, check=True, capture_output=True, text=True
        ).stdout.splitlines()

    def snippet(way):
        console.press(way, "Copy the code")
        assert value not in console.clipboard()
        return console.clipboard()

    console.load("secrets", name).sign_in()
    assert f"_1__={text}" in output("/bin/sh", "-c", snippet("conclave run"))
    assert yaml.safe_load(snippet("Kubernetes (ESO)"))["spec"]["data"] == [
        {"secretKey": "_1__", "remoteRef": {"key": name}}
    ]
    console.choose("Take", "All keys of its JSON")
    assert f"it_s____touch_run____a.b___={value}" in output("/bin/sh", "-c", snippet("conclave run"))
    manifest = yaml.safe_load(snippet("Kubernetes (ESO)"))
    assert manifest["spec"] == {"secretStoreRef": {"name": "conclave"}, "dataFrom": [{"extract": {"key": name}}]}
    assert re.fullmatch("[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?", manifest["metadata"]["name"])
    assert not any("GetSecretValue" in request.headers.get("x-amz-target", "") for request in console.requests)

    console.press("Retrieve value")
    expect(console.control("Take", "combobox").locator("option")).to_have_count(3)
    console.choose("Take", f"The key {key}")
    assert f"IT_S____TOUCH_RUN____A_B___={value}" in output("/bin/sh", "-c", snippet("conclave run"))
    assert output(sys.executable, "-c", snippet("Python") + "\nprint(secret)") == [value]
    assert f"JSON.parse(answer.SecretString)[{json.dumps(key, ensure_ascii=False)}]" in snippet("JavaScript")
    [entry] = yaml.safe_load(snippet("Kubernetes (ESO)"))["spec"]["data"]
    assert entry["remoteRef"]["property"] == r"""it\'s \"\$\(touch run\)\" \#a.b\\\*ü"""


def test_value_is_edited_compared_and_rolled_back(console, node, sm, user, name):
    old = new_value()
    token = new_value()
    creator = user(document("secretsmanager:*", Resource="*"))
    text = json.dumps({"password": old, "token": token})
    first = client_with_credentials(node, creator).create_secret(Name=name, SecretString=text)["VersionId"]
    console.load("secrets", name).sign_in().press("Edit value")
    expect(console.active_area.get_by_label("Value of row 2", exact=True)).to_have_css("-webkit-text-security", "disc")
    console.expand("Generator settings")
    console.choose("Characters", "Letters, digits and symbols")
    console.press("Generate a value for row 1", "Save")
    expect(console.control("Edit value")).to_be_focused()
    new = json.loads(value_of(sm, name))["password"]
    assert len(new) == 32 and not new.isalnum() and value_of(sm, name) == text.replace(old, new)

    console.follow("Versions")
    expect(console.active_area.locator(".maker")).to_have_text(["root", creator["UserName"]])
    console.press(f"Compare {first}")
    expect(console.active_area.locator("td:nth-child(-n + 2)")).to_have_text(["password", "Changed", "token", "Same"])
    console.press("Reveal password")
    console.assert_text(old, new)
    console.assert_no_text(token)
    console.press("Close", f"Make current {first}")
    expect(console.row(first)).to_contain_text("Current")
    assert value_of(sm, name) == text


@LONG
def test_a_binary_value_differs_from_its_base64(window, sm, name):
    first = sm.create_secret(Name=name, SecretString="/w==")["VersionId"]
    sm.put_secret_value(SecretId=name, SecretBinary=b"\xff")
    console = window().load("secrets", name, "versions").sign_in()
    console.press(f"Compare {first}", "Reveal The whole value")
    console.assert_text("Changed", "Binary, as Base64")


@LONG
def test_editing_preserves_the_untouched_parts_of_a_value(window, sm, name):
    sm.create_secret(Name=name)
    console = window().load("secrets", name).sign_in()
    console.press("Set a value", "Generate a value for row 1", "Save")
    console.assert_text("The new value is current")
    odd = ' {\n  "9": "%s",\n  "1" : 1.50e3 ,\n  "\\u00fc": "\\/\\ud800",\n  "o": { "a,": [ 1, {"}": ":"} ] }\n}\n'
    for member, before, label, typed, after in (
        ("SecretString", "a\r\nb", "Value", "a\nc\n", "a\r\nc\r\n"),
        (
            "SecretString",
            '{"id": 12345678901234567890}',
            "Value of row 1",
            "12345678901234567891",
            '{"id": 12345678901234567891}',
        ),
        (
            "SecretString",
            '{"a": "1", "pem": "x\\r\\n", "n": [null]}',
            "Value of row 1",
            "2",
            '{"a": "2", "pem": "x\\r\\n", "n": [null]}',
        ),
        ("SecretString", odd % "a", "Value of row 1", "b", odd % "b"),
        ("SecretString", "a\r\nb\nc\rd", "Value", "a\nB\nc\nd", "a\r\nB\nc\rd"),
        ("SecretString", "a\r\nb\nc\rd", "Value", "b\nc\nd", "b\nc\rd"),
        ("SecretString", '{"pem": "x\\r\\ny"}', "Value of row 1", "x\nz", '{"pem": "x\\r\\nz"}'),
        ("SecretString", '{"": "", "a": "1"}', "Value", '{"": "", "a": "2"}', '{"": "", "a": "2"}'),
        ("SecretBinary", b"\0", "Value in Base64", "/w==\n", b"\xff"),
    ):
        sm.put_secret_value(SecretId=name, **{member: before})
        console.press("Edit value")
        console.enter(label, typed)
        console.press("Save")
        console.assert_text("The new value is current")
        assert sm.get_secret_value(SecretId=name)[member] == after


@LONG
def test_adding_and_removing_rows_keeps_the_json_formatting(window, sm, name):
    sm.create_secret(Name=name, SecretString=json.dumps({"a": 1, "b": 2.0}, indent=2))
    console = window().load("secrets", name).sign_in()
    console.press("Edit value", "Remove row 1", "Add row")
    console.enter("Key of row 2", "c")
    console.enter("Value of row 2", "3")
    console.press("Plain text", ".env file", "Key/value", "Save")
    console.assert_text("The new value is current")
    assert value_of(sm, name) == json.dumps({"b": 2.0, "c": "3"}, indent=2)


@LONG
def test_typo_in_a_row_keeps_its_type_and_enter_saves(window, sm, name):
    sm.create_secret(Name=name, SecretString='{"hosts": ["a"], "password": "old"}')
    console = window().load("secrets", name).sign_in()
    console.press("Edit value")
    console.enter("Value of row 1", '["a",]')
    console.press("Save")
    console.assert_text("“hosts” is no longer a number or other JSON")
    console.enter("Value of row 1", "[]")
    console.enter("Value of row 2", "new")
    console.page.keyboard.press("Enter")
    console.assert_text("The new value is current")
    assert value_of(sm, name) == '{"hosts": [], "password": "new"}'


@LONG
def test_edit_that_breaks_json_is_saved_only_when_waived(window, sm, name):
    name = sm.create_secret(Name=f"{name}/db", SecretString='{"a": 1}')["Name"]
    # Use the URL as a person would type it, with the slash in the name unescaped.
    console = window().load("secrets", *name.split("/")).sign_in()
    console.press("Edit value", "Plain text")
    console.enter("Value", '{"a": 2,}')
    console.press("Save")
    console.assert_text("looks like JSON but is not", "is a JSON object, and the new value is not")
    console.press("Continue anyway")
    console.assert_text("The new value is current")
    assert value_of(sm, name) == '{"a": 2,}'


@LONG
def test_different_value_can_be_saved_after_a_lost_response(window, sm, name):
    def lose_answer(route):
        if "PutSecretValue" not in route.request.headers.get("x-amz-target", ""):
            route.fallback()
            return
        sm.put_secret_value(**{key: value for key, value in route.request.post_data_json.items() if key != "Login"})
        route.fulfill(status=500, json={"__type": "InternalServiceError"})

    sm.create_secret(Name=name, SecretString="first")
    console = window().load("secrets", name).sign_in()
    console.press("Edit value", "Plain text")
    console.enter("Value", "second")
    console.page.route(f"{console.node.endpoint}/", lose_answer)
    console.press("Save")
    console.assert_text("The node cannot tell whether this was done.")
    console.page.unroute_all(behavior="wait")
    console.enter("Value", "third")
    console.press("Save")
    console.assert_text("The new value is current")
    assert value_of(sm, name) == "third"


@LONG
def test_unedited_description_is_preserved(window, sm, name):
    sm.create_secret(Name=name, Description="two\r\nlines")
    console = window().load("secrets", name).sign_in()
    console.press("Edit details", "Save")
    console.assert_text("The details are saved")
    assert sm.describe_secret(SecretId=name)["Description"] == "two\r\nlines"


@LONG
@pytest.mark.parametrize("rights", ["secretsmanager:*", "secretsmanager:*SecretValue"])
def test_edit_does_not_overwrite_a_newer_value(window, sm, user, name, rights):
    sm.create_secret(Name=name, SecretString="first")
    console = window().load("secrets", name).sign_in(user(document(rights, Resource="*")))
    console.press("Edit value")
    console.assert_text("Edit the value")
    sm.put_secret_value(SecretId=name, SecretString="of somebody else")
    console.press("Save")
    console.assert_text("has changed since you began")


@LONG
def test_details_and_tags_are_edited_and_deletion_is_undone(console, sm, name):
    sm.create_secret(Name=name, SecretString=new_value(), Tags=[{"Key": "old", "Value": "1"}])
    console.load("secrets", name).sign_in().press("Edit details")
    console.enter("Description", "Für später")
    console.press("Save")
    console.follow("Tags")
    console.press("Edit tags", "Add tag")
    console.enter("Key of tag 1", "new")
    console.enter("Key of tag 2", "<b>")
    console.press("Save", "Remove <b>", "Remove")
    console.assert_text("The tag is removed")
    console.go("secrets", name)
    console.press("Delete secret", "Schedule deletion")
    console.assert_text("This secret is scheduled for deletion")
    assert "DeletedDate" in sm.describe_secret(SecretId=name)
    console.press("Restore secret")
    console.assert_text("The secret is restored")
    found = sm.describe_secret(SecretId=name)
    assert (found["Description"], found["Tags"], found.get("DeletedDate")) == (
        "Für später",
        [{"Key": "new", "Value": "1"}],
        None,
    )


@LONG
def test_a_replica_fails_is_retried_and_promoted(window, by_keyboard, regions, name):
    there = regions.away.client()
    value = new_value()
    there.create_secret(Name=name, SecretString="in the way")
    home = window(regions.home, by_keyboard).load("new").sign_in()
    home.press("Plain text")
    home.enter("Value", value)
    home.enter("Name", name)
    home.expand("Replicas in other regions")
    home.press("Add replica")
    home.enter("Region", AWAY)
    home.press("Store secret")
    home.assert_text("The secret is stored.")
    home.follow("Replication")
    home.assert_text("already exists")
    home.press(f"Retry {AWAY}")
    home.tick("Overwrite a secret of the same name there")
    home.press("Replicate")
    home.assert_text("In sync")
    home.follow("Activity")
    home.assert_text("keeps no audit trail")

    away = window(regions.away, by_keyboard).load("secrets", name).sign_in()
    away.assert_text(f"Replica of {HOME}")
    away.assert_no_text("Delete secret")
    away.follow("Replication")
    away.press("Promote to standalone", "Promote")
    away.assert_text("No replicas")
    assert value_of(there, name) == value and there.describe_secret(SecretId=name).get("PrimaryRegion") != HOME

    regions.create_replicated(f"{name}.other", value)
    home.go("secrets", f"{name}.other", "replication")
    home.press(f"Remove {AWAY}", "Remove")
    home.assert_text("No replicas")


@LONG
def test_a_replica_in_another_account_is_shown(window, node):
    made = json.loads(
        conclave("operator", "account", "create", OTHER, "--data-dir", node.data, "--format", "json").stdout
    )
    root = {"AccessKeyId": made["access_key_id"], "SecretAccessKey": made["secret_access_key"]}
    pair = Pair(node, root)
    window().load("secrets", pair.replica, "replication").sign_in(root).assert_text(
        "Primary in another account", pair.primary, "Pending"
    )


@LONG
def test_accessibility_and_layout(window, sm, regions):
    name = "prod/invoicing/database"
    tags = [{"Key": "team", "Value": "billing"}, {"Key": "conclave:expires", "Value": "2040-01-01"}]
    first = sm.create_secret(
        Name=name, Description="The login of the billing service", SecretString=json.dumps(LOGIN), Tags=tags
    )["VersionId"]
    sm.put_secret_value(SecretId=name, SecretString=json.dumps({**LOGIN, "password": "another example", "ssl": True}))
    console = window().load("secrets", name).sign_in()
    console.press("Retrieve value", "Reveal password", "Keep showing password")
    console.choose("Take", "The key password")
    check_accessibility(console, "secret")
    console.press("Edit value")
    check_accessibility(console, "secret-edit")
    console.press("Cancel", "Delete secret")
    check_accessibility(console, "secret-delete")
    console.press("Cancel")
    for tab in ("tags", "versions"):
        console.go("secrets", name, tab)
        check_accessibility(console, f"secret-{tab}")
    console.press(f"Compare {first}", "Reveal password", "Keep showing password")
    check_accessibility(console, "secret-compare")
    console.press("Close")
    wide = sm.create_secret(
        Name="billing" * 30 + "/" + "wide" * 50,
        Description="wide" * 60,
        Tags=[{"Key": "wide" * 30, "Value": "wide" * 60}],
    )
    sm.delete_secret(SecretId=wide["ARN"])
    console.go("secrets", wide["Name"])
    check_accessibility(console, "secret-deleted")
    regions.create_replicated(name, "x")
    check_accessibility(window(regions.home).load("secrets", name, "replication").sign_in(), "secret-replication")
