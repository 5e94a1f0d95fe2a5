"""Parameters in the console: listing, creation, values, details, history, labels, tags, and users with permissions on
one path.
"""

import json
from datetime import datetime, timedelta, timezone

import pytest
from looks import check_accessibility
from playwright.sync_api import expect

from support.marks import LONG
from support.node import new_name, new_value
from support.parameters import (
    RawSSM,
    arn,
    describe_parameter,
    get,
    history,
    parameter_policy,
    put,
    statement,
    tag_list,
    tags,
)

pytestmark = pytest.mark.about("parameterstore")

MARKUP = "<img src=x onerror=alert(1)><b>bold</b>"


@pytest.fixture(scope="module")
def ssm(node):
    return node.client(service="ssm")


@pytest.fixture
def path():
    return new_name("/console-")


@pytest.fixture
def person(user):
    return lambda *statements: user(json.dumps({"Version": "2012-10-17", "Statement": statements}))


def decrypt_count(console):
    return sum('"WithDecryption":true' in (request.post_data or "") for request in console.requests)


@LONG
def test_list_has_folders_search_and_pagination(console, node, ssm, path):
    RawSSM(node).put_all(
        [f"{path}/many/{number:02}" for number in range(51)] + [f"{path}/pay/eu/Stripe-key", f"{path}/top"]
    )
    console.load("parameters", folder=path).sign_in()
    console.assert_rows(["many/", "pay/", "top"])
    console.assert_text("51 parameters", "2 folders, 1 parameter · 53 parameters in all")
    console.enter("Search", "sTRIPE")
    console.assert_rows(["pay/eu/Stripe-key"])
    assert "sTRIPE" not in console.page.url
    console.follow("pay/eu/Stripe-key")
    console.back()
    expect(console.control("Search", "searchbox")).to_have_value("sTRIPE")
    console.enter("Search", "nowhere")
    console.assert_text("No parameter matches")
    console.enter("Search", "")
    console.follow("many/")
    console.assert_text("50 parameters on this page")
    console.press("Next page")
    console.assert_rows(["50"])


def test_secure_string_is_created_read_edited_and_deleted(console, ssm, path):
    name = f"{path}/token"
    value = new_value()
    newer = new_value()
    put(ssm, f"{path}/taken")
    console.load("parameters", folder=path).sign_in()
    console.follow("Store a new parameter", "button")
    console.enter("Value", value)
    console.choose("Type", "SecureString: hidden until somebody asks to decrypt it")
    console.expand("Description and tags")
    console.press("Add tag")
    console.enter("Key of tag 1", "team")
    for wrong, words in (
        (f"{path}/", "ends with a slash"),
        ("/a b", "only letters"),
        ("/aws/x", "reserved"),
        (f"{path}/taken", "name is taken"),
    ):
        console.enter("Name", wrong)
        console.press("Store parameter")
        console.assert_text(words)
    console.enter("Name", name)
    console.press("Store parameter")
    console.assert_text("Use this parameter", f"=ssm:{name}")
    assert (get(ssm, name)["Value"], get(ssm, name)["Type"], tags(ssm, name)) == (value, "SecureString", {"team": ""})

    for tab in "history", "tags", "overview":
        console.go("parameters", name, tab)
        console.assert_no_text(value)
    assert decrypt_count(console) == 0
    console.press("Retrieve value")
    console.assert_text(value)
    console.press("Edit value")
    console.enter("Value", newer)
    console.press("Save")
    console.assert_text("The new value is current.")
    assert (get(ssm, name)["Value"], get(ssm, name)["Type"]) == (
        newer,
        "SecureString",
    ) and newer not in console.page.content()

    console.press("Delete parameter", "Delete for good")
    console.assert_rows(["taken"])
    console.go("parameters", name)
    console.assert_text("This does not exist.")


@LONG
def test_conflicting_edit_is_detected(console, ssm, path):
    put(ssm, path, Value="first")
    console.load("parameters", path).sign_in()
    console.press("Edit value")
    console.enter("Value", "mine")
    put(ssm, path, Value="theirs")
    console.press("Save")
    console.assert_text("Somebody has written version 2 since you began.", "it may be yours")
    assert get(ssm, path)["Value"] == "theirs"

    def write_first(route):
        if "PutParameter" in route.request.headers.get("x-amz-target", ""):
            put(ssm, path, Value="at the same moment")
        route.fallback()

    console.press("Cancel", "Edit value")
    console.enter("Value", "mine")
    console.page.route(f"{console.node.endpoint}/", write_first)
    console.press("Save")
    console.assert_text("Somebody else wrote at the same moment", "saved as version 4")
    console.page.unroute_all(behavior="wait")

    console.press("Close", "Edit value")
    console.enter("Value", "too late")
    ssm.delete_parameter(Name=path)
    console.press("Save")
    console.assert_text("Somebody has deleted this parameter")
    assert ssm.get_parameters(Names=[path])["Parameters"] == []


@LONG
def test_history_compares_labels_and_restores_versions(console, ssm, path):
    def labels():
        return [version["Labels"] for version in history(ssm, path)]

    old = put(ssm, path)
    new = put(ssm, path, Type="SecureString")
    console.load("parameters", path, "history").sign_in()
    console.press("Compare version 1")
    console.assert_text("Changed")
    assert old not in console.page.content() and new not in console.page.content()
    console.press("Reveal The whole value")
    console.assert_text(old, new)
    console.press("Close", "Show version 2")
    console.assert_text(new)

    console.press("Close", "Add label to version 1")
    console.enter("Label", "1st")
    console.press("Save")
    console.assert_text("Enter another one.")
    console.enter("Label", "stable")
    console.press("Save", "Add label to version 2")
    assert labels() == [["stable"], []]
    console.enter("Label", "stable")
    console.assert_text("The label moves here from version 1.")
    console.press("Save", "Restore version 1", "Restore")
    console.assert_text("The value of version 1 is current again.")
    assert (get(ssm, path)["Value"], get(ssm, path)["Type"], labels()) == (old, "SecureString", [[], ["stable"], []])
    console.press("Remove label stable", "Remove")
    console.assert_text("The label is removed.")
    assert labels() == [[], [], []]


@LONG
def test_details_and_tags_are_editable_and_markup_is_escaped(console, ssm, path):
    name = f"{path}/motd"
    hourly = parameter_policy("NoChangeNotification", After="36", Unit="Hours")
    put(
        ssm,
        name,
        Value=MARKUP,
        Description=MARKUP,
        Tier="Advanced",
        Policies=json.dumps([hourly]),
        Tags=tag_list(old="x"),
    )
    console.load("parameters", folder=path).sign_in()
    console.assert_text(MARKUP, "old=x")
    console.follow("motd")
    expect(console.active_area.locator("pre").first).to_have_text(MARKUP)
    console.press("Edit details")
    console.enter("Description", "")
    console.expand("Tier, expiry and reminders")
    # Fill these fields directly: each part of a date input is a tab stop, which `Console` cannot count.
    expiry, days = (
        console.active_area.get_by_label(label, exact=True) for label in ("Expires", "Remind days before it expires")
    )
    days.fill("14")
    console.press("Save")
    console.assert_text("needs an expiry")
    expiry.fill("2099-01-02T12:00")
    days.press("Enter")
    console.assert_text("14 days before it expires", "After 36 hours without a change", "2 Jan 2099")
    assert "Description" not in describe_parameter(ssm, name) and get(ssm, name)["Value"] == MARKUP

    console.follow("History")
    console.assert_text(MARKUP)
    expect(console.page.locator("main :is(img, b)")).to_have_count(0)
    console.follow("Tags")
    console.press("Edit tags")
    console.enter("Key of tag 1", "new")
    console.press("Save")
    console.assert_text("The tags are saved.")
    assert tags(ssm, name) == {"new": "x"}


@LONG
def test_path_reader_can_read_only_that_path(console, node, ssm, path, person):
    value = put(ssm, f"{path}/app/password", Type="SecureString")
    put(ssm, f"{path}/other/password")
    console.load("parameters").sign_in(person(statement("Allow", "GetParameter", arn(node, f"{path}/app/*"))))
    console.assert_not_offered("Store a new parameter", "ssm:PutParameter")
    for only in f"{path[1:]}/", "app/", "password":
        console.assert_rows([only])
        console.follow(only)
    console.assert_not_offered("Edit value", "ssm:PutParameter")
    console.assert_not_offered("Delete parameter", "ssm:DeleteParameter")
    console.press("Retrieve value")
    console.assert_text(value)
    expect(console.control("History", "link")).to_have_count(0)
    console.go("parameters", f"{path}/app/password", "history")
    console.assert_text("ask an administrator of your account for ssm:GetParameterHistory")
    console.go("parameters", f"{path}/other/password")
    console.assert_not_offered("Retrieve value", "ssm:GetParameter")


@LONG
def test_path_writer_can_edit_without_list_permission(console, node, ssm, path, person):
    name = f"{path}/host"
    console.load("parameters").sign_in(
        person(statement("Allow", "*", arn(node, f"{path}/*")), statement("Deny", "DescribeParameters"))
    )
    console.assert_text("ssm:DescribeParameters", "You can open a parameter")
    console.follow("Store a new parameter", "button")
    # The list's page has a field "Name" too.
    console.control("Store parameter").wait_for()
    console.enter("Name", name)
    console.enter("Value", "one")
    console.press("Store parameter", "Edit value")
    console.enter("Value", "two")
    console.press("Save")
    console.follow("History")
    console.press("Restore version 1", "Restore")
    console.assert_text("is current again")
    assert [version["Value"] for version in history(ssm, name)] == ["one", "two", "one"]


@pytest.fixture(scope="module")
def sample_data(ssm):
    """Creates sample data for the pages to show."""
    soon = (datetime.now(timezone.utc) + timedelta(days=12)).strftime("%Y-%m-%dT%H:%M:%SZ")
    expiry = json.dumps(
        [
            parameter_policy("Expiration", Timestamp=soon),
            parameter_policy("ExpirationNotification", Before="7", Unit="Days"),
        ]
    )
    for name in "db/host", "db/port", "db/user", "mail/relay", "wide" * 40:
        put(ssm, f"/prod/shop/{name}", Value="example")
    put(
        ssm,
        "/prod/shop/origins",
        Type="StringList",
        Value="shop.example.org,m.example.org",
        Description="Origins that may call the API",
    )
    put(
        ssm,
        "/prod/shop/stripe-key",
        Type="SecureString",
        Tier="Advanced",
        Policies=expiry,
        Description="Trial key",
        Tags=tag_list(team="shop"),
    )
    put(
        ssm,
        "/prod/shop/api-url",
        Value="https://api.example.org/v1",
        Description="Base URL of the API",
        Tags=tag_list(team="shop", tier="1"),
    )
    for version in 2, 3:
        put(ssm, "/prod/shop/api-url", Value=f"https://api.example.org/v{version}")
    ssm.label_parameter_version(Name="/prod/shop/api-url", ParameterVersion=2, Labels=["stable", "release-4.2"])


@LONG
def test_list_accessibility_and_layout(window, sample_data):
    check_accessibility(window().load("parameters", folder="/prod/shop/").sign_in(), "parameters")


@LONG
def test_other_pages_accessibility_and_layout(window, sample_data):
    console = window().load("parameters", create="/prod/shop/").sign_in()
    check_accessibility(console, "parameter-new")
    console.go("parameters", "/prod/shop/origins")
    check_accessibility(console, "parameter-list-value")
    console.go("parameters", "/prod/shop/stripe-key")
    check_accessibility(console, "parameter")
    console.press("Edit details")
    for part in "Encryption", "Checks of the value", "Tier, expiry and reminders":
        console.expand(part)
    check_accessibility(console, "parameter-details")
    for name, title in ("Edit value", "edit"), ("Delete parameter", "delete"):
        console.press("Cancel", name)
        check_accessibility(console, f"parameter-{title}")
    console.press("Cancel")
    for tab in "tags", "activity", "history":
        console.go("parameters", "/prod/shop/api-url", tab)
        check_accessibility(console, f"parameter-{tab}")
    for name, dismiss in ("Show", "Close"), ("Compare", "Close"), ("Restore", "Cancel"), ("Add label to", "Cancel"):
        console.press(f"{name} version 1")
        check_accessibility(console, f"parameter-{name.split()[0].lower()}")
        console.press(dismiss)
