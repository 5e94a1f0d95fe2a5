"""A company's applications, as an administrator and as a member of one team see them."""

import json

import pytest
from company import create_company
from looks import check_accessibility
from playwright.sync_api import expect
from test_environments import assert_row, copy_to, read_count, value_of

from support.admin import admin_output
from support.grants import node_with_sign_in
from support.marks import LONG
from support.node import ACCOUNT
from support.sign_in import MockProvider

pytestmark = LONG
# Returns the text of each line on which an element is displayed.
LINES = """element => {
    const [lines, texts] = [new Map(), document.createTreeWalker(element, NodeFilter.SHOW_TEXT)];
    while (texts.nextNode()) [...texts.currentNode.data].forEach((character, index) => {
        const range = new Range();
        range.setStart(texts.currentNode, index);
        range.setEnd(texts.currentNode, index + 1);
        const { top } = range.getBoundingClientRect();
        lines.set(top, (lines.get(top) ?? "") + character);
    });
    return [...lines.values()];
}"""


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    with MockProvider(tmp_path_factory.mktemp("provider")) as provider:
        for name, team in ("ann", "platform"), ("ben", "shop"):
            provider.add_person(name, email=f"{name}@example.org", email_verified=True, groups=[team])
        yield provider


@pytest.fixture(scope="module")
def node(tmp_path_factory, provider):
    with node_with_sign_in(tmp_path_factory.mktemp("company"), provider) as node:
        admin_output(node, "cluster", "account", "set", ACCOUNT)
        create_company(node)
        yield node


@pytest.fixture
def admin(window, provider):
    return window().load().sign_in_as(provider, "ann")


def applications(console):
    return console.active_area.locator(".application")


def test_only_faults_are_coloured_and_the_review_starts_with_what_is_risky(admin):
    admin.follow("Environments")
    expect(applications(admin)).to_have_count(6)
    check_accessibility(admin, "applications")
    admin.follow("shop")
    admin.assert_text("Counts as reading 28 secrets")
    assert read_count(admin) == 0
    admin.press("Compare values")
    coloured = admin.active_area.locator("tbody tr:has(.bad, .warn, .good) th")
    expect(coloured).to_have_text(["ALGOLIA_API_KEY", "FEATURE_GIFT_CARDS", "STRIPE_WEBHOOK_SECRET"])
    assert_row(admin, "ALGOLIA_API_KEY", "A", "B", "A", "Shared credential")
    assert read_count(admin) == 28
    check_accessibility(admin, "environments")

    copy_to(admin, "FEATURE_GIFT_CARDS", "staging", "prod")
    copy_to(admin, "REDIS_URL", "dev", "staging")
    admin.press("Review and save")
    admin.assert_no_text("production")
    admin.press("Back", "Copy to… STRIPE_WEBHOOK_SECRET")
    admin.choose("From", "prod")
    admin.tick("dev")
    admin.assert_text("Everybody who can read dev/shop/ could read it", "Overwrites staging/shop/STRIPE")
    check_accessibility(admin, "environments-copy")
    admin.press("Stage", "Review and save", "Reveal staging/shop/REDIS_URL")
    expect(admin.active_area.locator(".edit")).to_contain_text(["REDIS_URL", "Leaves production", "GIFT_CARDS"])
    expect(admin.active_area.get_by_text("A value leaves production.")).to_be_in_viewport()
    check_accessibility(admin, "environments-review")

    admin.press("Back", "Choose folders")
    admin.enter("Fourth folder", "prod-eu/shop")
    admin.enter("Fifth folder", "prod-us/shop/*")
    admin.press("Show", "Reveal or hide the row DATABASE_URL")
    check_accessibility(admin, "environments-five")
    admin.go("secrets", folder="prod/")
    admin.press("Reveal prod/website")
    check_accessibility(admin, "list-revealed")


def test_link_to_whole_environments_compares_one_application_at_a_time(admin):
    admin.go("environments", folders="dev/ prod/")
    admin.assert_no_text("gaps from prod")
    admin.press("Compare an application…")
    admin.choose("Application", "mailer (19 secrets)")
    admin.press("Compare")
    assert_row(admin, "mailer/SMTP_PORT", "A", "A", "Equal")
    assert read_count(admin) == 19


def test_team_member_opens_on_applications_and_the_approver_sees_their_request(window, provider, admin):
    ben = window().load().sign_in_as(provider, "ben")
    expect(applications(ben)).to_have_text(["mailerdev9 secrets", "shopdev9 secretsstaging10 secretsprodOn request"])
    ben.follow("mailer")
    for label in "Add variable", "Import .env", "Copy to… LOG_LEVEL", "Edit dev/mailer/LOG_LEVEL":
        ben.assert_text("LOG_LEVEL")
        expect(ben.control(label)).to_have_count(0)
    ben.choose("Application", "shop")
    check_accessibility(ben, "environments-member")
    ben.press("Add variable")
    expect(ben.active_area.locator("label")).to_have_text(["Name", "Value in dev/shop/"])
    ben.press("Cancel", "Copy to… REDIS_URL")
    expect(ben.active_area.get_by_role("checkbox")).to_have_accessible_name("dev")
    ben.press("Cancel", "Request prod/shop/DATABASE_URL")
    ben.enter("Reason", "Incident 12")
    ben.press("Send request")
    ben.assert_text("must approve")
    ben.go("environments", near="dev/shop")
    assert_row(ben, "DATABASE_URL", "Requested")
    expect(ben.active_area.locator(".column-lock")).to_have_text("LockedYour request waitsRequest more")
    ben.follow("Home")
    ben.assert_text("You ask to read prod/shop/DATABASE_URL")
    check_accessibility(ben, "applications-member")

    admin.go("overview")
    admin.assert_text(
        "root gave team shop read on prod/shop/*, on request",
        "ben@example.org asked for read on prod/shop/DATABASE_URL for 1 hour",
    )
    admin.assert_no_text("Nothing needs attention")
    expect(admin.control("Requests", "link")).to_have_accessible_description("1 request to answer")
    check_accessibility(admin, "overview-waiting")
    admin.follow("ben@example.org asks to read prod/shop/DATABASE_URL")
    admin.press("Deny read prod/shop/DATABASE_URL for ben@example.org", "Deny")
    expect(admin.control("Requests", "link")).to_have_accessible_description("")
    admin.follow("Access")
    expect(admin.active_area.locator("tbody th")).to_have_text(["paymentsTeam", "platformTeam", "shopTeam"])
    check_accessibility(admin, "grants-grouped")


def test_home_is_the_same_for_everybody_and_starts_with_applications(window, provider, admin):
    for console, number in (admin, 6), (window().load().sign_in_as(provider, "ben"), 2):
        expect(console.active_area.locator("h1")).to_have_text("Home")
        expect(console.active_area.locator("h2")).to_contain_text(["Applications", "Needs attention", "Recent changes"])
        expect(applications(console)).to_have_count(number)
        check_accessibility(console, f"home-{number}")


def test_locked_column_says_so_once_with_its_waiting_request(window, provider):
    ben = window().load().sign_in_as(provider, "ben")
    ben.follow("shop")
    lock = ben.active_area.locator(".column-lock")
    expect(lock).to_have_text("LockedRequest access")
    ben.press("Request access to prod/shop/")
    expect(ben.active_area.get_by_label("Secrets", exact=True)).to_have_value("prod/shop/*")
    ben.enter("Reason", "Incident 13")
    ben.press("Send request")
    ben.assert_text("must approve")
    ben.go("secrets", "prod/shop/REDIS_URL")
    ben.assert_text("Your request waits for platform")
    ben.go("environments", near="dev/shop")
    expect(lock).to_have_text("LockedYour request waits")
    expect(ben.active_area.get_by_role("button", name="Request")).to_have_count(0)
    check_accessibility(ben, "environments-locked")
    ben.follow("Your request waits")
    ben.press("Withdraw read prod/shop/* for ben@example.org", "Withdraw")
    ben.assert_text("The request is closed.")


def test_names_get_the_width_and_wrap_at_a_slash(admin):
    name = "staging/customer-portal/GOOGLE_CLIENT_SECRET"
    admin.page.set_viewport_size({"width": 1440, "height": 900})
    admin.go("secrets")
    admin.enter("Search", name)
    expect(admin.control("Tags", "columnheader")).to_have_count(0)
    assert admin.control(name, "link").evaluate(LINES) == [name]
    admin.page.set_viewport_size({"width": 390, "height": 844})
    assert admin.control(name, "link").evaluate(LINES) == ["staging/customer-portal/", "GOOGLE_CLIENT_SECRET"]


def test_on_a_phone_content_comes_before_filters(admin):
    for page, query, label in (
        ("audit", {"action": "CreateSecret"}, "Period"),
        ("environments", {"near": "dev/shop"}, "Filter"),
        ("secrets", {"folder": "dev/shop/"}, "Sort by"),
    ):
        admin.page.set_viewport_size({"width": 390, "height": 844})
        admin.go(page, **query)
        expect(admin.active_area.locator("tbody tr").nth(1)).to_be_in_viewport(ratio=1)
        expect(admin.active_area.get_by_label(label, exact=True)).to_be_hidden()
        admin.press("Options" if page == "secrets" else "Filters")
        expect(admin.active_area.get_by_label(label, exact=True)).to_be_visible()
        check_accessibility(admin, f"{page}-filters")


def test_one_json_secret_is_an_application(admin, node):
    admin.follow("Environments")
    admin.follow("website")
    admin.press("List and compare variables")
    assert_row(admin, "*/website#ALGOLIA_API_KEY", "A", "B", "A", "Shared credential")
    check_accessibility(admin, "environments-json")
    admin.press("Add variable")
    admin.enter("Name", "PORT")
    admin.enter("Value in dev/website/", "80")
    admin.press("Stage", "Import .env")
    admin.enter("Paste a .env file", "LOG_LEVEL=debug")
    admin.press("Stage")
    copy_to(admin, "*/website#PORT", "dev", "staging", "prod")
    admin.press("Review and save", "Save 3 secrets")
    admin.assert_text("Saved 3 secrets.")
    stored = [json.loads(value_of(node.client(), name)) for name in ("dev/website", "prod/website")]
    assert [(each["PORT"], each["LOG_LEVEL"]) for each in stored] == [("80", "debug"), ("80", "info")]
    admin.follow("Home")
    admin.assert_text("ann@example.org changed the value of prod/website")
    admin.assert_no_text("version label")


def test_production_warning_outlasts_a_second_copy_and_an_edit(admin):
    admin.go("environments", near="dev/website")
    copy_to(admin, "*/website", "prod", "staging")
    copy_to(admin, "*/website", "staging", "dev")
    admin.press("Undo staging/website", "Edit dev/website")
    admin.enter("Value of row 1", "typed")
    admin.press("Stage", "Review and save")
    admin.assert_text("Everybody who can read dev/website will know")
    expect(admin.active_area.locator(".edit").first).to_have_text("ALGOLIA_API_KEYOverwritten")


def test_other_layouts_are_recognized(window, fresh_node):
    names = "live-chat/dev/A live-chat/prod/A live-chat/prod/db/B acme/dev/api/A crm-pre-prod/A wiki/prod misc/test-key"
    for name in f"{names} dev/blog prod/blog/A".split():
        fresh_node.client().create_secret(Name=name, SecretString="x")
    console = window(fresh_node).load("environments").sign_in()
    expect(applications(console).locator("h2")).to_have_text(["acme/api", "blog", "crm", "live-chat", "wiki"])
    expect(console.active_area.locator(".production")).to_have_text(["prod"] * 3)
    console.follow("blog")
    assert_row(console, "A", "Uses one JSON secret", "•")
    console.assert_no_text("Missing")


def test_credentials_are_told_from_settings(window):
    credentials = {
        "DB_PASSWORD": "hunter2",
        "PGPASSWORD": "hunter2",
        "SECRET_KEY_BASE": "abcd",
        "apiKey": "abcd",
        "SLACK_WEBHOOK_URL": "https://chat.example.org/abcd",
        "DATABASE_URL": "postgres://shop:hunter2@db/shop",
        "smtp": '{"password": "hunter2"}',
        "MAPS": "0123456789abcdef0123456789abcdef",
    }
    settings = {
        "prod/key-service/LOG_LEVEL": "info",
        "DATABASE_URL": "postgres://db:5432/shop",
        "TOKEN_TTL": "3600",
        "TOKEN_URL": "https://login.example.org/token",
        "REQUIRE_PASSWORD": "true",
        "STRIPE_PUBLISHABLE_KEY": "0123456789abcdef0123456789abcdef",
        "KEYBOARD": "dvorak",
    }
    script = """async values => {
        const { isCredential } = await import("/console/environments/credentials.js");
        return Object.keys(values).filter(name => isCredential(name, { text: values[name] }));
    }"""
    page = window().load().page
    assert (page.evaluate(script, credentials), page.evaluate(script, settings)) == (list(credentials), [])


def test_applications_of_one_name_show_their_layouts(window, fresh_node):
    for name in ("dev/shop/KEY", "shop/stg"):
        fresh_node.client().create_secret(Name=name, SecretString="x")
    window(fresh_node).load("environments").sign_in().assert_text("shop (*/shop/)", "shop (shop/*/)")
