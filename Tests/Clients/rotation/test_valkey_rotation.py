"""The built-in rotation function for Valkey and Redis, against real servers: through a node and a runner, and by
running `conclave-database` directly.
"""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.certificates import Authority
from support.databases import Login
from support.files import read_files
from support.functions import command, rotation, wait_for_event
from support.marks import LONG
from support.node import MARKER, Node, executable, new_name, new_value
from support.runner import running_runner
from support.running import running_node
from support.valkey import RIGHTS, Server, Servers, digest
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "runner")


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("authority"))


@pytest.fixture(params=["redis", pytest.param("valkey", marks=pytest.mark.real)])
def servers(request: pytest.FixtureRequest, authority: Authority, tmp_path: Path) -> Iterator[Servers]:
    made = Servers(request.param, tmp_path, authority)
    yield made
    made.end()


@pytest.fixture
def server(servers: Servers) -> Server:
    return servers.start()


@pytest.fixture(scope="module")
def conclave(authority: Authority, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with (
        running_node(tmp_path_factory.mktemp("valkey")) as node,
        running_runner(node, node.directory, "--trust-file", authority.file),
    ):
        yield node


class Secret:
    """A secret that holds `login`, with a rotation function of its own."""

    def __init__(self, node: Node, login: Login, administrator: Login | None) -> None:
        self.node = node
        self.client = node.client()
        self.name = new_name("cache")
        admin_secret = (
            administrator and self.client.create_secret(Name=new_name(), SecretString=json.dumps(administrator))["Name"]
        )
        self.client.create_secret(Name=self.name, SecretString=json.dumps(login.with_changes(masterarn=admin_secret)))
        reading = ["--read-secret", admin_secret] if admin_secret else []
        made = command(node, "function", "create", self.name, "--kind", "valkey", "--secret", self.name, *reading)
        assert made.returncode == 0, made.stderr
        self.function = made.stdout.strip()

    def read(self) -> Login:
        return Login(json.loads(self.client.get_secret_value(SecretId=self.name)["SecretString"]))

    def check(self) -> subprocess.CompletedProcess:
        return command(self.node, "rotation", "check", self.name, "--function", self.name)

    def begin(self, *endings: str) -> dict:
        version = self.client.rotate_secret(SecretId=self.name, RotationLambdaARN=self.function)["VersionId"]
        return wait_for_event(self.node, self.name, version, *endings)

    def rotate(self) -> Login:
        end = self.begin("succeeded", "stepFailed")
        assert end["Kind"] == "succeeded", end
        return self.read()


def run_step(
    server: Server, action: str, current: Login, administrator: Login | None, *, fails: bool = False, **more: object
) -> str:
    """Runs one rotation step in `conclave-database`, and returns the message that it reports."""
    request = {
        "engine": "valkey",
        "users": "single",
        "action": action,
        "current": current,
        "administrator": administrator,
        **more,
    }
    done = subprocess.run(
        [Path(executable()).with_name("conclave-database")],
        input=json.dumps(request),
        env={"SSL_CERT_FILE": str(server.servers.authority.file)},
        capture_output=True,
        text=True,
        timeout=90,
    )
    has_secret = MARKER in done.stdout + done.stderr or digest(current["password"]) in done.stdout
    assert not has_secret and done.returncode == int(fails), "" if has_secret else done.stdout + done.stderr
    message: str = json.loads(done.stdout)["message"]
    return message


def rotate(server: Server, current: Login, administrator: Login | None, *earlier: Login) -> Login:
    pending = current.with_changes(password=new_value())
    for action in ("check", "set", "set", "test"):
        run_step(
            server, action, current, administrator, versions=earlier, pending=None if action == "check" else pending
        )
    return pending


def refusal(server: Server, current: Login, administrator: Login | None) -> str:
    """Checks that the check and setSecret both fail with the same message and change no user. Returns the message."""
    before = server.run("ACL", "LIST")
    message = run_step(server, "check", current, administrator, fails=True)
    assert (
        run_step(server, "set", current, administrator, fails=True, pending=current.with_changes(password=new_value()))
        == message
    )
    assert server.run("ACL", "LIST") == before
    return message


def test_current_and_previous_passwords_work_after_a_restart(conclave: Node, server: Server) -> None:
    logins = [server.new_user()]
    rights = server.rights(logins[0])
    secret = Secret(conclave, logins[0], server.administrator)
    assert "Connection: TLS, verified. Login: AWSCURRENT works. Rights: the administrator may" in secret.check().stdout
    assert server.definition(logins[0])["passwords"] == [digest(logins[0]["password"])]
    for _ in range(3):
        logins.append(secret.rotate())
        assert server.refusals() == []
        server.restart()
        assert [login for login in logins if server.accepts(login)] == logins[-2:]
        server.refusals()
    assert server.rights(logins[0]) == rights
    kept = b"".join(content for _, content in read_files(conclave.directory, server.folder))
    assert not [login for login in logins if login["password"].encode() in kept]


@LONG
def test_administrator_rotates_itself_and_secret_edits_leave_no_stale_password(conclave: Node, server: Server) -> None:
    first = server.new_user(*RIGHTS)
    secret = Secret(conclave, first, None)
    second = secret.rotate()
    for team in ("a", "b"):
        secret.client.put_secret_value(SecretId=secret.name, SecretString=json.dumps(second.with_changes(team=team)))
    third = secret.rotate()
    assert [server.accepts(login) for login in (first, second, third)] == [False, True, True] and third["team"] == "b"


@LONG
def test_an_old_version_under_a_disabled_key_does_not_stop_a_rotation(conclave: Node, server: Server) -> None:
    login = server.new_user()
    kms = conclave.client(service="kms")
    secret = Secret(conclave, login, server.administrator)
    key = kms.create_key()["KeyMetadata"]["Arn"]
    secret.client.update_secret(SecretId=secret.name, KmsKeyId=key)
    for team in ("a", "b", "c"):
        secret.client.put_secret_value(SecretId=secret.name, SecretString=json.dumps({**secret.read(), "team": team}))
    secret.client.update_secret(SecretId=secret.name, KmsKeyId="")
    kms.disable_key(KeyId=key)
    assert server.accepts(secret.rotate())


@LONG
def test_check_reports_the_cause_of_a_failing_rotation_until_it_is_fixed(conclave: Node, server: Server) -> None:
    login = server.new_user("off")
    secret = Secret(conclave, login, server.administrator)
    failure = secret.begin("stepFailed")
    checked = secret.check()
    assert checked.returncode == 1 and "is off" in checked.stdout and "is off" in failure["Detail"]
    secret.client.cancel_rotate_secret(SecretId=secret.name)
    wait_for(lambda: "Runner" not in rotation(conclave, secret.name), 60, "the last step to end")
    server.run("ACL", "SETUSER", login["username"], "on")
    assert secret.check().returncode == 0
    assert secret.begin("succeeded")["VersionId"] == failure["VersionId"] and server.accepts(secret.read())


def test_unsuitable_user_is_refused_without_a_login_attempt(server: Server) -> None:
    users = {
        "has nopass": server.new_user("nopass"),
        "is off": server.new_user("off"),
        "has no user": server.login("nobody"),
        "does not have the password of AWSCURRENT": server.new_user().with_changes(password=new_value()),
        "that the secret does not know": server.new_user("#" + digest("another application's")),
    }
    for words, login in users.items():
        assert words in refusal(server, login, server.administrator)
    assert server.refusals() == []


@LONG
def test_each_missing_permission_is_reported_before_a_password_changes(server: Server) -> None:
    login = server.new_user()
    for right in ("info", "config|get", "client|list", "acl|getuser", "acl|setuser", "acl|save"):
        administrator = server.new_user(*RIGHTS, "-" + right)
        for action in ("check", "set"):
            message = run_step(
                server, action, login, administrator, fails=True, pending=login.with_changes(password=new_value())
            )
            assert message.startswith("Rights failed") and right.upper().replace("|", " ") in message
    assert "Rights failed" in refusal(server, login, None)
    assert server.definition(login)["passwords"] == [digest(login["password"])]


def test_a_server_that_cannot_save_keeps_its_passwords(server: Server) -> None:
    login = server.new_user()
    server.users.parent.rename(server.folder / "elsewhere")
    assert "ACL SAVE" in run_step(
        server, "set", login, server.administrator, fails=True, pending=login.with_changes(password=new_value())
    )
    assert server.definition(login)["passwords"] == [digest(login["password"])]


@LONG
@pytest.mark.parametrize("aclfile", [True, False], ids=["aclfile", "config rewrite"])
def test_rotated_requirepass_password_stays_invalid_after_a_restart(servers: Servers, aclfile: bool) -> None:
    password = new_value()
    server = servers.start(f'requirepass "{password}"', aclfile=aclfile)
    first = server.login("default", password)
    administrator = server.administrator
    # Set requirepass again, because an ACL file without the default user overrides it.
    server.run("CONFIG", "SET", "requirepass", "other")
    server.run("CONFIG", "SET", "requirepass", password)
    if not aclfile:
        assert "would forget a new password at its next restart" in refusal(server, first, administrator)
        administrator = server.new_user(*RIGHTS, "+config|rewrite").with_changes(rewriteconfig=True)
    second = rotate(server, first, administrator)
    third = rotate(server, second, administrator, first)
    server.restart()
    assert [server.accepts(login) for login in (first, second, third)] == [False, True, True]


@LONG
def test_replicas_must_be_listed_and_receive_the_new_password(servers: Servers) -> None:
    primary = servers.start()
    middle = servers.start(f"replicaof 127.0.0.1 {primary.port}")
    wait_for(lambda: "master_link_status:up" in middle.run("INFO"), 60, "the first replica")
    last = servers.start(f"replicaof 127.0.0.1 {middle.port}")
    wait_for(lambda: "master_link_status:up" in last.run("INFO"), 60, "the second replica")
    login = primary.new_user()
    admin = primary.administrator
    assert "has replicas that are not named" in refusal(primary, login, admin)
    assert "has replicas that are not named" in refusal(primary, login, admin.with_changes(servers=middle.address))
    assert "is a replica of" in refusal(last, login.with_changes(port=last.port), last.administrator)
    assert "are the same server" in refusal(
        primary, login, admin.with_changes(servers=f"{middle.address},localhost:{middle.port}")
    )
    admin = admin.with_changes(servers=f"{primary.address}, {middle.address},{last.address}")
    assert f"{middle.address} has no user" in refusal(primary, login, admin)
    middle.add(login)
    last.add(login)
    second = rotate(primary, login, admin)
    # Simulates a replica that was set up from an outdated ACL file.
    last.add(login, "resetpass", "#" + digest(login["password"]))
    third = rotate(primary, second, admin, login)
    assert [[each.accepts(one) for one in (login, second, third)] for each in (primary, middle, last)] == [
        [False, True, True]
    ] * 3
    last.stop()
    assert refusal(primary, third, admin).startswith(f"Network failed: the administrator at {last.address}")


def test_every_cluster_node_must_be_listed(servers: Servers) -> None:
    one, other = (servers.start("cluster-enabled yes", tls=False) for _ in range(2))
    one.run("CLUSTER", "MEET", "127.0.0.1", other.port, other.bus)
    ids = [each.run("CLUSTER", "MYID") for each in (one, other)]
    wait_for(
        lambda: all(node in each.run("CLUSTER", "NODES") for each in (one, other) for node in ids),
        60,
        "the nodes to meet",
    )
    login = other.add(one.new_user())
    assert f"the cluster has the node {other.address}" in refusal(one, login, one.administrator)
    new = rotate(one, login, one.administrator.with_changes(servers=other.address))
    assert one.accepts(new) and other.accepts(new)


@LONG
def test_stale_entry_of_a_replaced_cluster_node_does_not_block_rotation(servers: Servers) -> None:
    one, other = (servers.start("cluster-enabled yes", tls=False) for _ in range(2))

    def meet() -> None:
        one.run("CLUSTER", "MEET", "127.0.0.1", other.port, other.bus)
        ids = [each.run("CLUSTER", "MYID") for each in (one, other)]
        wait_for(
            lambda: all(node in each.run("CLUSTER", "NODES") for each in (one, other) for node in ids),
            60,
            "the nodes to meet",
        )

    meet()
    other.stop()
    (other.folder / "nodes.conf").unlink()
    other.start()
    wait_for(lambda: "noaddr" in one.run("CLUSTER", "NODES"), 60, "the old entry to lose its address")
    meet()
    login = other.add(one.new_user())
    assert f"the cluster has the node {other.address}" in refusal(one, login, one.administrator)
    new = rotate(one, login, one.administrator.with_changes(servers=other.address))
    assert one.accepts(new) and other.accepts(new) and "noaddr" in one.run("CLUSTER", "NODES")


def test_replication_and_sentinel_users_are_not_rotated(servers: Servers) -> None:
    server = servers.start(tls=False)
    login = server.new_user("&*", "+@all")
    server.run("CONFIG", "SET", "masteruser", login["username"], "masterauth", login["password"])
    assert "give replication a user of its own" in refusal(server, login, server.administrator)
    server.run("CONFIG", "SET", "masteruser", "")
    sentinel = servers.start(
        f"sentinel monitor main 127.0.0.1 {server.port} 1",
        f"sentinel auth-user main {login['username']}",
        f'sentinel auth-pass main "{login["password"]}"',
        tls=False,
        is_sentinel=True,
    )
    wait_for(
        lambda: "name=sentinel-" in server.run("CLIENT", "LIST", "TYPE", "pubsub"), 60, "the Sentinel to subscribe"
    )
    assert "a Sentinel logs in" in refusal(server, login, server.administrator)
    assert "is a Sentinel" in run_step(sentinel, "check", sentinel.login("root", servers.root), None, fails=True)


def test_tls_is_verified_and_skipped_only_on_request_or_for_loopback(servers: Servers, tmp_path: Path) -> None:
    plain = servers.start(tls=False)
    secure = servers.start("bind 127.0.0.1 127.0.0.2")
    for server, words in ((plain, "not encrypted"), (secure, "TLS, verified")):
        assert words in run_step(server, "check", server.new_user(*RIGHTS).with_changes(ssl=None), None)
    login = secure.new_user(*RIGHTS)
    assert "TLS, verified" in run_step(secure, "check", login.with_changes(host="localhost"), None)
    assert "IP address mismatch" in refusal(secure, login.with_changes(host="127.0.0.2"), None)
    assert run_step(secure, "check", login.with_changes(ssl=False), None, fails=True).startswith("Connection failed")
    secure.run("CONFIG", "SET", "tls-auth-clients", "yes")
    assert "tls-auth-clients" in run_step(secure, "check", login, None, fails=True)
    servers.authority = Authority(tmp_path)
    assert "--trust-file" in run_step(secure, "check", login, None, fails=True)


def test_a_secret_cannot_send_the_administrators_password_elsewhere(server: Server) -> None:
    login = server.new_user()
    admin = server.administrator
    assert "belongs in the administrator's secret" in refusal(server, login.with_changes(servers=server.address), admin)
    assert "another host or port" in refusal(server, login.with_changes(host="localhost"), admin)
    assert "would lose its password" in refusal(server, admin, admin)
    for wrong in ("127.0.0.1", "::1", "/tmp/socket:1", "127.0.0.1:0", ["127.0.0.1:1"]):
        assert '"servers"' in refusal(server, login, admin.with_changes(servers=wrong))
    assert "another user" in run_step(
        server, "set", login, admin, fails=True, pending=login.with_changes(username="root")
    )


def test_special_characters_in_names_and_passwords_are_not_interpreted(server: Server) -> None:
    login = server.add(server.login("*é'$3", new_value() + " \r\n\"'\\é"))
    pending = login.with_changes(password="nopass\r\n" + new_value())
    for action in ("set", "test"):
        run_step(server, action, login, server.administrator, pending=pending)
    assert server.accepts(pending) and not server.accepts(login.with_changes(password="other"))
