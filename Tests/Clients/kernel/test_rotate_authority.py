"""`conclave operator rotate-authority` replaces a cluster's CA without downtime. Afterwards nothing trusts
the old CA.
"""

from __future__ import annotations

import io
import shutil
import socket
import ssl
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from cryptography import x509

from harness.network import free_ports
from support import audit
from support.admin import admin_output, cluster_status
from support.copies import OldSnapshot, is_accepted, replace_seal
from support.keyring import Keys, decrypt_prefix
from support.marks import LONG
from support.node import START_SECONDS, Node, new_name, new_token, new_value
from support.operator import conclave, refusal
from support.regions import AWAY, HOME
from support.release import FIXTURES, state_hashes_match, unpack
from support.running import running_regions
from support.waiting import wait_for
from support.wire import tls_context

pytestmark = pytest.mark.about("kernel")

CLUSTER_OPTIONS = ("--audit", "true")
PEER_ALPN = "conclave-peer/1"
REGION_ALPN = "conclave-region/1"


@pytest.fixture
def regions(tmp_path):
    with running_regions(tmp_path) as made:
        yield made


def rotate(node: Node, *options: str) -> str:
    return admin_output(node, "operator", "rotate-authority", *options)


def rotate_error(node: Node, *options: str) -> str:
    return refusal(conclave("operator", "rotate-authority", *options, "--data-dir", node.data))


def wait_for_rotation_status(node: Node, **wanted: object) -> None:
    wait_for(
        lambda: wanted.items() <= cluster_status(node).get("authority_rotation", {}).items(),
        START_SECONDS,
        f"{wanted}",
        every=0.2,
    )


def authorities(node: Node) -> list[x509.Certificate]:
    return x509.load_pem_x509_certificates(admin_output(node, "cluster", "authority").encode())


def is_trusted(node: Node, bundle: Path | str) -> bool:
    """Returns whether a client with that CA bundle accepts the node's certificate."""
    try:
        node.connect(context=tls_context(str(bundle))).close()
    except ssl.SSLCertVerificationError:
        return False
    return True


def restore_copy(node: Node, directory: Path) -> Node:
    """Restores a fresh snapshot of the cluster as a new node, without starting it."""
    copy = Node(directory, region=node.region)
    copy.secret_access_key = node.secret_access_key
    admin_output(node, "operator", "snapshot", "save", directory / "snapshot")
    admin_output(
        copy, "operator", "snapshot", "restore", directory / "snapshot", "--seal-key-file", node.data / "seal.key"
    )
    shutil.copy(node.data / "seal.key", copy.data)
    return copy


def export_peer_credential(node: Node) -> Path:
    """Writes the node's peer certificate and private key to one PEM file, and returns its path."""
    file = io.BytesIO((node.data / "identity").read_bytes())

    def field() -> bytes:
        return file.read(int.from_bytes(file.read(4), "big"))

    _ = field()
    _ = field()
    _ = file.read(8)
    certificate = field()
    _ = field()
    sealed = field()
    term = int.from_bytes(sealed[1:5], "big")
    path = node.directory / "credential.pem"
    path.touch(0o600)
    path.write_bytes(certificate + decrypt_prefix(sealed[13:-16], Keys(node.data).held[f"domain/{term}"], "record"))
    return path


def accepts_certificate(node: Node, shown: Path, protocol: str) -> bool:
    """Returns whether the node's peer listener accepts the client certificate in the file `shown`."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.load_cert_chain(shown)
    context.set_alpn_protocols([protocol])
    host, _, port = node.peer_address.rpartition(":")
    with context.wrap_socket(socket.create_connection((host, int(port)), timeout=30)) as connection:
        # In TLS 1.3 a client certificate is rejected only after the handshake, with an alert. An accepted client is
        # instead disconnected without an alert, because this frame is too long.
        with suppress(OSError):
            connection.sendall(b"\xff" * 5)
        try:
            connection.recv(1)
        except ssl.SSLError as error:
            return "UNKNOWN_CA" not in str(error)
    return True


@contextmanager
def load_without_retries(nodes: list[Node], bundle: Path) -> Iterator[None]:
    """Runs one client per node that writes and reads continuously. Each reloads the CA bundle for every connection, and
    never retries a request.
    """
    is_over = threading.Event()

    def work(node: Node) -> int:
        connections = 0
        while not is_over.is_set():
            connections += 1
            with node.connect(context=tls_context(str(bundle)), timeout=60) as connection:
                name = new_name()
                value = new_value()
                is_written = False
                while not is_over.wait(0.02):
                    if is_written:
                        answer = connection.exchange(node.sign("GetSecretValue", {"SecretId": name}).render())
                        assert answer.status == 200 and answer.json["SecretString"] == value, answer.status
                        name = new_name()
                    else:
                        members = {"Name": name, "SecretString": value, "ClientRequestToken": new_token()}
                        answer = connection.exchange(node.sign("CreateSecret", members).render())
                        assert answer.status == 200, answer
                    is_written = not is_written
                    if answer.headers.get("connection", "").lower() == "close":
                        break
        return connections

    with ThreadPoolExecutor(len(nodes)) as pool:
        clients = [pool.submit(work, node) for node in nodes]
        try:
            yield
        finally:
            is_over.set()
        assert [client.result() for client in clients] == [2] * len(nodes), (
            "one connection with the old certificate, and one with the new"
        )


@LONG
def test_old_snapshot_yields_no_valid_credentials_after_seals_keys_and_ca_are_replaced(make_node, tmp_path):
    production = make_node(peer_address=f"127.0.0.1:{free_ports(1)[0]}").start()
    snapshot = OldSnapshot(production, tmp_path / "old")
    try:
        copy = snapshot.restore().start()
        session = snapshot.root_session(time.time(), time.time() + 3_600)
        certificate = export_peer_credential(copy)

        def old_credentials_work() -> list[bool]:
            return [
                is_accepted(production, session),
                accepts_certificate(production, certificate, PEER_ALPN),
                is_trusted(copy, production.ca_file),
            ]

        assert old_credentials_work() == [True] * 3
        replace_seal(production, tmp_path / "new-seal.key")
        admin_output(production, "operator", "rotate-keys", "--end-sessions")
        rotate(production)
        rotate(production, "--finish")
        assert old_credentials_work() == [False] * 3
    finally:
        snapshot.end()


def test_ca_rotation_fails_no_request_and_locks_out_a_restored_copy(own_cluster, tmp_path):
    first, second, _ = own_cluster.nodes
    copy = restore_copy(first, tmp_path / "copy")
    copy_credential = export_peer_credential(copy)
    old = shutil.copy(first.ca_file, tmp_path / "old.pem")
    bundle = shutil.copy(first.ca_file, tmp_path / "bundle.pem")
    assert all(accepts_certificate(node, copy_credential, PEER_ALPN) for node in own_cluster.nodes)
    assert "no rotation" in rotate_error(first, "--finish")

    with load_without_retries(own_cluster.nodes, bundle), first.connect(timeout=120) as idle:
        assert "--finish" in rotate(first)
        both = authorities(first)
        assert len(both) == 2 and both[0].subject != both[1].subject
        rotate(second)
        assert all(authorities(node) == both and is_trusted(node, old) for node in own_cluster.nodes), (
            "clients have time to get the bundle"
        )
        shutil.copy(first.ca_file, bundle)
        lost_links = first.log.read_text().count("link to peer is down")
        assert "any more" in rotate(second, "--finish")
        assert idle.is_closed_within(1)
        wait_for(
            lambda: first.log.read_text().count("link to peer is down") >= lost_links + 4,
            START_SECONDS,
            "both links to each peer to be replaced",
        )

    own_cluster.wait_until_healthy()
    assert "authority_rotation" not in cluster_status(first)
    for node in own_cluster.nodes:
        assert authorities(node) == both[1:] and is_trusted(node, first.ca_file) and not is_trusted(node, old)
        assert not accepts_certificate(node, copy_credential, PEER_ALPN) and accepts_certificate(
            node, export_peer_credential(second), PEER_ALPN
        )
    try:
        assert is_trusted(copy.start(), old) and not is_trusted(copy, first.ca_file)
    finally:
        copy.end()
    for action in (
        "BeginAuthorityRotation",
        "NewAuthorityTrusted",
        "FinishAuthorityRotation",
        "NewAuthorityInUse",
        "OldAuthorityDropped",
    ):
        assert audit.wait_for_records(first, action)

    # A node that joins now replays the whole rotation from the log.
    late = own_cluster.join()
    assert authorities(late) == both[1:]
    own_cluster.wait_until_healthy()
    wait_for(lambda: state_hashes_match(cluster_status(first)), START_SECONDS, "all nodes to have one state", every=0.2)


@LONG
def test_ca_rotation_waits_for_a_stopped_node_and_survives_a_leader_crash(own_cluster):
    leader, (watcher, absent) = own_cluster.leader_and_others()
    number = own_cluster.number(absent)
    absent.kill()
    rotate(watcher, "--no-wait")
    wait_for_rotation_status(watcher, phase="trusting", waiting_for_nodes=[number])
    assert f"It waits for node {number} " in conclave("cluster", "status", "--data-dir", watcher.data).stdout
    assert f"lock out node {number} " in rotate_error(watcher, "--finish")
    absent.start(same_port=True)
    assert len(authorities(own_cluster.join())) == 2
    own_cluster.wait_until_healthy()
    rotate(watcher)

    leader, (watcher, *_) = own_cluster.leader_and_others()
    number = own_cluster.number(leader)
    rotate(watcher, "--finish", "--no-wait")
    leader.kill()
    wait_for(
        lambda: cluster_status(watcher).get("leader") not in (None, number), START_SECONDS, "another leader", every=0.2
    )
    assert number in cluster_status(watcher)["authority_rotation"]["waiting_for_nodes"]
    assert "second step" in rotate_error(watcher)
    leader.start(same_port=True, wait=False)
    wait_for(
        lambda: "authority_rotation" not in cluster_status(watcher),
        START_SECONDS,
        "the next leader to finish",
        every=0.2,
    )
    own_cluster.wait_until_healthy()
    assert all(len(authorities(node)) == 1 and is_trusted(node, watcher.ca_file) for node in own_cluster.nodes)


@LONG
def test_paired_region_trusts_the_new_ca_and_rejects_a_restored_copy(regions, tmp_path, value):
    home = regions.home
    away = regions.away
    regions.create_replicated("before", value)
    copy = restore_copy(home, tmp_path / "copy")
    copy_credential = export_peer_credential(copy)
    assert accepts_certificate(away, copy_credential, REGION_ALPN)

    regions.region_command(home, "pause", AWAY)
    rotate(home, "--no-wait")
    wait_for_rotation_status(home, waiting_for_nodes=[], waiting_for_regions=[AWAY])
    assert f"lock out region {AWAY} (it is paused" in rotate_error(home, "--finish")
    regions.cut()
    regions.region_command(home, "resume", AWAY)
    assert f"lock out region {AWAY} (it has not confirmed" in rotate_error(home, "--finish")
    regions.heal()
    # Both regions rotate at the same time, and can be paired again during the rotation.
    rotate(away)
    rotate(home)
    regions.pair(home, away)
    rotate(away, "--finish", "--no-wait")
    rotate(home, "--finish")
    wait_for(
        lambda: "authority_rotation" not in cluster_status(away), START_SECONDS, "the other region to finish", every=0.2
    )

    assert not accepts_certificate(away, copy_credential, REGION_ALPN) and accepts_certificate(
        away, export_peer_credential(home), REGION_ALPN
    )
    for node, other in ((home, away), (away, home)):
        members = {
            "Name": node.region,
            "SecretString": value,
            "ClientRequestToken": new_token(),
            "AddReplicaRegions": [{"Region": other.region}],
        }
        assert node.call("CreateSecret", members).status == 200
        wait_for(
            lambda: other.call("GetSecretValue", {"SecretId": node.region}).status == 200,  # noqa: B023
            START_SECONDS,
            "the replica",
        )


@LONG
def test_ca_rotation_works_with_an_outbound_only_region(tmp_path, make_node):
    outbound_only, reachable = (make_node(region=region).start() for region in (HOME, AWAY))
    token = tmp_path / "token"
    token.touch(0o600)
    token.write_text(admin_output(reachable, "region", "token", "create"))
    address = wait_for(
        lambda: (found := cluster_status(reachable)["nodes"][0]["peer_address"]) != "127.0.0.1:8444" and found,
        START_SECONDS,
        "its address",
    )
    admin_output(
        outbound_only, "region", "add", AWAY, "--endpoint", address, "--token-file", token, "--own-endpoint", "none"
    )
    for node in (outbound_only, reachable):
        rotate(node)
        rotate(node, "--finish")
    members = {
        "Name": "s",
        "SecretString": new_value(),
        "ClientRequestToken": new_token(),
        "AddReplicaRegions": [{"Region": HOME}],
    }
    assert reachable.call("CreateSecret", members).status == 200
    wait_for(
        lambda: outbound_only.call("GetSecretValue", {"SecretId": "s"}).status == 200, START_SECONDS, "the replica"
    )


@LONG
def test_both_cas_survive_key_rotation_and_restore_between_the_steps(own_node, tmp_path):
    rotate(own_node)
    both = authorities(own_node)
    admin_output(own_node, "operator", "rotate-keys")
    copy = restore_copy(own_node, tmp_path / "copy")
    try:
        assert authorities(copy.start()) == both
        rotate(copy, "--finish")
        copy.stop()
        assert authorities(copy.start()) == both[1:]
    finally:
        copy.end()


@LONG
def test_the_survivor_of_a_lost_majority_finishes_the_rotation(own_cluster):
    survivor, *lost = own_cluster.nodes
    rotate(survivor)
    new = authorities(survivor)[1:]
    rotate(survivor, "--finish", "--no-wait")
    own_cluster.end()
    admin_output(survivor, "cluster", "recover", "--accept-data-loss")
    own_cluster.nodes = [survivor.start(same_port=True, wait=False)]
    wait_for(lambda: authorities(survivor) == new, START_SECONDS, "the old authority to be dropped", every=0.2)
    wait_for(lambda: "authority_rotation" not in cluster_status(survivor), START_SECONDS, "the end", every=0.2)
    assert authorities(own_cluster.join()) == new and not accepts_certificate(
        survivor, export_peer_credential(lost[0]), PEER_ALPN
    )


def test_ca_of_an_old_data_directory_can_be_rotated(tmp_path):
    unpack(FIXTURES / "0.8.0.tar.xz", tmp_path)
    node = Node(tmp_path)
    node.secret_access_key = (tmp_path / "access-key").read_text()
    try:
        rotate(node.start())
        assert len(authorities(node)) == 2
    finally:
        node.end()
