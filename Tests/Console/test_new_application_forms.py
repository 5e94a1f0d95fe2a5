"""What the forms for a new application say before they copy, fill in or leave out a value."""

import json

from browser import HOSTILE
from looks import check_accessibility
from playwright.sync_api import expect
from test_environments import create, read_count, show, value_of
from test_new_application import start

from support.grants import put_grant
from support.marks import LONG

READ_FILLED = """async texts => {
    const { readDotenv } = await import("/console/secrets/dotenv.js");
    const { Doubts } = await import("/console/ui/doubts.js");
    const read = texts.map((text) => readDotenv(text, new Doubts(), { fillsReferences: true }));
    return read.map(({ problems, variables }) => problems[0] ?? variables.get("B"));
}"""


@LONG
def test_production_takes_only_the_settings_that_were_seen_or_named(window, sm):
    table = {
        "APP_DEBUG": "true",
        "APP_ENV": "local",
        "APP_NAME": HOSTILE,
        "APP_URL": "http://localhost",
        "DATABASE_URL": "postgres://shop:word@db/shop",
        "MAIL_PASSWORD": "word",
        "PORT": "80",
        "REDIS_PASSWORD": "null",
        "STRIPE_KEY": "sk_test_1",
        "TZ": "UTC",
    }
    folders = create(sm, {name: [value, value] for name, value in table.items()})
    prod = folders[2]
    console = show(window(), folders)
    console.press("Compare values", f"Fill 10 gaps… in {prod}")
    expect(console.control("Value of APP_DEBUG", "textbox")).to_have_value("true")
    expect(console.control("Value of REDIS_PASSWORD", "textbox")).to_have_value("null")
    expect(console.active_area.get_by_role("button", name="Generate")).to_have_accessible_name("Generate MAIL_PASSWORD")
    console.assert_text("Copy 3 settings from stagingAPP_NAME, PORT, TZ")
    assert read_count(console) == 2 * len(table) + 4
    check_accessibility(console, "environments-fill-settings")

    console.enter("DATABASE_URL", table["DATABASE_URL"])
    console.enter("Value of APP_ENV", "production")
    console.tick("Fill REDIS_PASSWORD")
    console.press("Show and change them")
    expect(console.control("Value of APP_NAME", "textbox")).to_have_value(HOSTILE)
    console.enter("Value of PORT", "443")
    console.control("Fill TZ", "checkbox").uncheck()
    console.assert_text(
        "Copy 2 settings", "Still missing after this: MAIL_PASSWORD, STRIPE_KEY, APP_DEBUG, APP_URL, TZ."
    )
    console.press("Stage", "Review and save")
    console.assert_text(
        "Production will share the value of DATABASE_URL.",
        f"{prod} will still lack APP_DEBUG, APP_URL, MAIL_PASSWORD, STRIPE_KEY, TZ.",
    )
    console.press(f"Discard {prod}DATABASE_URL")
    console.assert_text("APP_URL, DATABASE_URL, MAIL_PASSWORD")
    console.assert_no_text("Production will share")
    console.press("Save 4 secrets")
    console.assert_text("Saved 4 secrets.")
    saved = {"APP_ENV": "production", "APP_NAME": HOSTILE, "PORT": "443", "REDIS_PASSWORD": "null"}
    assert {name: value_of(sm, prod + name) for name in saved} == saved


@LONG
def test_changed_member_of_a_json_secret_keeps_its_type(window, sm):
    source = json.dumps({"debug": True, "port": 80})
    folders = create(sm, {"app": [source, source]})
    console = show(window(), folders)
    console.assert_text("Arrow keys move")
    expect(console.active_area.get_by_text("same letter")).to_be_hidden()
    console.press("Compare values")
    expect(console.active_area.get_by_text("same letter")).to_be_visible()
    console.press(f"Fill 1 gap… in {folders[2]}")
    expect(console.control("Value of app#debug", "textbox")).to_have_value("true")
    console.enter("Value of app#debug", "false")
    console.press("Stage")
    console.assert_text("2 changes staged")
    console.press("Review and save", "Save 1 secret")
    console.assert_text("Saved 1 secret.")
    assert json.loads(value_of(sm, f"{folders[2]}app")) == {"debug": False, "port": 80}


@LONG
def test_references_are_filled_in_or_refused(window):
    filled = {'"${A} $A $$A"': "a a $A", "${A:-b}/x": "a/x", "'${A}'": "${A}", "pa$$word$x": "pa$$word$x", "${E}": ""}
    refused = {
        "${A}$(id)": "runs no command",
        "${s3c}": "no earlier line sets",
        "${A:?s3c}": "more than a name",
        "${E:-s3c}": "default for an empty variable",
        "${L}" * 300: "too long",
    }
    texts = [f"A=a\nE=\nL={'x' * 1000}\nB={value}" for value in (*filled, *refused)]
    results = window().load().page.evaluate(READ_FILLED, texts)
    assert results[: len(filled)] == list(filled.values())
    for reason, message in zip(refused.values(), results[len(filled) :], strict=True):
        assert message.startswith("Line 4 (B) ") and reason in message and "s3c" not in message


@LONG
def test_form_offers_to_fill_in_references_and_names_empty_variables(window, fresh_node):
    console = window(fresh_node).load("environments", "new").sign_in()
    console.enter("Paste a .env file", "APP_NAME=Shop\nFROM='${APP_NAME}'")
    console.assert_text("Line 2 (FROM): has single quotes, so its reference to an earlier variable stays as text")
    start(console, "shop", 'APP_NAME=Shop\nFROM="${APP_NAME}"\nTITLE="${FROM} 2"\nSENTRY_DSN=')
    console.assert_text("The .env file cannot be read.")
    expect(console.active_area.get_by_text("Line 2 (FROM) refers to APP_NAME")).to_have_count(1)
    console.press("Fill in references")
    console.assert_no_text("cannot be read")
    console.assert_text("Found 4 variables, of which 1 is empty.", "Filled in: FROM from APP_NAME; TITLE from FROM.")
    console.assert_text("Empty, and so left out: SENTRY_DSN.")
    check_accessibility(console, "new-application-references")
    console.active_area.get_by_role("radio", name="One JSON secret").check()
    console.assert_no_text("left out")
    console.press("Continue", "Review and save", "Save 1 secret")
    console.assert_text("shop is saved.")
    stored = json.loads(value_of(fresh_node.client(), "dev/shop"))
    assert stored == {"APP_NAME": "Shop", "FROM": "Shop", "TITLE": "Shop 2", "SENTRY_DSN": ""}
    console.press("Add another environment", "prod", "Add environment")
    console.assert_text("prod has no secret yet")
    expect(console.control("Application", "combobox").locator("option")).to_have_text(["shop"])


@LONG
def test_team_members_are_told_what_they_can_and_cannot_do(teams, window):
    node, provider = teams
    put_grant(node, Team="shop", Right="write", Pattern="wiki/dev/*")
    ben = window(node).load().sign_in_as(provider, "ben")
    ben.assert_text("Your grants let you create secrets in shop/dev/*")
    ben.assert_no_text("conclave:GetStatus")
    ben.follow("Create your application")
    start(ben, "shop")
    ben.press("Review and save", "Save 1 secret")
    ben.assert_text("shop is saved.")
    ben.go("environments", folders="wiki/dev/")
    ben.press("New environment")
    ben.enter("Name", "production")
    ben.assert_text("You may not create staging or production.")
    ben.press("Cancel")
    ben.assert_no_text("Read-only")
    ben.go("secrets", "shop/dev/LOG_LEVEL", "rotation")
    ben.assert_text("You may not set up rotation. Ask an administrator")

    node.client().put_secret_value(SecretId="shop/dev/LOG_LEVEL", SecretString="info\n")
    eve = window(node).load().sign_in_as(provider, "eve")
    eve.go("environments", folders="shop/dev/")
    eve.assert_text("Read-only")
    eve.go("secrets", "shop/dev/LOG_LEVEL")
    eve.press("Retrieve value")
    eve.assert_text("You may not change this value.", "Begins or ends with white space")
