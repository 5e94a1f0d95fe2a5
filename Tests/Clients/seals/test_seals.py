"""Multiple seals: opening nodes and snapshots, failures to open them, and `operator close`."""

from __future__ import annotations

import json
import os
import pty
import select
import shutil
import subprocess
import termios

import pytest

from harness.network import free_ports
from support.audit import records, wait_for_records
from support.keyring import Keys, memory
from support.keys import make_key
from support.marks import LONG
from support.metrics import metrics
from support.node import Node, executable, new_value
from support.operator import refusal
from support.release import FIXTURES, unpack
from support.running import running_cluster
from support.seals import TPM, WATCHED, add_shares, open_node, operator, run, seals, stdout_of, wait_until
from support.waiting import wait_for

pytestmark = pytest.mark.about("seals")

VALUE = new_value()


def store_secret(node: Node) -> Node:
    node.client().create_secret(Name="kept", SecretString=VALUE)
    return node


def serves_secret(node: Node, name: str = "kept") -> bool:
    node.wait_until_serving()
    return node.client().get_secret_value(SecretId=name)["SecretString"] == VALUE


def restart_sealed(node: Node, status: str = "sealed", **options) -> None:
    assert node.stop() == 0
    wait_until(node.start(wait=False, same_port=True, **options), status)


def write_private_file(path, content: bytes):
    path.write_bytes(content)
    path.chmod(0o600)
    return path


@pytest.fixture
def single_node(make_node):
    return store_secret(make_node(options=WATCHED).start())


@pytest.fixture
def three_nodes(tmp_path):
    with running_cluster(tmp_path, options=WATCHED) as cluster:
        store_secret(cluster.nodes[0])
        yield cluster


def test_shares_entered_one_at_a_time_open_a_node(single_node, tmp_path):
    old = add_shares(single_node, "old")
    shares = add_shares(single_node)
    stdout_of(operator(single_node, "seal", "remove", "old"))
    for command in ("check", "remove"):
        assert shares[0] not in refusal(operator(single_node, "seal", command, shares[0]))
    assert "Each share is right" in stdout_of(operator(single_node, "seal", "check", shares=shares[:1]))
    assert "opens this node" in stdout_of(operator(single_node, "seal", "check", shares=shares[1:]))
    assert "--shares" in refusal(operator(single_node, "seal", "remove", "file"))
    stdout_of(operator(single_node, "seal", "remove", "file", shares=shares))
    assert "last seal" in refusal(operator(single_node, "seal", "remove", "shares", shares=shares))
    restart_sealed(single_node)
    assert metrics(single_node) == {"conclave_sealed": 1}
    assert "is sealed" in refusal(run("cluster", "status", "--data-dir", single_node.data))
    assert "--shares" in refusal(operator(single_node, "open"))
    assert "the node is sealed" in single_node.log_tail()
    for given in ([], shares):
        stdout_of(run("operator", "check", "--data-dir", single_node.data, shares=given))

    first = operator(single_node, "open", shares=shares[2:])
    assert first.returncode == 2 and "has 1 of the 2 shares" in first.stdout
    wrong = shares[0][:-1] + ("A" if shares[0][-1] != "A" else "B")
    for share, reason in (
        (shares[2], "entered already"),
        (old[0], "belongs to another cluster"),
        (wrong, "wrong character"),
        (shares[0][:-1], "this has 55"),
    ):
        assert reason in refusal(operator(single_node, "open", shares=[share]))
    sloppy = "# of the safe\r\n\r\n Share 1: " + shares[0].lower().replace("-", " ").replace("0", "O") + " \r\n"
    stdout_of(
        operator(
            single_node, "open", "--share-file", write_private_file(tmp_path / "share.txt", sloppy.encode("utf-16"))
        )
    )
    assert serves_secret(single_node)

    assert "3 1" in json.dumps(wait_for_records(single_node, "NodeOpened"))
    trail = records(single_node)
    assert [bool(record.get("errorMessage")) for record in trail if record["eventName"] == "EnterShare"] == [
        False,
        True,
        True,
        True,
        True,
        False,
    ]
    assert {"AddSeal", "RemoveSeal"} <= {record["eventName"] for record in trail}
    stdout_of(run("audit", "verify", "--data-dir", single_node.data))
    written = json.dumps(trail).encode() + single_node.log.read_bytes() + (single_node.data / "keyring").read_bytes()
    assert not any(share[18:40].encode() in written for share in shares)


def test_share_prompt_hides_input_and_tolerates_a_typo(single_node):
    shares = add_shares(single_node)
    controller, device = pty.openpty()
    command = [executable(), "operator", "seal", "check", "--shares", "--data-dir", single_node.data]
    with subprocess.Popen(
        command, stdin=device, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        wait_for(lambda: not termios.tcgetattr(device)[3] & termios.ECHO, 30, "the question")
        os.write(controller, "\n".join([shares[0], "slip", shares[1], shares[2], ""]).encode())
        output = process.communicate(timeout=30)[0]
    assert "Not taken" in output and "opens this node" in output
    assert termios.tcgetattr(device)[3] & termios.ECHO and not select.select([controller, device], [], [], 0)[0]
    os.close(controller)
    os.close(device)


@LONG
def test_file_and_credential_seals_are_interchangeable(make_node, tmp_path):
    environment = {"CREDENTIALS_DIRECTORY": str(tmp_path)}
    node = store_secret(make_node().start(environment=environment))
    for arguments, reason in (
        (["remove", "file"], "last seal"),
        (["remove", "other"], "there are: file"),
        (["add", "credential", "root"], "LoadCredentialEncrypted"),
        (["add", "file", tmp_path / "spare"], "--name"),
        (["add", "tpm", "--name", "a b"], "letters"),
        (["add", "shares", "--count", 2], "--threshold"),
    ):
        assert reason in refusal(operator(node, "seal", *arguments))
    assert b"several" not in (node.data / "keyring").read_bytes()
    credential = write_private_file(tmp_path / "root", os.urandom(32))
    stdout_of(operator(node, "seal", "add", "credential", "root"))
    stdout_of(operator(node, "seal", "add", "file", tmp_path / "spare", "--name", "spare"))
    stdout_of(operator(node, "seal", "remove", "file"))
    (tmp_path / "spare").unlink()
    assert "put it back" in operator(node, "seal", "check", "spare").stdout
    write_private_file(tmp_path / "spare", os.urandom(32))
    tried = operator(node, "seal", "check")
    assert tried.returncode == 1 and "'credential' opens" in tried.stdout and "'spare' does not open" in tried.stdout
    assert "was replaced" in refusal(operator(node, "seal", "remove", "credential"))
    node.kill()
    assert seals(node) == {"credential", "spare"}
    assert serves_secret(node.start(environment=environment))
    node.kill()
    credential.unlink()
    assert node.start(wait=False, environment=environment).process.wait(30) == 1 and "seal 'spare'" in node.log_tail()


@LONG
@pytest.mark.skipif(
    not shutil.which("swtpm"), reason="swtpm is missing: apt-get install swtpm tpm2-openssl libtss2-tcti-swtpm0"
)
def test_only_the_original_tpm_opens_a_node(make_node, tmp_path):
    tpm = TPM()
    node = store_secret(make_node(options=WATCHED).start(environment=tpm.environment))
    assert "no TPM can be reached" in refusal(operator(node, "seal", "add", "tpm"))
    with tpm.running(tmp_path / "own"):
        stdout_of(operator(node, "seal", "add", "tpm"))
        wait_for(
            lambda: metrics(node).get('conclave_seal_usable{seal="tpm"}') == 1, 30, "the node's own trial", every=0.2
        )
        stdout_of(operator(node, "seal", "remove", "file"))
    with tpm.running(tmp_path / "other"):
        restart_sealed(node, environment=tpm.environment)
        wait_for(lambda: "the TPM refuses" in node.log_tail(), 30, "the reason")
    with tpm.running(tmp_path / "own"):
        assert serves_secret(node)


def add_kms(node: Node, kms: Node, key: str) -> subprocess.CompletedProcess:
    profile = (
        f"[default]\r\naws_access_key_id = {kms.access_key_id}\r\naws_secret_access_key = {kms.secret_access_key}\r\n"
    )
    return operator(
        node,
        "seal",
        "add",
        "kms",
        "--endpoint-url",
        kms.endpoint,
        "--region",
        kms.region,
        "--key-id",
        key,
        "--ca-bundle",
        kms.ca_file,
        "--credentials-file",
        write_private_file(kms.directory / "credentials", profile.encode("utf-8-sig")),
    )


@pytest.fixture
def kms(make_node):
    """A second Conclave node that acts as the external KMS."""
    return make_node(port=free_ports(1)[0]).start(same_port=True)


@LONG
def test_sealed_node_waits_for_its_kms(single_node, kms, tmp_path):
    client = kms.client(service="kms")
    key = make_key(kms)
    assert "is in this cluster" in refusal(add_kms(single_node, single_node, make_key(single_node)))
    assert "NotFoundException" in refusal(add_kms(single_node, kms, "alias/seal"))
    client.create_alias(AliasName="alias/seal", TargetKeyId=key)
    stdout_of(add_kms(single_node, kms, "alias/seal"))
    client.delete_alias(AliasName="alias/seal")
    client.rotate_key_on_demand(KeyId=key)
    stdout_of(operator(single_node, "seal", "remove", "file"))

    client.disable_key(KeyId=key)
    assert "DisabledException" in operator(single_node, "seal", "check").stdout
    assert metrics(single_node)['conclave_seal_usable{seal="kms"}'] == 0
    client.enable_key(KeyId=key)
    kms.stop()
    assert serves_secret(single_node)
    stdout_of(operator(single_node, "snapshot", "save", tmp_path / "snapshot"))
    restart_sealed(single_node)
    wait_for(lambda: f"no answer from {kms.endpoint}" in single_node.log_tail(), 30, "the reason")
    restart_sealed(single_node)
    kms.start(same_port=True)
    assert serves_secret(single_node)
    stdout_of(run("operator", "snapshot", "inspect", tmp_path / "snapshot", "--seal", "kms"))


@LONG
def test_key_rotation_needs_no_available_seal(single_node, kms, tmp_path):
    old = add_shares(single_node, "old")
    shares = add_shares(single_node)
    stdout_of(add_kms(single_node, kms, make_key(kms)))
    stdout_of(operator(single_node, "seal", "remove", "file"))
    stdout_of(operator(single_node, "snapshot", "save", tmp_path / "before"))
    stdout_of(operator(single_node, "seal", "remove", "old"))
    kms.stop()
    stdout_of(operator(single_node, "rotate-keys"))

    stdout_of(operator(single_node, "snapshot", "save", tmp_path / "after"))
    stdout_of(run("operator", "snapshot", "inspect", tmp_path / "after", shares=shares))
    assert "belongs to another cluster" in refusal(
        run("operator", "snapshot", "inspect", tmp_path / "after", shares=old)
    )
    restoring = ("snapshot", "restore-secret", "kept", "--from", tmp_path / "before", "--as", "again")
    assert "before the keys were rotated" in refusal(operator(single_node, *restoring))
    stdout_of(operator(single_node, *restoring, shares=old))
    restart_sealed(single_node)
    open_node(single_node, shares)
    assert serves_secret(single_node) and serves_secret(single_node, "again")
    kms.start(same_port=True)
    stdout_of(operator(single_node, "seal", "check", "kms"))


def test_old_keyring_takes_a_second_seal(tmp_path, request):
    unpack(FIXTURES / "0.5.0.tar.xz", tmp_path)
    node = Node(tmp_path)
    node.secret_access_key = (tmp_path / "access-key").read_text()
    request.addfinalizer(node.end)
    stdout_of(operator(node.start(), "seal", "check", shares=add_shares(node)))
    stdout_of(operator(node, "seal", "check", "file"))


@LONG
def test_snapshots_open_with_shares_alone(make_node, tmp_path):
    (tmp_path / "scheduled").mkdir()
    node = store_secret(make_node(options=[*WATCHED, "--snapshot-directory", str(tmp_path / "scheduled")]).start())
    shares = add_shares(node)
    file = tmp_path / "snapshot"
    stdout_of(operator(node, "seal", "remove", "file", shares=shares))
    stdout_of(operator(node, "snapshot", "save", file))
    assert wait_for_records(node, "LendRootKey")
    stdout_of(operator(node, "snapshot", "schedule", "--every", "1h"))
    scheduled = json.loads(
        wait_for(lambda: operator(node, "snapshot", "drill", "--format", "json").stdout, 60, "a proof", every=0.3)
    )["file"]
    stdout_of(operator(node, "snapshot", "restore-secret", "kept", "--from", file, "--as", "again"))
    assert serves_secret(node, "again")
    node.kill()

    assert "--shares" in refusal(run("cluster", "recover", "--data-dir", node.data))
    stdout_of(run("cluster", "recover", "--data-dir", node.data, shares=shares))
    assert "its seals: shares" in refusal(
        run("operator", "snapshot", "inspect", file, "--seal-key-file", node.data / "seal.key")
    )
    assert "too few shares" in refusal(run("operator", "snapshot", "inspect", file, shares=shares[:1]))
    shutil.rmtree(node.data)
    assert "1 secret" in stdout_of(run("operator", "snapshot", "inspect", scheduled, shares=shares[1:]))
    assert "operator open --shares" in stdout_of(operator(node, "snapshot", "restore", file, shares=shares[:2]))
    wait_until(node.start(wait=False), "sealed")
    open_node(node, shares[::2])
    assert serves_secret(node)
    stdout_of(operator(node, "seal", "add", "file", tmp_path / "new.key"))
    node.kill()
    assert serves_secret(node.start())


@LONG
def test_shares_reach_nodes_that_were_down_or_join_later(three_nodes, tmp_path):
    leader, (down, _) = three_nodes.leader_and_others()
    down.kill()
    shares = add_shares(leader)
    for node in (down.start(same_port=True), three_nodes.join()):
        wait_for(lambda node=node: seals(node) == {"file", "shares"}, 30, "the shares", every=0.2)
    stdout_of(operator(leader, "snapshot", "save", tmp_path / "snapshot"))
    restored = Node(tmp_path / "restored")
    stdout_of(
        operator(restored, "snapshot", "restore", tmp_path / "snapshot", "--seal-key-file", down.data / "seal.key")
    )
    assert seals(restored) == {"file", "shares"}
    assert "does not open" in refusal(
        run("cluster", "recover", "--data-dir", restored.data, "--seal-key-file", leader.data / "seal.key")
    )

    stdout_of(operator(down, "seal", "remove", "file", shares=shares))
    assert f"last seal of node {three_nodes.number(down)}" in refusal(operator(leader, "seal", "remove", "shares"))
    # The leader's own file seal does not prove that the other node could still be opened.
    shares = add_shares(leader, "second")
    assert "none of its own" in refusal(operator(leader, "seal", "remove", "shares"))
    stdout_of(operator(leader, "seal", "remove", "shares", shares=shares))
    wait_for(lambda: seals(down) == {"second"}, 30, "the new shares", every=0.2)
    restart_sealed(down)
    status = ("cluster", "status", "--data-dir", leader.data)

    def row() -> tuple:
        (found,) = (
            row
            for row in json.loads(run(*status, "--format", "json").stdout)["nodes"]
            if row["id"] == three_nodes.number(down)
        )
        return found["role"], found.get("sealed")

    wait_for(lambda: row() == ("unreachable", True), 30, "it to count as down, and sealed", every=0.3)
    done = run(*status)
    assert (
        done.returncode == 1
        and " sealed " in done.stdout
        and "conclave operator open" in done.stdout
        and "does not answer" not in done.stdout
    )
    down.kill()
    wait_for(lambda: row() == ("unreachable", None), 30, "it to count as dead", every=0.3)
    wait_until(down.start(wait=False, same_port=True), "sealed")
    open_node(down, shares)
    assert serves_secret(down)
    wait_for(lambda: row() == ("follower", None), 30, "it to be back", every=0.3)


def test_a_closed_node_has_no_key_in_its_memory(single_node):
    keys = Keys(single_node.data)
    try:
        assert keys.found_in(memory(single_node.pid)), "the search finds what is there"
    except PermissionError:
        pytest.skip("only root may read the memory of a node")
    stdout_of(operator(single_node, "close"))
    keys.held["seal"] = (single_node.data / "seal.key").read_bytes()
    assert keys.found_in(memory(single_node.pid)) == set()


@LONG
def test_close_persists_across_restarts_and_reaches_nodes_that_were_down(three_nodes):
    leader, (second, third) = three_nodes.leader_and_others()
    assert stdout_of(operator(second, "close")).count("is closed") == 3
    for node in three_nodes.nodes:
        wait_until(node, "closed")
        with pytest.raises(ConnectionRefusedError):
            node.connect()
    restart_sealed(leader, "closed")
    open_node(leader)
    wait_until(second, "closed")

    # Only the former leader is open, so this close has no quorum.
    done = operator(leader, "close")
    assert done.returncode == 1 and "No majority" in done.stdout
    for node in three_nodes.nodes:
        open_node(node)
    three_nodes.wait_until_healthy()
    assert (
        serves_secret(third)
        and wait_for_records(leader, "CloseCluster")
        and len(wait_for_records(leader, "NodeClosed")) == 4
    )

    leader, (second, away) = three_nodes.leader_and_others()
    away.kill()
    done = operator(leader, "close")
    assert done.returncode == 1 and "when it next hears" in done.stdout
    wait_until(second, "closed")
    for node in (leader, second):
        open_node(node)
    wait_until(away.start(same_port=True, wait=False), "closed")
    open_node(away)
    assert serves_secret(three_nodes.join()) and serves_secret(away)


@LONG
def test_close_continues_after_its_command_is_killed(three_nodes):
    leader, (second, hanging) = three_nodes.leader_and_others()
    hanging.pause()
    with subprocess.Popen([executable(), "operator", "close", "--data-dir", leader.data]) as command:
        wait_for((leader.data / "closing").exists, 30, "the closing to begin")
        command.kill()
    for node in (leader, second):
        wait_until(node, "closed")
