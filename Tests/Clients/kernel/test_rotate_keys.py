"""`conclave operator rotate-keys` replaces a cluster's keys without downtime, and destroys the old keys."""

from __future__ import annotations

import json
import shutil
import signal
from typing import Any, Callable

import pytest

from support import audit, identities
from support.admin import admin_output, cluster_status
from support.contents import all_secrets, as_json
from support.keyring import FINGERPRINT, Keys, contents, memory
from support.keys import make_key
from support.load import Load
from support.marks import LONG
from support.metrics import metrics
from support.node import START_SECONDS, Node, new_token, new_value
from support.operator import conclave, refusal
from support.regions import AWAY, HOME, Regions
from support.release import FIXTURES, state_hashes_match, unpack
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

CLUSTER_OPTIONS = ("--ops-listen", "127.0.0.1:0")


def rotate(node: Node, *options: str) -> str:
    return admin_output(node, "operator", "rotate-keys", *options)


def wait_for_key_status(node: Node, what: str, condition: Callable[[dict], Any]) -> None:
    wait_for(lambda: condition(cluster_status(node)["keys"]), 2 * START_SECONDS, what, every=0.05)


def wait_until_rotated(node: Node, term: int) -> None:
    wait_for_key_status(node, "the rotation to end", lambda keys: keys["phase"] == "idle" and keys["term"] >= term)


def read(client: Any, name: str) -> str:
    return client.get_secret_value(SecretId=name)["SecretString"]


def count_values(node: Node, prefix: str) -> int:
    """Reads every secret with that name prefix, and returns how many values were read."""
    client = node.client()
    query = {"Filters": [{"Key": "name", "Values": [prefix]}]}
    count = 0
    while True:
        page = client.batch_get_secret_value(**query)
        count += len(page["SecretValues"])
        if "NextToken" not in page:
            return count
        query["NextToken"] = page["NextToken"]


@LONG
def test_data_and_credentials_still_work_after_key_rotation(make_node, tmp_path):
    node = make_node(options=["--audit", "true"]).start()
    client = node.client()
    user = identities.create_identities(node, tmp_path)
    session = identities.client_with_credentials(node, user, "sts").get_session_token()["Credentials"]
    client.create_secret(Name="versions", SecretBinary=b"\0" * 60_000)
    puts = [{"SecretId": "versions", "SecretString": new_value(), "ClientRequestToken": new_token()} for _ in range(4)]
    for put in puts:
        client.put_secret_value(**put)
    expected = all_secrets(client)
    page = client.list_secrets(MaxResults=1)
    old = Keys(node.data)
    admin_output(node, "operator", "snapshot", "save", tmp_path / "before")

    assert "destroyed the old ones" in rotate(node)

    new = Keys(node.data)
    assert new.names[:-1] == ["aws/secretsmanager/2", "domain/2", FINGERPRINT, "kek/iam/2"]
    assert old.found_in(iter(new.held.values())) == {FINGERPRINT}
    assert all_secrets(client) == expected
    assert client.list_secrets(NextToken=page["NextToken"])["SecretList"]
    assert client.put_secret_value(**puts[-1])["VersionId"] == puts[-1]["ClientRequestToken"]
    # UpdateUser rewrites the user's access keys from the node's in-memory copy.
    node.client(service="iam").update_user(UserName="ann", NewPath="/moved/")
    for credentials in (user, session):
        identities.client_with_credentials(node, credentials).put_secret_value(SecretId="shared", SecretString="b")
    with pytest.raises(client.exceptions.ClientError, match="UnrecognizedClient"):
        read(identities.client_with_credentials(node, {**user, "AccessKeyId": "AKIA" + "A" * 16}), "shared")
    node.process.send_signal(signal.SIGHUP)
    wait_for(
        lambda: "get the new certificate" in node.log_tail(50),
        START_SECONDS,
        "a certificate from the cluster's authority",
    )
    admin_output(
        node, "operator", "snapshot", "restore-secret", "versions", "--from", tmp_path / "before", "--as", "back"
    )
    assert "error" not in {json.loads(line)["level"] for line in node.log.read_text().splitlines()}
    for action in ("RotateClusterKeys", "NewKeysInUse", "OldKeysDestroyed"):
        assert len(audit.wait_for_records(node, action)) == 1

    node.kill()
    assert read(identities.client_with_credentials(node.start(), user), "back") == puts[-1]["SecretString"]
    admin_output(node, "audit", "verify")

    # With a wrong seal key, saving is refused, since the snapshot could never be opened.
    (node.data / "seal.key").write_bytes(b"x" * 32)
    assert "does not open" in refusal(
        conclave("operator", "snapshot", "save", tmp_path / "after", "--data-dir", node.data)
    )


def test_data_of_the_first_release_can_be_rekeyed_after_the_upgrade(tmp_path):
    recorded = unpack(min(FIXTURES.glob("*.tar.xz")), tmp_path)
    node = Node(tmp_path)
    node.secret_access_key = (tmp_path / "access-key").read_text()
    try:
        rotate(node.start())
        found = as_json(all_secrets(node.client()))
        assert all(found[name] == secret for name, secret in recorded["contents"].items() if "values" in secret)
    finally:
        node.end()


@LONG
def test_key_rotation_survives_a_leader_crash_and_joins_during_the_rewrap(own_cluster, tmp_path):
    leader, (watcher, _) = own_cluster.leader_and_others()
    with leader.connect(timeout=60) as connection:
        for batch in range(250):
            bodies = [
                {"Name": f"many/{batch}/{n}", "SecretString": f"{batch}", "ClientRequestToken": new_token()}
                for n in range(8)
            ]
            connection.send(b"".join(leader.sign("CreateSecret", body).render() for body in bodies))
            assert [connection.read_answer().status for _ in bodies] == [200] * 8
    load = Load(own_cluster)
    rotate(watcher, "--no-wait")
    wait_for_key_status(watcher, "the rewrap", lambda keys: keys["term"] > 1 and keys.get("rows_done", 100) >= 100)
    leader.kill()
    admin_output(watcher, "operator", "snapshot", "save", tmp_path / "meanwhile", "--local")

    dead = own_cluster.number(leader)
    wait_for_key_status(
        watcher,
        "the next leader to finish the rewrap",
        lambda keys: "rows_done" not in keys and keys["waiting_for"] == [dead],
    )
    assert f"It waits for node {dead}." in conclave("cluster", "status", "--data-dir", watcher.data).stdout
    own_cluster.join([watcher.peer_address])
    leader.start(same_port=True)
    wait_until_rotated(watcher, 2)
    load.goes_on()
    load.end()

    # After a restart, the logs contain their old entries again. A node that joins now has no key for those entries.
    for node in own_cluster.nodes:
        node.kill()
    for node in own_cluster.nodes:
        node.start(same_port=True)
    own_cluster.wait_until_healthy()
    late = own_cluster.join()
    assert (
        len({tuple(Keys(node.data).names) for node in own_cluster.nodes}) == 1
        and "domain/1" not in Keys(late.data).names
    )
    for _ in range(64):
        assert (
            late.call("TagResource", {"SecretId": "many/0/0", "Tags": [{"Key": "k", "Value": new_token()}]}).status
            == 200
        )
    wait_for(lambda: state_hashes_match(cluster_status(late)), START_SECONDS, "one state", every=0.2)
    assert count_values(late, "many/") == 2_000

    # The snapshot taken during the rotation has both sets of keys, and the rotation resumes after a restore.
    own_cluster.end()
    restored = Node(tmp_path / "restored", options=["--seal-key-file", str(watcher.data / "seal.key")])
    restored.secret_access_key = watcher.secret_access_key
    own_cluster.nodes = [restored]
    admin_output(restored, "operator", "snapshot", "restore", tmp_path / "meanwhile", *restored.options)
    wait_until_rotated(restored.start(), 2)
    assert count_values(restored, "many/") == 2_000


@LONG
def test_lost_node_blocks_the_rotation_until_a_survivor_recovers(own_cluster, tmp_path):
    leader, (survivor, lost) = own_cluster.leader_and_others()
    value = new_value()
    number = own_cluster.number(lost)
    leader.client().create_secret(Name="kept", SecretString=value)
    lost.kill()
    # Simulates a command that reads the keyring just before the rotation, and contacts the node just after it begins.
    early = shutil.copytree(
        survivor.data, tmp_path / "early", ignore=lambda _, names: set(names) - {"keyring", "seal.key"}
    )
    (early / "admin.sock").symlink_to(survivor.data / "admin.sock")
    rotate(leader, "--no-wait")
    wait_for_key_status(
        survivor,
        "the others to have the keys",
        lambda keys: (keys["phase"], keys["term"], keys["waiting_for"]) == ("spreading", 1, [number]),
    )
    assert "try again" in refusal(conclave("operator", "snapshot", "save", tmp_path / "snapshot", "--data-dir", early))
    assert metrics(survivor)["conclave_keys_rotating"] == 1
    own_cluster.end()
    admin_output(survivor, "cluster", "recover", "--accept-data-loss")
    own_cluster.nodes = [survivor.start(same_port=True)]
    wait_until_rotated(survivor, 2)
    assert metrics(survivor)["conclave_keys_rotating"] == 0
    assert read(own_cluster.join().client(), "kept") == value


@LONG
def test_replication_continues_through_key_rotation(tmp_path):
    regions = Regions(tmp_path)
    try:
        regions.region_command(regions.away, "accounts", "follow", HOME)
        regions.region_command(regions.home, "accounts", "share", AWAY)
        iam = regions.home.client(service="iam")
        iam.create_user(UserName="ann")
        user = iam.create_access_key(UserName="ann")["AccessKey"]
        regions.create_replicated("before", "a")
        # The second version of this secret stays undelivered during both key rotations, because the replica's KMS key
        # is disabled.
        home = regions.home.client()
        kms = regions.away.client(service="kms")
        key = make_key(regions.away)
        home.create_secret(Name="own", SecretString="a", AddReplicaRegions=[{"Region": AWAY, "KmsKeyId": key}])
        regions.wait_for_status("own", "InSync")
        kms.disable_key(KeyId=key)
        home.put_secret_value(SecretId="own", SecretString="b")
        for node in regions.nodes:
            rotate(node, "--no-wait")
        for node in regions.nodes:
            wait_until_rotated(node, 2)
        regions.create_replicated("after", "b")
        kms.enable_key(KeyId=key)
        home.put_secret_value(SecretId="own", SecretString="c")
        regions.wait_for_status("own", "InSync")
        assert regions.away.client().get_secret_value(SecretId="own", VersionStage="AWSPREVIOUS")["SecretString"] == "b"
        iam.put_user_policy(
            UserName="ann", PolicyName="read", PolicyDocument=identities.document("secretsmanager:*", Resource="*")
        )
        away_iam = regions.away.client(service="iam")
        wait_for(
            lambda: away_iam.list_user_policies(UserName="ann")["PolicyNames"], START_SECONDS, "the policy to arrive"
        )
        assert [read(identities.client_with_credentials(regions.away, user), name) for name in ("before", "after")] == [
            "a",
            "b",
        ]
    finally:
        regions.end()


def create_with_own_key(node: Node, name: str) -> tuple[str, str, dict]:
    """Creates a KMS key and a secret under it, and reads the secret once. Returns the key ID, the name of the key's
    material, and the secret.
    """
    key = node.client(service="kms").create_key()["KeyMetadata"]["KeyId"]
    secret = node.client().create_secret(Name=name, SecretString="a", KmsKeyId=key)
    assert read(node.client(), name) == "a"
    return key, f"kms/{node.account}/{key}/1", secret


def test_no_remaining_key_decrypts_a_secret_whose_kms_key_was_deleted(make_node):
    node = make_node(options=["--short-schedules", "true"]).start()
    key, deleted, secret = create_with_own_key(node, "lost")
    _, kept, other = create_with_own_key(node, "kept")
    old = Keys(node.data)
    node.client(service="kms", check_parameters=False).schedule_key_deletion(KeyId=key, PendingWindowInDays=0)
    wait_until_rotated(node, 2)
    assert read(node.client(), "kept") == "a"
    assert node.call("GetSecretValue", {"SecretId": "lost"}).status == 400
    node.stop()

    remaining = Keys(node.data)
    assert remaining.recover_key(kept) and remaining.open_data_key(kept, other)
    assert not remaining.recover_key(deleted) and not remaining.open_data_key(deleted, secret)
    assert old.recover_key(deleted) and old.open_data_key(deleted, secret), (
        "the search finds the remnants: without the rotation they would open"
    )


@LONG
def test_keys_stay_out_of_files_and_core_dumps_and_old_keys_are_wiped(own_cluster, tmp_path):
    first = own_cluster.nodes[0]
    _, material, _ = create_with_own_key(first, "own")
    first.client().create_secret(Name="default", SecretString="a")
    # A node receives the first keys when it joins, and later keys over a peer link.
    generations = [Keys(first.data)]
    for _ in range(2):
        rotate(first)
        generations.append(Keys(first.data))
        assert {read(node.client(), name) for node in own_cluster.nodes for name in ("own", "default")} == {"a"}
    *old, new = generations
    assert new.recover_key(material)
    admin_output(first, "operator", "snapshot", "save", tmp_path / "snapshot")
    files = list(contents(tmp_path))
    assert not [name for keys in generations for name in keys.found_in(iter(files))]
    for node in own_cluster.nodes:
        try:
            in_use = new.found_in(memory(node.pid))
        except PermissionError:
            pytest.skip("only root may read the memory of a node")
        assert in_use >= set(new.names) - {material}, "the search finds what is there"
        assert new.found_in(memory(node.pid, as_core_dump=True)) == set()
        assert [keys.found_in(memory(node.pid)) for keys in old] == [{FINGERPRINT}] * 2
