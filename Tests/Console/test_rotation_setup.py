"""The dialog that sets up a rotation, and changes by hand to a rotating login, with PostgreSQL and a runner."""

from __future__ import annotations

import json
import re
from datetime import datetime
from urllib.parse import urlsplit

import pytest
from browser import HOSTILE
from looks import check_accessibility
from playwright.sync_api import expect

from support.databases import PostgreSQL, running_database
from support.functions import Invocation, call, command, make_role, receive, register, rotation
from support.identities import document
from support.marks import LONG
from support.node import REGION, new_name, new_value
from support.runner import running_runner
from support.waiting import wait_for

pytestmark = [LONG, pytest.mark.about("rotation")]

NO_RUNNER = re.compile("No runner (is running|takes the function)")
MACHINERY = re.compile(r"\b(function|role|runner)", re.IGNORECASE)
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
def node(rotation_node):
    return rotation_node


@pytest.fixture(scope="module")
def sm(node):
    return node.client()


@pytest.fixture(scope="module")
def iam(node):
    return node.client(service="iam")


@pytest.fixture(scope="module")
def database():
    with running_database(PostgreSQL) as database:
        yield database


@pytest.fixture
def runner(node, database, tmp_path):
    with running_runner(node, tmp_path, "--trust-file", database.authority.file, uses_test_python=False):
        yield


def value_of(sm, name):
    return sm.get_secret_value(SecretId=name)["SecretString"]


def url_of(login):
    return "postgresql://{username}:{password}@{host}:{port}/{dbname}".format(**login)


def login_in(url, first):
    return first.with_changes(username=urlsplit(url).username, password=urlsplit(url).password)


def new_login(database):
    """Creates a user whose password needs no escaping in a URL."""
    login = database.new_user().with_changes(password=new_name("word-"))
    database.set_password(login)
    return login


def registered(node):
    """Returns the names of all functions and roles."""
    functions = node.client(service="lambda").list_functions()["Functions"]
    roles = node.client(service="iam").list_roles()["Roles"]
    return {each["FunctionName"] for each in functions} | {each["RoleName"] for each in roles}


def open_dialog(console, secret, key=None):
    console.load("secrets", secret, "rotation").sign_in(key).press("Set up rotation")
    console.assert_text(f"Rotate {secret}")
    return console.page.locator("dialog")


def wait_for_rotation(console, sm, secret, old):
    console.assert_text("The rotation has begun.")
    wait_for(lambda: value_of(sm, secret) != old, 60, "the rotation")
    console.assert_text("Rotates")
    return value_of(sm, secret)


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


def test_url_rotates_in_place_and_gets_an_administrator_later(console, node, sm, name, database, runner):
    first, secret, before = new_login(database), f"{name}/app/DATABASE_URL", registered(node)
    sm.create_secret(Name=secret, SecretString=url_of(first))
    sm.create_secret(Name=f"{name}/dba/keeper", SecretString=json.dumps(database.administrator))
    console.load("rotation").sign_in().press("Set up rotation")
    console.enter("Secret", secret)
    console.press("Next")
    console.assert_text(f"127.0.0.1:{database.port}", first["username"], "Logins can fail", "conclave run --restart")
    assert not MACHINERY.findall(console.active_area.inner_text())
    expect(console.active_area.get_by_role("textbox")).to_have_count(0)
    check_accessibility(console, "setup-plan")
    console.choose("Rotate", "Weekly")
    console.expand("More settings")
    console.enter("Password length", "40")
    console.press("Update the plan", "Save and rotate")
    second = login_in(url := wait_for_rotation(console, sm, secret, url_of(first)), first)
    assert url == url_of(second) and len(second["password"]) == 40
    assert database.accepts(second) and not database.accepts(first)
    single = registered(node) - before

    console.press("Change set-up")
    console.enter("Administrator's secret", f"{name}/dba/keeper")
    console.press("Update the plan")
    console.assert_text("The old password works until the next rotation.", f"{first['username']}_clone")
    check_accessibility(console, "setup-alternating")
    console.press("Save and rotate")
    third = login_in(wait_for_rotation(console, sm, secret, url), first)
    console.assert_text("Every Tuesday from 09:00 UTC")
    assert (third["username"], len(third["password"])) == (f"{first['username']}_clone", 40)
    assert database.accepts(third) and database.accepts(second)
    assert len(single) == len(registered(node) - before) == 2 and not single & registered(node)
    is_shown = any(login["password"] in console.page.content() for login in (first, second, third))
    assert not is_shown


def test_failed_check_leaves_nothing_and_asks_about_tls(window, node, sm, name, database, tmp_path):
    first, before, console = new_login(database), registered(node), window()
    sm.create_secret(Name=name, SecretString=(old := f"{url_of(first)}?sslmode=require"))
    # This runner does not trust the server's certificate.
    with running_runner(node, tmp_path, uses_test_python=False):
        open_dialog(console, name)
        console.press("Save and rotate")
        console.assert_text("The check failed, so nothing has changed.", "certificate")
    assert registered(node) == before
    assert "RotationLambdaARN" not in sm.describe_secret(SecretId=name)
    check_accessibility(console, "setup-check-failed")
    console.choose("TLS", "Off")
    console.press("Update the plan")
    console.assert_text("The plan needs your answer.")
    with running_runner(node, tmp_path, "--trust-file", database.authority.file, uses_test_python=False):
        console.choose("TLS", "Verified, except the host's name")
        console.press("Show the plan", "Save and rotate")
        assert database.accepts(login_in(wait_for_rotation(console, sm, name, old), first))


def test_login_with_another_function_can_switch_to_the_built_in_one(window, node, sm, name, database, runner):
    first, console = new_login(database), window()
    sm.create_secret(Name=name, SecretString=url_of(first))
    # The function's role may do nothing, so that it leaves the value alone.
    function = register(node, Role=make_role(node, "secretsmanager:DescribeSecret"))
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 7})
    wait_for(lambda: rotation(node, name)["State"] == "failing", 30, "the rotation to fail")
    call(node, "AbandonRotation", SecretId=name)
    console.load("secrets", name, "rotation").sign_in().press("Change set-up")
    console.assert_text("in the same way as before")
    console.choose("Engine", "PostgreSQL")
    console.press("Show the plan", "Save and rotate")
    assert database.accepts(login_in(wait_for_rotation(console, sm, name, url_of(first)), first))
    assert function.split(":")[-1] in registered(node)


def test_only_the_plan_on_display_is_applied(window, node, sm, name, database, tmp_path):
    logins, before, console = [new_login(database) for _ in range(3)], registered(node), window()
    sm.create_secret(Name=name, SecretString=url_of(logins[0]))
    receive(node, "none")
    dialog = open_dialog(console, name)
    sm.put_secret_value(SecretId=name, SecretString=url_of(logins[1]))
    console.press("Save and rotate")
    console.assert_text("The plan has changed", logins[1]["username"])

    # The value changes again between the check and the switch.
    def edit_before_planning(route):
        if "PlanRotation" in str(route.request.headers) and registered(node) != before:
            sm.put_secret_value(SecretId=name, SecretString=url_of(logins[2]))
        route.fallback()

    console.page.route("**/*", edit_before_planning)
    console.press("Save and rotate")
    expect(dialog.get_by_role("status").last).to_contain_text(re.compile("Checking"))
    with running_runner(node, tmp_path, "--trust-file", database.authority.file, uses_test_python=False):
        console.assert_text("The plan has changed", logins[2]["username"])
    assert registered(node) == before and all(database.accepts(login) for login in logins)


def test_interrupted_setup_is_completed_and_a_cancelled_one_is_removed(window, fresh_node, database):
    node, sm, console = fresh_node, fresh_node.client(), window(fresh_node)
    sm.create_secret(Name="db", SecretString=url_of(database.login("shop")))
    dialog = open_dialog(console, "db")
    console.assert_text(NO_RUNNER, f"conclave function runner --endpoint-url '{node.endpoint}' --region {node.region}")
    check_accessibility(console, "setup-no-runner")
    console.press("Save and rotate")
    console.assert_text("Nothing was changed, since no runner")
    assert registered(node) == set()
    # A runner that has been seen once, and is gone.
    receive(node, "none")
    console.press("Save and rotate")
    expect(dialog).to_contain_text("Checking.")
    left = registered(node)
    console.page.reload()
    console.press("Set up rotation", "Save and rotate")
    expect(dialog).to_contain_text("Checking.")
    assert registered(node) == left and len(left) == 2
    dialog.get_by_role("button", name="Cancel").click()
    console.assert_text("The set-up was cancelled.")
    assert registered(node) == set() and rotation(node, "db")["State"] == "off"


def test_member_and_copies_are_asked_about_only_when_needed(console, sm, name, database, runner):
    first, other = new_login(database), new_login(database)
    members = {"DATABASE_URL": url_of(first), HOSTILE: url_of(other), "LOG_LEVEL": "info"}
    sm.create_secret(Name=f"{name}/env", SecretString=json.dumps(members))
    sm.create_secret(Name=(copy := f"{new_name()}/DIRECT_URL"), SecretString=url_of(first))
    open_dialog(console, f"{name}/env")
    expect(console.control("Login", "combobox")).to_contain_text(HOSTILE)
    expect(console.page.locator("#planted")).to_have_count(0)
    console.choose("Login", "DATABASE_URL")
    console.press("Show the plan")
    console.assert_text("Copies of the login would stop working.", copy)
    check_accessibility(console, "setup-copies")
    console.enter("Not a copy", copy)
    console.press("Show the plan", "Save and rotate")
    rotated = json.loads(wait_for_rotation(console, sm, f"{name}/env", json.dumps(members)))
    assert database.accepts(login_in(rotated["DATABASE_URL"], first))
    assert {**rotated, "DATABASE_URL": url_of(first)} == members


def test_another_address_is_planned_only_once_it_is_confirmed(window, sm, name):
    console, url = window(), f"postgres://app:{new_name('word-')}@127.0.0.1:1/shop"
    sm.create_secret(Name=name, SecretString=json.dumps({"DIRECT_URL": url, "POOL_URL": url.replace(":1/", ":2/")}))
    open_dialog(console, name)
    console.assert_text("POOL_URL names 127.0.0.1:2", "Not a copy")
    console.tick("127.0.0.1:2 is the same database, such as a pooler or a replica")
    console.press("Show the plan")
    console.assert_text("Also reached at", f"{name}#POOL_URL", "Save and rotate")


def test_rotate_now_asks_about_another_login_and_about_copies(window, node, sm, name, database, runner):
    first, other, console = new_login(database), new_login(database), window()
    sm.create_secret(Name=name, SecretString=url_of(first))
    assert command(node, "secret", "rotate", name, "--yes").returncode == 0
    sm.put_secret_value(SecretId=name, SecretString=url_of(other))
    console.load("secrets", name, "rotation").sign_in().press("Rotate now")
    console.assert_text("This is another login", f"Until now: {first['username']} at", other["username"])
    check_accessibility(console, "setup-other-login")
    console.press("Save and rotate")
    leaked = wait_for_rotation(console, sm, name, url_of(other))
    assert rotation(node, name)["BoundLogin"]["User"] == other["username"]

    sm.create_secret(Name=(copy := f"{new_name()}/URL"), SecretString=leaked)
    console.press("Rotate now")
    console.press("Rotate")
    console.assert_text(copy, "Nothing was rotated")
    console.tick("Rotate at once, even if that locks applications out")
    console.press("Rotate")
    assert database.accepts(login_in(wait_for_rotation(console, sm, name, leaked), other))
    assert not database.accepts(login_in(leaked, other))


def test_existing_database_function_gets_a_plan_and_a_binding(window, node, sm, name, database, runner):
    first, console = new_login(database), window()
    sm.create_secret(Name=name, SecretString=(old := json.dumps(first)))
    function = register(node, "conclave.postgresql-single-user")
    open_dialog(console, name)
    console.expand("Rotate in another way")
    console.choose("New values", "An existing function")
    console.choose("Function", f"{function.split(':')[-1]} · PostgreSQL, one user")
    console.press("Update the plan", "Save and rotate")
    assert database.accepts(first.with_changes(**json.loads(wait_for_rotation(console, sm, name, old))))
    found = rotation(node, name)
    assert (found["RotationLambdaARN"], found["BoundLogin"]["User"]) == (function, first["username"])


def test_bare_password_asks_for_what_its_siblings_lack(window, sm, name, database, runner):
    first, secret, console = new_login(database), f"{name}/DB_PASSWORD", window()
    sm.create_secret(Name=secret, SecretString=first["password"])
    sm.create_secret(Name=f"{name}/DB_USER", SecretString=first["username"])
    sm.create_secret(Name=f"{name}/DB_CONNECTION", SecretString="pgsql")
    open_dialog(console, secret)
    console.enter("Host", f"127.0.0.1:{database.port}/shop")
    console.press("Show the plan")
    console.assert_text(first["username"], "Logins can fail")
    expect(console.control("Administrator's secret", "combobox")).to_have_count(0)
    console.press("Save and rotate")
    assert database.accepts(first.with_changes(password=wait_for_rotation(console, sm, secret, first["password"])))


def test_refused_value_is_not_offered_a_random_one(window, sm, name):
    sm.create_secret(Name=name, SecretString="host=db.example.org user=shop password=hunter2 dbname=shop")
    console = window()
    open_dialog(console, name)
    console.assert_text("This value cannot rotate where it is.", "docs/use/run.md#map-variables")
    console.assert_no_text("hunter2")
    expect(console.active_area.get_by_role("button")).to_have_text(["Show the plan", "Cancel"])
    expect(console.control("New values", "combobox")).to_be_hidden()
    check_accessibility(console, "setup-refused")


def test_rollback_is_confirmed_and_a_refused_login_is_never_green(console, node, sm, name, database, runner):
    secret = f"{name}/prod/DATABASE_URL"
    first = sm.create_secret(Name=secret, SecretString=url_of(new_login(database)))["VersionId"]
    sm.create_secret(Name=f"{name}/dev/DATABASE_URL", SecretString="sqlite://")
    assert command(node, "secret", "rotate", secret, "--every", "30d", "--yes").returncode == 0
    working = value_of(sm, secret)
    console.load("secrets", secret, "rotation").sign_in().press("Check the login")
    console.assert_text("The check passed")
    console.follow("Versions")
    console.press(f"Make current {first}")
    console.press("Make current")
    console.assert_text("Nothing was saved", "another password")
    check_accessibility(console, "rollback")
    assert value_of(sm, secret) == working
    console.tick("The database has this login already. Replace the current one.")
    console.press("Make current")
    console.assert_text("The database refuses the current password", "Login refused")
    console.assert_no_text("The check passed")
    expect(console.active_area.locator("main .good")).to_have_count(0)
    check_accessibility(console, "rotation-refused")
    for address, query in (
        (("secrets",), {"folder": f"{name}/prod/"}),
        (("rotation",), {}),
        (("environments",), {"folders": f"{name}/dev/ {name}/prod/"}),
    ):
        console.go(*address, **query)
        row = console.row("DATABASE_URL" if query else secret)
        expect(row).to_contain_text("Login refused")
        expect(row.locator(".good")).to_have_count(0)
    console.go("secrets", secret, "rotation")
    console.press("Undo the change")
    console.assert_text("The check passed", "Rotates")
    assert value_of(sm, secret) == working


def test_random_value_replaces_one_key(console, sm, name, runner):
    sm.create_secret(Name=name, SecretString=(old := json.dumps({"issuer": "shop", "key": "first"})))
    open_dialog(console, name)
    console.choose("Replace", "One key of a JSON value")
    console.enter("Key", "key")
    assert not MACHINERY.findall(console.active_area.inner_text().replace("An existing function", ""))
    check_accessibility(console, "setup-random")
    console.expand("More settings")
    console.enter("Password length", "48")
    console.press("Save and rotate")
    value = json.loads(wait_for_rotation(console, sm, name, old))
    assert (value["issuer"], len(value["key"])) == ("shop", 48)


@pytest.mark.parametrize(
    ("kind", "entries", "options"),
    [
        (
            "HTTPS endpoint",
            {"URL": "https://rotate.example.org/step", "Signing secret": "{}/keeper"},
            "--kind url --read-secret {0}/keeper --env "
            "URL=https://rotate.example.org/step --env SIGNING_SECRET={0}/keeper",
        ),
        (
            "PostgreSQL, personal login",
            {"Administrator's secret": "{}/keeper", "Database role": "readers"},
            "--kind postgresql-personal-user --read-secret {}/keeper --env MEMBER_OF=readers",
        ),
    ],
)
def test_console_creates_the_same_function_as_the_cli(window, fresh_node, name, kind, entries, options):
    node, console = fresh_node, window(fresh_node)
    for secret in ("app", "keeper"):
        node.client().create_secret(Name=f"{name}/{secret}", SecretString='{"username": "alice"}')
    dialog = open_dialog(console, f"{name}/app")
    console.choose("New values", kind)
    console.expand("More settings")
    for label, text in {"Function name": "page-{}", **entries}.items():
        # The plan's questions are hidden for these kinds, and ask for an administrator too.
        dialog.get_by_label(label, exact=True).filter(visible=True).fill(text.format(name))
    check_accessibility(console, f"setup-{options.split()[1]}")
    console.press("Save and rotate")
    expect(dialog).to_contain_text("--allow-url-host=rotate.example.org" if "URL" in entries else NO_RUNNER)
    Invocation(node, f"page-{name}").end()
    console.assert_text("The rotation has begun.")
    made = command(
        node, "function", "create", f"shell-{name}", "--secret", f"{name}/app", *options.format(name).split()
    )
    assert made.returncode == 0, made.stderr
    iam = node.client(service="iam")
    assert function_config(node, iam, f"page-{name}") == function_config(node, iam, f"shell-{name}")


def test_missing_rights_are_named_first_and_an_own_role_needs_fewer(window, user, node, sm, name, database, runner):
    sm.create_secret(Name=name, SecretString=(old := url_of(new_login(database))))
    key = user(document(["secretsmanager:*", "conclave:*", "lambda:*", "iam:PassRole", "iam:GetRole"], Resource="*"))
    role, before, console = make_role(node), registered(node), window()
    open_dialog(console, name, key)
    console.press("Save and rotate")
    console.assert_text("Nothing was changed.", "iam:CreateRole, iam:UpdateAssumeRolePolicy, iam:PutRolePolicy.")
    assert registered(node) == before
    console.expand("More settings")
    console.enter("ARN of your own role", role)
    console.press("Save and rotate")
    wait_for_rotation(console, sm, name, old)
    assert len(registered(node) - before) == 1


def test_existing_function_is_granted_its_missing_permissions(console, node, sm, name):
    sm.create_secret(Name=name, SecretString=new_value())
    assert command(node, "function", "create", name, "--kind", "generated", "--secret", "another").returncode == 0
    node.client(service="lambda").remove_permission(FunctionName=name, StatementId="rotation")
    iam, inline = node.client(service="iam"), {"RoleName": f"{name}@{REGION}", "PolicyName": "rotation"}
    created = iam.get_role_policy(**inline)["PolicyDocument"]["Statement"]
    open_dialog(console, name)
    console.choose("New values", "An existing function")
    console.choose("Function", f"{name} · Random value")
    console.press("Save and rotate", "Let Secrets Manager invoke it", "Let it rotate this secret")
    Invocation(node, name).end("Login failed: <b>no</b> such user")
    console.assert_text("The check failed", "<b>no</b> such user")
    assert name in registered(node)
    extended = iam.get_role_policy(**inline)["PolicyDocument"]["Statement"]
    assert [name in json.dumps(new) for old, new in zip(created, extended, strict=True) if old != new] == [True] * 3


def test_schedule_preview_matches_the_nodes_dates(console, node, sm, name):
    function = register(node).split(":")[-1]
    sm.create_secret(Name=name, SecretString=new_value())
    open_dialog(console, name)
    console.choose("New values", "An existing function")
    console.choose("Function", f"{function} · Random value")
    console.expand("More settings")
    console.tick("Skip the check")
    console.expand("Window and next dates")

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
    console.press("Save")
    Invocation(node, function).end()
    console.assert_text("The check passed", "Not rotated yet", "within 2 hours")
    found = rotation(node, name)
    assert found["NextTryDate"] == pytest.approx(shown.timestamp(), abs=0.002)
    assert (found["RotationRules"]["ScheduleExpression"], found["RotationRules"]["Duration"]) == (
        "cron(0 5 29 FEB ? *)",
        "2h",
    )


def test_suggested_function_name_is_not_taken(window, node, sm, name):
    short, console = name[:20], window()
    sm.create_secret(Name=short, SecretString="x")
    assert command(node, "function", "create", short, "--secret", short, "--kind", "generated").returncode == 0
    open_dialog(console, short)
    console.expand("More settings")
    expect(console.control("Function name", "textbox")).to_have_value(f"{short}-2")


def test_bookmarks_of_the_setup_lead_to_its_button(window, sm, name):
    sm.create_secret(Name=name, SecretString="x")
    console = window().load("rotation", "setup", secret=name, kind="generated").sign_in()
    console.assert_text("Rotation is off.")
    console.go("rotation", "setup")
    console.press("Set up rotation")
    console.assert_text("Which secret?")
