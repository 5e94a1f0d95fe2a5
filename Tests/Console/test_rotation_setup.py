"""Setting up a secret's first rotation in the console, from start to finish."""

from __future__ import annotations

import json
import re
from datetime import datetime

import pytest
from looks import check_accessibility
from playwright.sync_api import expect
from rotating import own_node

from support.databases import PostgreSQL, running_database
from support.functions import Invocation, command, register, rotation
from support.identities import document
from support.marks import LONG
from support.node import new_value
from support.runner import running_runner

pytestmark = pytest.mark.about("rotation")

NO_RUNNER = re.compile("No runner (is running|takes the function)")
# Each entry has the form choices, the expected description, the schedule expression, and a pattern for each window's
# start time.
SCHEDULES = [
    ({"Rotate": "Several times a day", "Interval": "Every 8 hours"}, "Every 8 hours", "rate(8 hours)", r" (00|08|16):"),
    ({"Rotate": "Daily", "From (UTC)": "03:00"}, "Every day from 03:00 UTC", "cron(0 3 * * ? *)", r" 03:"),
    (
        {"Rotate": "Weekly", "Weekday": "Saturday"},
        "Every Saturday from 03:00 UTC",
        "cron(0 3 ? * SAT *)",
        r"^Sat .* 03:",
    ),
    (
        {"Rotate": "On a day of the month", "Day": "The last"},
        "On the last day of each month",
        "cron(0 3 L * ? *)",
        r" (28|29|30|31) .* 03:",
    ),
    (
        {"Rotate": "On a weekday of the month", "Week": "The second", "Months": "Every quarter"},
        "On the second Saturday of January, April, July and October",
        "cron(0 3 ? 1/3 SAT#2 *)",
        r"^Sat (08|09|1[0-4]) (Jan|Apr|Jul|Oct) 03:",
    ),
]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with own_node(tmp_path_factory.mktemp("setup")) as node:
        yield node


@pytest.fixture(scope="module")
def sm(node):
    return node.client()


@pytest.fixture(scope="module")
def iam(node):
    return node.client(service="iam")


def value_of(sm, name):
    return json.loads(sm.get_secret_value(SecretId=name)["SecretString"])


def function_config(node, iam, name):
    """Returns a function's settings, policy and role as JSON, with its name masked so that two functions can be
    compared.
    """
    functions = node.client(service="lambda")
    role = f"{name}@{node.region}"
    settings = functions.get_function_configuration(FunctionName=name)
    parts = [
        [settings.get(member) for member in ("Handler", "Runtime", "Timeout", "MemorySize", "Role", "Environment")],
        json.loads(functions.get_policy(FunctionName=name)["Policy"]),
        iam.get_role(RoleName=role)["Role"]["AssumeRolePolicyDocument"],
        iam.get_role_policy(RoleName=role, PolicyName="rotation")["PolicyDocument"],
    ]
    return json.dumps(parts, sort_keys=True).replace(name, "NAME")


@LONG
def test_rotation_setup_can_be_interrupted_and_resumed(console, node, sm, name, tmp_path):
    sm.create_secret(Name=f"{name}/key", SecretString=json.dumps({"issuer": "shop", "key": "first"}))
    console.load("rotation").sign_in().press("Set up rotation")
    console.enter("Secret", f"{name}/key")
    console.press("Next")
    console.follow("Random value")
    console.enter("Function name", f"{name}-key")
    console.enter("Key", "key")
    console.expand("More settings")
    console.enter("Password length", "48")
    console.press("Create the function")
    console.assert_text(
        "The function is created.",
        NO_RUNNER,
        f"conclave function runner --endpoint-url '{node.endpoint}' --region {node.region}",
    )

    console.go("secrets", f"{name}/key", "rotation")
    console.page.reload()
    console.assert_text("A set-up is half done.", "Rotation is off")
    console.follow("Continue the set-up")
    console.press("Check the login")
    console.assert_text("The check waits for a runner.")
    with running_runner(node, tmp_path, "--function", f"{name}-key"):
        console.assert_text("The check passed")
        console.assert_no_text("No runner")
        console.press("Choose a schedule")
        console.assert_text("Every 30 days")
        console.press("Turn on rotation")
        console.assert_text("Rotates", "Succeeded", "Every 30 days")
    value = value_of(sm, f"{name}/key")
    assert (value["issuer"], len(value["key"])) == ("shop", 48)


@LONG
@pytest.mark.parametrize(
    ("kind", "entries", "options"),
    [
        ("Valkey or Redis", {"Administrator's secret": "{}/keeper"}, "--kind valkey --read-secret {}/keeper"),
        (
            "HTTPS endpoint",
            {"URL": "https://rotate.example.org/step", "Signing secret": "{}/keeper"},
            "--kind url --read-secret {0}/keeper --env "
            "URL=https://rotate.example.org/step --env SIGNING_SECRET={0}/keeper",
        ),
        ("Random value", {}, "--kind generated --env JSON_KEY=password"),
        ("PostgreSQL, one user", {}, "--kind postgresql-single-user"),
        ("MySQL or MariaDB, one user", {}, "--kind mysql-single-user"),
        (
            "PostgreSQL, personal login",
            {"Administrator's secret": "{}/keeper", "Database role": "readers"},
            "--kind postgresql-personal-user --read-secret {}/keeper --env MEMBER_OF=readers",
        ),
        (
            "MySQL or MariaDB, alternating users",
            {"Administrator's secret": "{}/keeper"},
            "--kind mysql-alternating-users --read-secret {}/keeper",
        ),
    ],
)
def test_console_creates_the_same_function_as_the_cli(window, node, sm, iam, name, kind, entries, options):
    for secret in ("app", "keeper"):
        sm.create_secret(Name=f"{name}/{secret}", SecretString='{"port": 12345678901234567890}')
    console = window().load("rotation", "setup", secret=f"{name}/app").sign_in()
    console.follow(kind)
    for label, text in {"Function name": "page-{}", **entries}.items():
        console.enter(label, text.format(name))
    console.press("Create the function")
    console.assert_text(
        "The function is created.", "--allow-url-host=rotate.example.org" if "URL" in entries else NO_RUNNER
    )
    made = command(
        node, "function", "create", f"shell-{name}", "--secret", f"{name}/app", *options.format(name).split()
    )
    assert made.returncode == 0, made.stderr
    assert function_config(node, iam, f"page-{name}") == function_config(node, iam, f"shell-{name}")
    named = {"masterarn": f"{name}/keeper"} if "Administrator's secret" in entries and "personal" not in kind else {}
    assert value_of(sm, f"{name}/app") == {"port": 12345678901234567890, **named}


@LONG
def test_denied_function_creation_leaves_no_role_and_no_new_value(window, user, node, sm, iam, name):
    sm.create_secret(Name=name, SecretString='{"masterarn": "former"}')
    sm.create_secret(Name=f"{name}/keeper", SecretString=new_value())
    key = user(document(["secretsmanager:*", "iam:*", "lambda:*"], Resource="*"))
    refusal = {"Effect": "Deny", "Action": "lambda:AddPermission", "Resource": f"arn:aws:lambda:*:*:function:{name}"}
    iam.put_user_policy(
        UserName=key["UserName"],
        PolicyName="deny",
        PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [refusal]}),
    )
    console = window().load("rotation", "setup", secret=name, kind="valkey").sign_in(key)
    console.enter("Administrator's secret", f"{name}/keeper")
    console.press("Create the function")
    console.assert_text("You are not allowed to do this.", "lambda:AddPermission")
    assert name not in str([iam.list_roles()["Roles"], node.client(service="lambda").list_functions()["Functions"]])
    assert value_of(sm, name) == {"masterarn": "former"}


@LONG
def test_existing_function_is_granted_its_missing_permissions(console, node, sm, name):
    sm.create_secret(Name=name, SecretString=new_value())
    assert command(node, "function", "create", name, "--kind", "generated", "--secret", "another").returncode == 0
    node.client(service="lambda").remove_permission(FunctionName=name, StatementId="rotation")
    console.load("secrets", name, "rotation").sign_in().press("Set up rotation")
    console.follow("An existing function")
    console.choose("Function", f"{name} · Random value")
    console.press("Next", "Check the login", "Let Secrets Manager invoke it", "Let it rotate this secret")
    Invocation(node, name).end("Login failed: <b>no</b> such user")
    console.assert_text("The check failed", "<b>no</b> such user", "Check the user, the password")
    expect(console.control("Skip the check")).to_be_visible()
    assert command(node, "function", "delete", name).returncode == 0


@LONG
def test_schedule_preview_matches_the_nodes_dates(console, node, sm, name):
    function = register(node).split(":")[-1]
    sm.create_secret(Name=name, SecretString=new_value())
    console.load("rotation", "setup", secret=name, function=function, step="schedule").sign_in()

    def column(number):
        times = console.active_area.locator(f".dates td:nth-child({number}) time:first-child").evaluate_all(
            "all => all.map(each => each.dateTime)"
        )
        return [datetime.fromisoformat(each) for each in times]

    for choices, words, expression, pattern in SCHEDULES:
        for label, option in choices.items():
            console.choose(label, option)
        console.assert_text(words, expression)
        starts = column(3)
        assert len(set(starts)) == 5 and starts == sorted(starts)
        assert all(re.search(pattern, f"{start:%a %d %b %H:%M}") for start in starts), (expression, starts)
    console.choose("Rotate", "By a rate or cron expression")
    expect(console.active_area.get_by_label("Expression", exact=True)).to_have_value(SCHEDULES[-1][2])
    console.enter("Expression", "rate(1 hour)")
    console.assert_text("A rate must be in hours or days, from 4 hours to 1000 days.")
    console.enter("Expression", "cron(0 5 29 FEB ? *)")
    console.enter("Window in hours", "2")
    console.tick("Also rotate now")
    console.assert_text("29 Feb")
    shown = column(1)[0]
    console.press("Turn on rotation")
    Invocation(node, function).end()
    console.assert_text("The check passed", "Not rotated yet", "within 2 hours")
    found = rotation(node, name)
    assert found["NextTryDate"] == pytest.approx(shown.timestamp(), abs=0.002)
    assert (found["RotationRules"]["ScheduleExpression"], found["RotationRules"]["Duration"]) == (
        "cron(0 5 29 FEB ? *)",
        "2h",
    )


@LONG
def test_postgresql_rotation_works_end_to_end(console, node, sm, name, tmp_path):
    with (
        running_database(PostgreSQL) as database,
        running_runner(node, tmp_path, "--trust-file", database.authority.file, "--function", f"{name}-app"),
    ):
        first = database.new_user()
        sm.create_secret(Name=f"{name}/keeper", SecretString=json.dumps(database.administrator))
        sm.create_secret(Name=f"{name}/app", SecretString=json.dumps(first.with_changes(password=new_value())))
        console.load("secrets", f"{name}/app", "rotation").sign_in().press("Set up rotation")
        console.follow("PostgreSQL, alternating users")
        console.enter("Function name", f"{name}-app")
        console.enter("Administrator's secret", f"{name}/keeper")
        console.press("Create the function", "Check the login")
        console.assert_text("The check failed", "Login failed")
        sm.put_secret_value(
            SecretId=f"{name}/app",
            SecretString=json.dumps({**value_of(sm, f"{name}/app"), "password": first["password"]}),
        )
        console.press("Check the login")
        console.assert_text("The check passed")
        console.press("Choose a schedule")
        console.choose("Rotate", "Weekly")
        console.press("Turn on rotation")
        console.assert_text("Rotates", "Succeeded", "Every Tuesday from 09:00 UTC")
        second = first.with_changes(**value_of(sm, f"{name}/app"))
        assert (
            second["username"] == f"{first['username']}_clone" and database.accepts(second) and database.accepts(first)
        )
        is_shown = any(login["password"] in console.page.content() for login in (first, second))
        assert not is_shown


@LONG
def test_accessibility_and_layout(window, node, sm):
    secret = "prod/payments/orders-db"
    for each in (secret, "prod/payments/db-admin"):
        sm.create_secret(Name=each, SecretString=json.dumps({"engine": "postgres", "password": new_value()}))
    console = window().load("rotation", "setup").sign_in()
    check_accessibility(console, "setup-secret")
    console.go("rotation", "setup", secret=secret)
    check_accessibility(console, "setup-kind")
    for kind in ("url", "generated", "postgresql-alternating-users"):
        console.go("rotation", "setup", secret=secret, kind=kind)
        console.expand("More settings")
        check_accessibility(console, f"setup-{kind}")
    console.enter("Administrator's secret", "prod/payments/db-admin")
    console.press("Create the function", "Check the login")
    check_accessibility(console, "setup-check-waiting")
    Invocation(node, "prod-payments-orders-db").end('Login failed: password authentication failed for user "orders"')
    console.assert_text("The check failed")
    check_accessibility(console, "setup-check-failed")
    console.press("Skip the check")
    console.choose("Rotate", "On a weekday of the month")
    check_accessibility(console, "setup-schedule")
    console.go("rotation", "setup", secret=secret, kind="existing")
    check_accessibility(console, "setup-existing")
    console.go("secrets", secret, "rotation")
    check_accessibility(console, "rotation-half-done")


@LONG
def test_suggested_function_name_is_not_taken(window, node, sm, name):
    short = name[:20]
    sm.create_secret(Name=short, SecretString="x")
    assert command(node, "function", "create", short, "--secret", short, "--kind", "generated").returncode == 0
    console = window().load("rotation", "setup", secret=short, kind="generated").sign_in()
    expect(console.control("Function name", "textbox")).to_have_value(f"{short}-2")
