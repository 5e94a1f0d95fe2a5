"""The console offers people only what they can use, names the cluster, and fits a phone."""

import json
from urllib.parse import urlsplit

import pytest
from looks import check_accessibility
from playwright.sync_api import expect

from support import functions
from support.identities import document
from support.marks import LONG
from support.node import ACCOUNT
from support.operator import conclave

# Every visible link within the console, and every visible button that is not part of a form.
LINKS = 'a[href^="#/"]:visible'
BUTTONS = "main button[type=button]:visible:enabled"
REFUSALS = ("not allowed", "You need the right", "needs the right", "cannot be shown", "state unknown")


def menu(console):
    return console.control("Main", "navigation").get_by_role("link")


@pytest.fixture
def folder(node, sm, name):
    """A folder with a secret that has two versions and a tag, an expired secret, and a failing rotation."""
    sm.create_secret(Name=f"{name}/api", SecretString="old", Tags=[{"Key": "team", "Value": "shop"}])
    sm.put_secret_value(SecretId=f"{name}/api", SecretString=json.dumps({"token": "new"}))
    sm.create_secret(Name=f"{name}/tls", SecretString="x", Tags=[{"Key": "conclave:expires", "Value": "2020-01-01"}])
    sm.create_secret(Name=f"{name}/db", SecretString="x")
    function = functions.register(node)
    sm.rotate_secret(SecretId=f"{name}/db", RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30})
    functions.Invocation(node, function).end(error="refused")
    yield f"{name}/"
    for each in ("tls", "db"):
        sm.delete_secret(SecretId=f"{name}/{each}", ForceDeleteWithoutRecovery=True)


def walk(console):
    """Follows every link and presses every button that the console offers. Returns the addresses visited."""
    page, visited, waiting = console.page, set(), {"#/secrets"}

    def inspect():
        text = console.active_area.inner_text()
        assert not [refusal for refusal in REFUSALS if refusal in text], (page.url, text)
        waiting.update(page.locator(LINKS).evaluate_all("links => links.map(link => link.hash)"))
        waiting.add(f"#{urlsplit(page.url).fragment}")

    while waiting - visited:
        address = min(waiting - visited)
        visited.add(address)
        console.visit(address)
        inspect()
        for index in range(page.locator(BUTTONS).count()):
            button = page.locator(BUTTONS).nth(index)
            # Moving AWSCURRENT needs no confirmation, and would change the page during the walk.
            if not button.count() or "Make current" in button.inner_text():
                continue
            button.click()
            inspect()
            page.keyboard.press("Escape")
            if not page.url.endswith(address):
                console.visit(address)
    return visited


@LONG
@pytest.mark.parametrize("right", ["--read", "--write"])
def test_nothing_that_a_restricted_person_is_offered_is_refused(window, node, iam, name, folder, right):
    iam.create_user(UserName=name)
    assert conclave("access", "grant", right, f"{folder}*", "--user", name, **node.client_environment()).returncode == 0
    console = window()
    failures = []
    console.page.on("response", lambda answer: answer.status >= 400 and failures.append(answer))
    console.load().sign_in(iam.create_access_key(UserName=name)["AccessKey"])

    visited = walk(console)

    assert {"#/overview", f"#/secrets/{name}%2Fapi/versions", f"#/secrets/{name}%2Fdb/rotation"} <= visited
    assert ("#/new" in visited or any(each.startswith("#/new?") for each in visited)) == (right == "--write")
    assert [each.request.headers.get("x-amz-target") for each in failures if "AccessDenied" in each.text()] == []
    for title, address in {"secret": ("secrets", f"{folder}api"), "overview": ("overview",)}.items():
        console.go(*address)
        check_accessibility(console, f"restricted-{title}")


@LONG
def test_writer_is_offered_only_the_bulk_actions_and_details_of_the_grant(window, node, iam, sm, name):
    sm.create_secret(Name=f"{name}/api", SecretString="x")
    iam.create_user(UserName=name)
    granted = conclave("access", "grant", "--write", f"{name}/*", "--user", name, **node.client_environment())
    assert granted.returncode == 0, granted.stderr
    console = window().load("secrets", folder=f"{name}/").sign_in(iam.create_access_key(UserName=name)["AccessKey"])
    console.tick("Select all on this page")
    for label, right in (("Tag", "TagResource"), ("Replicate", "ReplicateSecretToRegions")):
        console.assert_not_offered(f"{label} selected", f"secretsmanager:{right}")
    expect(console.control("Delete selected")).to_be_enabled()

    console.go("secrets", f"{name}/api")
    console.press("Edit details")
    console.enter("Description", "new")
    expect(console.active_area.get_by_label("Encryption key")).to_have_count(0)
    console.press("Save")
    console.assert_text("The details are saved")
    assert sm.describe_secret(SecretId=f"{name}/api")["Description"] == "new"


def test_restricted_person_finds_their_secrets_at_home(console, node, sm, reader, name):
    sm.create_secret(Name=f"{name}/api", SecretString="x")
    console.load().sign_in(reader(f"{name}/")).follow(f"{name}/")
    console.assert_rows(["api"])
    expect(menu(console)).to_have_text(["Home", "Secrets", "Environments"])
    expect(console.control("Main", "navigation").get_by_role("group")).to_have_accessible_name("Applications")
    expect(menu(console).locator("svg")).to_have_count(3)
    host = urlsplit(node.endpoint).netloc
    expect(console.page).to_have_title(f"Secrets · {host} · us-east-1 · Conclave")
    expect(console.page.get_by_role("banner")).to_contain_text(f"{host}us-east-1")

    console.go("secrets", f"{name}/api")
    expect(console.control("Parts of the secret", "navigation").get_by_role("link")).to_have_text(
        ["Overview", "Versions"]
    )
    expect(console.control("Delete secret")).to_have_count(0)
    console.press("Find anything")
    expect(console.active_area.get_by_role("option", name="Home")).to_be_visible()
    expect(console.active_area.get_by_role("option", name="Cluster")).to_have_count(0)


@LONG
def test_partial_and_conditional_rights_keep_their_pages(window, iam, user):
    key = user(document(["iam:ListRoles", "conclave:ListRunners"], Resource="*"))
    condition = {"StringEquals": {"aws:PrincipalAccount": ACCOUNT}}
    iam.put_user_policy(
        UserName=key["UserName"],
        PolicyName="conditional",
        PolicyDocument=document("conclave:DescribeCluster", Resource="*", Condition=condition),
    )
    console = window().load().sign_in(key)
    expect(menu(console)).to_have_text(["Home", "Secrets", "Environments", "Rotation", "Access", "Cluster"])
    for area, text in {"Rotation": "Runners", "Access": "Create role", "Cluster": "3 of 3 answer"}.items():
        console.follow(area)
        console.assert_text(text)
        console.assert_no_text("You are not allowed")

    iam.delete_user_policy(UserName=key["UserName"], PolicyName="work")
    console.follow("Secrets")
    expect(menu(console)).to_have_text(["Home", "Secrets", "Environments", "Cluster"])


@LONG
def test_the_menu_folds_away_on_a_phone(console, sm, reader, name):
    folder = f"{name[-8:]}/"
    sm.create_secret(Name=f"{folder}api", SecretString="x")
    console.page.set_viewport_size({"width": 390, "height": 844})
    console.load("secrets", folder=folder).sign_in(reader(folder))
    expect(menu(console)).to_have_count(0)
    assert console.control("api", "link").bounding_box()["y"] < 844 / 2

    console.press("Menu")
    check_accessibility(console, "menu")
    console.page.set_viewport_size({"width": 390, "height": 844})
    console.follow("Home")
    expect(console.control("Home", "heading")).to_be_visible()
    expect(menu(console)).to_have_count(0)
