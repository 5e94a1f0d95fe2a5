"""A rotation is green only while its login works. `DailyLoginCheckTests.swift` and `LockoutTransitionTests.swift` have
the rules.
"""

from __future__ import annotations

import time

import pytest

from support.clock import DAY, restart_on_day, shifted_executable
from support.databases import PostgreSQL, running_database
from support.functions import call, command, rotation
from support.marks import LONG
from support.node import new_value
from support.runner import running_runner, write_credentials
from support.stopped_rotation import RotatedLogin
from support.waiting import wait_for

pytestmark = [pytest.mark.about("rotation", "runner", "everyday"), LONG]


@pytest.fixture(scope="module")
def server():
    with running_database(PostgreSQL) as database:
        yield database


def test_lockout_outlasts_turning_off_and_a_deletion(own_node, server):
    login = RotatedLogin(own_node, server, shape="url")
    with login.runner():
        login.client.rotate_secret(SecretId=login.name, RotationLambdaARN=login.function)
        login.wait_for_state("idle")
        assert "login worked" in command(own_node, "rotation", "show", login.name).stdout
        working = login.read()
        login.write("put", "password", new_value())
        login.wait_for_finding("rotation-lockout")

        login.client.cancel_rotate_secret(SecretId=login.name)
        assert "rotation-lockout" in login.findings()
        assert command(own_node, "rotation", "check", login.name).returncode == 1
        login.cli("delete", login.name)
        assert not login.findings() and not call(own_node, "ListRotations", Troubled=True)["Rotations"]
        login.cli("restore", login.name)
        assert "off, locked out" in command(own_node, "rotation", "list").stdout
        advice = login.findings()["rotation-lockout"]["advice"]

        assert command(own_node, *advice.split()[1:]).returncode == 0
        wait_for(lambda: not login.findings(), 30, "the lockout to end", every=0.2)
    assert login.read() == working and login.state() == "off"


def test_restore_turns_the_rotation_on_and_checks_the_login(own_node, server):
    login = RotatedLogin(own_node, server, shape="url")
    with login.runner():
        rules = {"AutomaticallyAfterDays": 30}
        login.client.rotate_secret(SecretId=login.name, RotationLambdaARN=login.function, RotationRules=rules)
        login.wait_for_state("idle")
        login.cli("delete", login.name)
        server.set_password(login.first)
        login.cli("restore", login.name)
        login.wait_for_finding("rotation-lockout")
    assert login.state() == "idle"


def test_daily_check_finds_a_changed_password_and_is_no_use_of_the_secret(own_node, server, tmp_path, monkeypatch):
    working, broken = (RotatedLogin(own_node, server, "alternating", "url") for _ in range(2))
    with working.runner():
        for login in (working, broken):
            login.client.rotate_secret(SecretId=login.name, RotationLambdaARN=login.function)
            login.wait_for_state("idle")
    server.set_password(broken.read().with_changes(password=new_value()))
    described = call(own_node, "SearchSecrets", Names=[working.name])["SecretList"]
    events = rotation(own_node, working.name)["Events"]
    credentials = tmp_path / "credentials"
    write_credentials(own_node, credentials)

    restart_on_day([own_node], 3)
    monkeypatch.setenv("CONCLAVE_BINARY", shifted_executable(tmp_path, 3))
    assert not working.findings()
    options = ("--trust-file", working.trust_file)
    with running_runner(own_node, tmp_path, *options, credentials=credentials, uses_test_python=False):
        broken.wait_for_finding("rotation-lockout")
        wait_for(lambda: rotation(own_node, working.name)["LastLoginDate"] > time.time() + 2 * DAY, 30, "the check")
    assert rotation(own_node, working.name)["Events"] == events and not working.findings()
    assert call(own_node, "SearchSecrets", Names=[working.name])["SecretList"] == described
    unused = command(own_node, "secret", "usage", "--unused", "--days", "2", "--format", "json")
    assert working.name in unused.stdout, unused.stderr
    trail = command(own_node, "audit", "search", "--secret", working.name, "--since", "1d", "--format", "json")
    assert "dailyLoginCheck" in trail.stdout and "TestRotation" not in trail.stdout, trail.stderr
