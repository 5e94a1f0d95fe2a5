"""Offboarding lists and rotates a login until no password that the person knows works, whatever its shape."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from support.certificates import Authority
from support.databases import MariaDB, PostgreSQL, running_database
from support.exposure import known, report
from support.functions import command
from support.grants import Person, call, put_grant
from support.marks import LONG
from support.node import Node, new_name
from support.stopped_rotation import RotatedLogin
from support.valkey import Servers
from support.waiting import wait_for

pytestmark = pytest.mark.about("exposure", "rotation")

QUICK = ("redis", "single", "password")
CASES = [
    pytest.param(engine, users, shape, marks=[] if (engine, users, shape) == QUICK else LONG)
    for engine in ("redis", "postgres", "mariadb")
    for users in (["single"] if engine == "redis" else ["single", "alternating"])
    for shape in ("json", "url", "members", "password")
    if (users, shape) != ("alternating", "password")
]


@pytest.fixture(scope="module")
def node(server: Node) -> Node:
    return server


@pytest.fixture(scope="module")
def database(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator:
    if request.param == "redis":
        folder = tmp_path_factory.mktemp("redis")
        servers = Servers("redis", folder, Authority(folder))
        yield servers.start()
        servers.end()
    else:
        with running_database({"postgres": PostgreSQL, "mariadb": MariaDB}[request.param]) as started:
            yield started


def reader_of(node: Node, provider, secret: str) -> Person:
    team = new_name("team")
    put_grant(node, Team=team, Pattern=secret)
    person = Person(node, provider, team)
    person.login.client().get_secret_value(SecretId=secret)
    return person


@LONG
@pytest.mark.parametrize(("database", "users", "shape"), CASES, indirect=["database"])
def test_login_is_listed_and_rotated_while_a_known_password_works(node, provider, database, users, shape):
    login = RotatedLogin(node, database, users, shape)
    keeps_previous = users == "alternating" or login.kind == "valkey"
    person = reader_of(node, provider, login.name)

    def states() -> list[str]:
        return list(known(node, person.email).values())

    # The environment's APP_NAME might be a secret.
    rest = ["partly-changed"] if shape == "members" else []
    with login.runner():
        login.cli("rotate", login.name, "--function", login.function, "--yes", "--every", "30d")
        assert database.accepts(login.first) == keeps_previous
        assert states() == (["previous-login"] if keeps_previous else rest)
        # An edit moves AWSPREVIOUS off the password that still works.
        login.client.put_secret_value(SecretId=login.name, SecretString=login.value_of(login.name))
        assert states() == (["previous-login"] if keeps_previous else rest)

        second = login.read()
        person.login.client().get_secret_value(SecretId=login.name)
        report(node, person.email, "--rotate")
    assert not database.accepts(login.first) and not database.accepts(second) and database.accepts(login.read())
    assert states() == rest


@LONG
@pytest.mark.parametrize(
    ("database", "users", "shape"),
    [("redis", "single", "password"), ("postgres", "alternating", "url")],
    indirect=["database"],
)
def test_rotation_after_an_access_ends_the_previous_login_too(node, provider, database, users, shape):
    login = RotatedLogin(node, database, users, shape)
    team, approvers = new_name("team"), new_name("approvers")
    put_grant(node, Team=team, Pattern=login.name, Approvers=approvers, RotateAfter=True)
    person = Person(node, provider, team)
    with login.runner():
        login.cli("rotate", login.name, "--function", login.function, "--yes", "--every", "30d")
        request = Person(node, provider, approvers).approve(person.request(login.name))["RequestId"]
        seen = login.decode(person.sm.get_secret_value(SecretId=login.name)["SecretString"])
        call(node, None, "EndAccessRequest", RequestId=request)

        def is_done() -> bool:
            return call(node, None, "ListAccessRequests", RequestId=request)["Requests"][0].get("Rotation") == "done"

        wait_for(is_done, 120, "the rotations", every=0.3)
    assert not database.accepts(seen) and database.accepts(login.read())


@LONG
@pytest.mark.parametrize("database", ["postgres"], indirect=True)
def test_plan_counts_as_a_read(node, database):
    login = RotatedLogin(node, database, shape="url")
    wait_for(
        lambda: "AWSCURRENT" in command(node, "secret", "usage", login.name).stdout, 30, "the plan's read", every=0.5
    )
