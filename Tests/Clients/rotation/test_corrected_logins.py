"""However a login is edited during its rotation, the rotation ends with a current value that logs in."""

from __future__ import annotations

import itertools
import json
import random

import pytest

from support.certificates import Authority
from support.database_program import run_program
from support.databases import Database, MariaDB, MySQL, PostgreSQL, running_database
from support.functions import STEPS
from support.marks import IS_LONG, LONG
from support.node import new_value
from support.relay import relay
from support.running import running_node
from support.stopped_rotation import SHAPES, WAYS_TO_WRITE, RotatedLogin
from support.valkey import Servers
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "runner")

SQL = {"postgres": PostgreSQL, "mariadb": MariaDB, "mysql": MySQL}


@pytest.fixture(
    scope="module",
    params=[
        "postgres",
        *(pytest.param(name, marks=LONG) for name in ("mariadb", "redis")),
        *(pytest.param(name, marks=pytest.mark.real) for name in ("mysql", "valkey")),
    ],
)
def server(request, tmp_path_factory):
    if request.param in SQL:
        with running_database(SQL[request.param]) as database:
            yield database
        return
    folder = tmp_path_factory.mktemp("valkey")
    servers = Servers(request.param, folder, Authority(folder))
    yield servers.start()
    servers.end()


@pytest.fixture(scope="module")
def conclave(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("corrected")) as node:
        yield node


def strategies(server, shape="json"):
    return ["single", "alternating"] if isinstance(server, Database) and shape != "password" else ["single"]


def settings(login):
    """A member that is set on the command line may become a string."""
    return {name: str(value).lower() for name, value in login.items() if name not in ("username", "password")}


QUICK = [("setSecret", "member", "json"), ("testSecret", "whole", "url")]
EDITS = itertools.product(STEPS, WAYS_TO_WRITE) if IS_LONG else zip(itertools.cycle(STEPS), WAYS_TO_WRITE)
CASES = [(step, way, shape) for (step, way), shape in zip(EDITS, itertools.cycle(SHAPES))]


@LONG
@pytest.mark.parametrize(
    "step, way, shape", [*QUICK, *(pytest.param(*case, marks=LONG) for case in CASES if case not in QUICK)]
)
def test_corrected_login_rotates(conclave, server, step, way, shape):
    rng = random.Random(f"{server.administrator['engine']} {step} {way}")
    login = RotatedLogin(conclave, server, rng.choice(strategies(server, shape)), shape)
    with relay(server.port, lambda: True) as dead_port:
        mistakes = {
            "port": dead_port,
            "ssl": "require",
            "host": f"127.0.0.1:{dead_port}",
            "username": "typo",
            "dbname": "missing",
        }
        member = rng.choice([name for name in mistakes if name in login.editable_members])
        # A mistake from before the rotation is in the pending version too, which then never reaches finishSecret.
        is_early = step != "finishSecret" and rng.random() < 0.6
        # No runner makes a pending version from a URL with two ports.
        is_early &= (shape, member) != ("url", "host")
        print(f"{login.users}, wrong {member}, early: {is_early}")
        if is_early:
            login.write("put", member, mistakes[member])
        login.rotate_until(step, login.first)
        if not is_early:
            login.write(rng.choice(["put", "labels"]), member, mistakes[member])
        with login.runner():
            if shape == "password" and step != "createSecret":
                # A bare password that has been made goes to the confirmed server, whatever its siblings say by now.
                login.wait_for_state("idle")
                login.write(way, member, login.first[member])
            else:
                finding = login.wait_for_finding("rotation-failing")
                if server.accepts(login.first):
                    # The server refuses a mistyped user or database, which is a lockout too.
                    assert member in ("username", "dbname") or "rotation-lockout" not in login.findings()
                else:
                    finding = login.wait_for_finding("rotation-lockout")
                login.write(way, member, login.first[member])
                login.follow(finding)
        wait_for(lambda: not login.findings(), 40, "the findings to end")
    current = login.read()
    is_new = current["password"] != login.first["password"]
    assert server.accepts(current) and is_new and settings(current) == settings(login.first)
    has_stale_parts = login.first["password"] in login.value_of(login.name)
    assert not has_stale_parts


@LONG
@pytest.mark.parametrize("way", ["rollback", "put"])
def test_rotation_finishes_if_only_the_pending_password_logs_in(conclave, server, way):
    for users in strategies(server):
        login = RotatedLogin(conclave, server, users)
        with login.runner():
            login.cli("rotate", login.name, "--function", login.function, "--yes")
        login.rotate_until("testSecret")
        pending = login.read("AWSPENDING")
        login.write(way, "password", new_value())
        assert not server.accepts(login.read())
        # This restarts the rotation at its first step.
        login.client.cancel_rotate_secret(SecretId=login.name)
        with login.runner():
            login.cli("rotate", login.name)
        assert login.read() == pending and server.accepts(pending)


@LONG
def test_edits_between_rotations_are_kept_and_the_password_changes(conclave, server):
    login = RotatedLogin(conclave, server)
    with login.runner():
        login.cli("rotate", login.name, "--function", login.function, "--yes")
        for team in ("a", "b"):
            login.write("member", "team", team)
        before = login.read()
        done = login.cli.attempt("rotate", login.name)
    assert done.returncode == 0 and b"under way" not in done.stderr
    assert login.read() != before and login.read()["team"] == "b" and server.accepts(login.read())


@LONG
def test_no_password_changes_with_settings_that_cannot_be_tested(conclave, server):
    login = RotatedLogin(conclave, server)
    mistake = {"dbname": "missing"} if isinstance(server, Database) else {"ssl": False}
    for users in strategies(server):
        user = login.first["username"] + ("_clone" if users == "alternating" else "")
        pending = login.first.with_changes(username=user, password=new_value())
        request = {"engine": login.kind, "users": users, "action": "set", "administrator": server.administrator}
        request |= {"current": login.first, "pending": pending.with_changes(**mistake)}
        assert "the settings of AWSPENDING" in run_program(json.dumps(request), SSL_CERT_FILE=str(login.trust_file))
        assert server.accepts(login.first) and not server.accepts(pending)


@LONG
def test_verify_ca_needs_the_explicit_authority_but_not_the_name(conclave, server, tmp_path):
    login = RotatedLogin(conclave, server)
    with relay(server.port, host="127.0.0.2") as port:

        def check(ssl, trust_file=login.trust_file):
            current = server.administrator.with_changes(host="127.0.0.2", port=port, ssl=ssl)
            request = {"engine": login.kind, "users": "single", "action": "check", "current": current}
            return run_program(json.dumps(request), **({"SSL_CERT_FILE": str(trust_file)} if trust_file else {}))

        advice = check(True)
        assert advice.index("--trust-file") < advice.index('"verify-ca"') < advice.index('"ssl": false')
        assert "TLS, verified except for the host name" in check("verify-ca")
        assert check("verify-ca", Authority(tmp_path).file).startswith("Connection failed")
        assert "needs a runner that has the server's CA" in check("verify-ca", None)
        if isinstance(server, Database):
            with server.stopped():
                server.start(tls=False)
                assert check("verify-ca").startswith("Connection failed")
