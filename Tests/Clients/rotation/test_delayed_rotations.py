"""A rotation goes on only on fresh and complete evidence that it locks nobody out."""

from __future__ import annotations

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.admin import admin_output
from support.audit import AUDITED
from support.audit_copies import wait_until_copied
from support.functions import Invocation, call, command, receive, register, rotation
from support.holds import Hold
from support.keys import SHORT
from support.marks import LONG
from support.node import Node, new_value
from support.owned_logins import OwnedLogin
from support.running import running_cluster, running_node
from support.waiting import wait_for

pytestmark = [pytest.mark.about("rotation", "exposure"), LONG]


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with running_node(tmp_path_factory.mktemp("delayed"), options=SHORT) as started:
        yield started


def hold(owned: OwnedLogin) -> Hold:
    answer = owned.sm.get_secret_value(SecretId=owned.name)
    return Hold(owned.node, (answer["ARN"], answer["VersionId"]))


def alternate(owned: OwnedLogin) -> None:
    owned.function = register(owned.node, "conclave.postgresql-alternating-users")
    owned.rotate(user="app_clone")


def wait_until_delayed(owned: OwnedLogin) -> None:
    def is_delayed() -> bool:
        event = rotation(owned.node, owned.name)["Events"][-1]
        return event["Kind"] == "started" and event["Date"] < time.time() - 1.1

    wait_for(is_delayed, 30, "a rotation that waits for a runner", every=0.1)


def waits_for(owned: OwnedLogin) -> str:
    return str(call(owned.node, "DescribeRotation", SecretId=owned.name, ListDependants=True).get("WaitsFor"))


@pytest.mark.parametrize("case", ["one user", "alternating users", "retry", "copy"])
def test_a_scheduled_rotation_gives_way_to_a_new_dependant(node, case):
    owned = OwnedLogin(node, "json")
    program = hold(owned)
    if case == "alternating users":
        alternate(owned)
    rules = {"ScheduleExpression": "rate(3 seconds)"}
    owned.sm.rotate_secret(SecretId=owned.name, RotationRules=rules, RotateImmediately=False)
    Invocation(node, owned.function).end()
    wait_until_delayed(owned)
    if case == "retry":
        Invocation(node, owned.function).end("The database is down.")
        wait_for(lambda: rotation(node, owned.name)["State"] != "failing", 30, "the retry")
    if case == "copy":
        program.versions = []
        owned.sm.create_secret(Name="elsewhere/DB", SecretString=owned.text())
    with program.renewed():
        assert not receive(node, owned.function)
        assert ("other value" if case == "copy" else "gunicorn on web-1") in waits_for(owned)
        program.release()
    if case == "copy":
        owned.sm.delete_secret(SecretId="elsewhere/DB", ForceDeleteWithoutRecovery=True)
    assert Invocation(node, owned.function).event["Step"] == "createSecret"


@pytest.mark.parametrize("options", [[], ["--end-previous"], ["--force"]])
def test_the_command_gives_way_unless_it_is_forced(node, options):
    owned = OwnedLogin(node, "url")
    program = hold(owned)
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(command, node, "secret", "rotate", owned.name, "--yes", *options)
        wait_until_delayed(owned)
        with program.renewed():
            if options != ["--force"]:
                assert not receive(node, owned.function)
                if not options:
                    assert "Nothing was changed" in running.result().stderr
                    return
                program.release()
            value = owned.text(password=new_value())
            for _ in range(4):
                Invocation(node, owned.function).perform_step(value).end()
        assert running.result().returncode == 0, running.result()


def test_a_raw_rotation_and_one_with_a_pending_password_go_on(node):
    raw, pending = OwnedLogin(node, "url"), OwnedLogin(node, "url")
    raw.sm.rotate_secret(SecretId=raw.name)
    request = {"SecretId": pending.name, "ClientRequestToken": "1" * 32, "UnlessInUse": True}
    assert node.call("RotateSecret", request).status == 200
    Invocation(node, pending.function).perform_step(pending.text(password=new_value())).end("Lost.")
    wait_until_delayed(raw)
    with hold(raw).renewed(), hold(pending).renewed():
        for owned in (raw, pending):
            assert Invocation(node, owned.function).event["Step"] == "createSecret"


def blockers(owned: OwnedLogin) -> list[str]:
    answer = call(owned.node, "DescribeRotation", SecretId=owned.name, ListDependants=True)
    return [row["Program"] for row in answer["Holders"] if row["Blocks"]]


def test_readers_count_for_a_limited_time_if_the_trail_cannot_show_them(tmp_path):
    with running_node(tmp_path, options=(*SHORT, "--audit", "false")) as node:
        owned = OwnedLogin(node, "json")
        alternate(owned)
        assert blockers(owned) == ["readers that the audit trail cannot show"]
        wait_for(lambda: not blockers(owned), 30, "the readers' time to end", every=0.5)


def test_the_refusal_says_how_long_readers_count(tmp_path):
    with running_node(tmp_path, options=("--audit", "false")) as node:
        owned = OwnedLogin(node, "json")
        alternate(owned)
        refusal = command(node, "secret", "rotate", owned.name, "--yes").stderr
        assert "cannot show on (unknown host)" in refusal
        assert "only for ten minutes" in refusal


def test_an_old_gap_in_the_trail_delays_nothing(tmp_path):
    with running_node(tmp_path, options=SHORT) as node:
        admin_output(node, "audit", "disable")
        owned = OwnedLogin(node, "json")
        admin_output(node, "audit", "enable")
        time.sleep(11)  # Longer than readers count.
        alternate(owned)
        assert blockers(owned) == []


def test_a_node_that_is_down_delays_nothing_if_its_trail_is_copied(tmp_path):
    with running_cluster(tmp_path, options=AUDITED) as cluster:
        leader, (follower, _) = cluster.leader_and_others()
        owned = OwnedLogin(leader, "json")
        alternate(owned)
        wait_until_copied(cluster, follower, follower.client().describe_secret(SecretId=owned.name)["Name"])
        follower.kill()
        assert blockers(owned) == []
