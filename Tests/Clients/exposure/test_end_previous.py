"""After a leak or an offboarding, the old login ends once the applications have left it, and no sooner."""

from __future__ import annotations

import json
import shlex
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from subprocess import CompletedProcess

import pytest

from support.databases import PostgreSQL, running_database
from support.exposure import current_value, enable_rotation, matches, offboard, store_login
from support.findings import warnings
from support.functions import command, register, rotation
from support.grants import GrantedUser, Person, call, put_grant
from support.holds import Hold
from support.marks import LONG
from support.node import Node, new_name
from support.runner import running_runner
from support.stopped_rotation import RotatedLogin, url_of
from support.waiting import wait_for

pytestmark = [pytest.mark.about("exposure", "rotation"), LONG]


@pytest.fixture(scope="module")
def database() -> Iterator[PostgreSQL]:
    with running_database(PostgreSQL) as started:
        yield started


@pytest.fixture(scope="module")
def node(server: Node, database) -> Iterator[Node]:
    with running_runner(server, server.directory, "--trust-file", database.authority.file, uses_test_python=False):
        yield server


def set_up(node: Node, database, users: str = "alternating") -> RotatedLogin:
    login = RotatedLogin(node, database, users, "url")
    login.cli("rotate", login.name, "--function", login.function, "--yes")
    return login


def hold(login: RotatedLogin, **options) -> Hold:
    version = login.client.get_secret_value(SecretId=login.name)["VersionId"]
    return Hold(login.node, (login.arn, version), **options)


def end_previous(login: RotatedLogin, *options: str):
    return command(login.node, "secret", "rotate", login.name, "--end-previous", *options)


def rotation_count(node: Node, name: str) -> int:
    return sum(event["Kind"] == "succeeded" for event in rotation(node, name)["Events"])


def wait_until_ended(login: RotatedLogin) -> None:
    wait_for(lambda: rotation(login.node, login.name)["EndPrevious"]["OldLogin"] == "ended", 60, "the end", every=0.2)


def until_holder_is_named(run: Callable[[], CompletedProcess]) -> CompletedProcess:
    """Repeats a command whose timeout may expire during the first rotation."""

    def attempt() -> CompletedProcess | None:
        done = run()
        assert done.returncode == 1 and "still works" in done.stderr, done
        return done if "gunicorn on web-1" in done.stderr else None

    return wait_for(attempt, 90, "the wait for the holder", every=0.1)


def leave_waiting(login: RotatedLogin) -> CompletedProcess:
    assert end_previous(login, "--timeout-seconds", "1").returncode == 1
    return until_holder_is_named(lambda: end_previous(login, "--resume", "--timeout-seconds", "2"))


def forcing_advice(text: str) -> list[str]:
    (advice,) = {part for part in text.split("'") if "--end-previous --force" in part}
    return shlex.split(advice)[1:]


def test_plain_rotation_and_find_value_say_that_the_leaked_login_works(node, database):
    login = RotatedLogin(node, database, "alternating", "url")
    done = command(node, "secret", "rotate", login.name, "--function", login.function, "--yes")
    assert "The previous login still works" in done.stdout and "--end-previous" in done.stdout, done
    assert (False, True) in matches(node, login.first["password"], "is_current", "login_works")

    done = end_previous(login, "--format", "json")
    assert done.returncode == 0 and json.loads(done.stdout)["old_login_works"] is False, done
    assert not database.accepts(login.first) and database.accepts(login.read())
    assert matches(node, login.first["password"], "is_current", "login_works") == {(False, None)}
    done = command(node, "secret", "rotate", login.name, "--format", "json")
    assert json.loads(done.stdout)["old_login_works"] is True


@pytest.mark.parametrize(("users", "count"), [("single", 1), ("alternating", 2)])
def test_first_rotation_ends_the_login_of_the_set_up(node, database, users, count):
    login = RotatedLogin(node, database, users, "url")
    done = end_previous(login, "--function", login.function, "--yes")
    assert done.returncode == 0 and "no longer works" in done.stdout, done
    assert not database.accepts(login.first) and rotation_count(node, login.name) == count


def test_no_all_clear_for_the_user_that_a_switch_to_one_user_has_left(node, database):
    login = RotatedLogin(node, database, "alternating", "url")
    variables = call(node, None, "PlanRotation", SecretId=login.name)["Function"]["Variables"]
    login.cli("rotate", login.name, "--function", login.function, "--yes")
    one_user = register(node, "conclave.postgresql-single-user", variables=variables)
    done = end_previous(login, "--function", one_user, "--yes")
    assert database.accepts(login.first)
    assert "earlier user may still log in" in done.stdout and "no longer works" not in done.stdout, done


@pytest.mark.parametrize("way_out", ["restart", "force"])
def test_holder_keeps_the_leaked_login_alive(node, database, way_out):
    login = set_up(node, database)
    leaked = login.read()
    with hold(login).renewed() as holder:
        done = leave_waiting(login)
        assert database.accepts(leaked) and rotation_count(node, login.name) == 2
        second, advice = login.read(), forcing_advice(done.stderr)
        if way_out == "force":
            done = command(node, *advice)
            assert done.returncode == 0 and "gunicorn on web-1" in done.stderr, done
        else:
            wait_for(lambda: "gunicorn on web-1" in str(login.findings().get("old-login-works")), 40, "the finding")
            codes = [finding["code"] for finding in warnings(node) if login.name in json.dumps(finding)]
            assert codes == ["old-login-works"]
            holder.versions = hold(login).versions
            wait_until_ended(login)
    # Advice that is followed too late ends no further login.
    done = command(node, *advice)
    assert done.returncode == 0 and "already rotated" in done.stdout, done
    assert not database.accepts(leaked) and database.accepts(second) and rotation_count(node, login.name) == 3


@pytest.mark.parametrize("event", ["second leak", "old value is written again"])
def test_no_success_while_a_leaked_login_works(node, database, event):
    login = set_up(node, database)
    first, value = login.read(), login.value_of(login.name)
    with hold(login).renewed() as holder:
        leave_waiting(login)
        second = login.read()
        if event != "second leak":
            login.client.put_secret_value(SecretId=login.name, SecretString=value)
        holder.versions = holder.versions + hold(login).versions
        done = end_previous(login, "--force", *([] if event == "second leak" else ["--resume"]))
    assert done.returncode == 0 and not database.accepts(first) and not database.accepts(second), done


@pytest.mark.parametrize("place", ["laptop", "node"])
def test_offboarding_fails_if_the_rotation_is_turned_off_meanwhile(node, provider, database, place):
    login, team = set_up(node, database, "single"), new_name("team")
    put_grant(node, Team=team, Pattern=login.name)
    person = Person(node, provider, team)
    person.read(login.name)
    with hold(login).renewed(), ThreadPoolExecutor(1) as pool:
        offboarding = pool.submit(offboard, node, person.email, "--rotate", place=place)
        wait_for(lambda: "EndPrevious" in rotation(node, login.name), 60, "the request", every=0.2)
        login.client.cancel_rotate_secret(SecretId=login.name)
        done = offboarding.result()
    assert done.returncode == 1 and "still works" in done.stderr and "Rotated:" not in done.stdout, done


def test_first_rotation_waits_too_and_copies_are_named(node, database):
    login = set_up(node, database)
    leaked, copy = login.read(), new_name("elsewhere") + "/URL"
    login.client.create_secret(Name=copy, SecretString=url_of(leaked))
    with hold(login).renewed():
        login.cli("rotate", login.name)
        done = end_previous(login, "--timeout-seconds", "3")
        assert done.returncode == 1 and copy in done.stderr and rotation_count(node, login.name) == 2, done
        done = end_previous(login, "--force")
    assert done.returncode == 0 and copy in done.stderr and not database.accepts(leaked), done


@pytest.mark.parametrize("is_revoked", [False, True])
def test_reader_without_a_hold_delays_the_end_for_a_limited_time(node, database, is_revoked):
    login = set_up(node, database)
    leaked, user = login.read(), GrantedUser(node, login.name)
    user.sm.get_secret_value(SecretId=login.name)
    if is_revoked:
        user.iam.update_access_key(
            UserName=user.name, AccessKeyId=user.variables["AWS_ACCESS_KEY_ID"], Status="Inactive"
        )
    done = end_previous(login)
    assert done.returncode == 0 and (user.name in done.stderr) != is_revoked and not database.accepts(leaked), done


def test_plain_rotation_refuses_until_a_reader_has_read_again(node, database):
    login = set_up(node, database)
    user = GrantedUser(node, login.name)
    user.sm.get_secret_value(SecretId=login.name)
    login.cli("rotate", login.name)
    done = command(node, "secret", "rotate", login.name)
    assert done.returncode == 1 and user.name in done.stderr, done
    user.sm.get_secret_value(SecretId=login.name)
    wait_for(lambda: command(node, "secret", "rotate", login.name).returncode == 0, 6, "the rotation", every=0.5)


def test_generated_value_rotates_once(node):
    name = new_name()
    node.client().create_secret(Name=name, SecretString="leaked")
    enable_rotation(node, name)
    done = command(node, "secret", "rotate", name, "--end-previous")
    assert done.returncode == 0 and current_value(node, name) != "leaked" and rotation_count(node, name) == 1, done


@pytest.mark.parametrize("place", ["laptop", "node"])
def test_offboarding_waits_for_applications_but_not_for_the_leaver(node, provider, database, place):
    login = set_up(node, database)
    team, copy = new_name("team"), new_name("elsewhere") + "/URL"
    put_grant(node, Team=team, Pattern=login.name)
    put_grant(node, Team=team, Pattern=copy, Right="write")
    person, known = Person(node, provider, team), login.read()
    person.sm.create_secret(Name=copy, SecretString=person.read(login.name))
    with hold(login, credentials=person.credentials, host="laptop").renewed(), hold(login).renewed() as holder:
        done = until_holder_is_named(
            lambda: offboard(node, person.email, "--rotate", "--timeout-seconds", "2", place=place)
        )
        assert "laptop" not in done.stderr and forcing_advice(done.stderr) and database.accepts(known)
        holder.versions = hold(login).versions
        done = offboard(node, person.email, "--rotate", place=place)
    assert done.returncode == 0 and not database.accepts(known) and rotation_count(node, login.name) == 3, done


def test_rotation_after_an_access_waits_for_a_holder(node, provider, database):
    name, team, approvers = new_name("db"), new_name("team"), new_name("approvers")
    known = store_login(node, database, name, "alternating-users")
    put_grant(node, Team=team, Pattern=name, Approvers=approvers, RotateAfter=True)
    person = Person(node, provider, team)
    request = Person(node, provider, approvers).approve(person.request(name))["RequestId"]
    read = person.sm.get_secret_value(SecretId=name)

    def result() -> str:
        return call(node, None, "ListAccessRequests", RequestId=request)["Requests"][0].get("Rotation")

    def waits_for() -> list[str]:
        return call(node, None, "DescribeRotation", SecretId=name, ListDependants=True).get("WaitsFor", [])

    with Hold(node, (read["ARN"], read["VersionId"])).renewed() as holder:
        call(node, None, "EndAccessRequest", RequestId=request)
        wait_for(lambda: "gunicorn" in str(waits_for()), 60, "the wait", every=0.3)
        assert database.accepts(known) and result() != "done"
        holder.release()
    wait_for(lambda: result() == "done", 60, "the rotations", every=0.3)
    assert not database.accepts(known) and rotation_count(node, name) == 2
