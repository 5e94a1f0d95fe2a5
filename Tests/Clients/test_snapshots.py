"""`conclave operator snapshot`: the whole cluster in one encrypted file, and back."""
from __future__ import annotations

import json
import os
import shutil
import stat
import subprocess
import threading
from pathlib import Path

import pytest

from support.cluster import Cluster
from support.contents import all_secrets
from support.disk import small_file_system
from support.marks import LONG
from support.node import MARKER, Node, new_name, new_value, plain_environment
from support.operator import conclave, refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups")


def save(node: Node, file: Path, *options: str) -> dict:
    done = conclave("operator", "snapshot", "save", file, "--data-dir", node.data, "--format", "json", *options)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def restore(file: Path, data: Path, seal_key: Path, *options: str):
    return conclave("operator", "snapshot", "restore", file, "--data-dir", data, "--seal-key-file", seal_key, "--format", "json", *options)


def fill(client) -> None:
    """Secrets of every kind."""
    for number in range(5):
        client.create_secret(Name=f"plain/{number}", SecretString=new_value(), Description=f"number {number}", Tags=[{"Key": "n", "Value": str(number)}])
    for _ in range(3):
        client.put_secret_value(SecretId="plain/0", SecretString=new_value())
    client.put_secret_value(SecretId="plain/1", SecretBinary=b"\0\xff" * 30_000, VersionStages=["NEXT"])
    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:DeleteSecret", "Resource": "*"}]}
    client.put_resource_policy(SecretId="plain/2", ResourcePolicy=json.dumps(policy))
    client.delete_secret(SecretId="plain/3", RecoveryWindowInDays=7)


@pytest.fixture
def another_machine(tmp_path):
    """Restores into a new directory, with nothing from the old node but the file and the seal key; the node that comes of it."""
    made = []

    def restored(old: Node, file: Path) -> Node:
        place = tmp_path / f"another-{len(made)}"
        place.mkdir()
        seal_key = shutil.copy(old.data / "seal.key", place / "seal.key")
        node = Node(place / "node", options=["--seal-key-file", str(seal_key)])
        node.secret_access_key = old.secret_access_key
        made.append(node)
        done = restore(file, node.data, seal_key)
        assert done.returncode == 0, done.stderr
        node.restored = json.loads(done.stdout)
        return node

    yield restored
    for node in made:
        node.end()


def test_saved_while_it_serves_and_restored_on_another_machine(own_node, another_machine, tmp_path):
    fill(own_node.client())
    expected = all_secrets(own_node.client())
    acknowledged, is_over = [], threading.Event()

    def write() -> None:
        client = own_node.client()
        while not is_over.is_set():
            acknowledged.append(client.create_secret(Name=new_name("noise/"), SecretString=new_value())["Name"])

    writer = threading.Thread(target=write)
    writer.start()
    try:
        before = len(acknowledged)
        saved = save(own_node, tmp_path / "snapshot")
    finally:
        is_over.set()
        writer.join()
    authority = shutil.copy(own_node.ca_file, tmp_path / "ca.pem")
    own_node.stop()

    node = another_machine(own_node, tmp_path / "snapshot")
    assert node.restored["cluster_id"] == saved["cluster_id"] and node.restored["secrets"] == saved["secrets"]
    node.start()
    # The access key, and the authority that clients trust, are the old ones.
    client = node.client(verify=str(authority))
    assert all_secrets(client) == expected
    for name in acknowledged[:before]:
        client.describe_secret(SecretId=name)
    client.restore_secret(SecretId="plain/3")
    client.put_secret_value(SecretId="plain/0", SecretString="goes on")

    node.stop()
    node.start()
    assert node.client(verify=str(authority)).get_secret_value(SecretId="plain/0")["SecretString"] == "goes on"
    status = json.loads(conclave("cluster", "status", "--data-dir", node.data, "--format", "json").stdout)
    assert [row["id"] for row in status["nodes"]] == [node.restored["node"]] and node.restored["node"] != 1


def test_the_file_is_private_and_holds_no_value(own_node, tmp_path):
    own_node.client().create_secret(Name="s", SecretString=new_value())
    file = tmp_path / "snapshot"
    file.write_text("an older one")
    saved = save(own_node, file)
    assert stat.S_IMODE(file.stat().st_mode) == 0o600 and file.stat().st_size == saved["bytes"]
    assert MARKER.encode() not in file.read_bytes()
    assert [path.name for path in tmp_path.iterdir() if path.is_file()] == ["snapshot"]
    inspected = conclave("operator", "snapshot", "inspect", file, "--seal-key-file", own_node.data / "seal.key", "--format", "json")
    assert json.loads(inspected.stdout) == saved
    said = conclave("operator", "snapshot", "inspect", file, "--seal-key-file", own_node.data / "seal.key").stdout
    assert f"'{file}': 1 secret with 1 value of cluster {saved['cluster_id']}" in said


@pytest.fixture
def snapshot(own_node, tmp_path):
    """A file, and the seal key that opens it."""
    own_node.client().create_secret(Name="s", SecretString=new_value())
    save(own_node, tmp_path / "snapshot")
    return tmp_path / "snapshot", own_node.data / "seal.key"


def test_a_file_that_is_damaged_or_cut_is_refused(snapshot, tmp_path):
    file, seal_key = snapshot
    whole = file.read_bytes()
    flipped = bytearray(whole)
    flipped[len(whole) // 2] ^= 1
    for content in (bytes(flipped), whole[:-1], whole[: len(whole) // 2], whole[:30], whole + b"x", b"", b"something else"):
        file.write_bytes(content)
        assert "snapshot" in refusal(restore(file, tmp_path / "new", seal_key))
        assert not (tmp_path / "new").exists()


def test_another_seal_key_is_refused(snapshot, tmp_path):
    file, _ = snapshot
    other = tmp_path / "other.key"
    other.touch(0o600)
    other.write_bytes(b"k" * 32)
    assert "seal key" in refusal(restore(file, tmp_path / "new", other))
    assert not (tmp_path / "new").exists()


def test_a_directory_with_something_in_it_is_refused(snapshot, own_node):
    file, seal_key = snapshot
    assert "not empty" in refusal(restore(file, own_node.data, seal_key))
    own_node.still_serves()


def test_a_disk_without_room_leaves_no_half_file(own_node, tmp_path):
    for number in range(20):
        own_node.client().create_secret(Name=f"large/{number}", SecretBinary=bytes(65_000))
    with small_file_system(tmp_path / "disk", 1) as disk:
        done = conclave("operator", "snapshot", "save", disk / "snapshot", "--data-dir", own_node.data)
        assert "No space left" in refusal(done)
        assert list(disk.iterdir()) == []
    own_node.still_serves()


def test_without_a_running_node_there_is_nothing_to_save(make_node, tmp_path):
    file = tmp_path / "snapshot"
    file.write_text("an older one")
    assert "no node runs" in refusal(conclave("operator", "snapshot", "save", file, "--data-dir", make_node().data))
    assert file.read_text() == "an older one" and list(tmp_path.glob("snapshot.*")) == []


# ---------------------------------------------------------------- targets that are no plain file


def save_to(node: Node, target: object, stdout: int) -> subprocess.CompletedProcess:
    """The exit status and the words; the snapshot goes where `target` and `stdout` lead."""
    return subprocess.run(
        [node.binary, "operator", "snapshot", "save", str(target), "--data-dir", str(node.data), "--format", "json"],
        env=plain_environment(), stdin=subprocess.DEVNULL, stdout=stdout, stderr=subprocess.PIPE, timeout=60,
    )


@pytest.fixture
def stdout(tmp_path_factory):
    """What /dev/stdout is, a link of this form. Not that one: a program that renames a file over it would take it from the whole machine."""
    link = tmp_path_factory.mktemp("dev") / "stdout"
    link.symlink_to("/proc/self/fd/1")
    yield link
    assert os.readlink(link) == "/proc/self/fd/1"


def assert_restores(content: bytes, said: bytes, node: Node, folder: Path) -> None:
    file = folder / "received"
    file.write_bytes(content)
    inspected = conclave("operator", "snapshot", "inspect", file, "--seal-key-file", node.data / "seal.key", "--format", "json")
    assert inspected.returncode == 0, inspected.stderr
    assert {**json.loads(inspected.stdout), "file": ""} == {**json.loads(said), "file": ""}
    assert restore(file, folder / "restored", node.data / "seal.key").returncode == 0


@LONG
@pytest.mark.parametrize("is_named", [False, True], ids=["-", "/dev/stdout"])
def test_a_snapshot_is_sent_through_a_pipe(own_node, tmp_path, monkeypatch, stdout, is_named):
    monkeypatch.chdir(tmp_path)
    own_node.client().create_secret(Name="s", SecretString=new_value())
    done = save_to(own_node, stdout if is_named else "-", subprocess.PIPE)
    assert done.returncode == 0, done.stderr
    assert list(tmp_path.iterdir()) == []
    assert_restores(done.stdout, done.stderr, own_node, tmp_path)


@LONG
def test_a_snapshot_goes_into_the_file_that_the_shell_opened(own_node, tmp_path, stdout):
    with open(tmp_path / "backup", "wb") as opened:
        done = save_to(own_node, stdout, opened.fileno())
        assert done.returncode == 0, done.stderr
        assert os.fstat(opened.fileno()).st_ino == (tmp_path / "backup").stat().st_ino, "another file took its place"
    assert_restores((tmp_path / "backup").read_bytes(), done.stderr, own_node, tmp_path)


@LONG
def test_a_named_pipe_is_written_to_and_stays(own_node, tmp_path):
    pipe, received = tmp_path / "pipe", []
    os.mkfifo(pipe)
    reader = threading.Thread(target=lambda: received.append(pipe.read_bytes()), daemon=True)
    reader.start()
    done = save_to(own_node, pipe, subprocess.DEVNULL)
    reader.join(20)
    assert done.returncode == 0 and stat.S_ISFIFO(pipe.stat().st_mode), done.stderr
    assert_restores(received[0], done.stderr, own_node, tmp_path)


def test_nobody_who_reads_is_no_success(own_node):
    with open("/dev/full", "wb") as full:
        done = save_to(own_node, "-", full.fileno())
    assert done.returncode != 0 and b"No space left" in done.stderr


def test_no_snapshot_takes_the_place_of_a_key(own_node):
    for file in (own_node.data / "seal.key", own_node.data / "keyring", own_node.data / "identity"):
        inode = file.stat().st_ino
        assert "name another file" in refusal(conclave("operator", "snapshot", "save", file, "--data-dir", own_node.data))
        assert file.stat().st_ino == inode


def test_a_link_stays_and_what_it_leads_to_is_replaced(own_node, tmp_path):
    (tmp_path / "disk").mkdir()
    target, link = tmp_path / "disk" / "backup", tmp_path / "latest"
    target.write_text("an older one")
    link.symlink_to(target)
    save(own_node, link)
    assert link.is_symlink() and target.stat().st_size > 1000
    target.unlink()
    assert "link to nothing" in refusal(conclave("operator", "snapshot", "save", link, "--data-dir", own_node.data))
    assert "is a directory" in refusal(conclave("operator", "snapshot", "save", tmp_path, "--data-dir", own_node.data))
    assert link.is_symlink() and list((tmp_path / "disk").iterdir()) == []


def test_what_cannot_be_read_twice_is_no_snapshot_to_restore(make_node, tmp_path):
    for source in ("-", "/dev/stdin"):
        assert "save it to a file first" in refusal(restore(source, tmp_path / "new", make_node().data / "seal.key"))


# ---------------------------------------------------------------- what a refusal leaves


@LONG
def test_a_volume_that_was_made_by_hand_takes_a_restore(snapshot, tmp_path):
    file, seal_key = snapshot
    volume = tmp_path / "volume"
    volume.mkdir(mode=0o755)
    (volume / "lost+found").mkdir()
    shutil.copy(seal_key, volume / "seal.key")
    done = conclave("operator", "snapshot", "restore", file, "--data-dir", f"{volume}/")
    assert done.returncode == 0, done.stderr
    assert stat.S_IMODE(volume.stat().st_mode) == 0o700


@LONG
def test_a_refused_restore_leaves_no_trace(snapshot, tmp_path):
    """Whatever is wrong, mending it is enough."""
    file, seal_key = snapshot
    volume = tmp_path / "volume"
    volume.mkdir(mode=0o755)
    cut = tmp_path / "cut"
    cut.write_bytes(file.read_bytes()[:-1])
    for source, options in [(cut, []), (file, ["--listen", "nowhere"]), (file, ["--peer-listen", "0.0.0.0:1"]), (file, ["--tls-names", "a b"])]:
        refusal(restore(source, volume, seal_key, *options))
        assert list(volume.iterdir()) == [] and stat.S_IMODE(volume.stat().st_mode) == 0o755
    assert restore(file, volume, seal_key).returncode == 0


def test_a_restore_without_room_leaves_no_trace(snapshot, tmp_path):
    file, seal_key = snapshot
    with small_file_system(tmp_path / "disk", 1) as disk:
        refusal(restore(file, disk / "data", seal_key))
        assert list(disk.iterdir()) == []


@pytest.mark.timeout(300)
@LONG
def test_members_of_the_old_cluster_are_strangers_to_the_restored_one(tmp_path):
    old = Cluster(tmp_path / "old").start(2)
    restored = Cluster(tmp_path / "restored")
    try:
        first, second = old.nodes
        first.client().create_secret(Name="s", SecretString=new_value())
        save(first, tmp_path / "snapshot")
        second.kill()
        # Where the first node expects the second, the restored one listens.
        node = Node(tmp_path / "node", port=second.port, peer_address=second.peer_address)
        node.secret_access_key = first.secret_access_key
        seal_key = shutil.copy(first.data / "seal.key", tmp_path / "seal.key")
        node.options = ["--seal-key-file", str(seal_key)]
        assert restore(tmp_path / "snapshot", node.data, seal_key, "--peer-listen", node.peer_address).returncode == 0
        restored.nodes.append(node.start(same_port=True))
        restored.wait_until_healthy()
        wait_for(lambda: "link to peer failed" in first.log_tail(200), 60, "the old node to find a stranger")
        assert old.status().health == "no quorum"
        restored.join()
        restored.wait_until_healthy()
        assert [member.id for member in restored.status().members] == [3, 4]
    finally:
        old.end()
        restored.end()
