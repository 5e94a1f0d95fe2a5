"""A write by hand has its login checked, and a refused login is a lockout. `LoginWatchTests.swift` has the rules."""

from __future__ import annotations

import json
import shlex

import pytest

from support.certificates import Authority
from support.databases import MariaDB, PostgreSQL, running_database
from support.functions import STEPS, Invocation, call, command, register, rotation
from support.marks import LONG
from support.node import new_value
from support.secret_cli import SecretCLI
from support.stopped_rotation import RotatedLogin
from support.valkey import Servers
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "runner", "everyday")


@pytest.fixture(scope="module", params=["postgres", *(pytest.param(name, marks=LONG) for name in ("mariadb", "redis"))])
def server(request, tmp_path_factory):
    if request.param != "redis":
        with running_database(PostgreSQL if request.param == "postgres" else MariaDB) as database:
            yield database
        return
    folder = tmp_path_factory.mktemp("valkey")
    servers = Servers(request.param, folder, Authority(folder))
    yield servers.start()
    servers.end()


def follow(node, finding):
    done = command(node, *shlex.split(finding["advice"].rpartition("conclave ")[2]))
    assert done.returncode == 0, done.stderr


def test_refused_write_is_a_lockout_until_it_is_undone(own_node, server):
    login = RotatedLogin(own_node, server)
    with login.runner():
        login.cli("rotate", login.name, "--function", login.function, "--yes")
        working = login.read()
        login.cli("set", f"{login.name}#password", "--generate", "--new-login")
        login.write("member", "team", "shop")
        finding = login.wait_for_finding("rotation-lockout")
        assert finding["severity"] == "critical" and list(login.findings()) == ["rotation-lockout"]
        for words in (["list"], ["show", login.name]):
            shown = command(own_node, "rotation", *words).stdout
            assert "locked out" in shown and "idle" not in shown
        [listed] = call(own_node, "ListRotations", Troubled=True)["Rotations"]
        [found] = call(own_node, "SearchSecrets", Names=[login.name])["SecretList"]
        assert listed["LockedOut"] and found["RotationLockedOut"]

        follow(own_node, finding)
        wait_for(lambda: "LockedOut" not in rotation(own_node, login.name), 30, "the lockout to end", every=0.1)
    assert login.read() == working and server.accepts(working)


@LONG
@pytest.mark.parametrize("server", ["postgres"], indirect=True)
@pytest.mark.parametrize("repair", ["password", "rotation"])
def test_rollback_is_checked_and_repaired(own_node, server, repair):
    login = RotatedLogin(own_node, server)
    with login.runner():
        login.cli("rotate", login.name, "--function", login.function, "--yes")
        login.cli("rollback", login.name, "--new-login")
        login.wait_for_finding("rotation-lockout")
        if repair == "password":
            server.set_password(login.read())
            done = command(own_node, "rotation", "check", login.name)
            assert (done.returncode, done.stderr) == (0, "")
        else:
            login.cli("rotate", login.name)
    assert server.accepts(login.read()) and not {"LockedOut", "LoginCheck"} & set(rotation(own_node, login.name))


@LONG
@pytest.mark.parametrize("server", ["postgres"], indirect=True)
def test_check_tells_a_refused_user_from_a_refused_administrator(own_node, server):
    login = RotatedLogin(own_node, server, "alternating")
    keeper = login.first["masterarn"]
    with login.runner():
        login.cli("rotate", login.name, "--function", login.function, "--yes")
        wrong = server.administrator.with_changes(password=new_value())
        login.client.put_secret_value(SecretId=keeper, SecretString=json.dumps(wrong))
        assert command(own_node, "rotation", "check", login.name).returncode == 1
        assert "LockedOut" not in rotation(own_node, login.name)
        login.cli("rollback", keeper)

        server.set_password(login.read().with_changes(password=new_value()))
        assert "refuses the current login" in command(own_node, "rotation", "check", login.name).stderr
        finding = login.wait_for_finding("rotation-lockout")
        server.set_password(login.read())
        follow(own_node, finding)
    assert "LockedOut" not in rotation(own_node, login.name)


def test_rotate_prints_the_notes_of_every_step_once(node, sm, name):
    function = register(node)
    sm.create_secret(Name=name, SecretString="old")
    cli = SecretCLI(node.client_environment())
    with cli.on_terminal("rotate", name, "--function", function) as session:
        for _, note in zip(STEPS, ["first", "first", "second", "second"]):
            step = Invocation(node, function).perform_step("new")
            call(
                node, "CompleteInvocation", Id=step.invocation["Id"], Payload=json.dumps({"message": f"Note: {note}."})
            )
        assert session.end() == 0
        assert b"Note: first. Note: second.\r\n" in session.screen()
