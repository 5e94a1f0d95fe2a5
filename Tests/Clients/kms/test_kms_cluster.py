"""KMS keys on three nodes: once a change to a key is acknowledged, every later call on any node observes it."""

from __future__ import annotations

import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.identities import client_with_credentials
from support.keys import SHORT, allow_statement, delete_now, key_policy, make_key, outcome, user
from support.marks import IS_LONG, LONG
from support.node import new_name, new_value
from support.waiting import wait_for, wait_for_access
from support.wire import Closed

pytestmark = pytest.mark.about("kms")

CLUSTER_OPTIONS = SHORT
READERS = 64


def read_once(sm, name, value, key):
    """Creates a secret and reads it, so that the node has its key cached."""
    sm.create_secret(Name=name, SecretString=value, KmsKeyId=key)
    wait_for_access(
        lambda: sm.get_secret_value(SecretId=name), lambda: "LastAccessedDate" in sm.describe_secret(SecretId=name)
    )


def test_revoking_key_access_takes_effect_on_every_node_at_once(cluster, name, value):
    first = cluster.nodes[0]
    kms = first.client(service="kms")
    key = make_key(first)
    ann = user(first, "secretsmanager:*")
    read_once(first.client(), name, value, key)
    clients = [client_with_credentials(node, ann.credentials) for node in cluster.nodes]

    def reads():
        return {outcome(client.get_secret_value, SecretId=name) for client in clients * 3}

    for _ in range(10 if IS_LONG else 3):
        kms.put_key_policy(KeyId=key, Policy=key_policy(allow_statement(ann.arn, "kms:Decrypt")))
        assert reads() == {"ok"}
        kms.put_key_policy(KeyId=key, Policy=key_policy())
        assert reads() == {"AccessDeniedException"}
        grant = kms.create_grant(KeyId=key, GranteePrincipal=ann.arn, Operations=["Decrypt"])["GrantId"]
        assert reads() == {"ok"}
        kms.revoke_grant(KeyId=key, GrantId=grant)
        assert reads() == {"AccessDeniedException"}


def test_write_that_races_a_key_change_ends_up_under_the_new_key(cluster, name):
    one, two, three = (node.client() for node in cluster.nodes)
    one.create_secret(Name=name, SecretString=new_value())
    with ThreadPoolExecutor(2) as pool:
        for key in [make_key(cluster), make_key(cluster), ""] * 10:
            writes = [
                pool.submit(client.put_secret_value, SecretId=name, SecretString=new_value()) for client in (two, three)
            ]
            one.update_secret(SecretId=name, KmsKeyId=key)
            written = {write.result()["VersionId"]: [key or "DefaultEncryptionKey"] for write in writes}
            assert {
                row["VersionId"]: row["KmsKeyIds"] for row in one.list_secret_version_ids(SecretId=name)["Versions"]
            } == written


class Readers:
    """Concurrent readers. Each response is counted under the phase in which its call began."""

    def __init__(self, name, value):
        self.name = name
        self.value = value
        self.is_over = threading.Event()
        self.phase = []

    def read(self, node):
        while not self.is_over.wait(0.1):
            try:
                with node.connect() as connection:
                    while not self.is_over.wait(0.02):
                        phase = self.phase
                        answer = connection.exchange(node.sign("GetSecretValue", {"SecretId": self.name}).render())
                        if answer.status < 500:
                            phase.append((node, "value" if self.value.encode() in answer.body else answer.code))
            except (OSError, Closed):
                continue

    def get(self, expected, nodes):
        """Starts a new phase, waits for enough responses from each of `nodes`, and asserts that all equal
        `expected`.
        """
        phase = self.phase = []
        wait_for(
            lambda: all(Counter(node for node, _ in phase[:])[node] > READERS for node in nodes),
            60,
            "answers of every node",
        )
        assert {result for _, result in phase[:]} == {expected}


@pytest.mark.timeout(300)
@LONG
def test_key_changes_apply_under_load_and_across_a_leader_failure(cluster, name, value):
    leader, others = cluster.leader_and_others()
    kms = others[0].client(service="kms")
    sm = others[1].client()
    key = make_key(cluster)
    read_once(sm, name, value, key)
    written = {"SecretId": sm.create_secret(Name=new_name(), KmsKeyId=key)["Name"], "SecretString": value}
    readers = Readers(name, value)

    def disable_enable_and_rotate(nodes):
        kms.disable_key(KeyId=key)
        readers.get("DecryptionFailure", nodes)
        assert outcome(sm.put_secret_value, **written) == "EncryptionFailure"
        kms.enable_key(KeyId=key)
        kms.rotate_key_on_demand(KeyId=key)
        sm.put_secret_value(**written)
        readers.get("value", nodes)

    with ThreadPoolExecutor(READERS) as pool:
        work = [pool.submit(readers.read, cluster.nodes[number % 3]) for number in range(READERS)]
        try:
            readers.get("value", cluster.nodes)
            disable_enable_and_rotate(cluster.nodes)
            leader.kill()
            readers.get("value", others)
            disable_enable_and_rotate(others)
            # This value is encrypted under key material that was created while the node was down.
            assert (
                leader.start(same_port=True).client().get_secret_value(SecretId=written["SecretId"])["SecretString"]
                == value
            )
            readers.get("value", cluster.nodes)
            delete_now(others[0], key)
            readers.get("DecryptionFailure", cluster.nodes)
        finally:
            readers.is_over.set()
    assert not any(one.exception() for one in work)
    cluster.wait_until_healthy()
