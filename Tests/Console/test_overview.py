"""The home page: applications, findings, expiry and recent changes."""

import json
import re
from datetime import datetime, timedelta, timezone

import pytest
from looks import check_accessibility
from playwright.sync_api import expect
from rotating import finish_rotation

from support import findings, functions
from support.admin import admin_output
from support.copies import OldSnapshot
from support.identities import document
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.running import running_node
from support.waiting import wait_for

MARKUP = "<img src=x onerror=alert(1)>"
CODES = {
    "rotation-failing",
    "secret-expired",
    "secret-expiring",
    "expiry-tag-invalid",
    "role-open",
    "parameter-expires-soon",
}


def in_days(days):
    return (datetime.now(timezone.utc) + timedelta(days=days, hours=1)).strftime("%Y-%m-%dT%H:%M:%SZ")


def card(console, title):
    return console.active_area.locator("section").filter(
        has=console.page.get_by_role("heading", name=title, exact=True)
    )


def finding(console, text):
    return console.active_area.locator(".findings li").filter(has_text=text)


def calls(console):
    return [
        request.headers["x-amz-target"].split(".")[1]
        for request in console.requests
        if "x-amz-target" in request.headers
    ]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """A separate node, so that it has exactly the findings set up here."""
    with running_node(tmp_path_factory.mktemp("overview")) as node:
        admin_output(node, "cluster", "account", "set", ACCOUNT)
        sm = node.client()
        dates = {
            "prod/shop/tls": in_days(3),
            "prod/shop/stripe-api-key": in_days(20),
            "prod/shop/webhook": in_days(-3),
            "prod/mail/dkim": in_days(9),
            "prod/shop/signing-key": in_days(200),
            "prod/mail/relay": "soon",
            **{f"staging/partner-{each}/token": in_days(-9) for each in range(4)},
            **{f"staging/runner-{each}/tls": in_days(22 + each) for each in range(4)},
            **{f"staging/runner-{each}/token": in_days(26 + each) for each in range(2)},
        }
        for name, date in dates.items():
            sm.create_secret(Name=name, SecretString="x", Tags=[{"Key": "conclave:expires", "Value": date}])
        function = functions.register(node)
        sm.create_secret(Name="prod/shop/database", SecretString="x")
        sm.rotate_secret(
            SecretId="prod/shop/database", RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30}
        )
        functions.Invocation(node, function).end(error=MARKUP)
        node.client(service="iam").create_role(
            RoleName="deploy", Path="/ci/", AssumeRolePolicyDocument=document("sts:AssumeRole", Principal={"AWS": "*"})
        )
        policies = [
            {"Type": "Expiration", "Version": "1.0", "Attributes": {"Timestamp": in_days(5)}},
            {"Type": "ExpirationNotification", "Version": "1.0", "Attributes": {"Before": "10", "Unit": "Days"}},
        ]
        node.client(service="ssm").put_parameter(
            Name="/prod/shop/banner", Value="x", Type="String", Tier="Advanced", Policies=json.dumps(policies)
        )
        sm.put_secret_value(SecretId="prod/shop/signing-key", SecretString="y")
        wait_for(
            lambda: {each["code"] for each in findings.status(node)["findings"]} >= CODES,
            findings.SECONDS,
            "the findings",
            every=0.5,
        )
        yield node


@pytest.fixture(scope="module")
def iam(node):
    return node.client(service="iam")


@LONG
def test_each_finding_leads_to_its_fix(console):
    # A tenth finding appears once the rotation's retry has waited for a runner.
    console.load().sign_in().assert_text(
        re.compile("Findings(9|10) to fix"), "5 expired", "1 of 1 answer", "Not scheduled", MARKUP
    )
    expect(console.page.locator("main img")).to_have_count(0)
    expect(card(console, "Needs attention").locator(".good")).to_have_count(0)
    fixes = {
        "Fix the rotation": ("prod/shop/database", "/rotation"),
        "Correct the tag": ("prod/mail/relay", "/tags"),
        "Edit the trust policy": ("deploy", "roles/deploy"),
        "Open the parameter": ("/prod/shop/banner", "banner"),
    }
    for link, (title, end) in fixes.items():
        console.follow(link)
        expect(console.active_area.locator("h1")).to_have_text(title)
        assert console.page.url.endswith(end)
        console.back()

    expect(finding(console, "secret-expired").get_by_role("link")).to_have_count(3)
    console.press("Show 2 more secret-expired")
    expect(console.control("Renew the secret", "link")).to_have_count(5)
    console.press("Close", "Copy the command for backup-unscheduled, cluster")
    assert console.clipboard() == "sudo conclave operator snapshot schedule --every 6h"
    expect(finding(console, "backup-unscheduled")).to_contain_text("Set snapshot-directory")


@LONG
def test_expiry_and_recent_changes_load_without_scanning_secrets(window):
    console = window().load().sign_in()
    expiring = card(console, "Expires soon").locator("li")
    expect(expiring).to_have_text(
        [
            "prod/mail/dkimin 9 days",
            "prod/shop/stripe-api-keyin 20 days",
            "staging/runner-0/tlsin 22 days",
            "staging/runner-1/tlsin 23 days",
            "staging/runner-2/tlsin 24 days",
            "staging/runner-3/tlsin 25 days",
        ]
    )
    for urgent in "prod/shop/tls", "/prod/shop/banner":
        expect(card(console, "Needs attention")).to_contain_text(urgent)
    expect(card(console, "Recent changes")).to_contain_text("root changed the value of prod/shop/signing-key")
    assert calls(console).count("ListSecrets") == 1 and not {"DescribeSecret", "GetSecretValue"} & set(calls(console))
    searches = [each for each in console.requests if each.headers.get("x-amz-target", "").endswith("SearchSecrets")]
    assert sorted((each.post_data_json["Prefix"], each.post_data_json["Folders"]) for each in searches) == [
        (folder, True) for folder in ("", "prod/", "staging/")
    ]
    check_accessibility(console, "overview")
    console.press("Show 2 more that expire")
    expect(console.active_area.locator("li")).to_have_count(8)


@LONG
@pytest.mark.parametrize(
    ("layout", "searches"), [("{stage}/{app}/KEY", 4), ("{app}/{stage}/KEY", 20), ("acme/{stage}/{app}/KEY", 5)]
)
def test_usual_installation_is_listed_completely(window, fresh_node, layout, searches):
    sm = fresh_node.client()
    for number in range(15):
        for stage in "dev", "staging", "prod":
            sm.create_secret(Name=layout.format(stage=stage, app=f"app-{number}"), SecretString="x")
    console = window(fresh_node).load().sign_in()
    console.assert_text("All 15 applications")
    console.assert_no_text("may be missing")
    expect(console.active_area.locator(".application .environment")).to_have_text(["dev", "staging", "prod"] * 9)
    assert calls(console).count("SearchSecrets") == searches


@LONG
def test_unfinished_search_says_that_applications_may_be_missing(window, fresh_node):
    sm = fresh_node.client()
    for name in [*(f"folder-{number}/KEY" for number in range(25)), "shop/dev/KEY"]:
        sm.create_secret(Name=name, SecretString="x")
    console = window(fresh_node).load().sign_in()
    console.assert_text("No applications found so far", "Applications may be missing")
    sm.create_secret(Name="dev/blog/KEY", SecretString="x")
    console.go("overview")
    expect(console.active_area.locator(".application h3")).to_have_text(["blog"])
    console.assert_text("Applications may be missing")
    console.page.locator("main").get_by_role("link", name="Environments").click()
    expect(console.active_area.locator(".application h2")).to_have_text(["blog", "shop"])


@LONG
def test_status_does_not_wait_for_the_applications(window):
    console, held = window().load(), []

    def hold_first_search(route):
        if not held and route.request.headers.get("x-amz-target", "").endswith("SearchSecrets"):
            return held.append(route)
        return route.continue_()

    console.page.route("**/*", hold_first_search)
    console.sign_in()
    expect(console.page.locator("main")).to_contain_text("1 of 1 answer")
    expect(console.page.locator(".application")).to_have_count(0)
    held[0].continue_()
    console.assert_text("All 10 applications")


@LONG
def test_other_pages_wait_for_stylesheets_that_the_home_page_does_not_load(window):
    console, held = window().load().sign_in(), []
    console.assert_text("Recent changes")
    assert not [each.url for each in console.requests if each.url.endswith(("list.css", "policy-text.js"))]
    console.page.route("**/list.css", lambda route: held.append(route))
    with console.page.expect_response("**/secrets/list.js"):
        console.control("Secrets", "link").click()
    console.page.wait_for_timeout(500)
    expect(console.page.locator("h1")).to_have_text("Home")
    held[0].continue_()
    expect(console.active_area.locator(".secret-search")).to_have_css("align-items", "end")


@LONG
def test_folder_reader_sees_findings_and_changes_for_that_folder(console, reader):
    console.load("overview").sign_in(reader("prod/shop/")).assert_text("your 5 secrets")
    expect(card(console, "Needs attention")).to_contain_text("Nodes, backups and regions: not checked.")
    expect(card(console, "Needs attention").locator("strong")).to_have_text(["prod/shop/database", "prod/shop/webhook"])
    expect(card(console, "Expires soon").locator("a")).to_have_text(["prod/shop/tls", "prod/shop/stripe-api-key"])
    expect(card(console, "Recent changes").locator("a").first).to_have_text("prod/shop/signing-key")
    expect(console.page.locator("main .good")).to_have_count(0)
    console.assert_no_text("prod/mail")
    console.assert_not_offered("Store a new secret", "secretsmanager:CreateSecret")
    # The page makes no call that would be denied, so a visit adds no denials to the audit trail.
    assert not {"GetStatus", "ListSecrets", "LookupEvents"} & set(calls(console))
    console.follow("shop")
    console.assert_text("stripe-api-key")


def test_user_without_permissions_sees_no_healthy_status(window, iam):
    name = iam.create_user(UserName=new_name("user-"))["User"]["UserName"]
    console = window().load("overview").sign_in(iam.create_access_key(UserName=name)["AccessKey"])
    console.assert_text("cannot tell what needs attention", "You can see no secret yet")
    console.assert_no_text("No secrets yet")
    expect(console.page.locator("main .good")).to_have_count(0)


@LONG
def test_empty_account_is_green_only_while_all_findings_are_known(window, fresh_node):
    console = window(fresh_node)
    console.page.clock.install()
    console.load().sign_in().assert_text(
        "No secrets yet", "not checked", "Nothing that you can see needs attention", "conclave cluster account set"
    )
    expect(console.page.locator("main .good")).to_have_count(0)
    admin_output(fresh_node, "cluster", "account", "set", ACCOUNT)
    console.go()
    expect(console.page.locator(".notice.good")).to_contain_text("Nothing needs attention")
    fresh_node.kill()
    console.page.clock.fast_forward(20_000)
    console.assert_text("cannot tell what needs attention", "The connection to this node is lost")
    expect(console.page.locator("main .good")).to_have_count(0)


@LONG
def test_findings_of_a_copy_share_one_fix(window, fresh_node, tmp_path):
    admin_output(fresh_node, "cluster", "account", "set", ACCOUNT)
    snapshot = OldSnapshot(fresh_node, tmp_path / "saved")
    try:
        console = window(snapshot.restore().start()).load().sign_in()
        item = card(console, "Needs attention").locator("li", has_text="cluster-is-copy")
        expect(item).to_contain_text("rotation-paused")
        assert card(console, "Needs attention").inner_text().count("conclave operator resume") == 1
    finally:
        snapshot.end()


@LONG
def test_rotation_is_one_line_in_the_recent_changes(window, fresh_node):
    node, sm = fresh_node, fresh_node.client()
    first = sm.create_secret(Name="db", SecretString="x")["VersionId"]
    made = functions.command(node, "function", "create", "new-token", "--kind", "generated", "--secret", "db")
    assert made.returncode == 0, made.stderr
    function = node.client(service="lambda").get_function_configuration(FunctionName="new-token")["FunctionArn"]
    rules = {"AutomaticallyAfterDays": 30}
    rotated = sm.rotate_secret(SecretId="db", RotationLambdaARN=function, RotationRules=rules)["VersionId"]
    console = window(node).load().sign_in()

    def feed():
        console.go("overview")
        return card(console, "Recent changes").locator(".sentence").all_text_contents()

    def wait_for_lines(*lines):
        wait_for(lambda: feed()[: len(lines)] == list(lines), 30, f"the lines {lines}", every=0.5)

    earlier = ("root created the function new-token", "root created db")
    finish_rotation(node, function, steps=1)
    wait_for_lines("root started to rotate db", *earlier)
    functions.Invocation(node, function).end(error="refused")
    wait_for_lines("root could not rotate db", *earlier)
    while sm.get_secret_value(SecretId="db")["VersionId"] != rotated:
        finish_rotation(node, function, steps=1)
    wait_for_lines("root rotated db", *earlier)

    # Going back to the old value is no step of the rotation.
    sm.update_secret_version_stage(
        SecretId="db", VersionStage="AWSCURRENT", MoveToVersionId=first, RemoveFromVersionId=rotated
    )
    wait_for_lines("root took back a change of db", "root rotated db", *earlier)

    # Nor is a value that somebody writes in the function's place.
    pending = sm.rotate_secret(SecretId="db")["VersionId"]
    sm.put_secret_value(SecretId="db", SecretString="mine", ClientRequestToken=pending, VersionStages=["AWSPENDING"])
    functions.Invocation(node, function).end()
    wait_for(lambda: "root stored a version of db" in feed(), 30, "the write", every=0.5)


@LONG
def test_accessibility_and_layout(window, reader, fresh_node):
    console = window().load().sign_in()
    console.press("Show 2 more secret-expired")
    check_accessibility(console, "overview-findings")
    check_accessibility(window().load("overview").sign_in(reader("prod/shop/")), "overview-reader")
    admin_output(fresh_node, "cluster", "account", "set", ACCOUNT)
    check_accessibility(window(fresh_node).load().sign_in(), "overview-empty")
