"""An application's History tab, and taking a change back."""

from __future__ import annotations

import json
import re
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest
from browser import HOSTILE, Console
from looks import check_accessibility
from playwright.sync_api import expect
from rotating import begin_rotation, finish_rotation

from support.audit import AUDITED, wait_until_anchored
from support.copies import OldSnapshot
from support.functions import make_role, register, user_clients
from support.grants import Person, access
from support.identities import document
from support.marks import LONG
from support.node import Node, new_name
from support.operator import conclave
from support.regions import HOME
from support.trail_gaps import prune_trail
from support.undo import moment, undo
from support.waiting import wait_for

INCOMPLETE = "These results may be incomplete."
GUESS = "It is not certain that this value was in use before the change."


@pytest.fixture(scope="module")
def node(sign_in_node):
    """A node of its own, since rotations and sign-in affect a whole account."""
    return sign_in_node


@pytest.fixture(scope="module")
def sm(node):
    return node.client()


def as_root(console: Console) -> Console:
    console.expand("Use an access key")
    return console.sign_in()


def show(console: Console, name: str) -> Console:
    console.go("environments", "history", folders=f"dev/{name}/ prod/{name}/")
    return console


def assert_lines(console: Console, *lines: str) -> None:
    expect(console.active_area.locator("tbody .sentence")).to_have_text(list(lines))


def take_back(console: Console, text: str, button: str = "Take back") -> None:
    """Opens the review of the newest line with `text`."""
    console.row(text).first.get_by_role("button", name=button).click()


def function_with_usual_role(node) -> str:
    """Registers a function whose role has the name that the console and the CLI would give it."""
    name, iam = new_name("function")[:20], node.client(service="iam")
    trust = iam.get_role(RoleName=make_role(node).split("/")[-1])["Role"]["AssumeRolePolicyDocument"]
    role = iam.create_role(RoleName=f"{name}@us-east-1", AssumeRolePolicyDocument=json.dumps(trust))["Role"]
    iam.put_role_policy(RoleName=role["RoleName"], PolicyName="p", PolicyDocument=document(["*"], Resource="*"))
    return register(node, FunctionName=name, Role=role["Arn"])


def as_team_member(window, node, provider, name: str) -> Console:
    """Shows the history to a person who may write the application, and may not read the audit trail."""
    access(node, "grant", "--team", name, "--write", f"prod/{name}/*")
    return show(window(node).load().sign_in_as(provider, Person(node, provider, name).subject), name)


def move(sm, secret: str, to: str, away_from: str) -> None:
    sm.update_secret_version_stage(
        SecretId=secret, VersionStage="AWSCURRENT", MoveToVersionId=to, RemoveFromVersionId=away_from
    )


def edit(sm, secret: str, value: str, loses_race: bool = False) -> str:
    """Makes the calls of the console's editor and of `conclave secret edit`."""
    old = sm.get_secret_value(SecretId=secret)["VersionId"]
    move(sm, secret, old, old)
    new = sm.put_secret_value(SecretId=secret, SecretString=value, VersionStages=["CONCLAVE_EDIT"])["VersionId"]
    if not loses_race:
        move(sm, secret, new, old)
    sm.update_secret_version_stage(SecretId=secret, VersionStage="CONCLAVE_EDIT", RemoveFromVersionId=new)
    return new


def value_of(sm, secret: str) -> str:
    return sm.get_secret_value(SecretId=secret)["SecretString"]


def calls(console: Console) -> Counter:
    return Counter(request.headers.get("x-amz-target", "").split(".")[-1] for request in console.requests)


def test_each_change_is_one_line_and_can_be_taken_back(window, node, sm, name):
    key, url = f"prod/{name}/API_KEY", f"dev/{name}/URL"
    first = sm.create_secret(Name=key, SecretString=HOSTILE)["VersionId"]
    second = edit(sm, key, "second")
    move(sm, key, second, first)
    edit(sm, key, "never current", loses_race=True)
    with pytest.raises(sm.exceptions.InvalidParameterException):
        move(sm, key, first, "0" * 32)
    sm.update_secret(SecretId=key, Description="no new value")
    sm.restore_secret(SecretId=key)
    sm.delete_secret(SecretId=f"dev/{name}/NEVER_EXISTED", ForceDeleteWithoutRecovery=True)
    sm.create_secret(Name=url, SecretString="x")
    sm.create_secret(Name=f"dev/{name}-other/URL", SecretString="x")
    for _ in range(2):
        sm.put_secret_value(SecretId=key, SecretString="third", ClientRequestToken="t" * 32)
    lines = ["root changed API_KEY", "root created URL", "root changed API_KEY", "root created API_KEY"]

    console = show(as_root(window(node).load()), name)
    assert_lines(console, *lines)
    assert not re.search(f"{first}|{second}|AWS[A-Z]|CONCLAVE_EDIT|incomplete", console.active_area.inner_text())
    console.row("changed API_KEY").last.get_by_role("button", name="Take back").click()
    console.assert_text("This also undoes 1 later change.")
    assert not calls(console)["GetSecretValue"]
    console.press("Compare values", "Reveal The whole value")
    console.assert_text("third", HOSTILE)
    console.press("Close", "Take back")
    assert_lines(console, "root took back a change of API_KEY", *lines)
    assert value_of(sm, key) == HOSTILE

    console.choose("Environment", "dev")
    assert_lines(console, "root created URL")
    console.choose("Environment", "All")
    for text in ("api", "API_KEY"):
        console.enter("Variable", text)
        console.press("Filter")
        expect(console.row("API_KEY")).to_have_count(4)
        expect(console.row("URL")).to_have_count(0)


@LONG
def test_creations_deletions_and_a_json_application(window, node, sm, name):
    whole, flag = f"dev/{name}", f"prod/{name}/FLAG"
    sm.create_secret(Name=f"prod/{name}/OLD", SecretString="x")
    sm.delete_secret(SecretId=f"prod/{name}/OLD", ForceDeleteWithoutRecovery=True)
    sm.create_secret(Name=whole, SecretString=json.dumps({"A": "1", HOSTILE: "1"}))
    edit(sm, whole, json.dumps({"A": "1", HOSTILE: "2"}))
    sm.create_secret(Name=flag, SecretString="on")
    console = as_root(window(node).load("secrets", whole, "versions"))
    console.assert_text("Current", "Previous")
    console.assert_no_text("AWSPREVIOUS")
    check_accessibility(console, "versions")
    console.follow("History of the application")
    console.press(f"Compare {whole} in dev")
    expect(console.active_area.locator("td:nth-child(-n + 2)")).to_have_text(["A", "Same", HOSTILE, "Changed"])
    console.press("Close")

    take_back(console, f"created {whole}", "Delete secret")
    console.assert_text(f"{whole} will be deleted with all its variables")
    console.press("Cancel")
    take_back(console, "created FLAG", "Delete secret")
    console.assert_text(f"{flag} will be deleted,")
    console.press("Delete secret")
    take_back(console, "root deleted FLAG")
    assert "DeletedDate" in sm.describe_secret(SecretId=flag)
    console.press("Take back")
    newer = [f"root {verb} FLAG" for verb in ("restored", "deleted", "created")]
    older = [f"root changed {whole}", f"root created {whole}", "root permanently deleted OLD", "root created OLD"]
    assert_lines(console, *newer, *older)
    assert value_of(sm, flag) == "on"
    check_accessibility(console, "history")


@LONG
def test_a_change_by_somebody_else_is_not_overwritten(window, node, sm, name):
    key = f"prod/{name}/KEY"
    sm.create_secret(Name=key, SecretString="first")
    edit(sm, key, "second")
    console = show(as_root(window(node).load()), name)
    edit(sm, key, "before the review")
    take_back(console, "changed KEY")
    console.assert_text("Somebody has changed this variable meanwhile")
    console.press("Close")
    expect(console.row("changed KEY")).to_have_count(2)

    def change_first(route):
        if route.request.headers.get("x-amz-target", "").endswith("UpdateSecretVersionStage"):
            edit(sm, key, "after the last check")
        route.continue_()

    console.row("changed KEY").last.get_by_role("button", name="Take back").click()
    check_accessibility(console, "take-back")
    console.page.route(f"{node.endpoint}/", change_first)
    console.press("Take back")
    console.assert_text("Somebody has changed this variable meanwhile")
    assert value_of(sm, key) == "after the last check"


@LONG
def test_a_rotation_is_one_line_and_is_not_taken_back(window, node, sm, name):
    finish_rotation(node, begin_rotation(node, f"prod/{name}/DB", function_with_usual_role(node)))
    key = f"prod/{name}/KEY"
    sm.create_secret(Name=key, SecretString="first")
    edit(sm, key, "second")
    console = show(as_root(window(node).load()), name)
    assert_lines(console, "root changed KEY", "root created KEY", "root rotated DB", "root created DB")
    take_back(console, "rotated DB")
    console.assert_text("A function rotates this secret")
    expect(console.control("Open the secret", "link")).to_have_attribute("href", re.compile("DB$"))
    console.press("Close")
    take_back(console, "created DB", "Delete secret")
    expect(console.control("Open the secret", "link")).to_have_attribute("href", re.compile("DB$"))
    console.press("Close")

    take_back(console, "changed KEY")
    console.assert_text("gets back the whole value")
    rules = {"AutomaticallyAfterDays": 30}
    sm.rotate_secret(SecretId=key, RotationLambdaARN=register(node), RotationRules=rules, RotateImmediately=False)
    console.press("Take back")
    console.assert_text("A function rotates this secret")
    assert value_of(sm, key) == "second"


@LONG
def test_a_team_member_sees_versions_and_takes_back_with_a_write_grant(window, node, provider, sm, name):
    access(node, "grant", "--team", name, "--write", f"dev/{name}/*")
    access(node, "grant", "--team", name, "--read", f"prod/{name}/*")
    ben = Person(node, provider, name, email="ben@example.org")
    key = f"dev/{name}/KEY"
    finish_rotation(node, begin_rotation(node, f"prod/{name}/DB", function_with_usual_role(node)))
    sm.create_secret(Name=key, SecretString="first")
    edit(ben.sm, key, "second")
    console = window(node).load().sign_in_as(provider, ben.subject)
    failures = []
    console.page.on("response", lambda answer: answer.status >= 400 and failures.append(answer))
    lines = ["ben@example.org changed KEY", "root created KEY", "The cluster rotated DB", "root created DB"]

    assert_lines(show(console, name), *lines)
    console.assert_text("You may not read the audit trail.", "You cannot take back changes in prod.")
    expect(console.control("Take back DB in prod")).to_have_count(0)
    take_back(console, "changed KEY")
    console.press("Take back")
    assert_lines(console, "Somebody took back a change of KEY", *lines)
    assert value_of(sm, key) == "first"
    check_accessibility(console, "history-team")
    for line, button in (("took back", "Take back"), ("created KEY", "Delete secret"), ("deleted KEY", "Take back")):
        take_back(console, line, button)
        console.press(button)
    assert_lines(console, *lines)
    assert value_of(sm, key) == "second"
    console.go("environments", "history", folders=f"dev/{name}/ staging/{name}/")
    console.assert_text("You may not see the variables of staging")
    assert not failures and not calls(console)["SearchAuditRecords"]


@LONG
def test_pages_have_each_change_once_and_list_few_versions(window, node, sm, name):
    names = [f"V{number:03}" for number in range(180)]
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda each: sm.create_secret(Name=f"dev/{name}/{each}", SecretString="x"), names))
        # The edits fill more than one page of the audit trail.
        list(pool.map(lambda each: edit(sm, f"dev/{name}/{each}", "y"), names[:110]))
    console = as_root(window(node).load())
    console.active_area.wait_for()
    console.requests.clear()
    show(console, name).assert_text("Page 1")
    assert calls(console)["ListSecretVersionIds"] <= 104
    seen = []
    while True:
        seen += console.active_area.locator("tbody .sentence").all_text_contents()
        console.assert_no_text("Not in the audit trail")
        if console.control("Next page").is_disabled():
            break
        console.press("Next page")
        console.active_area.wait_for()
    assert sorted(seen[:110]) == [f"root changed {each}" for each in names[:110]]
    assert sorted(seen[110:]) == [f"root created {each}" for each in names]
    assert calls(console)["SearchAuditRecords"] == 2


@LONG
@pytest.mark.parametrize("fault", ["pruned", "restored"])
def test_versions_that_the_trail_lacks_are_listed(window, tmp_path, request, fault):
    node = Node(tmp_path, options=AUDITED)
    request.addfinalizer(node.end)
    node.init()
    node.start().client().create_secret(Name="prod/shop/KEY", SecretString="first")
    edit(node.client(), "prod/shop/KEY", "second")
    if fault == "pruned":
        prune_trail(node)
    else:
        # A snapshot has the records that are not anchored yet.
        wait_until_anchored(node)
        snapshot = OldSnapshot(node, tmp_path / "snapshot")
        request.addfinalizer(snapshot.end)
        node.stop()
        node = snapshot.restore(*AUDITED).start()
    edit(node.client(), "prod/shop/KEY", "third")
    console = show(window(node).load().sign_in(), "shop")
    assert_lines(console, "root changed KEY", "root changed KEY", "root created KEY")
    console.assert_text(INCOMPLETE)
    expect(console.row("Not in the audit trail")).to_have_count(2)


@LONG
def test_a_replica_without_a_trail_takes_nothing_back(window, regions, name):
    regions.create_replicated(f"prod/{name}/KEY", "first")
    regions.home.client().put_secret_value(SecretId=f"prod/{name}/KEY", SecretString="second")
    wait_for(lambda: value_of(regions.away.client(), f"prod/{name}/KEY") == "second", 30, "the replica's new value")
    console = show(window(regions.away).load().sign_in(), name)
    console.assert_text("keeps no audit trail", f"made, recorded and taken back in {HOME}")
    take_back(console, "KEY")
    console.assert_text(f"This secret is a replica. Take the change back in {HOME}.")


@LONG
def test_a_version_that_is_gone_is_not_offered(window, node, sm, name):
    key = f"prod/{name}/KEY"
    first = sm.create_secret(Name=key, SecretString="first")["VersionId"]
    edit(sm, key, "second")
    console = show(as_root(window(node).load()), name)

    def drop_first_version(route):
        """A node drops a version only after a day."""
        if not route.request.headers.get("x-amz-target", "").endswith("ListSecretVersionIds"):
            return route.continue_()
        versions = sm.list_secret_version_ids(SecretId=key)["Versions"]
        kept = [{**each, "CreatedDate": each["CreatedDate"].timestamp()} for each in versions]
        answer = {"Versions": [each for each in kept if each["VersionId"] != first]}
        return route.fulfill(body=json.dumps(answer, default=str), content_type="application/json")

    console.page.route(f"{node.endpoint}/", drop_first_version)
    take_back(console, "changed KEY")
    console.assert_text("The value from before this change is gone")


@LONG
def test_a_withdrawn_value_does_not_come_back_unannounced(window, node, provider, sm, name):
    keys = [f"prod/{name}/{each}" for each in ("LATEST", "OLDER")]
    for key in keys:
        good = sm.create_secret(Name=key, SecretString="good")["VersionId"]
        move(sm, key, good, sm.put_secret_value(SecretId=key, SecretString="withdrawn")["VersionId"])
    others = [sm.create_secret(Name=f"dev/{name}/V{number}", SecretString="x")["Name"] for number in range(10)]
    with ThreadPoolExecutor(4) as pool:
        # The edits push the rollbacks out of the first page of the audit trail.
        list(pool.map(lambda other: [edit(sm, other, str(number)) for number in range(13)], others))
    for key in keys:
        sm.put_secret_value(SecretId=key, SecretString="third")
    sm.put_secret_value(SecretId=keys[1], SecretString="fourth")

    member = as_team_member(window, node, provider, name)
    member.row("changed OLDER").nth(1).get_by_role("button", name="Take back").click()
    member.assert_text(GUESS)
    check_accessibility(member, "take-back-guess")

    console = show(as_root(window(node).load()), name)
    console.row("changed OLDER").nth(1).get_by_role("button", name="Compare").click()
    console.press("Reveal The whole value")
    console.assert_text("good", "third")
    console.press("Close")
    for key, line in zip(keys, (console.row("changed LATEST").first, console.row("changed OLDER").nth(1))):
        line.get_by_role("button", name="Take back").click()
        console.assert_text("gets back the whole value")
        console.assert_no_text(GUESS)
        console.press("Take back")
        console.assert_text(f"took back a change of {key.split('/')[-1]}")
        assert value_of(sm, key) == "good"


@LONG
def test_a_write_during_a_rotation_has_its_own_author(window, node, sm, name):
    ben = user_clients(node, "secretsmanager:*", "sts:GetCallerIdentity")
    who = ben("sts").get_caller_identity()["Arn"].split("/")[-1]

    def begin(variable: str, function: str) -> tuple[str, str, str]:
        begin_rotation(node, key := f"prod/{name}/{variable}", function)
        versions = {labels[0]: each for each, labels in sm.describe_secret(SecretId=key)["VersionIdsToStages"].items()}
        return key, versions["AWSPENDING"], versions["AWSCURRENT"]

    key, pending, _ = begin("PUT", function_with_usual_role(node))
    ben().put_secret_value(SecretId=key, SecretString="by hand", ClientRequestToken=pending)
    key, pending, current = begin("MOVED", function := function_with_usual_role(node))
    finish_rotation(node, function, steps=1)
    move(ben(), key, pending, current)
    begin("OWN_ROLE", own := register(node))
    finish_rotation(node, own)
    role = node.client(service="lambda").get_function(FunctionName=own)["Configuration"]["Role"].split("/")[-1]

    console = show(as_root(window(node).load()), name)
    lines = [f"{own.split(':')[-1]} as {role} rotated OWN_ROLE", "root created OWN_ROLE"]
    lines += [f"{who} changed MOVED", "root created MOVED", f"{who} changed PUT", "root created PUT"]
    assert_lines(console, *lines)
    expect(console.row("changed MOVED")).to_contain_text(f"The function {function.split(':')[-1]} stored the value.")


@LONG
def test_a_session_with_a_function_s_name_is_not_the_cluster(window, node, provider, sm, name):
    key, function, iam = f"prod/{name}/DB", register(node), node.client(service="iam")
    sm.create_secret(Name=key, SecretString="first")
    rules = {"AutomaticallyAfterDays": 30}
    sm.rotate_secret(SecretId=key, RotationLambdaARN=function, RotationRules=rules, RotateImmediately=False)
    trust = document(["sts:AssumeRole"], Principal={"AWS": function.split(":")[4]})
    role = iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName=name, PolicyName="p", PolicyDocument=document(["secretsmanager:*"], Resource="*"))
    session = function.split(":")[-1]
    keys = user_clients(node, "sts:*")("sts").assume_role(RoleArn=role, RoleSessionName=session)["Credentials"]
    node.client(
        aws_access_key_id=keys["AccessKeyId"],
        aws_secret_access_key=keys["SecretAccessKey"],
        aws_session_token=keys["SessionToken"],
    ).put_secret_value(SecretId=key, SecretString="by hand")
    line = f"{session} as {name} changed DB"
    expect(as_team_member(window, node, provider, name).active_area.locator(".sentence").first).to_have_text(line)
    assert_lines(show(as_root(window(node).load()), name), line, "root created DB")


@LONG
def test_a_version_with_another_label_is_no_change(window, node, provider, sm, name):
    sm.create_secret(Name=f"prod/{name}/KEY", SecretString="first")
    sm.put_secret_value(SecretId=f"prod/{name}/KEY", SecretString="second", VersionStages=["CANDIDATE"])
    assert_lines(as_team_member(window, node, provider, name), "root stored a version of KEY", "root created KEY")


@pytest.fixture
def make_node(tmp_path, request):
    """Creates the node of `backed_up`."""

    def make(**options) -> Node:
        (tmp_path / "node").mkdir()
        node = Node(tmp_path / "node", **options)
        request.addfinalizer(node.end)
        node.init()
        return node

    return make


@LONG
def test_an_operator_s_undo_and_restore_are_named(window, request):
    node = request.getfixturevalue("backed_up")
    sm = node.client()
    for each in ("KEY", "GONE", "DELETED"):
        sm.create_secret(Name=f"prod/shop/{each}", SecretString="good")
    since = moment()
    for each in ("KEY", "GONE"):
        sm.put_secret_value(SecretId=f"prod/shop/{each}", SecretString="bad")
    sm.delete_secret(SecretId="prod/shop/GONE", ForceDeleteWithoutRecovery=True)
    sm.delete_secret(SecretId="prod/shop/DELETED")
    undo(node, since)
    copy = ("prod/shop/KEY", "--at", since, "--as", "prod/shop/COPY", "--data-dir", str(node.data))
    assert conclave("operator", "snapshot", "restore-secret", *copy).returncode == 0

    console = show(window(node).load().sign_in(), "shop")
    for line in ("undid a change of KEY", "restored GONE", "restored DELETED", "restored COPY"):
        expect(console.row(line)).to_contain_text("An operator")
    expect(console.active_area.locator("tbody .sentence")).to_have_count(11)
    console.assert_no_text("Not in the audit trail")
    take_back(console, "undid a change of KEY")
    console.press("Take back")
    console.assert_text("root took back a change of KEY")
    assert value_of(sm, "prod/shop/KEY") == "bad"


@LONG
def test_a_pasted_value_stays_out_of_the_address(window, node, sm, name):
    sm.create_secret(Name=f"prod/{name}/API_KEY", SecretString="x")
    console = show(as_root(window(node).load()), name)
    console.enter("Variable", "hunter2")
    console.press("Filter")
    console.assert_text("No changes found.")
    assert "hunter2" not in console.page.url


@LONG
def test_an_author_of_another_account_is_named_with_it(window, node):
    script = "async (arn) => (await import('/console/ui/callers.js')).callerName(arn)"
    page = as_root(window(node).load()).page
    assert page.evaluate(script, "arn:aws:iam::210987654321:user/ann") == "ann in account 210987654321"
