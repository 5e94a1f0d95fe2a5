"""Signing in and out, what the browser stores, and users with few permissions."""

import json

from browser import HOSTILE, NO_DATABASE
from playwright.sync_api import expect

from support.identities import document
from support.keys import make_key
from support.marks import LONG
from support.node import new_value
from support.waiting import wait_for


def test_a_wrong_key_is_explained_and_a_pasted_one_works(console, node):
    console.load("cluster").submit_sign_in({"AccessKeyId": "AKIA" + "A" * 16, "SecretAccessKey": "wrong"})
    console.assert_text("no active key with this ID")
    console.submit_sign_in({"AccessKeyId": node.access_key_id, "SecretAccessKey": "wrong"})
    console.assert_text("The secret access key does not match")
    console.sign_in({"AccessKeyId": f" {node.access_key_id} ", "SecretAccessKey": f"{node.secret_access_key} "})
    expect(console.control("Cluster", "heading")).to_be_focused()
    console.press("Sign out")
    console.assert_text("Access key ID")


def test_browser_stores_no_secret_and_values_and_sessions_time_out(window, node, sm, name):
    value = new_value()
    console = window()
    requests = []
    sm.create_secret(Name=name, SecretString=value)
    console.page.on("request", lambda request: requests.append(request))
    # Request signing must work even if the browser's clock is wrong.
    console.page.clock.install(time=1_000_000_000)
    console.load("secrets", name).sign_in()
    assert not any("GetSecretValue" in str(request.headers) for request in requests)
    console.press("Retrieve value")
    console.assert_text(value)
    console.page.clock.fast_forward("00:31")
    console.assert_no_text(value)

    sent = [f"{request.url} {request.headers} {request.post_data}" for request in requests]
    assert all(
        text.startswith(node.endpoint) and node.secret_access_key not in text and value not in text for text in sent
    )
    assert all("GetConsoleSession" in text for text in sent if node.access_key_id in text)
    stored = console.stored_session()
    assert set(stored["keys"]) == {"HMAC"} and not stored["extractable"]
    assert not any(text in str(stored) for text in (node.access_key_id, node.secret_access_key, value))
    assert console.context.storage_state() == {"cookies": [], "origins": []}
    assert console.page.evaluate("() => [sessionStorage.length, history.state]") == [0, None]

    temporary = node.client(service="sts").get_session_token()["Credentials"]
    console.press("Sign out")
    console.assert_text("The session is revoked")
    console.sign_in(temporary).page.reload()
    console.go("access", "users")
    console.assert_text("IAM does not accept these temporary credentials")
    assert temporary["SecretAccessKey"] not in str(console.stored_session())
    console.go("new")
    console.enter("Key of row 1", "typed")
    for _ in range(2):
        console.page.clock.fast_forward("25:00")
        console.keep_alive()
    console.page.clock.fast_forward("10:00")
    console.assert_text("Your session has expired", "What you typed is kept")
    expect(console.sign_in().active_area.get_by_label("Key of row 1")).to_have_value("typed")


@LONG
def test_tabs_share_a_session_until_the_idle_timeout(window, cluster, sm, name):
    value = new_value()
    console = window()
    sm.create_secret(Name=name, SecretString=value)
    console.context.clock.install()
    waiting = console.new_tab().load()
    waiting.assert_text("Access key ID")
    console.load("secrets", name).sign_in().page.reload()
    waiting.assert_text("Sign out")
    tab = console.new_tab().load("secrets", name)
    tab.assert_text("Retrieve value")

    for _ in range(3):
        token = tab.stored_session()["record"]["credentials"]["token"]
        console.context.clock.fast_forward("28:10")
        console.assert_text("You will be signed out in two minutes")
        tab.keep_alive()
        console.assert_no_text("You will be signed out")
        wait_for(lambda old=token: tab.stored_session()["record"]["credentials"]["token"] != old, 30, "the renewal")
    assert (
        sum(
            "RenewConsoleSession" in str(request.headers)
            for each in (console, waiting, tab)
            for request in each.requests
        )
        == 3
    )
    console.press("Retrieve value")
    console.assert_text(value)
    replay = console.last_call()
    assert replay(console.node) == "ok"

    console.press("Edit value")
    console.active_area.get_by_role("textbox").fill("typed")
    console.context.clock.fast_forward("30:10")
    for each in (console, waiting, tab):
        each.assert_text("signed out after 30 minutes without activity")
        each.assert_no_text("What you typed")
    assert console.stored_session() is None
    wait_for(lambda: {replay(each) for each in cluster.nodes} == {"UnrecognizedClientException"}, 30, "the revocation")


@LONG
def test_session_that_expired_with_no_tab_open_is_deleted_and_revoked(window):
    console = window()
    console.context.clock.install()
    console.load().sign_in().page.goto("about:blank")
    console.context.clock.fast_forward("31:00")
    console.load().assert_text("signed out after 30 minutes without activity", "The session is revoked")
    assert console.stored_session() is None


@LONG
def test_a_session_whose_record_vanishes_is_revoked(window, sm, name):
    sm.create_secret(Name=name, SecretString="x")
    console = window()
    console.context.clock.install()
    console.load("secrets", name).sign_in().press("Retrieve value", "Hide")
    replay = console.last_call()
    console.page.evaluate("() => new Promise(done => indexedDB.deleteDatabase('conclave').onsuccess = () => done())")
    console.context.clock.fast_forward("00:11")
    console.page.keyboard.press("Shift")
    console.assert_text("Your session has ended")
    wait_for(lambda: replay(console.node) == "UnrecognizedClientException", 30, "the revocation")


@LONG
def test_sign_out_revokes_first_and_does_not_report_an_expired_session_as_revoked(window):
    console = window().load("secrets").sign_in()
    console.assert_text("Store a new secret")
    expired = {"__type": "ExpiredTokenException", "message": "The security token included in the request is expired"}
    console.page.route(f"{console.node.endpoint}/", lambda route: route.fulfill(status=400, json=expired))
    console.requests.clear()
    console.press("Sign out")
    console.assert_text("can no longer be revoked")
    assert (
        next(each for each in console.requests if each.resource_type == "fetch").headers["x-amz-target"]
        == "Conclave.EndConsoleSession"
    )


@LONG
def test_without_storage_a_session_lasts_as_long_as_its_page(window):
    console = window()
    console.context.add_init_script(NO_DATABASE)
    console.load("secrets").sign_in().assert_text("only until you reload", "Store a new secret")
    console.page.reload()
    console.assert_text("Access key ID")


@LONG
def test_user_without_list_permission_sees_describable_secrets(window, sm, user, name):
    key = user(document("secretsmanager:DescribeSecret", Resource=sm.create_secret(Name=name, SecretString="x")["ARN"]))
    console = window().load("secrets").sign_in(key)
    console.assert_rows([name])
    console.assert_no_text("You are not allowed")


@LONG
def test_user_with_one_secret_can_read_it_and_sees_missing_permissions(window, sm, iam, user, name):
    value = new_value()
    key = user(
        document("secretsmanager:GetSecretValue", Resource=sm.create_secret(Name=name, SecretString=value)["ARN"])
    )
    console = window().load("secrets").sign_in(key)
    console.assert_text("only the secrets for which you have secretsmanager:DescribeSecret")
    console.enter("Name or ARN", name)
    console.press("Open", "Retrieve value")
    console.assert_text(value, "for secretsmanager:DescribeSecret")
    console.assert_not_offered("Edit value", "secretsmanager:PutSecretValue")
    console.go("secrets", "another")
    console.assert_not_offered("Copy value", "secretsmanager:GetSecretValue")
    for page, right in (
        (("access", "users"), "iam:ListUsers"),
        (("access", "users", key["UserName"]), "iam:ListAccessKeys"),
        (("cluster",), "conclave:DescribeCluster"),
    ):
        console.go(*page)
        console.assert_text("You are not allowed", f"for {right}")
    iam.delete_access_key(UserName=key["UserName"], AccessKeyId=key["AccessKeyId"])
    console.go("secrets")
    console.assert_text("its access key was switched off")


@LONG
def test_second_required_permission_is_named(window, node, sm, user, name):
    sm.create_secret(Name=name, SecretString=new_value(), KmsKeyId=make_key(node))
    key = user(document(["secretsmanager:*", "iam:ListUserPolicies"], Resource="*"))
    console = window().load("secrets", name).sign_in(key)
    console.press("Retrieve value")
    console.assert_text("for kms:Decrypt on the secret's key")
    console.go("access", "users", key["UserName"])
    console.assert_text("for iam:ListAttachedUserPolicies")
    expect(console.row("work")).to_contain_text("Inline")


def test_markup_is_escaped(window, sm):
    """The API rejects markup in a name, so the test injects it through a mocked response."""
    name = "javascript/onerror=alert@1/../+"
    console = window()
    made = sm.create_secret(
        Name=name, Description=HOSTILE, SecretString=json.dumps({HOSTILE: HOSTILE, "__proto__": "kept"})
    )
    sm.tag_resource(SecretId=name, Tags=[{"Key": HOSTILE, "Value": HOSTILE}])
    sm.update_secret_version_stage(SecretId=name, VersionStage=HOSTILE, MoveToVersionId=made["VersionId"])

    def assert_escaped():
        console.assert_text(HOSTILE)
        assert console.page.locator("#planted").count() == 0

    console.load("secrets").sign_in().enter("Search", "javascript")
    console.assert_rows([name])
    assert_escaped()
    console.follow(name)
    console.press("Retrieve value", f"Reveal {HOSTILE}", "Reveal __proto__")
    expect(console.active_area.locator("td code")).to_have_text([HOSTILE, "kept"])
    console.follow("Versions")
    # Wait for this page's last call, so that it does not receive the mocked response.
    expect(console.row(HOSTILE)).to_contain_text("root")
    described = {**console.node.call("DescribeSecret", {"SecretId": name}).json, "Name": HOSTILE}
    console.page.route(f"{console.node.endpoint}/", lambda route: route.fulfill(json=described), times=1)
    console.go("secrets", HOSTILE, "tags")
    expect(console.active_area.locator("h1, td[data-label]")).to_have_text([HOSTILE] * 3)
    assert_escaped()
