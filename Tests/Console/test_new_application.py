"""New applications and new environments: they are staged, reviewed, saved, and then found by their names."""

import json

import pytest
from browser import HOSTILE
from looks import check_accessibility
from playwright.sync_api import expect
from test_environments import assert_row, edit, read_count, show, value_of

from support.marks import LONG
from support.node import new_name

DOTENV = "LOG_LEVEL=debug\nAPI_KEY=dev-key\nSENTRY_DSN=\n"
DROP = """(target, bytes) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([new Uint8Array(bytes)], ".env"));
    return target.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
}"""


def names_in(sm):
    return sorted(secret["Name"] for secret in sm.list_secrets()["SecretList"])


def store(sm, *names):
    for name in names:
        sm.create_secret(Name=name, SecretString="info")


def start(console, name, dotenv="LOG_LEVEL=info"):
    console.enter("Name", name)
    console.enter("Paste a .env file", dotenv)
    console.press("Continue")


def add_environment(console, name):
    console.press("New environment")
    console.enter("Name", name)
    console.press("Add environment")


def assert_columns(console, *folders):
    expect(console.active_area.locator("thead .environment")).to_have_text(list(folders))


@pytest.fixture
def app():
    return new_name("app-")[:12]


def test_application_from_a_dotenv_file_gets_a_production_with_its_own_credential(window, fresh_node):
    sm = fresh_node.client()
    console = window(fresh_node).load().sign_in()
    console.follow("Create your first application")
    start(console, "shop", DOTENV)
    console.assert_text("shop is not saved yet", "cannot be empty: SENTRY_DSN", "2 changes staged")
    expect(console.active_area.get_by_role("columnheader")).to_have_text(["Variable", "dev/shop/"])
    assert console.page.url.endswith("#/environments?folders=dev/shop/")
    assert names_in(sm) == []
    console.press("Review and save", "Save 2 secrets")
    console.assert_text("shop is saved.")
    expect(console.control("Create a token", "link")).to_have_attribute(
        "href", "#/environments/access?folders=dev/shop/"
    )

    console.press("Add another environment", "prod", "Add environment")
    assert_row(console, "API_KEY", "•", "Missing")
    console.press("Fill 2 gaps… in prod/shop/", "Generate API_KEY", "Stage")
    console.assert_text("2 changes staged")
    assert names_in(sm) == ["dev/shop/API_KEY", "dev/shop/LOG_LEVEL"]
    console.press("Review and save", "Save 2 secrets")
    console.assert_text("prod is saved.")
    assert value_of(sm, "prod/shop/LOG_LEVEL") == "debug"
    assert value_of(sm, "dev/shop/API_KEY") == "dev-key" != value_of(sm, "prod/shop/API_KEY")
    console.follow("Home")
    expect(console.active_area.locator(".application")).to_have_text(["shopdev2 secretsprod2 secrets"])


@LONG
def test_pages_are_accessible_and_a_dropped_file_is_read(window, fresh_node, by_keyboard):
    console = window(fresh_node, by_keyboard).load("environments").sign_in()
    check_accessibility(console, "applications-none")
    console.press("New application")
    console.enter("Name", "shop")
    file = f"{DOTENV}GREETING='grüß'".replace("\n", "\r\n").encode("utf-16")
    is_left_to_browser = console.control("Paste a .env file", "textbox").evaluate(DROP, list(file))
    assert not is_left_to_browser
    console.assert_text("Found 4 variables")
    check_accessibility(console, "new-application")
    console.press("Continue")
    check_accessibility(console, "new-application-staged")
    console.press("Review and save", "Save 3 secrets")
    check_accessibility(console, "new-application-saved")
    assert value_of(fresh_node.client(), "dev/shop/GREETING") == "grüß"
    console.press("New environment", "prod")
    check_accessibility(console, "new-environment")
    console.press("Add environment")
    check_accessibility(console, "new-environment-empty")


@LONG
def test_bad_input_is_refused_and_kept(window, fresh_node):
    sm = fresh_node.client()
    store(sm, "shop/development/A", "mailer/production/A")
    console = window(fresh_node).load().sign_in()
    console.press("Find anything")
    console.enter("Search secrets, parameters and pages", "new app")
    console.page.keyboard.press("Enter")
    expect(console.control("First environment", "combobox")).to_have_value("development")
    for name, dotenv, message in (
        ("", "A=1", "The application has no name"),
        ("web shop", "A=1", "characters that are not allowed"),
        (HOSTILE[:90], "A=1", "characters that are not allowed"),
        ("test", "A=1", "would take “test” for the environment of test/development/"),
        ("blog", "# nothing\n", "There are no variables"),
        ("blog", "A=\nB=", "Every variable in the file is empty"),
        ("blog", "no assignment", "Line 1 is not NAME=VALUE"),
        ("mailer", "A=1", "mailer exists already"),
    ):
        start(console, name, dotenv)
        console.assert_text(message)
    console.follow("open mailer")
    assert_columns(console, "mailer/production/")
    console.go("environments", "new")
    expect(console.control("Paste a .env file", "textbox")).to_have_value("A=1")
    console.enter("First environment", "demo")
    start(console, "blog")
    console.assert_text("would not recognize “demo” as an environment")
    assert len(names_in(sm)) == 2


@LONG
@pytest.mark.parametrize(
    ("existing", "name", "folder"),
    [
        ("shop/dev/A", "live-chat", "live-chat/dev/"),
        ("prod/shop/A", "test-runner", "dev/test-runner/"),
        ("acme/dev/shop/A", "blog", "acme/dev/blog/"),
        ("shop-prod/A", "blog", "blog-dev/"),
    ],
)
def test_one_variable_follows_the_naming_of_other_applications(window, fresh_node, existing, name, folder):
    sm = fresh_node.client()
    store(sm, existing)
    console = window(fresh_node).load("environments", "new").sign_in()
    console.enter("Name", name)
    console.press("One variable")
    console.enter("Variable", "GREETING")
    console.enter("Value", f"{HOSTILE}\n")
    console.press("Continue", "Review and save", "Save 1 secret")
    console.assert_text("is saved.")
    assert value_of(sm, f"{folder}GREETING") == HOSTILE
    console.follow("All applications")
    expect(console.active_area.locator(".application", has_text=name).locator("li")).to_have_text(["dev1 secret"])


@LONG
def test_calls_do_not_grow_with_applications_and_an_unlisted_one_is_found(window, fresh_node):
    sm = fresh_node.client()
    console = window(fresh_node).load("keys").sign_in()
    calls = []
    for numbers in range(100), range(100, 1000):
        store(sm, *(f"{('dev', 'staging', 'prod')[number % 3]}/app{number:03}/A" for number in numbers))
        console.requests.clear()
        console.go("environments", "new")
        console.assert_text("First environment")
        calls.append(sum("SearchSecrets" in each.headers.get("x-amz-target", "") for each in console.requests))
        console.go("keys")
    assert calls[1] <= calls[0]
    console.go("environments", "new")
    start(console, "app998")
    console.assert_text("app998 exists already")


@LONG
def test_columns_keep_promotion_order_and_staged_changes_and_a_sixth_hides_one(window, sm, app):
    store(sm, f"{app}/staging/LOG_LEVEL")
    console = show(window(), [f"{app}/staging/"])
    console.assert_text("LOG_LEVEL")
    for text in "Compare", "Result", "same letter":
        expect(console.active_area.get_by_text(text)).to_be_hidden()
    edit(console, f"{app}/staging/LOG_LEVEL", "warn")
    for name in "prod", "dev", "qa", "local":
        add_environment(console, name)
    assert_columns(console, *(f"{app}/{name}/" for name in ("local", "dev", "qa", "staging", "prod")))
    console.press(f"Fill 1 gap from staging into {app}/local/", "New environment")
    for name, message in ("PROD", "is on this page already"), (HOSTILE[:60], "would not recognize"):
        console.enter("Name", name)
        console.press("Add environment")
        console.assert_text(message)
    console.enter("Name", "prod-eu")
    console.choose("Column to hide", "local")
    console.press("Add environment")
    assert_columns(console, *(f"{app}/{name}/" for name in ("dev", "qa", "staging", "prod", "prod-eu")))
    console.press("Review and save", "Save 2 secrets")
    console.assert_text("Saved 2 secrets.")
    assert value_of(sm, f"{app}/local/LOG_LEVEL") == "warn"


@LONG
def test_environment_beside_production_is_not_filled_from_it(window, fresh_node):
    sm = fresh_node.client()
    store(sm, "prod/shop/API_KEY", "local/shop/API_KEY")
    console = show(window(fresh_node), ["prod/shop/"])
    console.assert_text("Not shown: local.")
    add_environment(console, "dev")
    console.assert_text("copies production's values only one at a time")
    assert_row(console, "API_KEY", "Missing", "•")
    console.assert_no_text("Fill 1 gap")
    add_environment(console, "staging")
    console.press("Import .env")
    console.enter("Paste a .env file", "API_KEY=mine")
    console.press("Stage", "Review and save", "Save 1 secret")
    console.assert_text("staging is saved.")
    assert value_of(sm, "staging/shop/API_KEY") == "mine"
    assert read_count(console) == 0


@LONG
def test_environment_of_a_json_secret_is_a_json_secret(window, sm, app):
    sm.create_secret(Name=f"dev/{app}", SecretString=json.dumps({"API_KEY": "dev-key", "LOG_LEVEL": "info"}))
    console = show(window(), [f"dev/{app}/"])
    console.press("List variables", "New environment", "prod")
    console.assert_text(f"go into the JSON secret prod/{app}.")
    console.press("Add environment")
    assert_row(console, f"*/{app}#API_KEY", "•", "Missing")
    console.press(f"Fill 1 gap… in prod/{app}/")
    console.enter(f"*/{app}#API_KEY", "prod-key")
    console.press("Stage")
    console.assert_text("2 changes staged")
    console.press("Review and save", "Save 1 secret")
    console.assert_text("prod is saved.")
    assert json.loads(value_of(sm, f"prod/{app}")) == {"API_KEY": "prod-key", "LOG_LEVEL": "info"}


@LONG
def test_folders_of_unknown_pattern_get_another_folder(window, sm, app):
    store(sm, f"{app}/blue/API_KEY")
    console = show(window(), [f"{app}/blue/"])
    console.press("New environment")
    console.assert_text("Bookmark this page")
    console.enter("Folder", f"{app}/green")
    console.press("Add environment")
    assert_columns(console, f"{app}/blue/", f"{app}/green/")
    expect(console.control(f"Fill 1 gap… in {app}/green/")).to_be_visible()
    edit(console, f"{app}/green/API_KEY", "new", "Add")
    console.go("environments", "new")
    console.assert_text("Save or discard them before you start a new application", "1 change staged")


@LONG
def test_team_member_is_offered_what_their_grants_allow(teams, window):
    node, provider = teams
    ben = window(node).load().sign_in_as(provider, "ben")
    ben.press("New application")
    ben.assert_text("Your grants let you create secrets in shop/dev/*, shop/staging/*.")
    expect(ben.control("Name", "textbox")).to_have_value("shop")
    start(ben, "blog")
    ben.assert_text("You may not create secrets in blog/dev/. Ask an administrator for a grant to write blog/dev/*.")
    check_accessibility(ben, "new-application-member")
    start(ben, "shop")
    ben.press("Review and save", "Save 1 secret", "New environment")
    expect(ben.control("Usual names", "group").get_by_role("button")).to_have_text(["staging"])
    ben.enter("Name", "qa")
    ben.press("Add environment")
    ben.assert_text("You may not create secrets in shop/qa/.")
    ben.press("staging", "Add environment", "Fill 1 gap from dev into shop/staging/")
    ben.press("Review and save", "Save 1 secret")
    ben.assert_text("staging is saved.")
    assert names_in(node.client()) == ["shop/dev/LOG_LEVEL", "shop/staging/LOG_LEVEL"]

    eve = window(node).load("environments").sign_in_as(provider, "eve")
    eve.go("environments")
    eve.assert_text("You may not create an application or an environment. Ask an administrator")
    eve.assert_not_offered("New application", "secretsmanager:CreateSecret")
    eve.follow("shop")
    eve.assert_not_offered("New environment", "secretsmanager:CreateSecret")
    eve.go("environments", "new")
    eve.assert_text("You may not create secrets.")
