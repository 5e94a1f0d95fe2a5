"""Commands that set up a node, such as `init` and `check`: what they create, refuse and report."""

from __future__ import annotations

import json
import os
import shutil
import stat
import subprocess
from pathlib import Path

import pytest

from support.disk import small_file_system
from support.marks import LONG
from support.node import executable, plain_environment
from support.operator import conclave, refusal

pytestmark = pytest.mark.about("kernel")


def init(data: Path, *options: str, **more):
    return conclave("operator", "init", "--data-dir", data, "--region", "us-east-1", *options, **more)


def test_refused_init_leaves_no_files(tmp_path):
    data = tmp_path / "data"
    seal = tmp_path / "seal.key"
    for options in (
        ["--listen", "nowhere"],
        ["--peer-listen", "0.0.0.0:8444"],
        ["--tls-names", "a b"],
        ["--account", "1"],
    ):
        refusal(init(data, "--seal-key-file", str(seal), *options))
        assert list(tmp_path.iterdir()) == []
    seal.write_text("no key")
    seal.chmod(0o600)
    assert "is not a seal key" in refusal(init(data, "--seal-key-file", str(seal)))
    assert seal.read_text() == "no key" and not data.exists()


def make_key(path: Path) -> Path:
    path.parent.mkdir(exist_ok=True)
    path.touch(0o600)
    path.write_bytes(os.urandom(32))
    return path


def test_init_uses_an_existing_seal_key(tmp_path):
    """A package or platform may provide the key beforehand. systemd passes it to the service as a credential."""
    data = tmp_path / "data"
    key = make_key(tmp_path / "credentials" / "seal.key")
    assert init(data, "--seal-key-file", str(key)).returncode == 0 and not (data / "seal.key").exists()
    assert "cannot open" in refusal(conclave("operator", "check", "--data-dir", data))
    # The systemd unit calls the command without "operator".
    for command in (["operator", "check"], ["check"]):
        assert conclave(*command, "--data-dir", data, CREDENTIALS_DIRECTORY=str(key.parent)).returncode == 0


@LONG
def test_check_reports_effective_settings_and_startup_errors(own_node, tmp_path):
    file = tmp_path / "conclave.yaml"
    file.write_text(f"data-dir: {own_node.data}\nlisten: 127.0.0.1:1\npeer-listen: 127.0.0.1:2\n")
    variables = {"CONCLAVE_PEER_LISTEN": "127.0.0.1:4", "CONCLAVE_LISTN": "x"}
    done = conclave("operator", "check", "--config", file, "--listen", "127.0.0.1:3", "--format", "json", **variables)
    reported = {setting["setting"]: (setting["value"], setting["from"]) for setting in json.loads(done.stdout)}
    assert reported == {
        "data-dir": (str(own_node.data), f"data-dir in '{file}'"),
        "listen": ("127.0.0.1:3", "--listen"),
        "peer-listen": ("127.0.0.1:4", "CONCLAVE_PEER_LISTEN"),
    }
    assert "CONCLAVE_LISTN" in done.stderr
    mistakes = [
        (f"data-dir: {own_node.data}\nlisten: nowhere", "is not an address"),
        (f"data-dir: {own_node.data}\nseal-key-file: /nowhere", "cannot open '/nowhere'"),
        (f"data-dir: {tmp_path}", "holds no node"),
    ]
    for text, expected in mistakes:
        file.write_text(text)
        assert expected in refusal(conclave("operator", "check", "--config", file))


@pytest.mark.skipif(os.getuid() != 0, reason="only root can give files away")
def test_check_by_another_user_says_to_run_as_the_owner(tmp_path):
    """Otherwise, run as root, `check` would reject a key that the node's user may read and advise removing
    that access.
    """
    data = tmp_path / "data"
    key = make_key(tmp_path / "seal.key")
    assert init(data, "--seal-key-file", str(key)).returncode == 0
    for path in [data, *data.rglob("*")]:
        shutil.chown(path, "nobody")
    shutil.chown(key, group="nogroup")
    key.chmod(0o640)
    assert "belongs to another user; run conclave as its owner" in refusal(
        conclave("operator", "check", "--data-dir", data, "--seal-key-file", key)
    )


def test_init_restricts_an_empty_directory_but_leaves_a_nonempty_one_unchanged(tmp_path):
    empty = tmp_path / "empty"
    used = tmp_path / "used"
    for directory in (empty, used):
        directory.mkdir(mode=0o755)
    (used / "something").touch()
    assert init(empty, "--format", "JSON").returncode == 0
    assert stat.S_IMODE(empty.stat().st_mode) == 0o700
    assert "chmod 700" in refusal(init(used))
    assert stat.S_IMODE(used.stat().st_mode) == 0o755 and [path.name for path in used.iterdir()] == ["something"]


@pytest.mark.parametrize("given", [False, True])
def test_init_creates_nothing_if_it_cannot_print_the_root_key(tmp_path, given):
    """The root key is shown only once, so a cluster must not be left behind with a key that nobody has seen."""
    key = tmp_path / "key"
    if given:
        make_key(key)
    with open("/dev/full", "wb") as full:
        done = subprocess.run(
            [
                executable(),
                "operator",
                "init",
                "--data-dir",
                str(tmp_path / "data"),
                "--region",
                "us-east-1",
                "--seal-key-file",
                str(key),
            ],
            env=plain_environment(),
            stdin=subprocess.DEVNULL,
            stdout=full,
            stderr=subprocess.PIPE,
            text=True,
            timeout=60,
        )
    assert done.returncode != 0 and "nothing was made" in done.stderr
    assert list(tmp_path.iterdir()) == [key][:given]


def test_token_create_fails_if_it_cannot_print_the_token(own_node):
    with open("/dev/full", "wb") as full:
        done = subprocess.run(
            [executable(), "cluster", "token", "create", "--data-dir", str(own_node.data)],
            env=plain_environment(),
            stdin=subprocess.DEVNULL,
            stdout=full,
            stderr=subprocess.PIPE,
            text=True,
            timeout=60,
        )
    assert done.returncode == 1 and "No space left" in done.stderr


def test_init_reports_an_earlier_interrupted_init(tmp_path):
    data = tmp_path / "data"
    assert init(data).returncode == 0
    (data / "keyring").unlink()  # `init` writes this file last.
    assert "cut short" in refusal(init(data)) and "seal.key" not in refusal(init(data))


@pytest.mark.skipif(os.getuid() != 0, reason="only root can give files away")
def test_only_the_directory_owner_can_hold_an_upgrade(tmp_path):
    """The node could not read a hold file owned by another user, and would fail to start."""
    data = tmp_path / "data"
    assert init(data).returncode == 0
    os.chown(data / "keyring", 1, 1)
    assert "another user" in refusal(conclave("cluster", "upgrade", "--hold", "--data-dir", data))
    os.chown(data / "keyring", os.geteuid(), os.getegid())
    assert conclave("cluster", "upgrade", "--hold", "--data-dir", data).returncode == 0


def test_init_on_a_full_disk_leaves_no_files(tmp_path):
    with small_file_system(tmp_path / "disk", 1) as disk:
        refusal(init(disk / "data"))
        assert list(disk.iterdir()) == []
