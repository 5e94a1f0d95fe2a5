"""The environments page loses no input, shares no credential unasked, and does not show a refusal as a gap."""

import json

from looks import check_accessibility
from playwright.sync_api import expect
from test_environments import assert_row, copy_to, create, edit, read_count, show, value_of

from support.functions import policy
from support.marks import LONG

pytestmark = LONG
ALLOW_ALL = {"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*"}
# Counts the calls of JSON.parse on long texts.
COUNT_PARSES = """() => {
    const parse = JSON.parse;
    window.parses = 0;
    JSON.parse = text => (window.parses += text.length > 2000, parse(text));
}"""


def test_keeping_their_member_keeps_my_other_members(window, sm):
    folders = create(sm, {"db": ['{"host": "a", "pool": 1, "__proto__": "x", "2": 1.50}']})
    name = f"{folders[0]}db"
    console = show(window(), folders)
    console.press("Compare db")
    edit(console, f"{name}#host", "mine")
    edit(console, f"{name}#pool", "2")
    sm.put_secret_value(SecretId=name, SecretString='{"host": "theirs", "pool": 1, "__proto__": "x", "2": 1.50}')
    console.press("Review and save", "Save 1 secret")
    expect(console.active_area.locator(".edit")).to_contain_text(["hostConflict", "poolOverwritten"])
    console.press(f"Keep theirs for {name}")
    expect(console.active_area.locator(".changes .notice")).to_have_count(0)
    console.press("Save 1 secret")
    console.assert_text("Saved 1 secret.")
    assert value_of(sm, name) == '{"host": "theirs", "pool": 2, "__proto__": "x", "2": 1.50}'


def test_member_is_added_to_a_secret_that_somebody_created_meanwhile(window, sm):
    folders = create(sm, {"db": ['{"pool": 1}']})
    name = f"{folders[1]}db"
    console = show(window(), folders)
    console.press("Compare db")
    copy_to(console, "db#pool", "dev", "staging")
    sm.create_secret(Name=name, SecretString='{"host": "theirs"}')
    console.press("Review and save", "Save 1 secret")
    console.assert_text("Saved 1 secret.")
    assert json.loads(value_of(sm, name)) == {"host": "theirs", "pool": 1}


def test_every_link_leads_back_to_staged_changes(window, sm):
    dev, staging, prod = create(sm, {"key": ["a", "b", "c"]})
    console = show(window(), [dev.rstrip("/"), staging])
    edit(console, f"{dev}key", "mine")
    console.follow("Keys")
    console.follow("Environments")
    console.assert_text("1 change staged")
    console.go("secrets", folder=prod)
    console.press("Compare folders")
    console.assert_text("You have staged changes here", "1 change staged")
    console.press("Discard it")
    console.assert_no_text("change staged")
    console.go("environments", folders=prod)
    expect(console.active_area.locator("thead a")).to_have_text([prod])


def test_staged_changes_outlast_an_expired_session_but_not_signing_out(window, node, sm):
    folders = create(sm, {"key": ["a"]})
    console = window()
    console.page.clock.install()
    show(console, folders, node.client(service="sts").get_session_token()["Credentials"])
    edit(console, f"{folders[0]}key", "typed-value")
    for _ in range(2):
        console.page.clock.fast_forward("25:00")
        console.keep_alive()
    console.page.clock.fast_forward("10:00")
    console.assert_text("What you typed is kept")
    console.sign_in().assert_text("1 change staged")
    console.press("Sign out")
    console.sign_in().go("environments", folders=" ".join(folders))
    assert_row(console, "key", "•", "Missing", "Missing")
    console.assert_no_text("change staged")


def test_listed_secret_that_may_not_be_described_is_not_missing(window, user, sm):
    folders = create(sm, {"both": ["a", "b"], "only": [None, "b"]})
    for name in ("both", "only"):
        sm.tag_resource(SecretId=folders[1] + name, Tags=[{"Key": "hidden", "Value": "yes"}])
    condition = {"StringEquals": {"secretsmanager:ResourceTag/hidden": "yes"}}
    console = show(window(), folders, user(policy(ALLOW_ALL, {**ALLOW_ALL, "Effect": "Deny", "Condition": condition})))
    assert_row(console, "both", "•", "May not see", "Missing")
    assert_row(console, "only", "Missing", "May not see", "Missing")


def test_filling_gaps_does_not_try_to_read_a_refused_value_on_another_page(window, user, sm):
    wide = json.dumps({f"V{index:03}": "x" for index in range(100)})
    dev, staging, _ = create(sm, {"a": [wide], "z": ["x"]})
    refused = sm.describe_secret(SecretId=f"{dev}z")["ARN"]
    deny = {"Effect": "Deny", "Action": "secretsmanager:GetSecretValue", "Resource": refused}
    console = show(window(), [dev, staging], user(policy(ALLOW_ALL, deny)))
    console.press(f"Copy {dev}a")
    console.assert_text("Rows 1 to 100")
    console.go("keys")
    console.go("environments", folders=f"{dev} {staging}")
    console.press(f"Fill 2 gaps from dev into {staging}")
    console.assert_text(f"To read {dev}z, you need the right")
    assert read_count(console) == 2


def test_filling_many_members_parses_each_value_only_a_few_times(window, sm):
    members = {f"V{index:03}": "x" for index in range(500)}
    dev, staging, _ = create(sm, {"env": [json.dumps(members), '{"V000": "x"}']})
    console = show(window(), [dev, staging])
    console.press("Compare env")
    console.page.evaluate(COUNT_PARSES)
    console.press(f"Fill 499 gaps from dev into {staging}")
    console.assert_text("499 changes staged")
    assert console.page.evaluate("() => window.parses") < 20


def test_gaps_in_production_get_new_credentials_and_copied_settings(window, sm):
    login = json.dumps({"password": "of-staging", "port": 5432})
    table = {"API_KEY": "of-staging", "LOG_LEVEL": "info", "SMTP_PASSWORD": "of-staging", "db": login}
    folders = create(sm, {name: [value, value] for name, value in table.items()})
    prod = folders[2]
    console = show(window(), folders)
    fields = console.active_area.locator(".new-value label")
    console.press(f"Fill 4 gaps… in {prod}", "Stage")
    expect(fields).to_have_text(list(table))
    console.assert_text("Nothing is filled")
    expect(console.active_area.get_by_role("button", name="Generate")).to_have_count(0)
    assert read_count(console) == 0

    console.enter("SMTP_PASSWORD", "kept")
    console.press("Compare first LOG_LEVEL", "Compare first db", "Compare first SMTP_PASSWORD")
    expect(fields).to_have_text(["API_KEY", "SMTP_PASSWORD", "db#password"])
    expect(console.control("SMTP_PASSWORD", "textbox")).to_have_value("kept")
    expect(console.active_area.get_by_role("button", name="Generate")).to_have_accessible_name("Generate db#password")
    console.assert_text("Copy 2 settings from stagingLOG_LEVEL, db#port")
    console.press("Stage")
    console.assert_text("3 changes staged")

    console.press("Discard all changes", "Discard", "Compare values")
    for name, warnings in ("LOG_LEVEL", 0), ("db", 1):
        console.press(f"Copy to… {name}")
        console.tick("prod")
        expect(console.active_area.get_by_text("Production may share a credential")).to_have_count(warnings)
        console.press("Cancel")
    console.press(f"Fill 4 gaps… in {prod}", "Generate API_KEY")
    expect(fields).to_have_text(["API_KEY", "SMTP_PASSWORD", "db#password"])
    console.enter("db#password", "typed")
    console.assert_text("Copy 2 settings from stagingLOG_LEVEL, db#port")
    check_accessibility(console, "environments-fill")
    console.press("Stage")
    console.assert_text("4 changes staged")
    console.press("Review and save", "Save 3 secrets")
    console.assert_text("Saved 3 secrets.")
    console.assert_no_text("Shared credential")
    assert_row(console, "SMTP_PASSWORD", "A", "A", "Missing")
    assert (len(value_of(sm, f"{prod}API_KEY")), value_of(sm, f"{prod}LOG_LEVEL")) == (32, "info")
    assert json.loads(value_of(sm, f"{prod}db")) == {"password": "typed", "port": 5432}


def test_credentials_are_not_copied_unasked_between_folders_of_unknown_names(window, sm, name):
    blue, green = f"{name}/blue/", f"{name}/green/"
    for secret in f"{blue}API_KEY", f"{blue}LOG_LEVEL", f"{green}DB_PASSWORD":
        sm.create_secret(Name=secret, SecretString="of-one-folder")
    console = show(window(), [blue, green])
    console.press("Compare values")
    warning = console.active_area.get_by_text("These folders may share a credential")
    for variable, warnings in ("LOG_LEVEL", 0), ("API_KEY", 1):
        console.press(f"Copy to… {variable}")
        console.tick("green")
        expect(warning).to_have_count(warnings)
        console.press("Cancel")
    for label, source in (f"Fill 2 gaps… in {green}", "blue"), (f"Fill 1 gap… in {blue}", "green"):
        console.press(label)
        console.assert_text("cannot tell whether one of these folders is production")
        console.tick(f"Copy from {source} where I enter no value")
        expect(warning).to_be_visible()
        console.press("Cancel")


def test_column_is_partly_locked_only_once_a_readable_row_is_seen(window, user, sm):
    dev, staging, _ = create(sm, {**{f"V{index:03}": [None, "x"] for index in range(100)}, "z": ["x", "x"]})
    deny = {"Effect": "Deny", "Action": "secretsmanager:GetSecretValue"}
    for pattern, later in ("*", "Locked"), ("V*", "Partly locked"):
        refused = {**deny, "Resource": f"arn:aws:secretsmanager:*:*:secret:{staging}{pattern}"}
        console = show(window(), [dev, staging], user(policy(ALLOW_ALL, refused)))
        expect(console.active_area.locator(".column-lock")).to_have_text("Locked")
        console.control("Next page").first.click()
        console.assert_text("Rows 101 to 101")
        expect(console.active_area.locator(".column-lock")).to_have_text(later)
