"""URLs in the folder of a login rotate with it. The real client of each value judges."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from botocore.exceptions import ClientError

from support.app_tokens import create_token
from support.audit import AUDITED
from support.certificates import Authority
from support.databases import PostgreSQL, running_database
from support.exposure import known, offboard
from support.findings import WATCHED, wait_for_finding, wait_for_no_finding, warnings
from support.functions import Invocation, call, command, policy, receive, rotation
from support.grants import Person, put_grant
from support.keys import user
from support.marks import LONG, long_cases
from support.node import Node, executable, new_name, new_value, plain_environment
from support.relay import relay, suffix_pooler
from support.runner import running_runner
from support.running import running_node
from support.secret_cli import SecretCLI, current_value, deny, labels, make_folder
from support.sign_in import ScriptedProvider, enable
from support.stored_logins import SHAPES, Engine, PostgreSQLEngine, RedisEngine
from support.undo import destroy, moment, undo
from support.valkey import Servers
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "runner", "everyday", "exposure")

COPY = "login-copied"
LOCKOUT = "rotation-lockout"
OWNER_SHAPES = ["url", "json", "members", "password"]


@pytest.fixture(scope="module")
def postgres() -> Iterator[Engine]:
    with running_database(PostgreSQL) as database:
        yield PostgreSQLEngine(database)


@pytest.fixture(scope="module")
def redis(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    folder = tmp_path_factory.mktemp("redis")
    servers = Servers("redis", folder, Authority(folder))
    try:
        yield RedisEngine(servers.start(tls=False))
    finally:
        servers.end()


def runner(node: Node, postgres: Engine, folder: Path):
    return running_runner(node, folder, "--trust-file", postgres.server.authority.file, uses_test_python=False)


@pytest.fixture(scope="module")
def conclave(postgres: Engine, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with (
        running_node(tmp_path_factory.mktemp("followers"), options=AUDITED) as node,
        runner(node, postgres, node.directory),
    ):
        yield node


class Application:
    """A folder whose first secret is the owner, and whose `DIRECT_URL` has the same login."""

    def __init__(self, node: Node, engine: Engine, shape: str = "url") -> None:
        self.node, self.engine, self.sm = node, engine, node.client()
        self.cli = SecretCLI(node.client_environment())
        self.login = engine.new_login()
        values = SHAPES[shape](engine, self.login)
        self.first = engine.url(self.login, f"?{engine.option}=a%2fb") + "\n"
        self.folder = make_folder(self.sm, values | {"DIRECT_URL": self.first})
        self.owner, self.follower = self.folder + next(iter(values)), self.folder + "DIRECT_URL"

    def administrator(self) -> list[str]:
        return ["--admin", store_administrator(self.node, self.engine)]

    def rotate(self, *options: str) -> str:
        done = self.cli.attempt("rotate", self.owner, *options)
        assert done.returncode == 0, done.stderr
        return done.stderr.decode()

    def url(self, name: str | None = None) -> str:
        return current_value(self.sm, name or self.follower)

    def works(self, url: str | None = None) -> bool:
        return self.engine.reach((url or self.url()).strip()) is not None

    def role(self) -> str:
        function = self.sm.describe_secret(SecretId=self.owner)["RotationLambdaARN"]
        return self.node.client(service="lambda").get_function_configuration(FunctionName=function)["Role"]

    def deny_role(self) -> None:
        """Denies every write of the follower's value, whichever role the function has."""
        statement = {"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:PutSecretValue", "Resource": "*"}
        statement["Condition"] = {"ArnLike": {"aws:PrincipalArn": "arn:aws:iam::*:role/conclave-functions/*"}}
        self.sm.put_resource_policy(SecretId=self.follower, ResourcePolicy=policy(statement))


def store_administrator(node: Node, engine: Engine) -> str:
    return make_folder(node.client(), {"keeper": engine.url(engine.server.administrator)}) + "keeper"


def wait_for_healthy_logins(node: Node) -> None:
    def is_healthy() -> bool:
        return not any(found["code"].startswith(("rotation-", "login-")) for found in warnings(node))

    wait_for(is_healthy, 30, "the findings about logins to end", every=0.5)


def without_login(url: str) -> tuple[str, str]:
    return url.partition("://")[0], url.partition("@")[2]


@pytest.mark.parametrize("name", [*long_cases("postgres"), "redis"])
def test_env_file_with_one_url_under_two_names_rotates_without_an_edit(conclave, name, request, tmp_path):
    engine, folder = request.getfixturevalue(name), new_name() + "/"
    first = engine.url(engine.new_login())
    (tmp_path / ".env").write_text(f"QUEUE_URL={first}\nDASHBOARD_URL={first}\n")
    assert command(conclave, "import", "env", tmp_path / ".env", "--prefix", folder).returncode == 0
    token = create_token(conclave, "--read", folder + "*")
    starts = tmp_path / "starts"
    script = f'echo "$QUEUE_URL $DASHBOARD_URL" >>{starts}; exec sleep 600'
    words = [executable(), "run", "--restart", "--prefix", folder, "--", "sh", "-c", script]
    environment = plain_environment() | {"CONCLAVE_APP_TOKEN": token, "PATH": os.environ["PATH"]}
    program = subprocess.Popen(words, env=environment, cwd=tmp_path, stderr=subprocess.DEVNULL)

    def variables() -> list[str]:
        return starts.read_text().splitlines()[-1].split() if starts.exists() and starts.read_text() else []

    try:
        wait_for(lambda: variables() == [first, first], 30, "the program to start")
        options = ("--every", "30d", "--admin", store_administrator(conclave, engine), "--yes")
        done = command(conclave, "secret", "rotate", folder + "QUEUE_URL", *options)
        assert done.returncode == 0 and f"{folder}QUEUE_URL, {folder}DASHBOARD_URL" in done.stderr, done.stderr
        second = current_value(conclave.client(), folder + "QUEUE_URL")
        wait_for(lambda: variables() == [second, second], 30, "the program to get both new values")
        assert second != first and engine.reach(second) == engine.reach(first) is not None
    finally:
        program.terminate()
        program.wait(30)


@LONG
@pytest.mark.parametrize(
    ("name", "shape", "has_administrator"),
    [("postgres", shape, False) for shape in OWNER_SHAPES]
    + [("postgres", shape, True) for shape in OWNER_SHAPES if shape != "password"]
    + [("redis", shape, True) for shape in OWNER_SHAPES],
)
def test_follower_of_any_shape_keeps_its_other_bytes(conclave, request, name, shape, has_administrator):
    app = Application(conclave, request.getfixturevalue(name), shape)
    options = (app.administrator() if has_administrator else []) + (["--tls", "off"] if name == "redis" else [])
    assert app.follower in app.rotate("--yes", *options)
    second = app.url()
    assert app.follower not in app.rotate()
    assert len({app.first, second, app.url()}) == 3 and without_login(app.url()) == without_login(app.first)
    assert app.works() and not app.works(app.first) and app.works(second) == has_administrator
    assert sorted(sum(labels(app.sm, app.follower), [])) == ["AWSCURRENT", "AWSPREVIOUS"]


@LONG
def test_url_behind_a_pooler_follows_once_that_is_named_and_keeps_its_suffix(conclave, postgres):
    app = Application(conclave, postgres)
    with suffix_pooler(postgres.server.port) as port:
        name = app.login["username"]
        app.sm.put_secret_value(
            SecretId=app.follower,
            SecretString=postgres.url(app.login.with_changes(username=f"{name}.tenant", port=port)),
        )
        options = [*app.administrator(), "--yes"]
        refusal = app.cli.refusal("rotate", app.owner, *options)
        assert app.follower in refusal and f"--same-database 127.0.0.1:{port}" in refusal.replace("'", "")
        app.rotate(*options, "--same-database", f"127.0.0.1:{port}")
        assert f"//{name}_clone.tenant:" in app.url() and app.works()
        app.rotate()
        assert f"//{name}.tenant:" in app.url() and f":{port}/" in app.url() and app.works()


@LONG
def test_move_of_the_database_names_the_follower_at_the_former_address(conclave, postgres):
    app = Application(conclave, postgres)
    app.rotate("--yes")
    with relay(postgres.server.port) as port:
        moved = {
            name: app.url(name).replace(f":{postgres.server.port}/", f":{port}/") for name in (app.owner, app.follower)
        }
        app.cli("set", app.owner, "--new-login", typed=moved[app.owner].encode())
        options = ("--host", f"127.0.0.1:{port}", "--yes")
        assert f"{app.follower} still names the former server" in app.cli.refusal("rotate", app.owner, *options)
        app.cli("set", app.follower, typed=moved[app.follower].encode())
        app.rotate(*options)
        assert f":{port}/" in app.url() and app.works() and not app.works(moved[app.follower])


@LONG
def test_url_without_a_database_cannot_follow_alternating_users(conclave, postgres):
    app = Application(conclave, postgres)
    app.sm.put_secret_value(SecretId=app.follower, SecretString=postgres.url(app.login.with_changes(dbname=None)))
    refusal = app.cli.refusal("rotate", app.owner, *app.administrator(), "--yes")
    assert app.follower in refusal and "names no database" in refusal


@LONG
def test_later_copy_follows_after_the_next_plan_and_leads_to_its_owner(conclave, postgres):
    app = Application(conclave, postgres)
    app.rotate("--yes")
    later = app.folder + "WORKER_URL"
    app.cli("copy", app.follower, later)
    assert later in app.cli.refusal("rotate", app.owner) and app.works(app.url(later))
    before = app.url(later)
    done = app.cli.attempt("rotate", app.follower, "--yes")
    assert done.returncode == 0 and f"rotates with {app.owner}" in done.stderr.decode(), done.stderr
    assert app.url(later) == app.url() != before and app.works() and app.works(app.url(app.owner))
    assert rotation(conclave, app.owner)["Followers"] == [app.follower, later]
    assert f"{app.follower}, {later}" in command(conclave, "rotation", "show", app.owner).stdout
    assert f"follower: the rotation of {app.owner}" in command(conclave, "rotation", "show", later).stdout

    app.rotate("--not-a-copy", later, "--yes")
    assert rotation(conclave, app.owner)["Followers"] == [app.follower] and app.url(later) != app.url()


@LONG
def test_set_up_needs_the_rights_of_the_caller_and_of_the_role(conclave, postgres):
    app = Application(conclave, postgres)
    somebody = user(conclave)
    conclave.client(service="iam").put_user_policy(
        UserName=somebody.arn.rpartition("/")[2],
        PolicyName="all",
        PolicyDocument=policy({"Effect": "Allow", "Action": "*", "Resource": "*"}),
    )
    deny(conclave, somebody, "PutSecretValue", app.follower)
    refusal = app.cli.as_identity(somebody).refusal("rotate", app.owner, "--yes")
    assert f"You may not read and write {app.follower}" in refusal

    app.deny_role()
    assert "PutSecretValue" in app.cli.refusal("rotate", app.owner, "--yes")
    assert app.url() == app.first and app.works()


@LONG
@pytest.mark.parametrize("change", ["own user", "own password", "other server", "no URL", "gone", "recreated"])
def test_follower_that_is_no_longer_the_login_keeps_its_value_and_delays_nothing(conclave, postgres, change):
    app = Application(conclave, postgres)
    app.rotate("--yes")
    value = {
        "own user": postgres.url(postgres.new_login()),
        "own password": postgres.url(app.login.with_changes(password="another")),
        "other server": app.url().replace(f":{postgres.server.port}/", ":1/"),
        "no URL": "off",
    }.get(change, app.url())
    if change in ("gone", "recreated"):
        app.sm.delete_secret(SecretId=app.follower, ForceDeleteWithoutRecovery=True)
    if change == "recreated":
        app.sm.create_secret(Name=app.follower, SecretString=value)
    elif change != "gone":
        app.sm.put_secret_value(SecretId=app.follower, SecretString=value)
    before = app.url(app.owner)
    app.sm.rotate_secret(SecretId=app.owner)
    wait_for(lambda: app.url(app.owner) != before, 30, "the owner's rotation")
    wait_for(lambda: rotation(conclave, app.owner)["State"] == "idle", 30, "the end of the rotation")
    assert app.works(app.url(app.owner)) and (change == "gone" or app.url() == value)
    assert (app.follower in str(rotation(conclave, app.owner).get("Notes"))) == (change == "own password")
    assert "Plan" not in app.rotate()


@LONG
def test_denied_follower_has_a_finding_and_catches_up(make_node, postgres, tmp_path):
    node = make_node(options=WATCHED).start()
    app = Application(node, postgres)
    with runner(node, postgres, tmp_path):
        app.rotate("--every", "30d", "--yes", *app.administrator())
        app.deny_role()
        assert f"{app.follower} has not got the new login" in app.rotate()
        assert app.works() and app.follower in wait_for_finding(node, COPY, confidential=True)["text"]
        app.sm.delete_resource_policy(SecretId=app.follower)
        app.rotate()
        assert app.works() and app.url().split("@")[0] == app.url(app.owner).split("@")[0]
        wait_for_no_finding(node, COPY)


@LONG
def test_denied_follower_holds_the_rotation_that_would_lock_it_out(make_node, postgres, tmp_path):
    node = make_node(options=WATCHED).start()
    app = Application(node, postgres)
    with runner(node, postgres, tmp_path):
        app.rotate("--every", "30d", "--yes")
        before = app.url()
        app.deny_role()
        finding = wait_for_finding(node, COPY, confidential=True)
        assert "no scheduled rotation starts" in finding["text"] and "may not write it" in finding["advice"]
        assert app.follower in app.cli.refusal("rotate", app.owner) and app.works(before)
        app.sm.delete_resource_policy(SecretId=app.follower)
        wait_for_no_finding(node, COPY)
        app.rotate()
        assert app.url() != before and app.works()


@LONG
def test_undo_gives_a_destroyed_follower_the_current_login(backed_up, postgres, tmp_path):
    app = Application(backed_up, postgres)
    with runner(backed_up, postgres, tmp_path):
        app.rotate("--yes")
        since = moment()
        destroy(app.sm, app.follower)
        app.rotate()
    for _ in range(2):
        undo(backed_up, since, "--prefix", app.folder)
        assert app.works() and without_login(app.url()) == without_login(app.first)


@LONG
@pytest.mark.parametrize("change", ["destroyed", "another login"])
def test_offboarding_ends_the_login_of_a_former_follower(conclave, postgres, provider: ScriptedProvider, change):
    enable(conclave, provider)
    app, team = Application(conclave, postgres, "members"), new_name("team")
    app.rotate("--every", "30d", "--yes", *app.administrator())
    put_grant(conclave, Team=team, Pattern=app.follower)
    person = Person(conclave, provider, team)
    read = person.sm.get_secret_value(SecretId=app.follower)["SecretString"]
    if change == "destroyed":
        destroy(app.sm, app.follower)
    else:
        app.sm.put_secret_value(SecretId=app.follower, SecretString=postgres.url(postgres.new_login()))
    assert known(conclave, person.email, "laptop")["ENV"] == "current"
    offboard(conclave, person.email, "--rotate", place="laptop")
    assert not app.works(read) and "ENV" not in known(conclave, person.email, "laptop")


@LONG
@pytest.mark.parametrize("way", ["secret restore", "operator undo", "RestoreSecret"])
def test_follower_that_was_deleted_during_rotations_gets_the_current_login(conclave, postgres, way):
    app = Application(conclave, postgres)
    app.rotate("--yes", *app.administrator())
    since = moment()
    app.cli("delete", app.follower)
    for _ in range(3):
        app.rotate()
    if way == "secret restore":
        app.cli("restore", app.follower)
    elif way == "operator undo":
        undo(conclave, since, "--prefix", app.folder)
    else:
        app.sm.restore_secret(SecretId=app.follower)
        assert not app.works()
        app.rotate()
    assert app.works() and without_login(app.url()) == without_login(app.first)


@LONG
def test_undo_past_a_rotation_restores_a_follower_but_not_its_login(conclave, postgres):
    app = Application(conclave, postgres)
    app.rotate("--yes")
    since = moment()
    app.rotate()
    rotated = app.url()
    undo(conclave, since, "--prefix", app.folder)
    assert app.url() == rotated
    for name in (app.owner, app.follower):
        app.sm.put_secret_value(SecretId=name, SecretString=postgres.url(app.login.with_changes(password="damage")))
    undo(conclave, since, "--prefix", app.folder)
    assert app.url() == rotated and app.works() and app.works(app.url(app.owner))


@LONG
@pytest.mark.parametrize("place", ["laptop", "node"])
@pytest.mark.parametrize("is_deleted", [False, True])
def test_offboarding_ends_the_login_of_somebody_who_read_only_a_follower(
    conclave, postgres, provider: ScriptedProvider, place, is_deleted
):
    enable(conclave, provider)
    app, team = Application(conclave, postgres), new_name("team")
    app.rotate("--every", "30d", "--yes", *app.administrator())
    put_grant(conclave, Team=team, Pattern=app.follower)
    person = Person(conclave, provider, team)
    read = person.sm.get_secret_value(SecretId=app.follower)["SecretString"]
    if is_deleted:
        app.cli("delete", app.follower)
    assert known(conclave, person.email, place) == {"DIRECT_URL": "current"}
    app.rotate()
    assert known(conclave, person.email, place) == {"DIRECT_URL": "previous-login"} and app.works(read)
    done = offboard(conclave, person.email, "--rotate", place=place)
    assert done.returncode == 0 and "Open sessions may remain" in done.stdout, done
    assert not app.works(read) and (is_deleted or app.works()) and not known(conclave, person.email, place)


@LONG
def test_only_the_last_step_of_a_new_runner_may_write_a_follower(make_node, postgres, tmp_path):
    node = make_node(options=WATCHED).start()
    app = Application(node, postgres)
    with runner(node, postgres, tmp_path):
        app.rotate("--yes")
    function = app.sm.describe_secret(SecretId=app.owner)["RotationLambdaARN"]
    stranger = app.sm.create_secret(Name=app.folder + "OTHER", SecretString="other")["ARN"]
    role = app.role().rpartition("/")[2]
    iam = node.client(service="iam")
    granted = json.dumps(iam.get_role_policy(RoleName=role, PolicyName="rotation")["PolicyDocument"])
    assert app.sm.describe_secret(SecretId=app.follower)["ARN"].partition(":secret:")[2] in granted
    assert f"{app.follower}-??????" not in granted
    everything = policy({"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*"})
    iam.put_role_policy(RoleName=role, PolicyName="all", PolicyDocument=everything)

    app.sm.rotate_secret(SecretId=app.owner)
    assert not receive(node, function, wait=1, SupportsFollowers=False)
    assert "0.13.0" in wait_for_finding(node, "rotation-no-runner")["text"]

    def may_write(turn: Invocation, secret: str) -> bool:
        try:
            turn.client().put_secret_value(SecretId=secret, SecretString="draft", VersionStages=["draft"])
        except ClientError as error:
            assert error.response["Error"]["Code"] == "AccessDeniedException"
            return False
        return True

    for step in ("createSecret", "setSecret", "testSecret", "finishSecret"):
        turn = Invocation(node, function)
        assert may_write(turn, app.follower) == (step == "finishSecret") and not may_write(turn, stranger)
        turn.perform_step(app.url(app.owner) + "&a=b").end()


@LONG
@pytest.mark.parametrize("ending", ["retry", "abandon"])
def test_step_that_stops_between_the_follower_and_the_owner_is_made_good(conclave, postgres, ending):
    app = Application(conclave, postgres)
    app.rotate("--yes", *app.administrator())
    before = app.url(), app.url(app.owner)
    iam, role = conclave.client(service="iam"), app.role().rpartition("/")[2]
    arn = app.sm.describe_secret(SecretId=app.owner)["ARN"]
    stop = policy({"Effect": "Deny", "Action": "secretsmanager:UpdateSecretVersionStage", "Resource": arn})
    iam.put_role_policy(RoleName=role, PolicyName="stop", PolicyDocument=stop)
    assert "finishSecret" in app.cli.refusal("rotate", app.owner)
    ahead = app.url()
    assert ahead != before[0] and app.url(app.owner) == before[1] and app.works() and app.works(before[1])
    if ending == "abandon":
        call(conclave, "AbandonRotation", SecretId=app.owner)
    iam.delete_role_policy(RoleName=role, PolicyName="stop")
    app.rotate()
    assert (app.url() == ahead) == (ending == "retry") and len(labels(app.sm, app.follower)) == 3 + (
        ending == "abandon"
    )
    assert app.works() and app.url().split("@")[0] == app.url(app.owner).split("@")[0]


@LONG
@pytest.mark.parametrize(
    ("has_administrator", "way_on"), [(False, "follow"), (True, "own user"), (False, "delete"), (True, "hand back")]
)
def test_restored_owner_does_not_rotate_a_login_that_its_follower_took_over(
    make_node, postgres, tmp_path, has_administrator, way_on
):
    node = make_node(options=WATCHED).start()
    app = Application(node, postgres)
    former, options = app.owner, ["--every", "30d", "--yes", *(app.administrator() if has_administrator else [])]
    with runner(node, postgres, tmp_path):
        app.rotate(*options)
        app.sm.delete_secret(SecretId=former)
        app.owner = app.follower
        app.rotate(*options)
        taken_over = f"{app.owner} has taken over this login"

        restored = app.cli.attempt("restore", former)
        assert restored.returncode == 0 and taken_over in restored.stderr.decode(), restored.stderr
        assert app.works(app.url(former)) == has_administrator
        for more in ([], ["--dry-run"], ["--force"], options):
            assert taken_over in app.cli.refusal("rotate", former, *more)
        with pytest.raises(ClientError, match=taken_over):
            app.sm.rotate_secret(SecretId=former, RotateImmediately=False)
        described = app.sm.describe_secret(SecretId=former)
        assert not described["RotationEnabled"] and "NextRotationDate" not in described

        if way_on == "delete":
            # The restored rotation can start only while the other one is off.
            app.sm.cancel_rotate_secret(SecretId=app.owner)
            app.sm.rotate_secret(SecretId=former)
            finding = wait_for_finding(node, LOCKOUT)
            assert "Leave the database's password" in finding["text"] and "own database user" in finding["advice"]
            assert taken_over in app.cli.refusal("rotate", former, "--dry-run")
            assert "cancel-rotate-secret" in app.cli.refusal("delete", former)
            app.sm.cancel_rotate_secret(SecretId=former)
            app.cli("delete", former)
        elif way_on == "own user":
            login = postgres.new_login()
            app.cli("set", former, "--new-login", typed=postgres.url(login).encode())
            app.cli("rotate", former, "--yes", "--user", login["username"])
        else:
            app.cli("set", former, "--new-login", typed=app.url().encode())
        if way_on == "hand back":
            app.sm.cancel_rotate_secret(SecretId=app.owner)
            app.owner = former
        app.rotate("--yes")
        assert app.works() and (way_on == "delete" or app.works(app.url(former)))
        assert (former in rotation(node, app.owner).get("Followers", [])) == (way_on == "follow")
        wait_for_healthy_logins(node)


@LONG
@pytest.mark.parametrize(("way", "has_administrator"), [("set", False), ("edit", True), ("lockout", False)])
def test_password_that_was_changed_by_hand_reaches_the_followers(make_node, postgres, tmp_path, way, has_administrator):
    node = make_node(options=WATCHED).start()
    app = Application(node, postgres)
    with runner(node, postgres, tmp_path):
        app.rotate("--every", "30d", "--yes", *(app.administrator() if has_administrator else []))
        assert not app.cli.attempt("set", app.owner, typed=app.url(app.owner).encode()).stderr
        login = app.login.with_changes(username=urlsplit(app.url()).username, password=new_value())
        postgres.server.sql(f"ALTER ROLE {login['username']} PASSWORD '{login['password']}'")
        url = postgres.url(login)
        if way == "lockout":
            assert command(node, "rotation", "check", app.owner).returncode == 1
            done = app.cli.attempt("set", app.owner, typed=url.encode())
        elif way == "set":
            done = app.cli.attempt("set", app.owner, "--new-login", typed=url.encode())
        else:
            editor = app.cli.with_variables(EDITOR="sh -c 'printenv EDITED >\"$0\"'", EDITED=url)
            done = editor.attempt("edit", app.owner, "--new-login")
        step, warning = f"conclave secret rotate {app.owner}", done.stderr.decode()
        assert done.returncode == 0 and app.follower in warning and step in warning, warning
        assert not app.works()

        assert wait_for_finding(node, COPY, confidential=True)["advice"].endswith(step)
        assert wait_for_finding(node, "rotation-has-copies")["advice"].endswith(step)
        app.rotate()
        assert app.works() and app.works(app.url(app.owner)) and without_login(app.url()) == without_login(app.first)
        wait_for_healthy_logins(node)
