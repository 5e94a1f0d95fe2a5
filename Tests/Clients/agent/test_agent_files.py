"""The files that `conclave agent` writes: links, file types, modes and conflicting paths."""

from __future__ import annotations

import os
import stat
import subprocess
from pathlib import Path

import pytest

from support.agent import mode, put, startup_error, wait_for_content, wait_for_log
from support.node import executable
from support.operator import conclave

pytestmark = [pytest.mark.about("agent"), pytest.mark.usefixtures("sample_secrets")]


as_root = pytest.mark.skipif(os.getuid() != 0, reason="needs a second user, a device or a mount")
OTHER_USER = 54321


# ---------------------------------------------------------------- links


def test_symlinks_are_followed_and_preserved(start_agent, pod, fake_cluster, tmp_path):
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
    agent = start_agent(
        pod, "--refresh-seconds", "1", "--reload-command", "true", *(f"--secret=x={app}/{path}" for path in paths)
    )
    for value in ("pl41n-x", "pl41n-new"):
        put(fake_cluster, "x", value)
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
def test_another_users_symlink_is_followed_only_into_their_directory(start_agent, pod, fake_cluster, tmp_path):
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
    agent = start_agent(pod, "--refresh-seconds", "1", "--secret", f"x={current}/secrets/x")
    wait_for_content(release / "secrets" / "x", "pl41n-x")
    point_to(release / ".." / "private")
    wait_for_log(agent, "belongs to another user")
    assert not os.listdir(private / "secrets")


def test_a_hard_link_that_keeps_the_old_value_is_reported(start_agent, pod, tmp_path):
    (tmp_path / "x").write_text("old")
    os.link(tmp_path / "x", tmp_path / "copy")
    wait_for_log(start_agent(pod, "--secret", f"x={tmp_path}/x"), "other hard links to the file keep the old value")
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


def test_path_that_becomes_invalid_later_affects_only_its_own_file(start_agent, pod, fake_cluster, tmp_path):
    late = tmp_path / "late"
    secrets = (f"y={late}/pipe", f"y={late}/f", f"x={late}/./f", f"y={late}/good", f"x={tmp_path}/x")
    agent = start_agent(pod, "--refresh-seconds", "1", *(f"--secret={secret}" for secret in secrets))
    wait_for_log(agent, f"there is no directory '{late}'")
    (tmp_path / "made").mkdir()
    os.mkfifo(tmp_path / "made" / "pipe")
    (tmp_path / "made").rename(late)
    wait_for_content(late / "good", "pl41n-y")
    wait_for_log(agent, "is a named pipe")
    wait_for_log(agent, "are the same file")
    put(fake_cluster, "x", "pl41n-new")
    wait_for_content(tmp_path / "x", "pl41n-new")
    assert (late / "pipe").is_fifo() and not (late / "f").exists()


def test_a_pipe_as_pid_file_does_not_block_the_agent(start_agent, pod, tmp_path):
    os.mkfifo(tmp_path / "pid")
    agent = start_agent(pod, "--secret", f"x={tmp_path}/x", "--reload-pid-file", str(tmp_path / "pid"))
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
def test_a_secret_does_not_replace_a_file_that_the_agent_uses(pod, fake_cluster, tmp_path, path, use):
    (tmp_path / "agent.yaml").write_text(
        "listen: 127.0.0.1:0\ntoken-file: token\nreload-pid-file: pid\nsecrets: [{name: y, path: y}]\n"
    )
    (tmp_path / "keys").write_text("[default]\naws_access_key_id = AKIAUSER\naws_secret_access_key = x\n")
    (tmp_path / "keys").chmod(0o600)
    identity = ("--shared-credentials-file", "keys") if path == "keys" else ()
    path = path.format(authority=fake_cluster.authority.file.name)
    message = startup_error(pod, tmp_path, "--config", "agent.yaml", "--secret", f"x=./{path}", *identity)
    assert f"and {use}" in message and "are the same file" in message


def test_token_file_cannot_overwrite_the_web_identity_token(pod, tmp_path):
    assert "and the web identity token file" in startup_error(
        pod, tmp_path, "--listen", "127.0.0.1:0", "--token-file", "identity"
    )
    assert (tmp_path / "identity").read_text() == "a.b.c\n"


# ---------------------------------------------------------------- the probe and the configuration


def test_documented_startup_probe_passes_once_the_files_exist(start_agent, pod, fake_cluster, tmp_path):
    manual = (Path(__file__).parents[3] / "docs/use/pods.md").read_text()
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

    start_agent(pod, "--secret", f"prod/db={tmp_path}/password")
    early = probe()
    assert early.returncode == 1 and f"'{tmp_path}/password' is not ready" in early.stderr
    put(fake_cluster, "prod/db", "pl41n-db")
    wait_for_content(tmp_path / "password", "pl41n-db")
    assert probe().returncode == 0


@pytest.mark.parametrize(
    ("mode", "sentence"), [("416", 'like "0640"'), ("420", 'like "0644"'), ("0666", "lets everybody change")]
)
def test_agent_rejects_decimal_and_world_writable_file_modes(tmp_path, mode, sentence):
    # The agent reads its config file before it notices the missing endpoint, so it never starts.
    (tmp_path / "agent.yaml").write_text(f"secrets: [{{name: db, path: {tmp_path / 'db'}, mode: {mode}}}]\n")
    done = conclave("agent", "--config", tmp_path / "agent.yaml")
    assert done.returncode != 0 and sentence in done.stderr
