"""The environments page: folders side by side, staged changes, and saving them. Results are verified with boto3."""

import json

import pytest
from browser import HOSTILE
from looks import check_accessibility
from playwright.sync_api import expect
from rotating import begin_rotation, finish_rotation

from support.functions import policy
from support.marks import LONG
from support.node import ACCOUNT, new_name, new_value
from support.operator import conclave
from support.regions import AWAY, HOME
from support.waiting import wait_for

VALUE = new_value()
STAGES = ("dev", "staging", "prod")
PEM = "-----BEGIN KEY-----\r\nabc\r\n-----END KEY-----\r\n"
# Each secret's values in dev, staging and prod. None means that it is absent.
SHOP = {
    "API_KEY": (f"{VALUE}-1", f"{VALUE}-1", f"{VALUE}-2"),
    "LOG_LEVEL": ("info", "info", "info"),
    "NEW_FLAG": (f"{VALUE}-on", f"{VALUE}-on", None),
    "db": (
        json.dumps({"host": "a", "port": 5432, HOSTILE: VALUE}),
        json.dumps({"port": 5432, "host": "b", "pool": 10}),
        '{\n  "host": "c",\n  "port": 5432,\n  "id": 12345678901234567890\n}\n',
    ),
}
STORED = "() => JSON.stringify([location.href, { ...localStorage }, { ...sessionStorage }, document.cookie])"


def create(sm, table):
    """Stores `table`, which has the format of SHOP, and returns the three folders."""
    top = new_name("app-")[:12]
    folders = [f"{top}/{stage}/" for stage in STAGES]
    for name, values in table.items():
        for folder, value in zip(folders, values):
            if value is not None:
                sm.create_secret(
                    Name=folder + name, **{"SecretBinary" if isinstance(value, bytes) else "SecretString": value}
                )
    return folders


@pytest.fixture
def folders(sm):
    return create(sm, SHOP)


def show(console, folders, key=None):
    return console.load("environments", folders=" ".join(folders)).sign_in(key)


def cells(console, name):
    return console.active_area.locator(f'tr[data-name="{name}"] td')


def assert_row(console, name, *texts):
    expect(cells(console, name)).to_contain_text(list(texts))


def read_count(console):
    return sum(request.headers.get("x-amz-target", "").endswith("GetSecretValue") for request in console.requests)


def value_of(sm, name):
    value = sm.get_secret_value(SecretId=name)
    return value.get("SecretString", value.get("SecretBinary"))


def edit(console, name, text, verb="Edit"):
    console.press(f"{verb} {name}")
    console.enter("Value", text)
    console.press("Stage")


def copy_to(console, name, source, *targets):
    console.press(f"Copy to… {name}")
    console.choose("From", source)
    for target in targets:
        console.tick(target)
    console.press("Stage")


def test_administrator_compares_stages_reviews_and_saves(console, sm, folders):
    dev, staging, prod = folders
    console.load("secrets", folder=staging).sign_in().press("Compare folders")
    assert_row(console, "NEW_FLAG", "•", "•", "Missing", "Compare")
    assert console.page.url.endswith(f"#/environments?folders={dev}+{staging}+{prod}")
    console.assert_no_text("= Equal")
    assert read_count(console) == 0

    console.press("Compare values")
    assert_row(console, "API_KEY", "A", "A", "B", "Different")
    assert_row(console, "LOG_LEVEL", "A", "A", "A", "Equal")
    assert_row(console, "db#port", "A", "A", "A", "Equal")
    assert_row(console, "db#pool", "Missing", "•", "Missing", "Missing")
    assert read_count(console) == 11 and VALUE not in console.page.content()
    assert console.page.locator("#planted").count() == 0

    console.press(f"Reveal {prod}API_KEY", f"Copy {dev}db#host")
    assert console.clipboard() == "a"
    assert_row(console, "API_KEY", "•", "•", f"{VALUE}-2")

    console.press(f"Fill 2 gaps… in {prod}")
    console.tick("Copy from staging where I enter no value")
    console.assert_text("Production may share a credential")
    console.press("Stage")
    edit(console, f"{prod}API_KEY", f"{VALUE}-3")
    edit(console, f"{dev}LOG_LEVEL", "debug")
    console.press(f"Undo {dev}LOG_LEVEL")
    console.assert_text("3 changes staged")
    assert value_of(sm, f"{prod}API_KEY") == f"{VALUE}-2"
    console.press("Review and save", f"Reveal {prod}API_KEY")
    console.assert_text(f"Before{VALUE}-2After{VALUE}-3", f"NEW_FLAGFrom {staging}")
    console.press("Save 3 secrets")
    console.assert_text("Saved 3 secrets.")
    assert_row(console, "NEW_FLAG", "A", "A", "A", "Shared credential")
    assert [value_of(sm, name) for name in (f"{prod}API_KEY", f"{prod}NEW_FLAG", f"{dev}LOG_LEVEL", f"{prod}db")] == [
        f"{VALUE}-3",
        f"{VALUE}-on",
        "info",
        SHOP["db"][2].replace("890\n", '890,\n  "pool": 10\n'),
    ]
    assert sorted(sm.describe_secret(SecretId=f"{prod}API_KEY")["VersionIdsToStages"].values()) == [
        ["AWSCURRENT"],
        ["AWSPREVIOUS"],
    ]
    seen = [console.page.evaluate(STORED), console.page.content(), str(console.stored_session())]
    assert VALUE not in " ".join(seen + [request.url for request in console.requests])


@LONG
def test_conflict_and_partial_failure_keep_the_input_and_name_what_was_saved(console, sm, folders):
    dev, _, prod = folders
    show(console, folders).press("Compare db")
    for name in (f"{prod}API_KEY", f"{prod}db#host", f"{prod}LOG_LEVEL", f"{dev}LOG_LEVEL"):
        edit(console, name, "mine")
    edit(console, f"{prod}NEW_FLAG", "mine", verb="Add")
    sm.put_secret_value(SecretId=f"{prod}API_KEY", SecretString="theirs")
    sm.put_secret_value(SecretId=f"{prod}db", SecretString='{"host": "c", "port": 6432}')
    sm.create_secret(Name=f"{prod}NEW_FLAG", SecretString="theirs")
    sm.delete_secret(SecretId=f"{dev}LOG_LEVEL")
    console.press("Review and save", "Save 5 secrets")
    console.assert_text("Saved 2 secrets. 3 not saved.", "marked for deletion")
    expect(console.control("Saved secrets", "list").locator("li")).to_have_count(2)
    assert value_of(sm, f"{prod}db") == '{"host": "mine", "port": 6432}'

    console.press("Save 3 secrets", f"Reveal {prod}API_KEY")
    console.assert_text("BeforetheirsAftermine")
    assert value_of(sm, f"{prod}API_KEY") == "theirs"
    check_accessibility(console, "environments-conflict")
    sm.restore_secret(SecretId=f"{dev}LOG_LEVEL")
    console.press(f"Use mine for {prod}API_KEY", f"Keep theirs for {prod}NEW_FLAG", "Save 2 secrets")
    console.assert_text("Saved 4 secrets.")
    assert [value_of(sm, name) for name in (f"{prod}API_KEY", f"{prod}NEW_FLAG", f"{dev}LOG_LEVEL")] == [
        "mine",
        "theirs",
        "mine",
    ]


@LONG
def test_write_between_the_check_and_the_save_is_not_overwritten(window, sm, folders):
    name = f"{folders[2]}API_KEY"
    console = show(window(), folders)
    edit(console, name, "mine")

    def interfere(route):
        if route.request.headers.get("x-amz-target", "").endswith("PutSecretValue"):
            sm.put_secret_value(SecretId=name, SecretString="theirs")
        route.continue_()

    console.page.route("**/*", interfere)
    console.press("Review and save", "Save 1 secret")
    console.assert_text("not the one that you started from")
    assert value_of(sm, name) == "theirs"
    assert "CONCLAVE_EDIT" not in str(sm.describe_secret(SecretId=name)["VersionIdsToStages"])


@LONG
def test_staged_changes_survive_other_pages_and_other_folders(window, sm, folders):
    dev, staging, prod = folders
    console = show(window(), folders)
    edit(console, f"{prod}API_KEY", "mine")
    console.press("Choose folders")
    console.enter("Third folder", dev)
    console.press("Show")
    console.assert_text("Enter each folder only once")
    console.enter("Third folder", "")
    console.press("Show")
    expect(console.active_area.locator("thead a")).to_have_text([dev, staging])
    console.follow("Keys")
    console.follow("Environments")
    console.assert_text("This page is as you left it", "1 change staged")
    console.press("Review and save", "Save 1 secret")
    console.assert_text("Saved 1 secret.")
    assert value_of(sm, f"{prod}API_KEY") == "mine"


@LONG
def test_comparison_is_kept_only_for_current_versions(window, sm, folders):
    console = window().load("compare", left=folders[0], right=folders[1].rstrip("/")).sign_in()
    console.press("Compare values")
    console.follow("Keys")
    sm.put_secret_value(SecretId=f"{folders[0]}API_KEY", SecretString="new")
    console.back()
    assert_row(console, "LOG_LEVEL", "A", "A", "Equal")
    assert_row(console, "API_KEY", "•", "•", "Compare")
    assert read_count(console) == 8


@LONG
def test_binary_multiline_empty_and_deleted_secrets(window, sm):
    table = {"blob": (b"\0\xff", "AP8=", None), "pem": (PEM, None, None), "gone": ("x", "x", None)}
    folders = dev, staging, prod = create(sm, {**table, "unset": ("x", None, None)})
    sm.delete_secret(SecretId=f"{staging}gone")
    sm.create_secret(Name=f"{staging}unset")
    console = show(window(), folders)
    console.press("Compare values")
    assert_row(console, "blob", "A", "B", "Missing")
    assert_row(console, "gone", "•", "Deleted", "Missing")
    assert_row(console, "unset", "•", "No value", "Missing")
    console.press(f"Fill 2 gaps from dev into {staging}")
    copy_to(console, "blob", "dev", "prod")
    edit(console, f"{dev}pem", PEM.replace("\r", "").replace("abc", "xyz"))
    console.press("Review and save", "Save 4 secrets")
    console.assert_text("Saved 4 secrets.")
    assert [value_of(sm, name) for name in (f"{prod}blob", f"{staging}pem", f"{dev}pem", f"{staging}unset")] == [
        b"\0\xff",
        PEM,
        PEM.replace("abc", "xyz"),
        "x",
    ]


@LONG
def test_login_is_one_row_and_a_rotating_one_leads_to_the_dialog(window, fresh_node):
    sm = fresh_node.client()
    login = {"engine": "postgres", "host": "db.example.org", "username": "shop", "password": VALUE}
    sm.create_secret(Name="prod/shop/db", SecretString=json.dumps(login))
    sm.create_secret(Name="staging/shop/db", SecretString=json.dumps({**login, "port": 5433}))
    for stage in "dev", "staging":
        sm.create_secret(Name=f"{stage}/shop/DATABASE_URL", SecretString=stage)
    finish_rotation(fresh_node, begin_rotation(fresh_node, "prod/shop/DATABASE_URL"))
    console = show(window(fresh_node), ["dev/shop/", "staging/shop/", "prod/shop/"])
    console.press("Compare values")
    assert_row(console, "db", "Missing", "A", "B", "Shared credential")
    expect(console.active_area.locator("tbody th")).to_have_text(["DATABASE_URL", "dblogin"])
    expect(cells(console, "DATABASE_URL").nth(2)).to_contain_text("Rotates")
    check_accessibility(console, "environments-login")
    console.press("Rotate prod/shop/DATABASE_URL")
    console.assert_text("Rotate prod/shop/DATABASE_URL", "in the same way as before")


@LONG
def test_rotating_secret_is_never_filled_and_not_saved_during_a_rotation(window, fresh_node):
    sm = fresh_node.client()
    sm.create_secret(Name="dev/db", SecretString="dev")
    function = begin_rotation(fresh_node, "prod/db")
    finish_rotation(fresh_node, function, steps=1)
    console = window(fresh_node).load("environments", folders="dev/ prod/").sign_in()
    expect(console.active_area.locator("thead a")).to_have_text(["dev/", "prod/"])
    console.press("Copy to… db")
    expect(console.active_area.get_by_role("option")).to_have_text(["prod"])
    console.press("Cancel", "Import .env")
    console.choose("Into the folder", "prod/")
    console.enter("Paste a .env file", "db=copied")
    console.press("Stage")
    console.assert_text("This secret rotates, so a copied value")
    console.press("Cancel")
    copy_to(console, "db", "prod", "dev")
    edit(console, "prod/db", "typed")
    console.press("Review and save")
    console.assert_text("this copy will not follow it", "Saving changes no password")
    console.press("Save 2 secrets")
    console.assert_text("Saved 1 secret. 1 not saved.", "A rotation has not finished")
    finish_rotation(fresh_node, function, steps=3)
    assert value_of(sm, "prod/db") == "rotated"


@LONG
def test_replica_is_read_only(window, regions, name):
    home, away = regions.home.client(), regions.away.client()
    home.create_secret(Name=f"{name}/prod/key", SecretString="x", AddReplicaRegions=[{"Region": AWAY}])
    wait_for(
        lambda: home.describe_secret(SecretId=f"{name}/prod/key")["ReplicationStatus"][0]["Status"] == "InSync",
        60,
        "the replica",
    )
    away.create_secret(Name=f"{name}/dev/key", SecretString="y")
    console = show(window(regions.away), [f"{name}/prod/", f"{name}/dev/"])
    assert_row(console, "key", "Replica", "•")
    expect(cells(console, "key").first.get_by_role("button")).to_have_count(2)
    console.press("Import .env")
    console.enter("Paste a .env file", "key=z")
    console.active_area.get_by_role("radio", name="One secret per variable").check()
    console.press("Stage")
    console.assert_text(f"It is a replica. Change it in {HOME}.")


@LONG
def test_person_with_grants_changes_one_folder_reads_another_and_sees_no_third(console, node, sm, reader, folders):
    dev, staging, prod = folders
    sm.create_secret(Name=f"{staging}ONLY_HERE", SecretString="x")
    key = reader(staging)
    granted = conclave("access", "grant", "--write", f"{dev}*", "--user", key["UserName"], **node.client_environment())
    assert granted.returncode == 0, granted.stderr
    console.load().sign_in(key).follow(dev.split("/")[0])
    expect(console.active_area.locator("thead a")).to_have_text([dev, staging])
    console.go("environments", folders=" ".join(folders))
    console.press("Compare values")
    assert_row(console, "LOG_LEVEL", "A", "A", "May not see", "Unknown")
    console.assert_no_text("= Equal")
    expect(console.active_area.locator(".column-lock")).to_have_text(["Locked"])
    expect(console.control(f"Edit {staging}API_KEY")).to_have_count(0)
    check_accessibility(console, "environments-restricted")
    copy_to(console, "ONLY_HERE", "staging", "dev")
    edit(console, f"{dev}db#host", "mine")
    console.press("Review and save", "Save 2 secrets")
    console.assert_text("Saved 2 secrets.")
    assert value_of(sm, f"{dev}ONLY_HERE") == "x" and json.loads(value_of(sm, f"{dev}db"))["host"] == "mine"


@LONG
def test_unreadable_value_is_neither_missing_nor_equal(window, user, sm, folders):
    dev, staging, prod = folders
    tagged = sm.describe_secret(SecretId=f"{dev}LOG_LEVEL")["ARN"]
    key = user(
        policy(
            {"Effect": "Allow", "Action": "secretsmanager:DescribeSecret", "Resource": "*"},
            {"Effect": "Allow", "Action": "secretsmanager:TagResource", "Resource": tagged},
        )
    )
    caller = {"AWS": f"arn:aws:iam::{ACCOUNT}:user/{key['UserName']}"}
    action = "secretsmanager:GetSecretValue"
    for folder in (dev, staging):
        sharing = policy({"Effect": "Allow", "Action": action, "Principal": caller, "Resource": "*"})
        sm.put_resource_policy(SecretId=f"{folder}LOG_LEVEL", ResourcePolicy=sharing)
    console = show(window(), folders, key)
    console.press("Compare values")
    assert_row(console, "LOG_LEVEL", "A", "A", "May not read", "Unknown")
    assert_row(console, "NEW_FLAG", "May not read", "May not read", "Missing")
    expect(console.active_area.locator(".column-lock")).to_have_text(["Partly locked", "Partly locked", "Locked"])
    assert read_count(console) == 2
    console.go("secrets", folder=dev)
    console.assert_not_offered(f"Reveal {dev}API_KEY", "secretsmanager:GetSecretValue")
    console.tick("Select all on this page")
    console.assert_not_offered("Delete selected", "secretsmanager:DeleteSecret")
    expect(console.control("Tag selected")).to_be_enabled()


@LONG
def test_variables_are_added_and_imported_in_both_layouts(console, sm, folders):
    dev, staging, prod = folders
    show(console, folders).press("Add variable")
    console.enter("Name", "API_KEY")
    console.enter(f"Value in {prod}", "30")
    console.press("Stage")
    console.assert_text("exists already")
    console.enter("Name", "db#timeout")
    console.active_area.get_by_label(f"Value in {prod}").press("Enter")
    console.assert_text("1 change staged")
    console.press("Import .env")
    console.enter("Paste a .env file", "LOG_LEVEL=info\nAPI_KEY=new\nTF_VAR_x=1\nEMPTY=")
    console.press("Stage")
    console.assert_text(f"{dev}EMPTY", "It is empty")
    console.press("Close", "Import .env")
    console.choose("Into the folder", staging)
    console.enter("Paste a .env file", "port=6432\nEMPTY=")
    console.active_area.get_by_role("radio", name="One JSON secret").check()
    console.enter("Name of the JSON secret", "db")
    check_accessibility(console, "environments-import")
    console.press("Stage", "Review and save", "Save 4 secrets")
    console.assert_text("Saved 4 secrets.")
    assert [value_of(sm, dev + name) for name in ("API_KEY", "TF_VAR_x")] == ["new", "1"]
    assert value_of(sm, f"{staging}db") == '{"port": 6432, "host": "b", "pool": 10, "EMPTY": ""}'
    assert json.loads(value_of(sm, f"{prod}db"))["timeout"] == "30"


@LONG
def test_arrow_keys_move_and_focus_survives_a_change(window, folders):
    dev, staging, _ = folders
    console = show(window(), folders)
    console.control(f"Copy {dev}API_KEY").focus()
    for key in ("ArrowDown", "ArrowRight", "Enter"):
        console.page.keyboard.press(key)
    expect(console.active_area.get_by_label("Value", exact=True)).to_be_focused()
    console.page.keyboard.type("x")
    console.page.keyboard.press("Control+Enter")
    assert_row(console, "LOG_LEVEL", "Staged")
    expect(console.control(f"Edit {dev}LOG_LEVEL")).to_be_focused()
    console.press("Reveal or hide the row LOG_LEVEL")
    assert_row(console, "LOG_LEVEL", "x", "info", "info")
    console.press("Discard all changes", "Discard")
    console.assert_no_text("Staged")


@LONG
def test_many_rows_are_paged_and_filtered(window, sm):
    wide = [json.dumps({f"V{index:04}": "x" for index in range(3000) if index != gap}) for gap in (-1, 2500, 2999)]
    console = show(window(), create(sm, {"env": wide}))
    console.press("Compare env")
    console.assert_text("Rows 1 to 100 of 3,001")
    console.active_area.get_by_role("button", name="Next page").first.click()
    expect(console.active_area.locator("tbody th")).to_contain_text(["3,000 members", "V0099"])
    console.press("Missing")
    expect(console.active_area.locator("tbody th")).to_contain_text(["env", "V2500", "V2999"])
    console.enter("Filter", "v29")
    expect(console.active_area.locator("tbody tr")).to_have_count(2)
    assert "v29" not in console.page.url


@LONG
def test_empty_and_invalid_folders(window, fresh_node):
    console = window(fresh_node).load("environments").sign_in()
    console.assert_text("No applications found")
    console.press("Choose folders")
    console.enter("First folder", "new")
    console.press("Show")
    console.assert_text("These folders have no secret")
    console.go("compare", left="a/", right="a/")
    console.assert_text("Enter each folder only once")


@LONG
def test_json_is_compared_by_meaning_at_any_depth(console, sm):
    table = {
        "nested": ('{"o":{"a":1,"b":"é"}}', '{"o": {"b": "\\u00e9", "a": 1}}', '{"o":{"a":1.0,"b":"é"}}'),
        "list": ('[1,{"a":1,"b":2}]', '[1, {"b": 2, "a": 1}]\n', '[{"a":1,"b":2},1]'),
        "text": ('{"s":"[1]"}', '{"s": "[1]"}', '{"s":"[ 1]"}'),
        "repeated": ('{"a":1,"a":2}', '{"a":1,"a":2}', '{"a":2,"a":1}'),
    }
    show(console, create(sm, table)).press("Compare values")
    for name in (*table, "nested#o", "text#s"):
        assert_row(console, name, "A", "A", "B", "Different")


@LONG
def test_review_refuses_doubtful_changes_to_members(console, sm):
    source = json.dumps({"PASSWORD": "x", "smtp": {"key": "k"}})
    folders = create(sm, {"db": (source, source, json.dumps({"password": "old", "ssl": True, "user": "u"}))})
    prod = folders[2]
    show(console, folders).press("Compare values", f"Fill 2 gaps… in {prod}")
    console.tick("Copy from staging where I enter no value")
    console.press("Stage")
    edit(console, f"{prod}db#ssl", "0")
    edit(console, f"{prod}db#user", "")
    console.press("Review and save", "Save 1 secret")
    console.assert_text("the similar “password”", "#ssl: is a boolean, and would become a number", "would become empty")
    console.press("Continue anyway")
    console.assert_text("Saved 1 secret.")
    assert json.loads(value_of(sm, f"{prod}db"))["smtp"] == {"key": "k"}
