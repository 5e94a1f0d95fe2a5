"""A secret's Rotation tab, and the page that lists rotations, functions and runners."""

from __future__ import annotations

import re

import pytest
from looks import check_accessibility
from playwright.sync_api import expect
from rotating import begin_rotation, finish_rotation

from support.functions import Invocation, call, command, register, rotation
from support.identities import document
from support.marks import LONG
from support.node import new_token, new_value

pytestmark = pytest.mark.about("rotation")

MARKUP = "the database <b>refuses</b> <img src=x>"


@pytest.fixture(scope="module")
def node(rotation_node):
    return rotation_node


@pytest.fixture(scope="module")
def sm(node):
    return node.client()


@pytest.fixture(scope="module")
def iam(node):
    return node.client(service="iam")


@LONG
def test_a_failing_rotation_is_retried_paused_and_resumed(console, node, sm, name):
    function = begin_rotation(node, name)
    value = new_value()
    console.load("secrets", name, "rotation").sign_in()
    console.assert_text("The step createSecret waits for a runner.", "conclave function runner")
    Invocation(node, function).end(MARKUP)
    console.assert_text(
        "The rotation fails at createSecret.", "Rotation failing", MARKUP, "The old value is still current."
    )
    expect(console.active_area.locator("main .good, main b, main img")).to_have_count(0)
    console.press("Retry now")
    console.assert_text("The retry has begun.")
    console.press("Pause", "Pause")
    console.assert_text("The rotation is paused at createSecret.")
    assert rotation(node, name)["State"] == "paused"
    console.press("Resume")
    finish_rotation(node, function, value)
    console.assert_text("Rotates", "Succeeded", "finishSecret", "Every 30 days")
    assert sm.get_secret_value(SecretId=name)["SecretString"] == value
    console.follow("Versions")
    console.assert_text(f"{function.split(':')[-1]} as role")


@LONG
def test_notes_of_the_last_rotation_stand_above_its_log(console, node, name):
    function = register(node, "conclave.postgresql-personal-user")
    begin_rotation(node, name, function)
    for message in (None, f"Set. Note: {MARKUP}.", "Works. Note: open sessions may remain: it has replicas.", None):
        Invocation(node, function).perform_step(new_value()).end(message=message)
    console.load("secrets", name, "rotation").sign_in()
    warning = console.active_area.locator("main .warn", has_text="Open sessions may remain.")
    expect(warning).to_contain_text("Cause: it has replicas.")
    expect(warning).to_contain_text(MARKUP)
    console.press("Rotate now", "Rotate")
    for message in (None, "Set. Note: it stays locked.", "Works. Note: no session of the user is left.", None):
        Invocation(node, function).perform_step(new_value()).end(message=message)
    console.assert_text("The last rotation succeeded, with notes.", "Note: it stays locked.")
    expect(warning).to_have_count(0)


@LONG
def test_a_rotation_that_is_abandoned_after_set_secret_stays_red_until_a_check_passes(console, node, name):
    function = begin_rotation(node, name)
    finish_rotation(node, function)
    console.load("secrets", name, "rotation").sign_in().press("Rotate now", "Rotate")
    finish_rotation(node, function, "second", steps=2)
    console.assert_text("The function has set the new password")
    console.press("Abandon")
    console.assert_text("The database has the new password already")
    console.press("Abandon")
    console.assert_text("A rotation was abandoned after setSecret.", "Rotation failing")
    console.press("Check the login")
    Invocation(node, function).end()
    console.assert_text("The check passed", "Rotates")
    expect(console.active_area.locator(".notice.good", has_text="The check passed")).to_have_count(0)
    console.press("Turn off", "Turn on again", "Turn on rotation")
    console.assert_text("Rotation is on.")
    assert rotation(node, name)["RotationEnabled"]


@LONG
def test_an_edit_abandons_a_rotation_only_after_a_warning(console, node, sm, name):
    finish_rotation(node, begin_rotation(node, name), steps=2)
    console.load("secrets", name).sign_in().press("Edit value", "Save")
    console.assert_text("Saving abandons that rotation.")
    assert rotation(node, name)["State"] == "waiting"
    console.press("Save")
    console.assert_text("The new value is current")
    assert rotation(node, name)["Events"][-1]["Kind"] == "abandoned"


@LONG
def test_a_schedule_is_edited_and_untouched_rules_stay_as_written(console, node, sm, name):
    function = register(node)
    sm.create_secret(Name=name, SecretString=new_value())
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 7})
    finish_rotation(node, function)
    console.load("secrets", name, "rotation").sign_in().press("Edit schedule", "Save")
    console.assert_text("The schedule is saved.")
    assert rotation(node, name)["RotationRules"] == {"AutomaticallyAfterDays": 7}
    console.press("Edit schedule")
    console.enter("Days", "90")
    console.press("Save")
    console.assert_text("The schedule is saved.", "Every 90 days")
    assert rotation(node, name)["RotationRules"]["ScheduleExpression"] == "rate(90 days)"


@LONG
def test_the_page_lists_rotations_functions_and_runners(console, node, iam, name):
    finish_rotation(node, working := begin_rotation(node, f"{name}/a"))
    failing = command(node, "function", "create", name, "--kind", "valkey", "--secret", f"{name}/*").stdout.strip()
    Invocation(node, begin_rotation(node, f"{name}/z", failing, "cron(0 16 ? * SAT *)")).end("refused")
    poll = {"Runner": f"<b>{name}</b>", "Functions": ["<i>none</i>"], "SupportsLoginShapes": True}
    call(node, "ReceiveInvocations", ReceiptId=new_token(), **poll)
    console.load("rotation").sign_in()
    expect(console.row(name)).to_have_text(
        [re.compile(f"{name}/z.*failing.*Every Saturday from 16:00 UTC"), re.compile(f"{name}/a.*Rotates")]
    )
    check_accessibility(console, "rotations-few")
    console.follow("Runners")
    expect(console.row(f"<b>{name}</b>")).to_contain_text("<i>none</i>")
    console.follow("Functions")
    expect(console.row(working.split(":")[-1])).to_contain_text(f"{name}/a")
    console.press(f"Delete {name}", "Delete")
    console.assert_text(f"{name} rotates {name}/z")
    node.client().cancel_rotate_secret(SecretId=f"{name}/z")
    console.press("Delete")
    console.assert_text("That rotation is paused midway.")
    call(node, "AbandonRotation", SecretId=f"{name}/z")
    console.press("Delete")
    console.assert_text("The function is deleted.")
    assert name not in str([iam.list_roles()["Roles"], node.client(service="lambda").list_functions()["Functions"]])

    paused = {"Rotations": [{**rotation(node, f"{name}/a"), "ClusterPaused": True}]}
    console.page.route(
        "**/*",
        lambda route: route.fulfill(json=paused) if "ListRotations" in str(route.request.headers) else route.fallback(),
    )
    console.go("rotation")
    expect(console.row(f"{name}/a")).to_contain_text("All rotations paused")


@LONG
def test_missing_permissions_are_named(console, window, reader, user, node, name):
    Invocation(node, begin_rotation(node, f"{name}/db")).end(MARKUP)
    console.load("secrets", f"{name}/db", "rotation").sign_in(reader(f"{name}/"))
    console.assert_text("Every 30 days", "Rotation failing")
    console.assert_no_text(MARKUP)
    console.assert_not_offered("Rotate now", "secretsmanager:RotateSecret")
    console.assert_not_offered("Turn off", "secretsmanager:CancelRotateSecret")
    console.assert_not_offered("Change set-up", "secretsmanager:RotateSecret")
    for view, right in (
        ((), "conclave:ListRotations"),
        (("functions",), "lambda:ListFunctions"),
        (("runners",), "conclave:ListRunners"),
    ):
        console.go("rotation", *view)
        console.assert_text(right)
    console.assert_not_offered("Set up rotation", "secretsmanager:RotateSecret")

    watcher = user(document(["secretsmanager:DescribeSecret", "conclave:DescribeRotation"], Resource="*"))
    other = window().load("secrets", f"{name}/db", "rotation").sign_in(watcher)
    other.assert_not_offered("Retry now", "conclave:RetryRotation")
    other.assert_not_offered("Abandon", "conclave:AbandonRotation")
    other.assert_not_offered("Check the login", "conclave:TestRotation")


@LONG
def test_failing_rotation_is_listed_first_across_pages(window, fresh_node):
    function = register(fresh_node)
    for number in range(105):
        begin_rotation(fresh_node, f"app/{number:03}", function)
    Invocation(fresh_node, begin_rotation(fresh_node, "zoo/db")).end("refused")
    console = window(fresh_node).load("rotation").sign_in()
    console.assert_rows(["zoo/db", *(f"app/{number:03}" for number in range(100))])
    console.press("Load more")
    console.assert_rows(["zoo/db", *(f"app/{number:03}" for number in range(105))])


@LONG
def test_accessibility_and_layout(window, fresh_node):
    node = fresh_node
    console = window(node).load("rotation", "runners").sign_in()
    check_accessibility(console, "runners-none")

    def function(name, kind, secret):
        return command(node, "function", "create", name, "--kind", kind, "--secret", secret).stdout.strip()

    cache = function("shop-cache", "valkey", "*/cache")
    orders = function("orders-db", "postgresql-alternating-users", "prod/payments/*")
    for secret, expression in (
        ("prod/shop/cache", "cron(0 2 ? 1/3 SUN#1 *)"),
        ("staging/shop/cache", "rate(12 hours)"),
    ):
        finish_rotation(node, begin_rotation(node, secret, cache, expression))
    begin_rotation(
        node, "prod/auth/jwt-signing-key", function("signing-key", "generated", "prod/auth/*"), "rate(90 days)"
    )
    finish_rotation(node, begin_rotation(node, "prod/payments/orders-db", orders, "cron(0 16 ? * SAT *)"), steps=1)
    Invocation(node, orders).end(
        'Network failed: connection to server at "db.example.org", port 5432 failed: Connection refused',
        report={"FailedStage": "network"},
    )
    for title, address in {"rotations": (), "functions": ("functions",), "runners": ("runners",)}.items():
        console.go("rotation", *address)
        check_accessibility(console, title)
    console.go("secrets", "prod/payments/orders-db", "rotation")
    console.assert_text("Check host, port and firewall")
    check_accessibility(console, "rotation-failing")
    for label in ("Pause", "Abandon"):
        console.press(label)
        check_accessibility(console, f"rotation-{label.lower()}")
        console.press("Cancel")
    console.go("secrets", "prod/shop/cache", "rotation")
    check_accessibility(console, "rotation-idle")
    console.press("Edit schedule")
    check_accessibility(console, "rotation-schedule")
