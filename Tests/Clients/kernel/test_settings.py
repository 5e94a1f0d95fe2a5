"""A node's settings and the files that they name: valid settings take effect, and errors name their cause."""

from __future__ import annotations

import json
import os
import re
import signal
import stat
import urllib.request
from pathlib import Path

import pytest

from harness.network import free_ports
from support.marks import LONG
from support.node import REPOSITORY, Node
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
    done = conclave("operator", "check", "--config", file, "--data-dir", own_node.data)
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
    settings = {"CONCLAVE_EVENT_LOOPS", "CONCLAVE_HOLD_RENEW_SECONDS", "CONCLAVE_LOG_LEVEL"}
    node = make_node().start(environment=dict.fromkeys(names - settings, "x"))
    assert log_lines(node, WARNING) == []


def test_event_loops_default_to_three_quarters_of_the_cores(make_node, monkeypatch):
    monkeypatch.setattr(Node, "test_settings", {})
    node = make_node().start()
    (line,) = wait_for(lambda: log_lines(node, "serving the Secrets Manager API"), 20, "the start to be logged")
    assert int(line["event_loops"]) == max(1, os.cpu_count() * 3 // 4)


@LONG
def test_commands_read_the_data_directory_from_the_environment(own_node):
    wait_for(
        lambda: conclave("cluster", "status", CONCLAVE_DATA_DIR=str(own_node.data)).returncode == 0,
        20,
        "a healthy node",
    )
    assert "no data directory" in refusal(conclave("cluster", "members"))


@LONG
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


@LONG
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


@LONG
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
