"""Every editor warns of white space around a one-line value, and trims it on request."""

import json

import pytest
from looks import check_accessibility
from playwright.sync_api import expect

from support.marks import LONG
from support.node import REPOSITORY, new_name

PAGES = REPOSITORY / "Sources/Capabilities/ConsoleFiles/pages"
# The modules whose text areas hold no secret's or parameter's value. The rows of pairs.js get the warning from its user.
WITHOUT_VALUES = {
    "access/policy-editor.js",
    "parameters/settings.js",
    "secrets/secret.js",
    "ui/forms.js",
    "ui/pairs.js",
}
FAULTS = {
    "key\n": "ends with a line break",
    "key\r": "ends with a line break",
    "\nkey ": "begins with a line break and ends with a space",
    "\ttwo words": "begins with white space",
    "\ufeffkey\u00a0": "begins with white space and ends with white space",
    "{not JSON} ": "ends with a space",
    " \n": "is only white space",
    "": None,
    "two words": None,
    "-----BEGIN KEY-----\nabc\n-----END KEY-----\n": None,
    ' {"a": 1}\n': None,
}


@pytest.fixture
def app(sm):
    """An application with the variable API_KEY, which only dev has."""
    top = new_name("app-")[:12]
    sm.create_secret(Name=f"{top}/dev/API_KEY", SecretString="old")
    return top


def open_grid(console, app):
    console.go("environments", folders=f"{app}/dev/ {app}/prod/")


def save(console):
    console.press("Stage", "Review and save", "Save 1 secret")
    console.assert_text("Saved 1 secret.")


def trim(console, label, of="the value", text=" new\n"):
    console.enter(label, text)
    console.assert_text("begins with a space")
    console.press(f"Trim {of}")
    console.assert_no_text("begins with a space")


def grid_cell(console, app):
    open_grid(console, app)
    console.press(f"Edit {app}/dev/API_KEY")
    trim(console, "Value")
    save(console)
    return f"{app}/dev/API_KEY"


def grid_new_variable(console, app):
    open_grid(console, app)
    console.press("Add variable")
    console.enter("Name", "NEW")
    trim(console, f"Value in {app}/dev/", f"the value for {app}/dev/")
    save(console)
    return f"{app}/dev/NEW"


def grid_gap(console, app):
    open_grid(console, app)
    console.press(f"Fill 1 gap… in {app}/prod/")
    trim(console, "API_KEY", "API_KEY")
    save(console)
    return f"{app}/prod/API_KEY"


def dotenv_file(console, app):
    open_grid(console, app)
    console.press("Import .env")
    trim(console, "Paste a .env file", "these values", 'NEW=" new\\n"')
    save(console)
    return f"{app}/dev/NEW"


def secret_text(console, app):
    console.go("secrets", f"{app}/dev/API_KEY")
    console.press("Edit value")
    trim(console, "Value")
    console.press("Save")
    console.assert_text("The new value is current.")
    return f"{app}/dev/API_KEY"


def secret_row(console, app):
    console.go("new", name=f"{app}/rows")
    console.enter("Key of row 1", "token")
    trim(console, "Value of row 1", "the value of row 1")
    console.press("Store secret")
    console.assert_text("The secret is stored.")
    return f"{app}/rows#token"


def database_login(console, app):
    console.go("new", name=f"{app}/db")
    console.press("Database login")
    console.enter("Host", "db.example.org")
    console.enter("User name", "shop")
    trim(console, "Password", "the password", " new ")
    console.press("Store secret")
    console.assert_text("The secret is stored.")
    return f"{app}/db#password"


def test_every_module_with_a_text_area_warns_or_holds_no_value():
    sources = {file.relative_to(PAGES).as_posix(): file.read_text() for file in PAGES.rglob("*.js")}
    silent = {name for name, text in sources.items() if "textarea(" in text and "/white-space.js" not in text}
    assert silent <= WITHOUT_VALUES


def test_review_warns_and_trims_or_stores_what_was_typed(window, sm, app):
    console = window().load().sign_in()
    describe = """async texts => texts.map((await import("/console/ui/white-space.js")).strayWhiteSpace)"""
    assert dict(zip(FAULTS, console.page.evaluate(describe, list(FAULTS)))) == FAULTS
    open_grid(console, app)
    console.press("Add variable")
    console.enter("Name", "NEW")
    for stage in "dev", "prod":
        console.enter(f"Value in {app}/{stage}/", f"{stage}-key\n")
    console.press("Stage", "Review and save")
    expect(console.active_area.get_by_text("The value ends with a line break, which is stored too.")).to_have_count(2)
    console.press(f"Trim {app}/prod/NEW", "Save 2 secrets")
    console.assert_text("Saved 2 secrets.")
    stored = [sm.get_secret_value(SecretId=f"{app}/{stage}/NEW")["SecretString"] for stage in ("dev", "prod")]
    assert stored == ["dev-key\n", "prod-key"]


@LONG
@pytest.mark.parametrize(
    "edit", [grid_cell, grid_new_variable, grid_gap, dotenv_file, secret_text, secret_row, database_login]
)
def test_editor_of_a_secret_trims(window, sm, app, edit):
    name, _, member = edit(window().load().sign_in(), app).partition("#")
    value = sm.get_secret_value(SecretId=name)["SecretString"]
    assert (json.loads(value)[member] if member else value) == "new"


@LONG
@pytest.mark.parametrize("kind", ["String", "SecureString"])
def test_editor_of_a_parameter_trims(window, node, name, kind):
    ssm = node.client(service="ssm")
    ssm.put_parameter(Name=f"/{name}", Value="old", Type=kind)
    console = window().load("parameters", f"/{name}").sign_in()
    console.press("Edit value")
    trim(console, "Value")
    console.press("Save")
    console.assert_text("The new value is current.")
    assert ssm.get_parameter(Name=f"/{name}", WithDecryption=True)["Parameter"]["Value"] == "new"


@LONG
def test_warnings_are_accessible(console, sm, app):
    sm.create_secret(Name=f"{app}/dev/db", SecretString=json.dumps({"user": "shop", "password": "old "}))
    open_grid(console.load().sign_in(), app)
    console.press(f"Edit {app}/dev/db")
    console.assert_text("The value ends with a space")
    console.enter("Value of row 1", "shop\n")
    check_accessibility(console, "white-space-rows")
    console.press("Stage", "Review and save")
    console.assert_text("“user” ends with a line break")
    check_accessibility(console, "white-space-review")
    # The trimmed value is the stored one, so no change is left.
    console.press(f"Trim {app}/dev/db#user")
    expect(console.page.locator("dialog, .staged-bar:visible")).to_have_count(0)


@LONG
def test_name_in_the_grid_opens_its_secret_without_a_read(console, sm, app):
    sm.create_secret(Name=f"{app}/prod/API_KEY", SecretString="other")
    console.load().sign_in()
    for link, stage in ("API_KEY", "dev"), (f"Open {app}/prod/API_KEY", "prod"):
        open_grid(console, app)
        check_accessibility(console, "grid-links")
        console.follow(link)
        expect(console.page.locator("h1")).to_have_text(f"{app}/{stage}/API_KEY")
    assert not any("GetSecretValue" in each.headers.get("x-amz-target", "") for each in console.requests)
