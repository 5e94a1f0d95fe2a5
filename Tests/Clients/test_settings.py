"""Settings, files and error messages from an operator's view: valid settings take effect, and errors name
their cause.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import stat
import subprocess
import urllib.request
from pathlib import Path

import pytest

from harness.network import free_ports
from support.disk import small_file_system
from support.marks import LONG
from support.node import REPOSITORY, Node, executable, plain_environment
from support.operator import conclave, refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")


def log_lines(node: Node, message: str) -> list:
    lines = (json.loads(line) for line in node.log.read_text().splitlines() if line.startswith("{"))
    return [line for line in lines if line["message"] == message]


WARNING = "environment variables that are not settings are ignored"


# ---------------------------------------------------------------- environment variables and the configuration file


def test_packaged_config_file_lists_every_setting(own_node, tmp_path):
    lines = re.findall(r"^#?([a-z0-9-]+): (.+)$", (REPOSITORY / "Deploy" / "conclave.yaml").read_text(), flags=re.M)
    offered = re.findall(r"^  --([a-z0-9-]+)(?:, --[a-z-]+)? <", conclave("serve", "--help").stdout, flags=re.M)
    assert sorted(name for name, _ in lines) == sorted(set(offered) - {"config"})
    # The example values are valid as they are, except for file paths.
    file = tmp_path / "conclave.yaml"
    file.write_text("\n".join(f"{name}: {value}" for name, value in lines if "/" not in value))
    done = conclave("check", "--config", file, "--data-dir", own_node.data)
    assert done.returncode == 0, done.stderr


def test_config_file_is_read_from_conclave_config(make_node, tmp_path):
    file = tmp_path / "conclave.yaml"
    lines = [
        "# für die erste Umgebung",
        "ops-listen: 127.0.0.1:0",
        "tls-names: [a.example, b.example]",
        "peer-advertise: ~",
        "",
    ]
    file.write_bytes("\r\n".join(lines).encode("utf-16"))
    node = make_node().start(environment={"CONCLAVE_CONFIG": str(file)})
    assert (node.data / "ops-address").exists()
    with node.connect() as connection:
        assert {"a.example", "b.example"} <= {value for _, value in connection.socket.getpeercert()["subjectAltName"]}


def test_unknown_variables_are_logged_and_empty_ones_count_as_unset(make_node):
    names = ("OPS_LISTEN", "API_ADVERTISE", "TLS_KEY_FILE", "TLS_CERTIFICATE_FILE", "JOIN", "CONFIG", "SEAL_KEY_FILE")
    empty = {f"CONCLAVE_{name}": "" for name in names}
    node = make_node().start(environment={**empty, "CONCLAVE_LISTN": "0.0.0.0:1", "CONCLAVE_DATADIR": "/d"})
    assert [line["variables"] for line in log_lines(node, WARNING)] == [["CONCLAVE_DATADIR", "CONCLAVE_LISTN"]]


def test_variables_of_project_scripts_cause_no_warning(make_node):
    scripts = [
        REPOSITORY / "Tests" / "run",
        *(path for path in (REPOSITORY / "Cluster").rglob("*") if path.is_file() and path.suffix != ".pyc"),
    ]
    names = {name for script in scripts for name in re.findall(r"CONCLAVE_[A-Z_]+", script.read_text())}
    assert "CONCLAVE_STATE_DIR" in names
    node = make_node().start(environment=dict.fromkeys(names - {"CONCLAVE_LOG_LEVEL"}, "x"))
    assert log_lines(node, WARNING) == []


def test_commands_read_the_data_directory_from_the_environment(own_node):
    wait_for(
        lambda: conclave("cluster", "status", CONCLAVE_DATA_DIR=str(own_node.data)).returncode == 0,
        20,
        "a healthy node",
    )
    assert "no data directory" in refusal(conclave("cluster", "members"))


def test_seal_key_comes_from_its_variable_and_a_missing_key_names_the_flag(own_node, tmp_path):
    file = tmp_path / "snapshot"
    seal_key = own_node.data / "seal.key"
    assert conclave("operator", "snapshot", "save", file, "--data-dir", own_node.data).returncode == 0
    inspected = conclave("operator", "snapshot", "inspect", file, CONCLAVE_SEAL_KEY_FILE=str(seal_key))
    assert inspected.returncode == 0, inspected.stderr
    assert "--seal-key-file" in refusal(conclave("operator", "snapshot", "inspect", file))
    own_node.stop()
    seal_key.rename(tmp_path / "seal.key")
    for command in (["serve"], ["cluster", "recover"]):
        message = refusal(conclave(*command, "--data-dir", own_node.data))
        assert f"cannot open '{seal_key}'" in message and "--seal-key-file" in message


def test_wildcard_address_error_suggests_the_right_form(make_node):
    message = refusal(conclave("serve", "--data-dir", make_node().data, "--listen", "*:8443"))
    assert "--listen" in message and "0.0.0.0:8443" in message


def test_unresolvable_host_error_names_the_host_and_setting(make_node):
    done = conclave(
        "serve",
        "--data-dir",
        make_node().data,
        "--listen",
        "127.0.0.1:0",
        "--peer-listen",
        "nowhere.invalid:0",
        "--log-level",
        "Error",
    )
    message = refusal(done)
    assert "nowhere.invalid" in message and "peer-listen" in message


def test_log_shows_addresses_as_host_and_port(own_node):
    assert own_node.host in [line["address"] for line in log_lines(own_node, "listening")]


def test_ops_address_file_is_usable_in_a_url(make_node):
    node = make_node().start(options=["--ops-listen", "[::1]:0"])
    with urllib.request.urlopen(
        f"http://{(node.data / 'ops-address').read_text().strip()}/health", timeout=10
    ) as answer:
        assert answer.status == 200


# ---------------------------------------------------------------- files created or changed by other tools


def test_token_file_may_be_a_symlink_in_utf16_with_crlf(make_node, tmp_path):
    first = make_node(peer_address=f"127.0.0.1:{free_ports(1)[0]}").start()
    token = conclave("cluster", "token", "create", "--data-dir", first.data).stdout
    saved = tmp_path / "..data"
    saved.touch(0o600)
    saved.write_bytes(token.replace("\n", "\r\n").encode("utf-16"))
    (tmp_path / "token").symlink_to(saved)
    second = Node(tmp_path / "second")
    second.secret_access_key = first.secret_access_key
    try:
        second.start(options=["--join", first.peer_address, "--join-token-file", str(tmp_path / "token")])
    finally:
        second.end()


def test_node_waiting_to_join_stops_on_sigterm(own_node, tmp_path):
    token = conclave("cluster", "token", "create", "--data-dir", own_node.data).stdout.strip()
    assert own_node.stop() == 0
    joiner = Node(tmp_path / "lonely")
    unused_address = f"127.0.0.1:{free_ports(1)[0]}"
    joiner.start(wait=False, options=["--join", unused_address], environment={"CONCLAVE_JOIN_TOKEN": token})
    try:
        wait_for(lambda: log_lines(joiner, "cannot join yet; retrying"), 20, "the first attempt")
        joiner.process.send_signal(signal.SIGTERM)
        assert joiner.process.wait(10) == 0
    finally:
        joiner.end()


def apply_fs_group(data: Path, group: int) -> None:
    """Changes group and modes as Kubernetes does each time it mounts a volume for a pod with an `fsGroup`."""
    for path in [data, *data.rglob("*")]:
        os.chown(path, -1, group)
        path.chmod(stat.S_IMODE(path.stat().st_mode) | (0o2770 if path.is_dir() else 0o660))


def test_files_may_be_accessible_to_the_service_group_but_not_to_everyone(own_node):
    assert own_node.stop() == 0
    apply_fs_group(own_node.data, os.getgid())
    own_node.start()
    assert own_node.stop() == 0
    # systemd sets this mode on a StateDirectory at each start.
    own_node.data.chmod(0o755)
    own_node.start()
    assert stat.S_IMODE(own_node.data.stat().st_mode) == 0o700 and own_node.stop() == 0
    (own_node.data / "keyring").chmod(0o664)
    done = conclave("serve", "--data-dir", own_node.data, "--listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0")
    assert "keyring' is open to every user" in refusal(done)


@pytest.mark.skipif(os.getuid() != 0, reason="only root can give a file to a group that it is not in")
def test_seal_key_readable_by_another_group_is_refused(make_node):
    node = make_node()
    key = node.data / "seal.key"
    os.chown(key, -1, 4_242)
    key.chmod(0o640)
    assert "chmod 600" in refusal(conclave("serve", "--data-dir", node.data, "--listen", "127.0.0.1:0"))


# ---------------------------------------------------------------- `init` and `check`


def init(data: Path, *options: str, **more):
    return conclave("operator", "init", "--data-dir", data, "--region", "us-east-1", *options, **more)


def test_refused_init_leaves_no_files(tmp_path):
    data = tmp_path / "data"
    seal = tmp_path / "seal.key"
    for options in (
        ["--listen", "nowhere"],
        ["--peer-listen", "0.0.0.0:8444"],
        ["--tls-name", "a b"],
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
    assert "cannot open" in refusal(conclave("check", "--data-dir", data))
    assert conclave("check", "--data-dir", data, CREDENTIALS_DIRECTORY=str(key.parent)).returncode == 0


def test_check_reports_effective_settings_and_startup_errors(own_node, tmp_path):
    file = tmp_path / "conclave.yaml"
    file.write_text(f"data-dir: {own_node.data}\nlisten: 127.0.0.1:1\npeer-listen: 127.0.0.1:2\n")
    variables = {"CONCLAVE_PEER_LISTEN": "127.0.0.1:4", "CONCLAVE_LISTN": "x"}
    done = conclave("check", "--config", file, "--listen", "127.0.0.1:3", "--format", "json", **variables)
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
        assert expected in refusal(conclave("check", "--config", file))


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
        conclave("check", "--data-dir", data, "--seal-key-file", key)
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


# ---------------------------------------------------------------- cluster status


@LONG
def test_status_exits_with_3_if_the_node_is_down_or_hangs(own_node, tmp_path):
    """Exit status 1 is reserved for a cluster that serves but has a problem."""

    def exit_status(data: Path) -> int:
        return conclave("cluster", "status", "--data-dir", data).returncode

    wait_for(lambda: exit_status(own_node.data) == 0, 20, "a healthy node")
    own_node.process.send_signal(signal.SIGSTOP)
    try:
        hanging = conclave("cluster", "status", "--data-dir", own_node.data)
        assert hanging.returncode == 3 and "does not answer" in hanging.stderr
        # A hung node is still running, so it would miss a hold file, which is read only at startup.
        assert "does not answer" in refusal(conclave("cluster", "upgrade", "--hold", "--data-dir", own_node.data))
    finally:
        own_node.process.send_signal(signal.SIGCONT)
    assert own_node.stop() == 0
    assert exit_status(own_node.data) == 3 and exit_status(tmp_path / "nothing") == 3


def test_status_reports_how_many_node_losses_are_tolerated(own_node):
    wait_for(lambda: conclave("cluster", "status", "--data-dir", own_node.data).returncode == 0, 20, "a healthy node")
    assert "No further node may be lost" in conclave("cluster", "status", "--data-dir", own_node.data).stdout
    assert (
        json.loads(conclave("cluster", "status", "--data-dir", own_node.data, "--format", "json").stdout)[
            "tolerated_losses"
        ]
        == 0
    )
