"""The secret list: search, folders, states, quick search and bulk actions."""

import json
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone

import pytest
from looks import check_accessibility
from playwright.sync_api import expect

from support.functions import Invocation, policy, register
from support.identities import document
from support.marks import LONG
from support.node import new_name, new_value
from support.regions import AWAY

pytestmark = pytest.mark.about("secrets", "replicas")

MARKUP = "<img id=planted src=x>"
QUICK = "Search secrets, parameters and pages"
SHOP = [
    "prod/mail/relay",
    "prod/payments/database",
    "prod/payments/third-party/Stripe-api-key",
    "prod/tls",
    "staging/stripe",
]


def expiry_tag(days):
    return {
        "Key": "conclave:expires",
        "Value": (datetime.now(timezone.utc) + timedelta(days=days)).isoformat(timespec="seconds"),
    }


def tags_of(sm, name):
    return {tag["Key"]: tag["Value"] for tag in sm.describe_secret(SecretId=name).get("Tags", [])}


def calls(console, operation):
    return [
        request for request in console.requests if request.headers.get("x-amz-target", "").endswith(f".{operation}")
    ]


@pytest.fixture(scope="module")
def sample_folder(sm):
    """Creates the secrets in SHOP under a new folder, and yields that folder."""
    top = new_name("shop-")[:11] + "/"
    for name in SHOP:
        sm.create_secret(Name=top + name, SecretString=new_value(), Tags=[{"Key": "env", "Value": name.split("/")[0]}])
    sm.update_secret(SecretId=f"{top}prod/tls", Description=MARKUP)
    sm.tag_resource(SecretId=f"{top}prod/tls", Tags=[{"Key": MARKUP, "Value": MARKUP}, expiry_tag(10)])
    yield top
    sm.delete_secret(SecretId=f"{top}prod/tls", ForceDeleteWithoutRecovery=True)


@pytest.fixture(scope="module")
def large_folder(sm):
    """Creates three pages of secrets. The last one has a description and a tag to search for; one more is scheduled for
    deletion.
    """
    folder = new_name("many-") + "/"
    names = [f"{folder}{number:03d}" for number in range(106)]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda name: sm.create_secret(Name=name), names))
    sm.delete_secret(SecretId=names.pop())
    sm.update_secret(SecretId=names[-1], Description="The needle")
    sm.tag_resource(SecretId=names[-1], Tags=[{"Key": "needle", "Value": "needle"}])
    return folder, names


def test_list_browses_folders_and_searches_substrings(console, sample_folder):
    console.load("secrets", folder=sample_folder).sign_in().assert_rows(["prod/", "staging/"])
    expect(console.row("prod/")).to_contain_text("4 secrets")
    console.assert_text("5 secrets in all")
    console.follow("prod/")
    console.assert_rows(["mail/", "payments/", "tls"])
    console.assert_text(f"{MARKUP}={MARKUP}", "env=prod", "Expires in 10 days")
    expect(console.active_area.locator(".clamped")).to_have_text(MARKUP)
    assert console.page.locator("#planted").count() == 0
    check_accessibility(console, "list-folder")
    console.follow(sample_folder)
    console.enter("Search", "sTRIp")
    found = [sample_folder + SHOP[2], sample_folder + SHOP[4]]
    console.assert_rows(found)
    assert re.search(rf"#/secrets\?folder={sample_folder}&search=[0-9a-f]{{8}}$", console.page.url)
    assert console.page.locator("a[href*=sTRIp]").count() == 0
    console.follow(found[0])
    console.back()
    console.assert_rows(found)
    # The search text is kept only in memory, so a reload clears it.
    console.page.reload()
    console.assert_rows(["prod/", "staging/"])
    console.enter("Search", MARKUP)
    console.assert_text("No secret matches", MARKUP)
    assert not calls(console, "GetSecretValue")


@LONG
def test_search_text_never_enters_a_url_and_is_cleared_at_sign_out(window, sample_folder):
    console = window().load("secrets", folder=sample_folder).sign_in()
    leaked = new_value()
    console.enter("Search", leaked)
    console.assert_text("No secret matches", leaked)
    addresses = [console.page.url]
    console.follow("Search all folders")
    console.assert_text("No secret matches", leaked)
    assert not [
        url for url in (*addresses, console.page.url, *(request.url for request in console.requests)) if leaked in url
    ]
    console.press("Sign out")
    console.sign_in().go("secrets", search=addresses[0].rpartition("search=")[2])
    expect(console.control("Search", "searchbox")).to_have_value("")


@LONG
def test_the_list_does_not_wait_for_counts(window, sample_folder):
    console = window()
    held = []
    console.page.route(
        f"{console.node.endpoint}/",
        lambda route: held.append(route) if "Counts" in route.request.post_data else route.fallback(),
    )
    console.load("secrets", folder=sample_folder).sign_in().assert_rows(["prod/", "staging/"])
    console.assert_no_text("in all")
    held[0].fulfill(
        json={
            "SecretList": [],
            "Folders": [{"Name": f"{sample_folder}prod/", "SecretCount": 1000, "HasMoreSecrets": True}],
        }
    )
    expect(console.row("prod/")).to_contain_text("over 1,000 secrets")


@LONG
def test_list_filters_sorts_paginates_and_shows_deleted_secrets(console, large_folder):
    folder, names = large_folder
    console.load("secrets").sign_in().enter("Search", "needle")
    for place in ("Description", "Tag key", "Tag value"):
        console.choose("Search in", place)
        console.assert_rows(names[-1:])
    console.enter("Search", "<b>")
    console.assert_text("Search with letters")
    console.choose("Search in", "Any part of the name")
    console.enter("Search", folder)
    console.assert_rows(names[:50])
    console.press("Next page", "Next page")
    console.assert_rows(names[100:])
    console.press("Previous page")
    console.assert_rows(names[50:100])
    console.choose("Sort by", "Name, Z to A")
    console.assert_rows(names[::-1][:50])
    console.tick("Show deleted")
    expect(console.row(f"{folder}105")).to_contain_text("Scheduled for deletion")
    console.go("secrets", folder=folder, sort="last-changed-date.desc")
    expect(console.active_area.locator("tbody a").first).to_have_text(names[-1])


@LONG
def test_list_shows_the_actual_rotation_state(window, node, sm, name):
    def start(leaf):
        function = register(node)
        sm.create_secret(Name=f"{name}/{leaf}", SecretString=new_value())
        sm.rotate_secret(
            SecretId=f"{name}/{leaf}", RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30}
        )
        return function

    good = start("good")
    broken = start("broken")
    _ = start("stuck")
    Invocation(node, broken).end("the database refuses")
    for _ in range(4):
        Invocation(node, good).perform_step(new_value()).end()
    sm.tag_resource(SecretId=f"{name}/stuck", Tags=[expiry_tag(-3)])
    console = window().load("secrets", folder=f"{name}/").sign_in()
    # The second sort order uses ListSecrets, which does not return rotation states.
    for order in ("Name, A to Z", "Oldest"):
        console.choose("Sort by", order)
        expect(console.row("good").locator(".badge.good")).to_have_text("Rotates")
        expect(console.row("broken").locator(".badge")).to_have_text(["Rotation failing"])
        expect(console.row("stuck").locator(".badge")).to_have_text(["Rotation waiting", "Expired 3 days ago"])
    for leaf in ("good", "broken", "stuck"):
        sm.delete_secret(SecretId=f"{name}/{leaf}", ForceDeleteWithoutRecovery=True)


@LONG
def test_the_quick_search_finds_secrets_parameters_and_pages(console, node, sample_folder):
    node.client(service="ssm").put_parameter(
        Name=f"/{sample_folder}prod/payments/url", Value="x", Type="String", Overwrite=True
    )
    console.load("keys").sign_in().active_area.wait_for()
    console.page.keyboard.press("/")
    console.enter(QUICK, f"{sample_folder}PROD/pay")
    expect(console.active_area.get_by_role("option")).to_have_text(
        [sample_folder + SHOP[1], sample_folder + SHOP[2], f"/{sample_folder}prod/payments/urlParameter"]
    )
    for key in ("ArrowDown", "Enter"):
        console.page.keyboard.press(key)
    expect(console.active_area.locator("h1")).to_have_text(sample_folder + SHOP[2])
    console.page.keyboard.press("Control+k")
    console.enter(QUICK, MARKUP)
    console.assert_text("Nothing that you may see")
    console.page.keyboard.press("Escape")
    console.press("Find anything")
    console.enter(QUICK, "compare fol")
    if console.by_keyboard:
        console.page.keyboard.press("Enter")
    else:
        console.active_area.get_by_role("option").click()
    expect(console.active_area.locator("h1")).to_have_text("Environments")


def test_folder_reader_sees_only_that_folder_and_cannot_change_it(console, reader, sample_folder):
    console.load("secrets").sign_in(reader(f"{sample_folder}prod/payments/")).assert_rows([sample_folder])
    console.assert_text("2 secrets in all")
    console.assert_not_offered("Store a new secret", "secretsmanager:CreateSecret")
    console.choose("Sort by", "Name, Z to A")
    console.assert_rows([sample_folder + SHOP[2], sample_folder + SHOP[1]])
    expect(console.active_area.get_by_role("checkbox", name="Select ")).to_have_count(0)
    console.press("Find anything")
    console.enter(QUICK, "stripe")
    expect(console.active_area.get_by_role("option")).to_have_text([sample_folder + SHOP[2]])
    assert not calls(console, "ListSecrets")


@LONG
def test_list_works_with_only_list_or_only_read_permission(window, user, sample_folder):
    console = (
        window()
        .load("secrets", folder=sample_folder)
        .sign_in(user(document("secretsmanager:ListSecrets", Resource="*")))
    )
    console.assert_rows([sample_folder + name for name in SHOP])
    console.enter("Search", "stripe")
    console.assert_text("the search matches only the start")
    console = window().load("secrets").sign_in(user(document("secretsmanager:GetSecretValue", Resource="*")))
    console.assert_text("secretsmanager:DescribeSecret")
    console.enter("Name or ARN", sample_folder + SHOP[0])
    console.press("Open")
    expect(console.active_area.locator("h1")).to_have_text(sample_folder + SHOP[0])


@LONG
def test_needed_secret_is_deleted_only_with_its_rotation_which_a_restore_resumes(console, node, sm, name):
    keeper, login = (sm.create_secret(Name=f"{name}/{leaf}")["Name"] for leaf in ("keeper", "login"))
    variables = {"LOGIN_SHAPE": "url", "ADMIN_SECRET": keeper}
    function = register(node, "conclave.postgresql-alternating-users", variables=variables)
    rules = {"AutomaticallyAfterDays": 30}
    sm.rotate_secret(SecretId=login, RotationLambdaARN=function, RotationRules=rules, RotateImmediately=False)
    console.load("secrets", folder=f"{name}/").sign_in()
    console.tick(f"Select {keeper}")
    console.press("Delete selected", "Schedule deletion")
    console.assert_text(f"for the rotation of {login}.")
    console.press("Cancel")
    console.tick(f"Select {login}")
    console.press("Delete selected", "Schedule deletion")
    console.assert_text("Scheduled 2 secrets for deletion.")

    console.tick("Show deleted")
    console.tick(f"Select {keeper}")
    console.tick(f"Select {login}")
    console.press("Restore selected", "Restore")
    console.assert_text("Restored 2 secrets.")
    assert sm.describe_secret(SecretId=login)["RotationEnabled"]
    sm.cancel_rotate_secret(SecretId=login)


@LONG
def test_bulk_tag_delete_and_restore_report_each_failure(console, sm, user, name):
    names = [f"{name}/{leaf}" for leaf in "abc"]
    arns = [sm.create_secret(Name=each, Tags=[{"Key": "old", "Value": "1"}])["ARN"] for each in names]
    deny = {"Effect": "Deny", "Action": "secretsmanager:DeleteSecret", "Resource": arns[1]}
    key = user(policy({"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*"}, deny))
    console.load("secrets", folder=f"{name}/").sign_in(key)
    for each in names[:2]:
        console.tick(f"Select {each}")
    console.follow("a")
    console.go("secrets")
    expect(console.control("Clear selection")).to_have_count(0)
    console.back()
    console.back()
    console.press("Tag selected")
    console.enter("Key of tag 1", "team")
    console.enter("Value of tag 1", "shop")
    console.press("Save tags")
    console.assert_text("Tagged 2 secrets.", "team=shop")
    assert [tags_of(sm, each) for each in names] == [{"old": "1", "team": "shop"}] * 2 + [{"old": "1"}]

    console.tick("Select all on this page")
    console.press("Delete selected", "Schedule deletion")
    console.assert_text("1 of 3 secrets failed. The other 2 succeeded.")
    expect(console.active_area.locator("tbody tr")).to_have_count(1)
    expect(console.row(names[1])).to_contain_text("explicit deny")
    console.press("Schedule deletion")
    console.assert_text("1 of 3 secrets failed.")
    assert [json.loads(call.post_data)["SecretId"] for call in calls(console, "DeleteSecret")][3:] == [arns[1]]
    console.press("Cancel")
    console.assert_rows(["b"])
    console.assert_text("1 selected")
    assert ["DeletedDate" in sm.describe_secret(SecretId=each) for each in names] == [True, False, True]

    console.press("Clear selection")
    console.tick("Show deleted")
    console.tick(f"Select {names[0]}")
    console.press("Restore selected", "Restore")
    console.assert_text("Restored 1 secret.")
    assert "DeletedDate" not in sm.describe_secret(SecretId=names[0])

    console.tick(f"Select {names[0]}")
    console.press("Sign out")
    console.sign_in(key).go("secrets", folder=f"{name}/", deleted="yes")
    expect(console.control(f"Select {names[0]}", "checkbox")).not_to_be_checked()


@LONG
def test_bulk_replication_reports_the_other_regions_error(window, by_keyboard, regions, name):
    names = [f"{name}/free", f"{name}/taken"]
    there = regions.away.client()
    for each in names:
        regions.home.client().create_secret(Name=each, SecretString=each)
    there.create_secret(Name=names[1], SecretString="in the way")
    console = window(regions.home, by_keyboard).load("secrets", folder=f"{name}/").sign_in()
    console.tick("Select all on this page")
    console.press("Replicate selected")
    console.enter("Region", AWAY)
    console.press("Replicate")
    console.assert_text("1 of 2 secrets failed")
    expect(console.row(names[1])).to_contain_text("already exists")
    console.tick("Overwrite secrets of the same names there")
    console.press("Replicate")
    console.assert_text("Replicated 2 secrets.")
    assert [there.get_secret_value(SecretId=each)["SecretString"] for each in names] == names


@LONG
def test_cancelled_bulk_replication_reports_no_success(window, regions, name):
    regions.home.client().create_secret(Name=f"{name}/a", SecretString="a")
    console = window(regions.home).load("secrets", folder=f"{name}/").sign_in()
    held = []
    console.tick("Select all on this page")
    console.press("Replicate selected")
    console.enter("Region", AWAY)
    console.page.route(
        "**/*",
        lambda route: (
            held.append(route) if "AddReplicaRegions" in (route.request.post_data or "") else route.fallback()
        ),
    )
    with console.page.expect_request(lambda request: "AddReplicaRegions" in (request.post_data or "")):
        console.press("Replicate")
    console.page.get_by_role("button", name="Cancel").click()
    expect(console.page.locator("dialog")).to_have_count(0)
    held[0].continue_()
    console.assert_text("Stopped. 0 of 1 secret succeeded.")


@LONG
def test_accessibility_and_layout(window, node, sm, sample_folder, name):
    folder = f"{sample_folder}staging/checkout/"
    team = [{"Key": "team", "Value": "checkout"}, {"Key": "env", "Value": "staging"}]
    for leaf, description, more in (
        ("database", "PostgreSQL login of the checkout service", []),
        ("jwt-signing-key", "Signs the session tokens", [expiry_tag(200)]),
        ("sentry-dsn", "", []),
        ("stripe-webhook-secret", "Verifies events from Stripe", [expiry_tag(-2), {"Key": "pci", "Value": ""}]),
        ("eu/redis", "", []),
        ("us/redis", "", []),
        ("wide" * 40, "wide" * 60, [{"Key": "wide" * 30, "Value": "wide" * 60}]),
    ):
        sm.create_secret(Name=folder + leaf, Description=description, SecretString=new_value(), Tags=team + more)
    function = register(node)
    sm.rotate_secret(
        SecretId=f"{folder}database", RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30}
    )
    Invocation(node, function).end("the database refuses")
    console = window().load("secrets", folder=folder).sign_in()
    for leaf in ("database", "sentry-dsn"):
        console.tick(f"Select {folder}{leaf}")
    check_accessibility(console, "list")
    for verb in ("Tag", "Replicate", "Delete"):
        console.press(f"{verb} selected")
        check_accessibility(console, f"list-{verb.lower()}")
        console.press("Cancel")
    console.press("Replicate selected")
    console.enter("Region", node.region)
    console.press("Replicate")
    console.assert_text("2 of 2 secrets failed")
    check_accessibility(console, "list-failed")
    console.press("Cancel", "Clear selection")
    console.enter("Search", name)
    check_accessibility(console, "list-nothing")
    console.press("Find anything")
    check_accessibility(console, "quick-pages")
    console.enter(QUICK, "stripe")
    check_accessibility(console, "quick-secrets")
    for leaf in ("database", "stripe-webhook-secret"):
        sm.delete_secret(SecretId=folder + leaf, ForceDeleteWithoutRecovery=True)


@pytest.mark.parametrize("order", ["asc", "desc"])
def test_name_filter_sorted_by_name_misses_nothing(sm, name, order):
    long = "b" * 460
    names = [name + end for end in ("a", "b", "b/1", long + "1", "c")]
    for each in names:
        sm.create_secret(Name=each)

    def found(*values):
        pages = sm.get_paginator("list_secrets").paginate(
            Filters=[{"Key": "name", "Values": values}],
            SortBy="name",
            SortOrder=order,
            PaginationConfig={"PageSize": 1},
        )
        return list(pages.search("SecretList[].Name"))[:: 1 if order == "asc" else -1]

    assert found(name + "b") == names[1:4]
    assert found(name + long) == [names[3]]
    assert found(name + "a", name + "c") == found(name, f"!{name}b") == [names[0], names[4]]
