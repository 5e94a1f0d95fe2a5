"""The holds of `conclave run` on the database logins that its program has."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from support.agent import FakeCluster, put, wait_for_hold, wait_for_renewals
from support.app_tokens import create_token
from support.grants import call
from support.launched import IDLE, LaunchedScript, children, run_script, state, store
from support.marks import LISTS_OPEN_FILES, LONG
from support.node import Node, executable, new_value, plain_environment
from support.parameters import new_path
from support.parameters import put as put_parameter
from support.waiting import wait_for

pytestmark = pytest.mark.about("launcher")

Launch = Callable[..., AbstractContextManager[LaunchedScript]]

URL = "postgres://app:pl41n-url@db/shop"
LOGIN = ["--env", "DATABASE_URL=db"]
RESTART = ["--restart", "--refresh-seconds", 1, "--restart-delay-seconds", 0]
# Stops only when the file `finished` exists, like a worker with a long job.
WORKER = f"""trap 'echo stopping; until [ -e finished ]; do sleep 0.05; done; exit' TERM; echo started; {IDLE}"""


@pytest.fixture
def launch(fake_cluster: FakeCluster, pod: dict, tmp_path: Path) -> Launch:
    """Returns `launch(*options, script=, **variables)`, which runs a script against the fake cluster."""
    put(fake_cluster, "db", URL)

    @contextmanager
    def start(*options: object, script: str = f"echo started; {IDLE}", **variables: str) -> Iterator[LaunchedScript]:
        environment = plain_environment(HOME=str(tmp_path), **{**pod, **variables})
        with run_script(
            SimpleNamespace(client_environment=lambda: environment), tmp_path, *options, script=script
        ) as app:
            app.wait_for("started")
            yield app

    return start


def detached_holder(program: int) -> int | None:
    for name in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError):
            if Path(f"/proc/{name}/cmdline").read_bytes().endswith(b"\0hold-logins\0%d\0" % program):
                return int(name)
    return None


def test_every_shape_of_a_login_is_held_and_nothing_else(
    launch: Launch, fake_cluster: FakeCluster, tmp_path: Path
) -> None:
    held = {
        "url": "mysql2://app:pl41n@db/shop",
        "jdbc": "jdbc:postgresql://db/shop?user=app&password=pl41n",
        "celery": "db+postgresql://app:pl41n@db/jobs",
        "cache": "rediss://:pl41n@cache",
        "login": json.dumps({"engine": "postgres", "host": "db", "username": "app", "password": "pl41n-login"}),
        "mail": json.dumps({"engine": "mysql", "host": "db", "username": "app", "password": "pl41n-mailbox"}),
        "a/VALKEY_PASSWORD": "pl41n-valkey",
        "a/lobby/password": "pl41n-lobby",
        "hockey/password": "pl41n-hockey",
        "by-port": json.dumps({"MAIL_HOST": "db", "MAIL_PORT": 5432, "MAIL_PASSWORD": "pl41n-port"}),
        "environment": json.dumps({"DEBUG": "0", "SHOP_PASSWORD": "pl41n-environment"}),
        **{
            name: f"pl41n-{name}"
            for name in (
                "a/DB_PASSWORD",
                "a/PGPASSWORD",
                "a/REDIS_AUTH",
                "a/dbPasswordRo",
                "a/db/password",
                "orders-db",
            )
        },
    }
    others = {
        "a/API_KEY": "pl41n-key",
        "a/SMTP_PASSWORD": "pl41n-smtp",
        "a/mail/password": "pl41n-folder",
        "a/EMAIL_HOST_PASSWORD": "pl41n-email",
        "a/SANDBOX_SECRET": "pl41n-sandbox",
        "a/CACHE_BYPASS": "pl41n-bypass",
        "a/DB_HOST": "db.example.com",
        "a/REDIS_URL": "redis://cache:6379/0",
        "a/REDIS_PASSWORD": "null",
        "webhook": "https://user:pl41n@example.com",
        "smtp": json.dumps({"username": "app", "password": "pl41n-mail"}),
    }
    environment = json.dumps({"KEY": "pl41n-member", "DATABASE_URL": "postgres://app:pl41n-unused@db/shop"})
    special = {
        "by-variable": "pl41n-variable",
        "filled": "pl41n/filled",
        "by-sibling": "pl41n-sibling",
        "by-member": json.dumps({"KEY_URL": "jdbc:mysql://db/keys", "KEY_PW": "pl41n-pw"}),
        "other-member": environment,
        "members": json.dumps({"MYSQL_PWD": "pl41n-members"}),
        "inherited": json.dumps({"OWN_URL": "postgres://app:pl41n-inherited@db/shop"}),
        "overridden": json.dumps({"LOCAL_URL": "postgres://app:pl41n-overridden@db/shop"}),
    }
    for name, value in {**held, **others, **special}.items():
        put(fake_cluster, name, value)
    variables = {f"V{index}": f"{{{{secret:{name}}}}}" for index, name in enumerate([*held, *others]) if name != "smtp"}
    variables["SMTP"] = "{{secret:smtp}}"
    variables["DSN"] = "postgres://app:{{secret:filled|url}}@db/shop"
    variables |= {"REGISTRY_PASSWORD": "{{secret:by-sibling}}", "REGISTRY_ENGINE": "postgres"}
    variables["MEMBER"] = "{{secret:by-member#KEY_PW}}"
    project = {"env": variables, "secrets": ["members", "inherited", "overridden"]}
    (tmp_path / ".conclave.yaml").write_text(json.dumps({"environments": {"dev": project}}))
    options = ["--environment=dev", "--env=DB_PASS=by-variable", "--env=KEY=other-member#KEY"]
    with launch(*options, OWN_URL="postgres://app:pl41n-inherited@db/shop", LOCAL_URL="sqlite://"):
        expected = [*held, "by-variable", "filled", "by-sibling", "by-member", "members", "inherited"]
        hold = wait_for(lambda: fake_cluster.holds, 20, "the hold")[0]
    assert sorted(version["ARN"] for version in hold["Versions"]) == sorted(expected)
    assert (hold["Host"], hold["Program"]) == (socket.gethostname(), "sh")


@pytest.mark.parametrize("options", [[], ["--mask"]], ids=["plain", "mask"])
def test_program_without_a_login_makes_no_further_call(
    launch: Launch, fake_cluster: FakeCluster, options: list
) -> None:
    put(fake_cluster, "key", "pl41n-key")
    with launch("--env", "API_KEY=key", *options) as app:
        assert detached_holder(app.process.pid) is None
        app.process.terminate()
        app.status()
    assert (fake_cluster.holds, fake_cluster.reads, fake_cluster.sessions) == ([], ["key"], 1)


@LONG
@LISTS_OPEN_FILES
def test_detached_holder_keeps_nothing_of_the_program(
    launch: Launch, fake_cluster: FakeCluster, tmp_path: Path
) -> None:
    relative = {
        "AWS_WEB_IDENTITY_TOKEN_FILE": "identity",
        "AWS_CA_BUNDLE": str(fake_cluster.authority.file.relative_to(tmp_path)),
    }
    with launch(*LOGIN, script=WORKER, COPY=URL, **relative) as app:
        wait_for_hold(fake_cluster, "db v")
        holder = detached_holder(app.process.pid)
        assert holder and holder not in children(app.process.pid)
        assert os.getsid(holder) != os.getsid(app.process.pid)
        wait_for(lambda: os.readlink(f"/proc/{holder}/cwd") == "/", 5, "the holder to leave the directory")
        assert not [file for file in Path(f"/proc/{holder}/fd").iterdir() if str(tmp_path) in os.readlink(file)]
        with open(f"/proc/{holder}/mem", "rb", buffering=0) as memory:
            for line in Path(f"/proc/{holder}/maps").read_text().splitlines():
                if line.split()[1].startswith("rw"):
                    start, end = (int(address, 16) for address in line.split()[0].split("-"))
                    has_value = b"pl41n-url" in os.pread(memory.fileno(), end - start, start)
                    assert not has_value, line

        # As systemd stops a unit.
        for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT, signal.SIGQUIT):
            os.kill(holder, number)
        app.process.terminate()
        app.wait_for("stopping")
        wait_for_renewals(fake_cluster)
        wait_for_hold(fake_cluster, "db v")
        assert (len({hold["port"] for hold in fake_cluster.holds}), fake_cluster.sessions) == (1, 1)

        # The program stays a zombie meanwhile.
        os.killpg(app.process.pid, signal.SIGKILL)
        wait_for_hold(fake_cluster)
        wait_for(lambda: state(holder) in ("", "Z"), 5, "the holder to end")
        assert app.log == ""


def test_detached_holder_keeps_no_pipe_open(fake_cluster: FakeCluster, pod: dict, tmp_path: Path) -> None:
    put(fake_cluster, "db", URL)
    reader, writer = os.pipe()
    with subprocess.Popen(
        [executable(), "run", *LOGIN, "--", "bash", "-c", f"exec >&- 2>&- {writer}>&-; read"],
        env=plain_environment(HOME=str(tmp_path), **pod),
        stdin=subprocess.PIPE,
        stdout=writer,
        stderr=writer,
        pass_fds=[writer],
    ) as process:
        os.close(writer)
        with open(reader, "rb") as output:
            assert output.read() == b""
        wait_for_hold(fake_cluster, "db v")
        assert detached_holder(process.pid)
    wait_for_hold(fake_cluster)


# Forks twice, and keeps no session, descriptor or variable.
DAEMON = """
import os
if os.fork() or os.setsid() or os.fork():
    os._exit(0)
os.closerange(0, 1024)
os.execve("/bin/sh", ["sh", "-c", "while [ -e running ]; do sleep 0.05; done"], {})
"""


@LONG
@pytest.mark.parametrize("mode", ["plain", "--mask", "--restart", "nested"])
def test_daemon_is_held_until_it_ends(launch: Launch, fake_cluster: FakeCluster, tmp_path: Path, mode: str) -> None:
    def held() -> list[str]:
        latest = {hold["HoldId"]: hold["Versions"] for hold in fake_cluster.holds}
        return sorted(version["ARN"] for versions in latest.values() for version in versions)

    put(fake_cluster, "other", URL + "2")
    (tmp_path / "daemon.py").write_text(DAEMON)
    options = {"plain": [], "nested": ["--keep-credentials"]}.get(mode, [mode])
    inner = f"{executable()} run --env OTHER_URL=other --" if mode == "nested" else ""
    (tmp_path / "running").touch()
    try:
        with launch(*LOGIN, *options, script=f"echo started; exec {inner} {sys.executable} -IS daemon.py") as app:
            assert app.status() == 0
            wait_for_renewals(fake_cluster, 6)
            assert held() == (["db", "other"] if inner else ["db"])
    finally:
        (tmp_path / "running").unlink()
    wait_for(lambda: not held() and not detached_holder(app.process.pid), 20, "the release")


@LONG
@pytest.mark.parametrize("mode", ["", "--mask"], ids=["plain", "mask"])
@pytest.mark.parametrize(
    "start",
    [
        'exec $RUN --ca-bundle <(cat "$AWS_CA_BUNDLE")',
        'cat "$AWS_CA_BUNDLE" >fifo & exec $RUN --ca-bundle fifo',
        'exec <"$AWS_CA_BUNDLE" $RUN --ca-bundle /dev/stdin',
        "exec $RUN --web-identity-token-file <(cat identity)",
        "unset AWS_REGION; exec $RUN --config <(echo region: eu-test-1)",
        "printf '[default]\\nregion=eu-test-1' >config; unset AWS_REGION; AWS_CONFIG_FILE=/dev/fd/7 exec 7<config $RUN",
        "printf '[default]\\nregion=eu-test-1' >config; exec 7<config; rm config; unset AWS_REGION; "
        "AWS_CONFIG_FILE=/dev/fd/7 exec $RUN",
    ],
    ids=["CA", "named pipe", "standard input", "web identity", "configuration", "AWS's file", "deleted file"],
)
def test_connection_file_may_be_readable_only_once(
    fake_cluster: FakeCluster, pod: dict, tmp_path: Path, start: str, mode: str
) -> None:
    put(fake_cluster, "db", URL)
    # Each call needs a new session.
    fake_cluster.lifetime = 60
    os.mkfifo(tmp_path / "fifo")
    command = f"{executable()} run {' '.join(LOGIN)} {mode}"
    environment = plain_environment(HOME=str(tmp_path), RUN=command, **pod)
    with subprocess.Popen(["bash", "-c", f"{start} -- sleep 100"], env=environment, cwd=tmp_path) as process:
        try:
            wait_for_renewals(fake_cluster)
        finally:
            process.terminate()
    wait_for_hold(fake_cluster)


@LONG
def test_token_from_a_pipe_holds(node: Node, sm: Any, name: str) -> None:
    secret = store(sm, new_value(), f"{name}/DB_PASSWORD")
    script = f'CONCLAVE_APP_TOKEN_FILE=/dev/stdin exec "$0" run --prefix {name}/ -- sleep 100'
    token = create_token(node, "--read", f"{name}/*")
    with subprocess.Popen(
        ["sh", "-c", script, executable()], env=plain_environment(), stdin=subprocess.PIPE
    ) as process:
        try:
            assert process.stdin
            process.stdin.write(token.encode())
            process.stdin.close()
            wait_for(
                lambda: call(node, None, "GetSecretUsage", secret=secret)["secrets"][0].get("holders"), 20, "a hold"
            )
        finally:
            process.terminate()


@LONG
def test_detached_holder_renews_its_session(launch: Launch, fake_cluster: FakeCluster) -> None:
    fake_cluster.lifetime = 60
    with launch(*LOGIN, AWS_WEB_IDENTITY_TOKEN_FILE="identity"):
        wait_for_hold(fake_cluster, "db v")
        sessions = fake_cluster.sessions
        wait_for_renewals(fake_cluster)
        assert fake_cluster.sessions > sessions
    assert len({hold["HoldId"] for hold in fake_cluster.holds}) == 1


@LONG
def test_slow_hold_is_renewed_before_its_session_ends(launch: Launch, fake_cluster: FakeCluster) -> None:
    fake_cluster.lifetime, fake_cluster.renew_seconds = 40, 160
    with launch(*LOGIN):
        wait_for_hold(fake_cluster, "db v")
        wait_for(lambda: len(fake_cluster.holds) > 1, 35, "a renewal")


@LONG
def test_old_login_is_held_until_the_old_program_has_exited(
    launch: Launch, fake_cluster: FakeCluster, tmp_path: Path
) -> None:
    with launch(*LOGIN, *RESTART, script=WORKER) as app:
        wait_for_hold(fake_cluster, "db v", follows=True)
        assert detached_holder(app.process.pid) is None
        put(fake_cluster, "db", URL, "same")
        wait_for_hold(fake_cluster, "db same")

        put(fake_cluster, "db", URL + "2", "v2")
        app.wait_for("stopping")
        wait_for_renewals(fake_cluster)
        wait_for_hold(fake_cluster, "db same", "db v2")
        (tmp_path / "finished").touch()
        wait_for_hold(fake_cluster, "db v2", follows=True)

        del fake_cluster.values["db", "AWSCURRENT"]
        wait_for_hold(fake_cluster, "db v2", follows=False)
        put(fake_cluster, "db", URL + "2", "v2")
        wait_for_hold(fake_cluster, "db v2", follows=True)

        app.process.terminate()
        app.status()
        wait_for_hold(fake_cluster)


@LONG
@pytest.mark.parametrize(
    "options",
    [
        [*LOGIN, "--mask"],
        [*LOGIN, *RESTART, "--restart-jitter", "1h"],
        [*LOGIN, "--restart", "--refresh-seconds", 1, "--restart-delay-seconds", 60],
        ["--env", "DATABASE_URL=db::AWSPREVIOUS:", "--restart", "--refresh-seconds", 1],
        # This cluster pushes no changes.
        [*LOGIN, "--restart"],
    ],
    ids=["mask", "jitter", "delay", "pinned", "polling"],
)
def test_program_that_follows_late_or_never_says_so(launch: Launch, fake_cluster: FakeCluster, options: list) -> None:
    fake_cluster.values["db", "AWSPREVIOUS"] = {"SecretString": URL}
    with launch(*options):
        wait_for_renewals(fake_cluster)
        wait_for_hold(fake_cluster, "db v", follows=False)


@LONG
def test_new_login_is_not_held_during_the_jitter(launch: Launch, fake_cluster: FakeCluster) -> None:
    with launch(*LOGIN, *RESTART, "--restart-jitter", "1h") as app:
        put(fake_cluster, "db", URL + "2", "v2")
        app.wait_for_log("delaying the restart")
        wait_for_renewals(fake_cluster)
        # The random delay may be that short.
        if app.lines == ["started"]:
            wait_for_hold(fake_cluster, "db v")


@LONG
@pytest.mark.parametrize("options", [[], ["--mask"]], ids=["plain", "mask"])
def test_old_or_absent_cluster_does_not_disturb_the_program(
    launch: Launch, fake_cluster: FakeCluster, options: list
) -> None:
    fake_cluster.hold_refusal = "UnknownOperationException"
    with launch(*LOGIN, *options) as app:
        wait_for_renewals(fake_cluster)
        fake_cluster.hold_refusal = None
        wait_for_renewals(fake_cluster)
        fake_cluster.responsive.clear()
        wait_for_renewals(fake_cluster)
        fake_cluster.responsive.set()
        wait_for_renewals(fake_cluster)

        holder = detached_holder(app.process.pid)
        fake_cluster.responsive.clear()
        os.killpg(app.process.pid, signal.SIGTERM)
        assert app.process.wait(5) == -signal.SIGTERM
        wait_for(lambda: not holder or state(holder) in ("", "Z"), 5, "the holder to end")
        assert (app.lines, app.log) == (["started"], "")


@LONG
@pytest.mark.parametrize(
    "through", [[], ["unshare", "--map-root-user", "--pid", "--fork", "--mount-proc"]], ids=["plain", "process 1"]
)
def test_node_lists_the_program_while_it_runs(node: Node, sm: Any, name: str, tmp_path: Path, through: list) -> None:
    if through and subprocess.run([*through, "true"]).returncode:
        pytest.skip("this machine has no PID namespaces")

    def programs() -> list[str]:
        usage = call(node, None, "GetSecretUsage", secret=secret)["secrets"][0]
        return [holder["program"] for holder in usage.get("holders", [])]

    secret = store(sm, new_value(), f"{name}/DB_PASSWORD")
    parameter = new_path() + "/PGPASSWORD"
    put_parameter(node.client(service="ssm"), parameter)
    script = "echo started; until [ -e finished ]; do sleep 0.05; done"
    options = ["--prefix", f"{name}/", "--env", f"OTHER=ssm:{parameter}"]
    with run_script(node, tmp_path, *options, script=script, through=through) as app:
        wait_for(lambda: programs() == ["sh"], 20, "the hold")
        (tmp_path / "finished").touch()
        assert app.status() == 0
        wait_for(lambda: programs() == [], 5, "the release")
