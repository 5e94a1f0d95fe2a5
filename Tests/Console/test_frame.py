"""Behaviour shared by all pages: the menu, disabled buttons, and keeping input on Back and Escape."""

from playwright.sync_api import expect

from support.identities import document
from support.marks import LONG
from support.node import new_value

AREAS = (
    "Secrets",
    "Environments",
    "Parameters",
    "Rotation",
    "Access",
    "Requests",
    "Audit",
    "Keys",
    "Cluster",
    "Home",
)


def test_every_area_opens(console):
    console.load().sign_in()
    for area in AREAS:
        console.follow(area)
        expect(console.control(area, "link")).to_have_attribute("aria-current", "page")
        console.assert_no_text("This page cannot be shown")


@LONG
def test_unusable_button_is_hidden_and_a_form_names_the_permission(window, sm, user, name):
    sm.create_secret(Name=f"{name}/a", SecretString="x")
    key = user(document(["secretsmanager:DescribeSecret", "secretsmanager:GetSecretValue", "iam:List*"], Resource="*"))
    console = window(by_keyboard=True).load("secrets", f"{name}/a").sign_in(key)
    console.assert_not_offered("Delete secret", "secretsmanager:DeleteSecret")
    expect(console.control("Retrieve value")).to_be_enabled()
    console.go("new")
    console.assert_text("“Store secret” needs the right secretsmanager:CreateSecret.")


@LONG
def test_back_keeps_a_draft_until_it_is_submitted_or_discarded(console, name):
    field = console.active_area.get_by_label("Name", exact=True)
    console.load("secrets").sign_in().go("new")
    console.enter("Name", name)
    console.back()
    console.go("new")
    expect(field).to_have_value(name)
    console.press("Discard it")
    expect(field).to_have_value("")

    console.enter("Name", name)
    console.enter("Key of row 1", "token")
    console.enter("Value of row 1", new_value())
    console.press("Store secret")
    expect(console.control(name, "heading")).to_be_visible()
    console.back()
    expect(field).to_have_value("")


@LONG
def test_draft_is_dropped_if_its_save_finishes_after_back(window, name):
    console = window().load("keys").sign_in()
    held = []
    console.go("new")
    console.enter("Name", name)
    console.enter("Value of row 1", new_value())
    console.page.route(
        "**/*", lambda route: held.append(route) if "CreateSecret" in str(route.request.headers) else route.fallback()
    )
    console.press("Store secret")
    console.back()
    expect(console.control("Keys", "heading")).to_be_visible()
    held[0].fallback()
    expect(console.control(name, "heading")).to_be_visible()
    console.go("new")
    expect(console.active_area.get_by_label("Name", exact=True)).to_have_value("")


@LONG
def test_restored_page_hides_its_value_again(console, sm, user, name):
    """For a caller without DescribeSecret, the console shows the value and the policy on one page."""
    value = new_value()
    arn = sm.create_secret(Name=name, SecretString=value)["ARN"]
    key = user(document(["secretsmanager:GetSecretValue", "secretsmanager:*ResourcePolicy"], Resource=arn))
    console.load("keys").sign_in(key).go("secrets", name)
    console.enter("Policy", "{")
    console.press("Retrieve value", "Keep showing")
    console.assert_text(value)
    console.back()
    console.go("secrets", name)
    console.assert_text("This page is as you left it")
    console.assert_no_text(value)


@LONG
def test_saving_a_dialog_keeps_unsaved_input_on_the_page(console, sm, iam, name):
    sm.create_secret(Name=name, SecretString="x")
    iam.create_user(UserName=name)
    console.load("secrets", name, "permissions").sign_in()
    console.enter("Policy", "{")
    console.press("Grant access")
    console.choose("Grant to", "User")
    console.enter("Name", name)
    console.press("Grant")
    console.assert_text("Access is granted", "may be out of date")
    expect(console.active_area.get_by_label("Policy", exact=True)).to_have_value("{")
    console.press("Discard it")
    expect(console.row(name).first).to_contain_text("Yes")


@LONG
def test_input_typed_during_a_refresh_is_kept(window, sm, name):
    sm.create_secret(Name=name, SecretString="x")
    console = window().load("secrets", name, "permissions").sign_in()
    held = []
    console.active_area.wait_for()
    console.page.route(
        "**/*",
        lambda route: (
            held.append(route) if "DescribeSecret" in str(route.request.headers) and not held else route.fallback()
        ),
    )
    with console.page.expect_request(lambda request: "DescribeSecret" in str(request.headers)):
        console.page.evaluate("dispatchEvent(new Event('refresh'))")
    console.page.get_by_label("Policy", exact=True).fill("{")
    held[0].fallback()
    console.assert_text("This page is as you left it")
    expect(console.active_area.get_by_label("Policy", exact=True)).to_have_value("{")


@LONG
def test_signing_out_discards_drafts(window, name):
    console = window().load("new").sign_in()
    console.enter("Name", name)
    console.follow("Keys")
    console.press("Sign out")
    console.sign_in().go("new")
    expect(console.active_area.get_by_label("Name", exact=True)).to_have_value("")


@LONG
def test_dialog_with_input_survives_escape_and_back(console, sm, name):
    sm.create_secret(Name=name, SecretString="x")
    dialogs = console.page.locator("dialog")
    console.load("keys").sign_in().go("secrets", name)
    console.press("Edit details")
    dialogs.wait_for()
    console.page.keyboard.press("Escape")
    expect(dialogs).to_have_count(0)

    console.press("Edit details")
    console.enter("Description", "Typed with care")
    for _ in range(3):
        console.page.keyboard.press("Escape")
    console.assert_text("is not saved yet")
    console.back()
    console.press("Save")
    expect(dialogs).to_have_count(0)
    assert sm.describe_secret(SecretId=name)["Description"] == "Typed with care"


@LONG
def test_new_access_key_dialog_survives_escape_and_back(console, iam, name):
    iam.create_user(UserName=name)
    console.load("keys").sign_in().go("access", "users", name)
    console.press("Create access key")
    console.assert_text("The new access key")
    for _ in range(3):
        console.page.keyboard.press("Escape")
    # Without this attribute, a dialog can cancel a phone's Back button only once.
    expect(console.page.locator("dialog")).to_have_attribute("closedby", "none")
    console.back()
    console.press("Copy secret")
    assert len(console.clipboard()) == 40
    console.press("Close")
    expect(console.page.locator("dialog")).to_have_count(0)


@LONG
def test_area_opened_during_an_outage_loads_when_the_node_returns(window, fresh_node):
    console = window(fresh_node).load("keys").sign_in()
    fresh_node.kill()
    console.follow("Parameters")
    console.assert_text("This node does not answer")
    fresh_node.start(same_port=True)
    expect(console.control("Parameters", "heading")).to_be_visible()


@LONG
def test_a_secret_outside_the_folder_cannot_be_retrieved(window, sm, reader, name):
    sm.create_secret(Name=f"{name}-other/a", SecretString="x")
    window().load("secrets", f"{name}-other/a").sign_in(reader(f"{name}/")).assert_not_offered(
        "Retrieve value", "secretsmanager:GetSecretValue"
    )
