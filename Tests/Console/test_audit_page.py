"""The Audit page and a secret's Activity tab."""

from __future__ import annotations

import csv
import io
import json
import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import unquote

import pytest
from botocore.exceptions import ClientError
from looks import check_accessibility
from playwright.sync_api import expect

from support.app_tokens import Token, create_token
from support.identities import client_with_credentials, document
from support.marks import LONG
from support.node import new_name, with_options
from support.operator import conclave

pytestmark = pytest.mark.about("audit")

BROWSER = "Mozilla/5.0 (X11; Linux x86_64)"
MARKUP = "<img src=x onerror=alert(1)>"


@contextmanager
def user_agent(client, agent):
    def set_header(request, **_):
        request.headers["User-Agent"] = agent

    client.meta.events.register("before-send", set_header)
    try:
        yield client
    finally:
        client.meta.events.unregister("before-send", set_header)


def assert_refused(call, **members):
    with pytest.raises(ClientError):
        call(**members)


def search(node, **members):
    answer = node.call(
        None,
        members,
        by=with_options(node.signer, service="conclave"),
        signed=[("X-Amz-Target", "Conclave.SearchAuditRecords")],
    )
    return json.loads(answer.body)


@pytest.fixture(scope="module")
def sample_records(cluster, node, sm, iam):
    """Creates audit records: Ann reads `db` through each node, is denied `card`, and requests a secret that does not
    exist.
    """
    folder = new_name("shop-")
    ann = new_name("ann-")
    db = f"{folder}/db"
    card = f"{folder}/card"
    arn = sm.create_secret(Name=db, SecretString="x")["ARN"]
    sm.create_secret(Name=card, SecretString="x")
    iam.create_user(UserName=ann)
    iam.put_user_policy(
        UserName=ann, PolicyName="db", PolicyDocument=document(["secretsmanager:*"], Resource=node.arn(f"{db}*"))
    )
    key = iam.create_access_key(UserName=ann)["AccessKey"]
    for each in cluster.nodes:
        client_with_credentials(each, key, "secretsmanager").get_secret_value(SecretId=db)
    for name in (card, f"{db}2"):
        assert_refused(client_with_credentials(node, key, "secretsmanager").get_secret_value, SecretId=name)
    return SimpleNamespace(folder=folder, ann=ann, db=db, card=card, arn=arn)


def sentences(console):
    return expect(console.active_area.locator(".sentence"))


def download_export(console, label="Download"):
    with console.page.expect_download() as download:
        console.press(label)
    return download.value.suggested_filename, Path(download.value.path()).read_bytes().decode("utf-8-sig")


@LONG
def test_a_pasted_token_finds_its_key_and_reaches_no_url(console, node):
    text = create_token(node)
    token = Token.parse(text)
    client_with_credentials(node, token.credentials, "sts").get_caller_identity()
    sent = []
    console.page.on("request", lambda request: sent.append(f"{request.url} {request.post_data}"))
    console.load("audit").sign_in()
    console.enter("Person", text)
    console.press("Search")
    console.assert_text("1 match since")
    assert console.page.url.endswith(f"#/audit?person={token.key_id}")
    for label in ("Secret", "Action"):
        console.enter(label, text)
    console.press("Search")
    expect(console.control("Action", "combobox")).to_have_value(f"conclave-app-v1.{token.key_id}...")
    assert token.secret[:12] not in unquote(console.page.url + "".join(sent))

    # Every other page builds its URLs with these two functions.
    tokens = [text, f"conclave-join-v1.{'s' * 86}", f"conclave-share-v1{'-ssss' * 14}"]
    script = """async (tokens) => {
        const { address, keepInAddress } = await import("/console/ui/layout.js");
        return tokens.map((token) => (keepInAddress({ folder: token }), location.hash + address(token, { a: token, q: token })));
    }"""
    urls = unquote("".join(console.page.evaluate(script, tokens)))
    assert urls.count("...") == 9 and token.secret[:12] not in urls and "ssss" not in urls


def test_each_filter_narrows_the_search_and_persists_in_the_url(console, sample_records):
    console.load("audit").sign_in()
    console.enter("Secret", f"{sample_records.folder}/*")
    console.press("Search")
    console.assert_text("7 matches, 1 denied")
    console.enter("Person", sample_records.ann.upper())
    console.press("Search")
    sentences(console).to_have_text([re.compile(f"^{sample_records.ann} (.* to )?read ")] * 5)
    console.choose("Outcome", "Failed")
    expect(console.row(f"{sample_records.db}2")).to_contain_text("ResourceNotFound")
    console.choose("Outcome", "OK")
    console.choose("Period", "Last hour")
    console.enter("Action", "get-secret-value")
    console.press("Search")
    console.assert_text("3 matches since", "Matches per minute")
    console.page.reload()
    console.assert_text("3 matches since", "Matches per minute")
    expect(console.control("Person", "textbox")).to_have_value(sample_records.ann.upper())
    console.enter("Action", "GetSecretValu")
    console.press("Search")
    console.assert_text("No record matches", "Did you mean GetSecretValue?")


@LONG
def test_the_chart_has_a_table_and_zooms_in(console, sample_records):
    console.load("audit", person=sample_records.ann).sign_in()
    expect(console.active_area.get_by_role("img", name="Chart of the matches per 3 hours")).to_be_visible()
    console.expand("Show as a table")
    matches, denied = (
        console.active_area.locator(f'td[data-label="{title}"]').all_inner_texts() for title in ("Matches", "Denied")
    )
    assert (sum(map(int, matches)), sum(map(int, denied))) == (5, 1)
    if not console.by_keyboard:
        check_accessibility(console, "audit-numbers")
    console.press(console.active_area.get_by_role("button", name="Zoom in").first.get_attribute("aria-label"))
    console.assert_text("Matches per 5 minutes")
    sentences(console).to_have_count(int(matches[0]))
    assert re.search(r"since=20.*&until=20", console.page.url)
    console.control("From", "textbox").fill("2001-01-01T00:00")
    console.control("To", "textbox").fill("2001-01-02T00:00")
    console.page.keyboard.press("Enter")
    console.assert_text("0 matches from 1 Jan 2001, 00:00:00 to 2 Jan 2001")
    console.go("audit", since="soon")
    console.assert_text("“soon” is not a time")
    console.go("audit", outcome="fine")
    console.assert_text("'fine' is not an outcome")


@LONG
def test_posing_as_the_console_hides_only_harmless_lookups(console, node, sm, user, name):
    sm.create_secret(Name=name, SecretString="x")
    key = user(
        document(
            [f"secretsmanager:{each}" for each in ("DescribeSecret", "GetSecretValue", "PutSecretValue")], Resource="*"
        )
    )
    session = client_with_credentials(node, key, "sts").get_session_token()["Credentials"]
    client_with_credentials(node, session, "secretsmanager").describe_secret(SecretId=name)
    with user_agent(client_with_credentials(node, session, "secretsmanager"), BROWSER) as poser:
        poser.describe_secret(SecretId=name)
        poser.get_secret_value(SecretId=name)
        poser.put_secret_value(SecretId=name, SecretString="y")
        assert_refused(poser.list_secret_version_ids, SecretId=name)
        assert_refused(poser.describe_secret, SecretId=f"{name}-absent")
    console.load("audit", person=key["UserName"], action="secretsmanager:*").sign_in()
    phrases = (
        f"tried to view the details of {name}-absent",
        f"was not allowed to list the versions of {name}",
        f"changed the value of {name}",
        f"read {name}",
        f"viewed the details of {name}",
    )
    sentences(console).to_have_text([f"{key['UserName']} {phrase}" for phrase in phrases])
    console.assert_text("5 matches", "Hidden: 1 look-up by the console")
    console.tick("Show the console's own look-ups")
    console.assert_text("6 matches")
    console.assert_no_text("Hidden:")
    assert "lookups=shown" in console.page.url


@LONG
def test_one_click_explains_a_refusal(console, node, iam, user, sample_records):
    key = user(document(["secretsmanager:BatchGetSecretValue"], Resource="*"))
    who = key["UserName"]
    client = client_with_credentials(node, key, "secretsmanager")
    assert_refused(client.describe_secret, SecretId=sample_records.db + "-unknown")
    other = new_name("explained-")
    node.client().create_secret(Name=other, SecretString="x")
    assert client.batch_get_secret_value(SecretIdList=[other])["Errors"]
    console.load("audit", person=who, outcome="denied").sign_in()
    console.press(f"Explain DescribeSecret by {who}")
    console.assert_text(
        "not authorized to perform: secretsmanager:DescribeSecret",
        "The current policies deny this.",
        "What would change the answer",
    )
    console.press("Close")
    expect(console.row(f"asked for {other}")).to_contain_text("Partly denied")
    iam.put_user_policy(
        UserName=who, PolicyName="more", PolicyDocument=document(["secretsmanager:GetSecretValue"], Resource="*")
    )
    console.press(f"Explain BatchGetSecretValue by {who}")
    console.assert_text("The current policies allow this.", other)


def test_export_escapes_formulas_and_the_page_escapes_markup(console, node, name):
    agents = ["=1+1", "+1", "-1", "@SUM(A1)", 'a";=1+1', "a, =1", "a\t=1", MARKUP]
    for agent in agents:
        with user_agent(node.client(), agent) as client:
            assert_refused(client.describe_secret, SecretId=f"={name}")
    console.load("audit", secret=f"={name}").sign_in()
    console.press("Export CSV")
    console.assert_text("up to 10,000 records", "The file has 8 records")
    _, text = download_export(console)
    rows = list(csv.DictReader(io.StringIO(text)))[::-1]
    assert [row["user_agent"] for row in rows] == [
        "'=1+1",
        "'+1",
        "'-1",
        "'@SUM(A1)",
        "a\";'=1+1",
        "a,' =1",
        "a =1",
        MARKUP,
    ]
    assert {(row["secrets"], row["caller"], row["outcome"]) for row in rows} == {
        (f"'={name}", "root", "ResourceNotFoundException")
    }
    assert not [cell for cell in re.split(r"[,;\t\r\n]", text) if cell.lstrip('" ').startswith(tuple("=+-@"))]
    console.press("Close")
    console.active_area.get_by_role("button", name="Details").first.click()
    console.assert_text(MARKUP)
    console.go("audit", action=MARKUP)
    console.assert_text(f"'{MARKUP}' is not an action")


@LONG
def test_activity_tab_adapts_to_the_callers_permissions(console, window, user, reader, sample_records):
    console.load("secrets", sample_records.db).sign_in().follow("Activity")
    sentences(console).to_have_text([f"{sample_records.ann} read this secret"] * 3 + ["root created this secret"])
    console.enter("Person", "root")
    console.press("Search")
    console.assert_text("1 match since")
    assert console.page.url.endswith("/activity?person=root")

    key = user(document(["cloudtrail:LookupEvents", "secretsmanager:DescribeSecret"], Resource="*"))
    limited = window(by_keyboard=console.by_keyboard).load("secrets", sample_records.card, "activity").sign_in(key)
    limited.assert_text("Filters and the chart need the right conclave:SearchAuditRecords", "Hidden: ")
    sentences(limited).to_have_text(
        [f"{sample_records.ann} was not allowed to read this secret", "root created this secret"]
    )
    limited.assert_not_offered(f"Explain GetSecretValue by {sample_records.ann}", "conclave:ExplainAccess")
    limited.press("Export CSV")
    assert [row["outcome"] for row in csv.DictReader(io.StringIO(download_export(limited)[1]))] == ["denied", "ok"]
    limited.press("Close")
    limited.tick("Show the console's own look-ups")
    expect(limited.row("viewed the details").first).to_contain_text(key["UserName"])


@LONG
def test_folder_reader_sees_the_missing_permissions(console, sm, reader, name):
    sm.create_secret(Name=f"{name}/db", SecretString="x")
    console.load("secrets", f"{name}/db", "activity").sign_in(reader(f"{name}/"))
    console.assert_text("cloudtrail:LookupEvents")
    console.go("audit")
    console.assert_text("You are not allowed", "conclave:SearchAuditRecords")
    expect(console.control("Export CSV")).to_be_disabled()


@LONG
def test_the_page_says_when_the_trail_is_off(window, fresh_node):
    assert conclave("audit", "disable", "--data-dir", fresh_node.data).returncode == 0
    window(fresh_node).load("audit").sign_in().assert_text("The audit trail is off", "conclave audit enable")


@LONG
def test_page_and_export_name_the_node_whose_records_are_missing(window, cluster, node, sample_records, restart_nodes):
    lost = next(each for each in cluster.leader_and_others()[1] if each is not node)
    number = cluster.number(lost)
    lost.kill()
    console = window().load("audit", person=sample_records.ann).sign_in()
    console.assert_text(f"Records of node {number} may be missing", "At least")
    console.press("Export CSV")
    console.assert_text(f"Records of node {number} may be missing")
    console.assert_no_text("every match")
    assert download_export(console)[0].endswith("-incomplete.csv")


@LONG
def test_counting_needs_a_start_time_and_adds_up_across_pages(node, sample_records):
    for members in (
        {"interval_seconds": 60},
        {"interval_seconds": 0, "since": "1h"},
        {"interval_seconds": 1, "since": "1h", "order": "follow"},
    ):
        assert search(node, **members)["__type"] == "InvalidRequestException"
    query = {"principal": sample_records.ann, "since": "1d", "interval_seconds": 1, "limit": 1}
    pages = [search(node, **query)]
    while "next_token" in pages[-1]:
        pages.append(search(node, **query, next_token=pages[-1]["next_token"]))
    intervals = [interval for page in pages for interval in page["intervals"]]
    assert [(each["matches"], each["denied"]) for each in intervals] == [(1, 0), (1, 1), (1, 0), (1, 0), (1, 0)]
    assert not any(page["records"] for page in pages)


@LONG
def test_the_count_and_the_export_state_their_limits(window, fresh_node):
    fresh_node.client().create_secret(Name="busy", SecretString="x")
    request = fresh_node.sign("GetSecretValue", {"SecretId": "busy"}).render()

    def read(count):
        assert {fresh_node.send(request).status for _ in range(count)} == {200}

    with ThreadPoolExecutor(20) as pool:
        list(pool.map(read, [2_510] * 20))
    console = window(fresh_node).load("audit", action="GetSecretValue", since="all").sign_in()
    console.assert_text("At least", "are not counted yet", "Not fully counted")
    check_accessibility(console, "audit-partial")
    while console.active_area.wait_for() or console.control("Count older records").count():
        console.press("Count older records")
    console.assert_text("50,200 matches")
    console.assert_no_text("At least")
    console.press("Show older records")
    sentences(console).to_have_count(50)
    console.press("Export CSV")
    console.assert_text("More than 10,000 records match.")
    check_accessibility(console, "audit-export")
    name, text = download_export(console, "Download the newest 10,000 records")
    assert (
        name.endswith("-newest-10000.csv")
        and len({row["event_id"] for row in csv.DictReader(io.StringIO(text))}) == 10_000
    )


@LONG
def test_accessibility_and_layout(window, fresh_node):
    sm = fresh_node.client()
    iam = fresh_node.client(service="iam")
    names = ["prod/payments/db", "prod/payments/third-party/stripe-api-key", "prod/shop/session-key", "staging/shop/db"]
    for name in names:
        sm.create_secret(Name=name, SecretString="x")
    for person, folder in (("checkout-service", "prod/payments/"), ("ann.meyer", "staging/")):
        iam.create_user(UserName=person)
        policy = document(["secretsmanager:GetSecretValue"], Resource=fresh_node.arn(f"{folder}*"))
        iam.put_user_policy(UserName=person, PolicyName="read", PolicyDocument=policy)
        client = client_with_credentials(fresh_node, iam.create_access_key(UserName=person)["AccessKey"])
        for name in names * 30:
            with suppress(ClientError):
                client.get_secret_value(SecretId=name)
    sm.put_secret_value(SecretId=names[0], SecretString="y")
    assert_refused(sm.describe_secret, SecretId="prod/payments/old")
    fresh_node.client(service="ssm").put_parameter(Name="/prod/shop/log-level", Value="info", Type="String")
    console = window(fresh_node).load("audit", since="all").sign_in()
    check_accessibility(console, "audit")
    console.active_area.get_by_role("button", name="Explain").first.click()
    console.assert_text("What would change the answer")
    check_accessibility(console, "audit-explain")
    console.press("Close")
    console.active_area.get_by_role("button", name="Details").first.click()
    check_accessibility(console, "audit-record")
    console.go("secrets", names[0], "activity")
    console.choose("Period", "Custom")
    check_accessibility(console, "activity")
    console.go()
    expect(
        console.active_area.get_by_role("listitem").filter(has_text="root set the parameter").get_by_role("link")
    ).to_have_text("/prod/shop/log-level")
