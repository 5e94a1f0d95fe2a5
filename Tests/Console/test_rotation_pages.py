"""A secret's Rotation tab, and the page that lists rotations, functions and runners."""

from __future__ import annotations

import re

import pytest
from looks import check
from playwright.sync_api import expect
from rotating import begin, finish, own_node

from support.functions import Turn, call, command, register, rotation
from support.identities import document
from support.marks import LONG
from support.node import new_token, new_value

pytestmark = pytest.mark.about("rotation")

MARKUP = "the database <b>refuses</b> <img src=x>"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with own_node(tmp_path_factory.mktemp("rotations")) as node:
        yield node


@pytest.fixture(scope="module")
def sm(node):
    return node.client()


@pytest.fixture(scope="module")
def iam(node):
    return node.client(service="iam")


@LONG
def test_a_failing_rotation_is_retried_paused_and_resumed(console, node, sm, name):
    function = begin(node, name)
    value = new_value()
    console.load("secrets", name, "rotation").sign_in()
    console.sees("The step createSecret waits for a runner.", "conclave function runner")
    Turn(node, function).end(MARKUP)
    console.sees("The rotation fails at createSecret.", "Rotation failing", MARKUP, "The old value is still current.")
    expect(console.front.locator("main .good, main b, main img")).to_have_count(0)
    console.press("Retry now")
    console.sees("The retry has begun.")
    console.press("Pause", "Pause")
    console.sees("The rotation is paused at createSecret.")
    assert rotation(node, name)["State"] == "paused"
    console.press("Resume")
    finish(node, function, value)
    console.sees("Rotates", "Succeeded", "finishSecret", "Every 30 days")
    assert sm.get_secret_value(SecretId=name)["SecretString"] == value
    console.follow("Versions")
    console.sees(f"{function.split(':')[-1]} as role")


@LONG
def test_a_rotation_that_is_abandoned_after_set_secret_stays_red_until_a_check_passes(console, node, name):
    function = begin(node, name)
    finish(node, function)
    console.load("secrets", name, "rotation").sign_in().press("Rotate now", "Rotate")
    finish(node, function, "second", steps=2)
    console.sees("The function has set the new password")
    console.press("Abandon")
    console.sees("The database has the new password already")
    console.press("Abandon")
    console.sees("A rotation was abandoned after setSecret.", "Rotation failing")
    console.press("Check the login")
    Turn(node, function).end()
    console.sees("The check passed", "Rotates")
    expect(console.front.locator(".notice.good", has_text="The check passed")).to_have_count(0)
    console.press("Turn off", "Turn on again", "Turn on rotation")
    console.sees("Rotation is on.")
    assert rotation(node, name)["RotationEnabled"]


@LONG
def test_an_edit_abandons_a_rotation_only_after_a_warning(console, node, sm, name):
    finish(node, begin(node, name), steps=2)
    console.load("secrets", name).sign_in().press("Edit value", "Save")
    console.sees("Saving abandons that rotation.")
    assert rotation(node, name)["State"] == "waiting"
    console.press("Save")
    console.sees("The new value is current")
    assert rotation(node, name)["Events"][-1]["Kind"] == "abandoned"


@LONG
def test_a_schedule_is_edited_and_untouched_rules_stay_as_written(console, node, sm, name):
    function = register(node)
    sm.create_secret(Name=name, SecretString=new_value())
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 7})
    finish(node, function)
    console.load("secrets", name, "rotation").sign_in().press("Edit schedule", "Save")
    console.sees("The schedule is saved.")
    assert rotation(node, name)["RotationRules"] == {"AutomaticallyAfterDays": 7}
    console.press("Edit schedule")
    console.enter("Days", "90")
    console.press("Save")
    console.sees("The schedule is saved.", "Every 90 days")
    assert rotation(node, name)["RotationRules"]["ScheduleExpression"] == "rate(90 days)"


def test_the_page_lists_rotations_functions_and_runners(console, node, iam, name):
    finish(node, working := begin(node, f"{name}/a"))
    failing = command(node, "function", "create", name, "--kind", "valkey", "--secret", f"{name}/*").stdout.strip()
    Turn(node, begin(node, f"{name}/z", failing, "cron(0 16 ? * SAT *)")).end("refused")
    call(node, "ReceiveInvocations", ReceiptId=new_token(), Runner=f"<b>{name}</b>", Functions=["<i>none</i>"])
    console.load("rotation").sign_in()
    expect(console.row(name)).to_have_text(
        [re.compile(f"{name}/z.*failing.*Every Saturday from 16:00 UTC"), re.compile(f"{name}/a.*Rotates")]
    )
    check(console, "rotations-few")
    console.follow("Runners")
    expect(console.row(f"<b>{name}</b>")).to_contain_text("<i>none</i>")
    console.follow("Functions")
    expect(console.row(working.split(":")[-1])).to_contain_text(f"{name}/a")
    console.press(f"Delete {name}", "Delete")
    console.sees(f"{name} rotates {name}/z")
    node.client().cancel_rotate_secret(SecretId=f"{name}/z")
    console.press("Delete")
    console.sees("That rotation is paused midway.")
    call(node, "AbandonRotation", SecretId=f"{name}/z")
    console.press("Delete")
    console.sees("The function is deleted.")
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
    Turn(node, begin(node, f"{name}/db")).end(MARKUP)
    console.load("secrets", f"{name}/db", "rotation").sign_in(reader(f"{name}/"))
    console.sees("Every 30 days", "Rotation state unknown", "conclave:DescribeRotation")
    console.misses(MARKUP)
    console.lacks("Rotate now", "secretsmanager:RotateSecret")
    console.lacks("Turn off", "secretsmanager:CancelRotateSecret")
    console.go("rotation", "setup", secret=f"{name}/db", kind="generated")
    console.lacks("Create the function", "lambda:GetFunctionConfiguration")
    for view, right in (
        ((), "conclave:ListRotations"),
        (("functions",), "lambda:ListFunctions"),
        (("runners",), "conclave:ListRunners"),
    ):
        console.go("rotation", *view)
        console.sees(right)
    console.lacks("Set up rotation", "secretsmanager:RotateSecret")

    watcher = user(document(["secretsmanager:DescribeSecret", "conclave:DescribeRotation"], Resource="*"))
    other = window().load("secrets", f"{name}/db", "rotation").sign_in(watcher)
    other.lacks("Retry now", "conclave:RetryRotation")
    other.lacks("Abandon", "conclave:AbandonRotation")
    other.lacks("Check the login", "conclave:TestRotation")


@LONG
def test_failing_rotation_is_listed_first_across_pages(window, fresh_node):
    function = register(fresh_node)
    for number in range(105):
        begin(fresh_node, f"app/{number:03}", function)
    Turn(fresh_node, begin(fresh_node, "zoo/db")).end("refused")
    console = window(fresh_node).load("rotation").sign_in()
    console.lists(["zoo/db", *(f"app/{number:03}" for number in range(100))])
    console.press("Load more")
    console.lists(["zoo/db", *(f"app/{number:03}" for number in range(105))])


@LONG
def test_accessibility_and_layout(window, fresh_node):
    node = fresh_node
    console = window(node).load("rotation", "runners").sign_in()
    check(console, "runners-none")

    def function(name, kind, secret):
        return command(node, "function", "create", name, "--kind", kind, "--secret", secret).stdout.strip()

    cache = function("shop-cache", "valkey", "*/cache")
    orders = function("orders-db", "postgresql-alternating-users", "prod/payments/*")
    for secret, expression in (
        ("prod/shop/cache", "cron(0 2 ? 1/3 SUN#1 *)"),
        ("staging/shop/cache", "rate(12 hours)"),
    ):
        finish(node, begin(node, secret, cache, expression))
    begin(node, "prod/auth/jwt-signing-key", function("signing-key", "generated", "prod/auth/*"), "rate(90 days)")
    finish(node, begin(node, "prod/payments/orders-db", orders, "cron(0 16 ? * SAT *)"), steps=1)
    Turn(node, orders).end(
        'Network failed: connection to server at "db.example.org", port 5432 failed: Connection refused'
    )
    for title, address in {"rotations": (), "functions": ("functions",), "runners": ("runners",)}.items():
        console.go("rotation", *address)
        check(console, title)
    console.go("secrets", "prod/payments/orders-db", "rotation")
    check(console, "rotation-failing")
    for label in ("Pause", "Abandon"):
        console.press(label)
        check(console, f"rotation-{label.lower()}")
        console.press("Cancel")
    console.go("secrets", "prod/shop/cache", "rotation")
    check(console, "rotation-idle")
    console.press("Edit schedule")
    check(console, "rotation-schedule")
