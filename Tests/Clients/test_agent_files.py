"""Tests `conclave agent` with the file system: path resolution, pending reloads, and the effects of SIGHUP."""

from __future__ import annotations

import json
import os
import signal
import socket
import stat
import subprocess
from pathlib import Path

import pytest

import test_agent
from support.marks import LONG
from support.node import executable, plain_environment
from support.waiting import wait_for
from test_agent import ROLE, Agent, FakeCluster

pytestmark = pytest.mark.about("agent")

cluster = test_agent.cluster
pod = test_agent.pod
start = test_agent.start

as_root = pytest.mark.skipif(os.getuid() != 0, reason="needs a second user, a device or a mount")
OTHER_USER = 54321


@pytest.fixture(autouse=True)
def values(cluster: FakeCluster) -> None:
    put(cluster, "x", "pl41n-x")
    put(cluster, "y", "pl41n-y")


def put(cluster: FakeCluster, name: str, value: str) -> None:
    cluster.values[name, "AWSCURRENT"] = {"SecretString": value}


def wait_for_content(path: Path, text: str) -> None:
    wait_for(lambda: path.exists() and path.read_text() == text, 20, f"the content of {path.name}")


def wait_for_log(agent: Agent, text: str, count: int = 1) -> None:
    wait_for(lambda: agent.log.read_text().count(text) >= count, 20, f"'{text}' in the log")


def wait_for_polls(cluster: FakeCluster, count: int = 2) -> None:
    """Waits until the agent has completed `count` new polls of the secret `x`."""
    before = cluster.reads.count("x")
    wait_for(lambda: cluster.reads.count("x") > before + count, 30, "more looks")


def startup_error(environment: dict, folder: Path, *options: object, before: tuple = ()) -> str:
    """Runs an agent that must fail to start, and returns its error output."""
    with open(folder / "errors", "w") as errors:
        done = subprocess.run(
            [str(word) for word in (*before, executable(), "agent", *options)],
            env=plain_environment(HOME=str(folder), **environment),
            cwd=folder,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=errors,
            timeout=15,
        )
    assert done.returncode == 1 and not done.stdout
    return (folder / "errors").read_text()


def mode(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


# ---------------------------------------------------------------- links


def test_symlinks_are_followed_and_preserved(start, pod, cluster, tmp_path):
    memory = tmp_path / "memory"
    app = tmp_path / "app"
    (memory / "deep").mkdir(parents=True)
    app.mkdir()
    (memory / "old").write_text("old")
    links = {
        "old": memory / "old",
        "dangling": "../memory/new",
        "chain": "second",
        "second": memory / "chained",
        "folder": memory / "deep",
    }
    for name, target in links.items():
        (app / name).symlink_to(target)
    (tmp_path / "token").symlink_to(memory / "token")
    # ".." after a link is the parent of the link's target.
    paths = {
        "old": "old",
        "dangling": "new",
        "chain": "chained",
        "folder/inside": "deep/inside",
        "folder/../beside": "beside",
    }
    agent = start(
        pod, "--refresh-seconds", "1", "--reload-command", "true", *(f"--secret=x={app}/{path}" for path in paths)
    )
    for value in ("pl41n-x", "pl41n-new"):
        put(cluster, "x", value)
        for target in paths.values():
            wait_for_content(memory / target, value)
    assert {path.name: path.is_symlink() for path in app.iterdir()} == dict.fromkeys(links, True)
    assert mode(memory / "old") == 0o400 and (memory / "token").exists()

    (app / "moved").symlink_to(memory / "elsewhere")
    (app / "moved").replace(app / "old")
    wait_for_content(memory / "elsewhere", "pl41n-new")
    assert agent.stop() == 0
    assert agent.token_file.is_symlink() and not (memory / "token").exists()


@as_root
@pytest.mark.parametrize("path", ["app/file", "app/folder/kept", "app/ours"])
def test_another_users_symlink_cannot_redirect_a_write(pod, tmp_path, path):
    app = tmp_path / "app"
    private = tmp_path / "private"
    app.mkdir()
    private.mkdir()
    (private / "kept").write_text("kept")
    (app / "file").symlink_to(private / "kept")
    (app / "folder").symlink_to(private)
    (app / "ours").symlink_to("file")
    for theirs in (app, app / "file", app / "folder"):
        os.lchown(theirs, OTHER_USER, OTHER_USER)
    for options in (("--listen", "none", "--secret", f"x={path}"), ("--listen", "127.0.0.1:0", "--token-file", path)):
        assert f"belongs to another user ({OTHER_USER})" in startup_error(pod, tmp_path, *options)
    assert os.listdir(private) == ["kept"] and (private / "kept").read_text() == "kept"


@as_root
def test_another_users_symlink_is_followed_only_into_their_directory(start, pod, cluster, tmp_path):
    release = tmp_path / "release"
    private = tmp_path / "private"
    current = tmp_path / "current"
    (release / "secrets").mkdir(parents=True)
    (private / "secrets").mkdir(parents=True)
    os.chown(release, OTHER_USER, OTHER_USER)

    def point_to(target: Path) -> None:
        (tmp_path / "next").symlink_to(target)
        os.lchown(tmp_path / "next", OTHER_USER, OTHER_USER)
        (tmp_path / "next").replace(current)

    point_to(release)
    agent = start(pod, "--refresh-seconds", "1", "--secret", f"x={current}/secrets/x")
    wait_for_content(release / "secrets" / "x", "pl41n-x")
    point_to(release / ".." / "private")
    wait_for_log(agent, "belongs to another user")
    assert not os.listdir(private / "secrets")


def test_a_hard_link_that_keeps_the_old_value_is_reported(start, pod, tmp_path):
    (tmp_path / "x").write_text("old")
    os.link(tmp_path / "x", tmp_path / "copy")
    wait_for_log(start(pod, "--secret", f"x={tmp_path}/x"), "other hard links to the file keep the old value")
    assert (tmp_path / "x").read_text() == "pl41n-x" and (tmp_path / "copy").read_text() == "old"


# ---------------------------------------------------------------- non-regular files


def make_socket(path: Path) -> None:
    os.mknod(path, stat.S_IFSOCK | 0o600)


def link_to_pipe(path: Path) -> None:
    os.mkfifo(path.with_name("pipe"))
    path.symlink_to("pipe")


@pytest.mark.parametrize(
    ("make", "sentence"),
    [
        (os.mkfifo, "is a named pipe"),
        (link_to_pipe, "is a named pipe"),
        (os.mkdir, "is a directory"),
        (make_socket, "is a socket"),
        pytest.param(lambda path: os.mknod(path, stat.S_IFCHR | 0o600, os.makedev(1, 3)), "is a device", marks=as_root),
        (lambda path: path.symlink_to(path.name), "form a loop"),
        (lambda path: path.symlink_to("/proc/self/fd/1"), "leads to an open file of a process"),
        (lambda path: path.symlink_to("identity/below"), "Not a directory"),
    ],
)
def test_non_regular_file_is_refused_and_left_untouched(pod, tmp_path, make, sentence):
    make(tmp_path / "it")
    before = (tmp_path / "it").lstat()
    assert sentence in startup_error(pod, tmp_path, "--listen", "none", "--secret", "x=it")
    assert sentence in startup_error(pod, tmp_path, "--listen", "127.0.0.1:0", "--token-file", "it")
    assert os.path.samestat(before, (tmp_path / "it").lstat())


@as_root
def test_a_mounted_file_is_refused_with_the_advice_to_mount_its_directory(pod, tmp_path):
    (tmp_path / "outside").write_text("old")
    (tmp_path / "inside").touch()
    mounted = ("unshare", "--mount", "sh", "-c", 'mount --bind outside inside && exec "$@"', "sh")
    if subprocess.run([*mounted, "true"], cwd=tmp_path, capture_output=True).returncode != 0:
        pytest.skip("this machine allows no mounts")
    message = startup_error(pod, tmp_path, "--listen", "none", "--secret", "x=inside", before=mounted)
    assert "'inside' is a mount point" in message and "mount its directory" in message
    assert (tmp_path / "outside").read_text() == "old"


def test_path_that_becomes_invalid_later_affects_only_its_own_file(start, pod, cluster, tmp_path):
    late = tmp_path / "late"
    secrets = (f"y={late}/pipe", f"y={late}/f", f"x={late}/./f", f"y={late}/good", f"x={tmp_path}/x")
    agent = start(pod, "--refresh-seconds", "1", *(f"--secret={secret}" for secret in secrets))
    wait_for_log(agent, f"there is no directory '{late}'")
    (tmp_path / "made").mkdir()
    os.mkfifo(tmp_path / "made" / "pipe")
    (tmp_path / "made").rename(late)
    wait_for_content(late / "good", "pl41n-y")
    wait_for_log(agent, "is a named pipe")
    wait_for_log(agent, "are the same file")
    put(cluster, "x", "pl41n-new")
    wait_for_content(tmp_path / "x", "pl41n-new")
    assert (late / "pipe").is_fifo() and not (late / "f").exists()


def test_a_pipe_as_pid_file_does_not_block_the_agent(start, pod, tmp_path):
    os.mkfifo(tmp_path / "pid")
    agent = start(pod, "--secret", f"x={tmp_path}/x", "--reload-pid-file", str(tmp_path / "pid"))
    wait_for_log(agent, "is not a regular file")
    assert agent.stop() == 0


# ---------------------------------------------------------------- conflicting paths


@pytest.mark.parametrize("other", ["d/./f", "d//f", "d/../d/f", "{folder}/d/f", "linked/f", "link", "hard"])
def test_two_paths_to_the_same_file_are_refused(pod, tmp_path, other):
    (tmp_path / "d").mkdir()
    (tmp_path / "linked").symlink_to("d")
    (tmp_path / "link").symlink_to("d/f")
    if other == "hard":
        (tmp_path / "d/f").touch()
        os.link(tmp_path / "d/f", tmp_path / "hard")
    other = other.format(folder=tmp_path)
    message = startup_error(pod, tmp_path, "--listen", "none", "--secret", "x=d/f", "--secret", f"y={other}")
    assert f"the file of the secret x ('d/f') and the file of the secret y ('{other}') are the same file" in message


@pytest.mark.parametrize(
    ("path", "use"),
    [
        ("token", "the token file"),
        ("agent.yaml", "the configuration file"),
        ("identity", "the web identity token file"),
        ("keys", "the credentials file"),
        ("cluster/{authority}", "the CA bundle"),
        ("pid", "the pid file"),
        ("errors", "the agent's log"),
        (".y.reload", "the reload marker of 'y'"),
    ],
)
def test_a_secret_does_not_replace_a_file_that_the_agent_uses(pod, cluster, tmp_path, path, use):
    (tmp_path / "agent.yaml").write_text(
        "listen: 127.0.0.1:0\ntoken-file: token\nreload-pid-file: pid\nsecrets: [{name: y, path: y}]\n"
    )
    (tmp_path / "keys").write_text("[default]\naws_access_key_id = AKIAUSER\naws_secret_access_key = x\n")
    (tmp_path / "keys").chmod(0o600)
    identity = ("--shared-credentials-file", "keys") if path == "keys" else ()
    path = path.format(authority=cluster.authority.file.name)
    message = startup_error(pod, tmp_path, "--config", "agent.yaml", "--secret", f"x=./{path}", *identity)
    assert f"and {use}" in message and "are the same file" in message


def test_token_file_cannot_overwrite_the_web_identity_token(pod, tmp_path):
    assert "and the web identity token file" in startup_error(
        pod, tmp_path, "--listen", "127.0.0.1:0", "--token-file", "identity"
    )
    assert (tmp_path / "identity").read_text() == "a.b.c\n"


# ---------------------------------------------------------------- reloads


@pytest.mark.parametrize("end", [signal.SIGTERM, signal.SIGKILL])
def test_pending_reload_survives_an_agent_restart(start, pod, cluster, tmp_path, end):
    app = tmp_path / "app"
    works = tmp_path / "works"
    trace = tmp_path / "told"
    app.mkdir()
    options = (
        "--refresh-seconds",
        "1",
        "--secret",
        f"x={app}/x",
        "--reload-command",
        f"test -e {works} && cat {app}/x >> {trace}",
    )
    agent = start(pod, *options)
    wait_for_log(agent, "the application was not told")
    agent.signal(end)
    agent.process.wait(10)
    assert {path.name: path.read_text() for path in app.iterdir()} == {"x": "pl41n-x", ".x.reload": ""}

    # The pending reload runs even while the cluster is unavailable.
    works.touch()
    cluster.refusal = 503
    agent = Agent(tmp_path, pod, *options)
    try:
        wait_for_log(agent, "ran the reload command")
    finally:
        agent.stop()
    assert os.listdir(app) == ["x"]

    cluster.refusal = None
    start(pod, *options)
    wait_for_polls(cluster, 1)
    assert trace.read_text() == "pl41n-x"


def test_pending_reload_runs_once_its_directory_exists(start, pod, tmp_path):
    volume = tmp_path / "volume"
    trace = tmp_path / "told"
    volume.mkdir()
    (volume / "x").write_text("pl41n-x")
    (volume / "x").chmod(0o400)
    (volume / ".x.reload").touch()
    agent = start(
        pod, "--refresh-seconds", "1", "--secret", f"x={tmp_path}/app/x", "--reload-command", f"echo told > {trace}"
    )
    wait_for_log(agent, "there is no directory")
    volume.rename(tmp_path / "app")
    wait_for_content(trace, "told\n")


def test_reload_interrupted_by_a_kill_runs_again(start, pod, tmp_path):
    killed = tmp_path / "killed"
    trace = tmp_path / "told"
    options = (
        "--secret",
        f"x={tmp_path}/x",
        "--reload-command",
        f"if mkdir {killed}; then kill -KILL $PPID; else echo told > {trace}; fi",
    )
    assert Agent(tmp_path, pod, *options).process.wait(20) == -signal.SIGKILL
    start(pod, *options)
    wait_for_content(trace, "told\n")


def test_a_reload_command_may_change_the_mode(start, pod, cluster, tmp_path):
    file = tmp_path / "x"
    trace = tmp_path / "told"
    agent = start(
        pod,
        "--refresh-seconds",
        "1",
        "--secret",
        f"x={file}",
        "--reload-command",
        f"chmod 440 {file}; umask >> {trace}",
    )
    wait_for_log(agent, "ran the reload command")
    wait_for_polls(cluster)
    assert trace.read_text() == "0077\n" and mode(file) == 0o440
    # A mode change by anyone else is reverted, and the reload command runs again.
    file.chmod(0o644)
    wait_for_log(agent, "ran the reload command", 2)
    assert mode(file) == 0o440


def test_external_mode_change_is_reverted_while_the_reload_fails(start, pod, cluster, tmp_path):
    file = tmp_path / "x"
    agent = start(pod, "--refresh-seconds", "3600", "--secret", f"x={file}", "--reload-command", "false")
    wait_for_log(agent, "the application was not told")
    file.chmod(0o644)
    wait_for_log(agent, "the application was not told", agent.log.read_text().count("the application was not told") + 1)

    def is_restored() -> bool:
        # Keep signalling, since a refresh does not touch file modes while the reload command runs.
        agent.signal(signal.SIGHUP)
        return mode(file) == 0o400

    wait_for(is_restored, 20, "the mode", every=0.3)


def test_restoring_a_mode_does_not_trigger_a_reload(start, pod, cluster, tmp_path):
    file = tmp_path / "x"
    trace = tmp_path / "told"
    agent = start(pod, "--refresh-seconds", "1", "--secret", f"x={file}", "--reload-command", f"echo >> {trace}")
    wait_for_log(agent, "ran the reload command")
    file.chmod(0o644)
    wait_for(lambda: mode(file) == 0o400, 20, "the mode")
    wait_for_polls(cluster, 1)
    assert trace.read_text() == "\n"


@LONG
def test_failures_do_not_slow_the_other_secrets(start, pod, cluster, tmp_path):
    """Eight polls take 8 s. With exponential backoff they would take more than 90 s."""
    start(
        pod,
        "--refresh-seconds",
        "1",
        "--secret",
        f"missing={tmp_path}/m",
        "--secret",
        f"x={tmp_path}/x",
        "--reload-command",
        "false",
    )
    wait_for(lambda: cluster.reads.count("x") >= 8, 40, "eight looks")


def test_only_the_missing_secret_is_retried(start, pod, cluster, tmp_path):
    start(pod, "--refresh-seconds", "3600", "--secret", f"late={tmp_path}/late", "--secret", f"x={tmp_path}/x")
    wait_for_content(tmp_path / "x", "pl41n-x")
    put(cluster, "late", "pl41n-late")
    wait_for_content(tmp_path / "late", "pl41n-late")
    wait_for(lambda: cluster.reads.count("late") == 2, 20, "the second try")
    assert cluster.reads.count("x") == 1


# ---------------------------------------------------------------- the configuration


def test_sighup_reloads_the_configuration(start, pod, cluster, tmp_path):
    file = tmp_path / "agent.yaml"
    x = tmp_path / "x"
    y = tmp_path / "y"
    trace = tmp_path / "told"
    del pod["AWS_ROLE_ARN"]
    file.write_text(f"role-arn: {ROLE}\nsecrets: [{{name: x, path: {x}}}]\n")
    agent = start(pod, "--config", str(file))
    wait_for_content(x, "pl41n-x")

    def change(text: str) -> None:
        file.write_text(text)
        agent.signal(signal.SIGHUP)

    change(
        f"role-arn: {ROLE}2\ntoken-owner: '{os.getuid()}'\nreload-command: cat {y} > "
        f"{trace}\nsecrets: [{{name: y, path: {y}, mode: '0440'}}]\n"
    )
    wait_for_content(trace, "pl41n-y")
    assert (
        mode(y) == 0o440
        and cluster.requests[-1]["RoleArn"] == f"{ROLE}2"
        and cluster.reads == ["x", "y"]
        and x.exists()
    )
    wait_for_log(agent, "takes effect at the next start")

    mistakes = {
        "a: b: c": "is not valid YAML",
        "": "is empty",
        f"role-arn: {ROLE}\nsecrets: [{{name: x, path: {file}}}]": "are the same file",
    }
    for number, (text, cause) in enumerate(mistakes.items()):
        put(cluster, "y", f"pl41n-{number}")
        change(text)
        wait_for_content(trace, f"pl41n-{number}")
        errors = [json.loads(line) for line in agent.log.read_text().splitlines() if "keeping the old one" in line]
        assert cause in errors[number]["reason"]

    # Sessions of a role that is no longer configured are not served.
    cluster.refusal = 503
    change(f"role-arn: {ROLE}3\n")
    wait_for(lambda: agent.request()[0] == 503, 20, "the end of the old role's credentials")


def test_sighup_keeps_a_configuration_read_from_a_pipe(start, pod, cluster, tmp_path):
    pipe = tmp_path / "agent.yaml"
    os.mkfifo(pipe)
    with subprocess.Popen(["sh", "-c", f"echo 'secrets: [{{name: x, path: {tmp_path}/x}}]' > {pipe}"]):
        agent = start(pod, "--config", str(pipe))
    wait_for_content(tmp_path / "x", "pl41n-x")
    put(cluster, "x", "pl41n-new")
    agent.signal(signal.SIGHUP)
    wait_for_content(tmp_path / "x", "pl41n-new")


@pytest.mark.parametrize("text", ["", "# nothing yet\n", "---\n", "{}", "secrets:\n"])
def test_empty_configuration_is_reported_as_the_cause(pod, tmp_path, text):
    (tmp_path / "agent.yaml").write_text(text)
    no_directory = {"XDG_RUNTIME_DIR": "", "RUNTIME_DIRECTORY": ""}
    for environment, options in (({}, ()), ({**pod, **no_directory}, ()), (pod, ("--listen", "none"))):
        message = startup_error(environment, tmp_path, "--config", "agent.yaml", *options)
        assert "the configuration file 'agent.yaml' is empty" in message and "--token-file" not in message


# ---------------------------------------------------------------- several nodes


def test_agent_fails_over_to_a_working_node(start, pod, cluster, tmp_path):
    second = FakeCluster(cluster.authority.folder, like=cluster)
    try:
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            urls = [
                f"https://127.0.0.1:{closed.getsockname()[1]}",
                pod.pop("AWS_ENDPOINT_URL"),
                second.environment["AWS_ENDPOINT_URL"],
            ]
            (tmp_path / "agent.yaml").write_text(f"endpoint-url: {json.dumps(urls)}\n")
            agent = start(
                pod, "--config", str(tmp_path / "agent.yaml"), "--refresh-seconds", "1", "--secret", f"x={tmp_path}/x"
            )
            assert agent.lines["AWS_ENDPOINT_URL"] == urls[0]
            wait_for_content(tmp_path / "x", "pl41n-x")
            assert not second.reads

            second.sessions = cluster.sessions
            cluster.refusal = 503
            put(cluster, "x", "pl41n-new")
            wait_for_content(tmp_path / "x", "pl41n-new")
            assert (
                second.reads
                and "changed to another node" in agent.log.read_text()
                and "cannot refresh" not in agent.log.read_text()
            )

            def once() -> subprocess.CompletedProcess:
                command = [executable(), "agent", "credentials", "--endpoint-url", ", ".join(urls)]
                return subprocess.run(
                    command,
                    env=plain_environment(**pod),
                    stdin=subprocess.DEVNULL,
                    capture_output=True,
                    text=True,
                    timeout=60,
                )

            agent.stop()
            assert json.loads(once().stdout)["AccessKeyId"] == "ASIA2"
            # A refusal is final: the agent does not try the next node.
            cluster.refusal = 403
            assert "AccessDenied" in once().stderr and second.sessions == 2
    finally:
        second.end()


@pytest.mark.real
def test_agent_fails_over_from_hanging_nodes(pod, cluster, tmp_path):
    """One node never finishes the TLS handshake, and another never responds."""
    hanging = FakeCluster(cluster.authority.folder, like=cluster)
    hanging.responsive.clear()
    with socket.create_server(("127.0.0.1", 0)) as silent:
        urls = [
            f"https://127.0.0.1:{silent.getsockname()[1]}",
            hanging.environment["AWS_ENDPOINT_URL"],
            pod["AWS_ENDPOINT_URL"],
        ]
        agent = Agent(tmp_path, pod, "--endpoint-url", ",".join(urls), "--secret", f"x={tmp_path}/x")
        try:
            wait_for((tmp_path / "x").exists, 60, "the file")
        finally:
            agent.process.kill()
            agent.process.wait()
            hanging.end()


# ---------------------------------------------------------------- the probe


def test_documented_startup_probe_passes_once_the_files_exist(start, pod, cluster, tmp_path):
    manual = (Path(__file__).parents[2] / "docs/use/pods.md").read_text()
    program, *words = (
        manual.split("startupProbe: {exec: {command: [")[1]
        .split("]")[0]
        .replace("/run/agent", str(tmp_path))
        .split(", ")
    )
    assert program == "conclave"

    def probe() -> subprocess.CompletedProcess:
        return subprocess.run(
            [executable(), *words], env={}, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60
        )

    start(pod, "--secret", f"prod/db={tmp_path}/password")
    early = probe()
    assert early.returncode == 1 and f"'{tmp_path}/password' is not ready" in early.stderr
    put(cluster, "prod/db", "pl41n-db")
    wait_for_content(tmp_path / "password", "pl41n-db")
    assert probe().returncode == 0
