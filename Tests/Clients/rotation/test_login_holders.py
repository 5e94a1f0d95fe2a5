"""Programs that hold a login: which rotations and deletions they stop, and who learns of them."""

from __future__ import annotations

import json
import math
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.audit import records
from support.clock import jump_all_clocks, restart_on_day
from support.databases import Database, PostgreSQL, running_database
from support.denials import signed_call
from support.findings import findings_with_code, warnings
from support.functions import Invocation, call, command, policy, receive, register, rotation
from support.holds import Hold
from support.keys import SHORT, allow_statement, make_key, new_account_root, user
from support.marks import LONG
from support.node import Node, new_name, new_value
from support.owned_logins import OwnedLogin
from support.rotating_url import Application, url_of
from support.runner import running_runner
from support.running import running_node
from support.secret_cli import current_value, granted_user, make_folder
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "exposure", "everyday")


def current(node: Node, name: str) -> tuple[str, str]:
    answer = node.client().get_secret_value(SecretId=name)
    return answer["ARN"], answer["VersionId"]


def dependants(node: Node, name: str) -> dict:
    return call(node, "DescribeRotation", SecretId=name, ListDependants=True)


def logins(node: Node, name: str) -> dict[str, tuple[str, bool]]:
    return {row["Program"]: (row["Login"], row["Blocks"]) for row in dependants(node, name)["Holders"]}


def test_holders_are_found_by_their_login_in_any_value(node, sm):
    owned, ssm = OwnedLogin(node, "url", follower="DIRECT_URL"), node.client(service="ssm")
    other = make_folder(sm, dict.fromkeys(["moved", "deleted"], owned.text()))
    sm.create_secret(Name=other + "unrelated", SecretString=owned.text(password=new_value()))
    ssm.put_parameter(Name=f"/{other}url", Value=owned.text(), Type="String")
    arn, _ = current(node, owned.name)
    held = {name: current(node, other + name) for name in ("moved", "deleted", "unrelated")} | {
        "edited": current(node, owned.name),
        "follower": current(node, owned.follower),
        "parameter": (ssm.get_parameter(Name=f"/{other}url")["Parameter"]["ARN"], "1"),
        "unknown": (arn, "0" * 32),
        "first": (arn, owned.first_version),
    }
    for program, version in held.items():
        Hold(node, version, program=program).state()
    Hold(node, held["edited"], held["follower"], program="restarts", follows_at_once=True).state()
    expected = dict.fromkeys(held.keys() - {"unrelated"}, ("current", True))
    expected |= {"first": ("ended", False), "restarts": ("current", False)}
    assert logins(node, owned.name) == expected

    sm.put_secret_value(SecretId=other + "moved", SecretString="something else")
    sm.delete_secret(SecretId=other + "deleted", RecoveryWindowInDays=7)
    ssm.put_parameter(Name=f"/{other}url", Value="something else", Type="String", Overwrite=True)
    answer = dependants(node, owned.name)
    assert (answer["CopyCount"], answer["Ends"]) == (0, "current")
    assert logins(node, owned.name) == expected

    sm.delete_secret(SecretId=other + "moved", ForceDeleteWithoutRecovery=True)
    ssm.delete_parameter(Name=f"/{other}url")
    assert logins(node, owned.name) == expected


@LONG
def test_a_deleted_copy_stays_held_by_its_readers_only(node, sm):
    owned = OwnedLogin(node, "url")
    other = make_folder(sm, {"URL": owned.text()})
    held, reader = current(node, other + "URL"), granted_user(node, read=other)
    with Hold(node, held, credentials=reader.credentials).renewed() as hold:
        assert logins(node, owned.name) == {"gunicorn": ("current", True)}
        sm.delete_secret(SecretId=other + "URL", ForceDeleteWithoutRecovery=True)
        Hold(node, held, credentials=user(node).credentials, program="stranger").state()
        hold.state()
        assert logins(node, owned.name) == {"gunicorn": ("current", True)}
        revoked = command(node, "access", "revoke", "--user", reader.arn.rpartition("/")[2], "--read", other + "*")
        assert revoked.returncode == 0, revoked.stderr
        assert logins(node, owned.name) == {}


@LONG
def test_the_other_user_outlasts_a_switch_to_one_user(node):
    owned = OwnedLogin(node, "json")
    ended, one_user = (current(node, owned.name)[0], owned.first_version), owned.function
    other = current(node, owned.name)
    owned.function = register(node, "conclave.postgresql-alternating-users")
    owned.rotate(user="app_clone")
    owned.function = one_user
    owned.rotate()
    Hold(node, other, program="other").state()
    Hold(node, ended, program="first").state()
    assert logins(node, owned.name) == {"other": ("previous", False), "first": ("ended", False)}


@LONG
def test_no_missing_right_skips_the_check_and_readers_and_rotators_learn_the_hosts(node, sm, cli):
    owned = OwnedLogin(node, "url")
    describe, delete = "secretsmanager:DescribeSecret", "secretsmanager:DeleteSecret"
    rotator = cli.as_identity(user(node, describe, "secretsmanager:RotateSecret", "lambda:InvokeFunction"))
    reader = cli.as_identity(granted_user(node, read=owned.folder))
    blind, deleter = cli.as_identity(user(node, describe, delete)), cli.as_identity(user(node, delete))
    with Hold(node, current(node, owned.name), host="web-7").renewed():
        assert "gunicorn on web-7" in rotator.refusal("rotate", owned.name, "--yes")
        # The findings advise this command.
        for team in (rotator, reader):
            assert b"gunicorn on web-7" in team.attempt("rotate", owned.name, "--dry-run").stderr
        for words in (["rotate", owned.name, "--yes"], ["delete", owned.name]):
            assert "gunicorn on web-7" in cli.refusal(*words)
            refusal = blind.refusal(*words)
            assert "1 program that you cannot see" in refusal and "web-7" not in refusal
        assert "held by 1 running program" in deleter.refusal("delete", owned.name)
        assert deleter.attempt("delete", owned.name, "--yes").returncode == 0
        sm.restore_secret(SecretId=owned.name)
        assert b"gunicorn on web-7" in cli.attempt("delete", owned.name, "--yes").stderr
    assert "DeletedDate" in sm.describe_secret(SecretId=owned.name)


@LONG
def test_a_holder_from_another_account_blocks_and_stays_unnamed(node, sm, cli):
    owned, partner = OwnedLogin(node, "url"), new_account_root(node)
    sm.update_secret(SecretId=owned.name, KmsKeyId=make_key(node, allow_statement(partner.arn, "kms:Decrypt")))
    allowed = policy(allow_statement(partner.arn, "secretsmanager:GetSecretValue"))
    sm.put_resource_policy(SecretId=owned.name, ResourcePolicy=allowed)
    with Hold(node, current(node, owned.name), credentials=partner.credentials, host="web-7").renewed():
        for words in (["rotate", owned.name, "--yes"], ["delete", owned.name]):
            refusal = cli.refusal(*words)
            assert "a program on (another account)" in refusal and "web-7" not in refusal


@LONG
def test_the_refusal_offers_no_administrator_for_a_bare_password(node, cli):
    owned = OwnedLogin(node, "password")
    held = current(node, owned.name)
    with Hold(node, held).renewed(), Hold(node, held, program="celery", follows_at_once=True).renewed():
        refusal = cli.refusal("rotate", owned.name, "--dry-run")
    assert "would be locked out" in refusal and "--admin" not in refusal
    assert "celery on web-1, with the current login (follows at once)" in refusal


def test_a_holder_confirms_no_guess_of_its_password(node, sm):
    url = f"postgres://app:{new_value()}@db.invalid/shop"
    Hold(node, current(node, make_folder(sm, {"URL": url}) + "URL")).state()
    own = make_folder(sm, {"guess": url})
    request = ("conclave", "PlanRotation", {"SecretId": own + "guess"})
    assert signed_call(node, granted_user(node, read=own).credentials, *request).json["HolderCount"] == 0


@LONG
def test_a_pruned_version_with_the_previous_login_blocks(own_node):
    node = own_node
    restart_on_day([node], 0)
    owned = OwnedLogin(node, "json")
    held = current(node, owned.name)
    owned.function = register(node, "conclave.postgresql-alternating-users")
    owned.rotate(user="app_clone")
    jump_all_clocks([node], 2)
    Hold(node, held, program="seen").state()
    assert logins(node, owned.name) == {"seen": ("previous", True)}
    with Hold(node, held, program="seen").renewed():
        for number in range(99):
            edit = {"SecretString": owned.text(setting=str(number)), "ClientRequestToken": f"{number:032}"}
            assert node.call("PutSecretValue", {"SecretId": owned.name, **edit}).status == 200
    assert node.call("GetSecretValue", {"SecretId": owned.name, "VersionId": held[1]}).status == 400
    assert logins(node, owned.name) == {"seen": ("previous", True)}
    restart_on_day([node], 2)
    Hold(node, held, program="unseen").state()
    assert logins(node, owned.name) == {"unseen": ("previous", True)}


@LONG
def test_no_rotation_starts_until_holders_can_have_reported_after_a_restart(tmp_path):
    with running_node(tmp_path, options=SHORT) as node:
        owned = OwnedLogin(node, "url")
        rules = {"ScheduleExpression": "rate(3 seconds)"}
        hold = Hold(node, current(node, owned.name)).state()
        folder = make_folder(owned.sm, {"URL": "postgres://other:password@db.invalid/shop", "COLOUR": "red"})
        owned.sm.rotate_secret(SecretId=owned.name, RotationRules=rules, RotateImmediately=False)
        Invocation(node, owned.function).end()
        node.kill()
        node.start(same_port=True)
        for name, is_complete in (("URL", False), ("COLOUR", True)):
            answer = node.call("DescribeSecret", {"SecretId": folder + name, "ListHolders": True})
            assert answer.json["HoldersComplete"] == is_complete
        wait_for(lambda: "report again" in str(dependants(node, owned.name).get("WaitsFor")), 8, "the reason")
        with ThreadPoolExecutor() as pool:
            refused = pool.submit(command, node, "secret", "rotate", owned.name)
            assert not receive(node, owned.function, wait=2)
            with hold.renewed():
                stderr = refused.result().stderr
        assert "Waiting for running programs" in stderr and "gunicorn on web-1" in stderr
        assert Invocation(node, owned.function).event["Step"] == "createSecret"


@pytest.fixture(scope="module")
def database() -> Iterator[Database]:
    with running_database(PostgreSQL) as started:
        yield started


@pytest.fixture(scope="module")
def site(database: Database, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with (
        running_node(tmp_path_factory.mktemp("holders"), options=SHORT) as node,
        running_runner(node, node.directory, "--trust-file", database.authority.file, uses_test_python=False),
    ):
        yield node


@LONG
def test_a_program_from_before_the_setup_holds_the_second_rotation(site, database):
    application = Application(site, database)
    name, cli = application.name, application.cli
    with Hold(site, current(site, name)).renewed() as hold:
        refusal = cli.refusal("rotate", name, "--yes")
        assert "Holders: gunicorn on web-1" in refusal and "--admin" in refusal
        assert "RotationLambdaARN" not in application.sm.describe_secret(SecretId=name)
        application.set_up(alternates=True)
        assert "gunicorn on web-1, with the previous login" in cli.refusal("rotate", name, "--yes")
        assert not findings_with_code(site, "rotation-held")

        before = application.last_rotation()
        application.schedule("3 seconds")
        application.wait_for_finding("rotation-held", "gunicorn on web-1", f"secret rotate {name} --dry-run")
        assert "gunicorn on web-1" in command(site, "rotation", "show", name).stdout
        wait_for(lambda: rotation(site, name).get("NextTryDate", math.inf) < time.time() - 3, 30, "a late rotation")
        assert application.last_rotation() == before and database.accepts(application.first)
        assert application.sm.describe_secret(SecretId=name)["NextRotationDate"].timestamp() < time.time()
        assert [finding["code"] for finding in warnings(site) if name in json.dumps(finding)] == ["rotation-held"]

        hold.release()
        wait_for(lambda: application.last_rotation() != before, 30, "the rotation")
    application.sm.cancel_rotate_secret(SecretId=name)
    application.wait_for_no_finding()


@LONG
def test_the_command_waits_for_a_program_that_is_restarting(site, database):
    application = Application(site, database)
    with Hold(site, current(site, application.name), follows_at_once=True).renewed() as hold:
        application.set_up(alternates=True)
        with application.cli.on_terminal("rotate", application.name) as terminal:
            terminal.answer(b"restarting", b"")
            assert database.accepts(application.first)
            hold.versions = [current(site, application.name)]
            assert terminal.end() == 0
    assert not database.accepts(application.first)


@LONG
@pytest.mark.parametrize("way", ["force", "raw"])
def test_a_rotation_despite_a_holder_raises_a_lockout(site, database, way):
    application = Application(site, database)
    name, direct = application.name, application.folder + "DIRECT_URL"
    application.sm.create_secret(Name=direct, SecretString=url_of(application.first))
    if way == "raw":
        with Hold(site, current(site, name), follows_at_once=True).renewed() as hold:
            application.set_up()
            hold.release()
    host = new_name("web")
    with Hold(site, current(site, direct), host=host).renewed() as hold:
        if way == "force":
            done = application.cli.attempt("rotate", name, "--yes", "--force")
            assert done.returncode == 0 and host.encode() in done.stderr, done.stderr
            wait_for(lambda: f"gunicorn@{host}" in str(records(site, "--action", "PlanRotation")), 30, "the record")
        else:
            application.sm.rotate_secret(SecretId=name)
        application.wait_for_finding("rotation-lockout", host, "no longer works")
        assert host in command(site, "rotation", "show", name).stdout
        assert f"{host}, with the ended login" in command(site, "secret", "rotate", name, "--dry-run").stderr
        assert current_value(application.sm, direct) == current_value(application.sm, name)
        hold.release()
    application.wait_for_no_finding()
