"""Parallel changes take about one Raft log entry each, and do not delay other writes."""

from __future__ import annotations

import itertools
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.identities import client_with_credentials
from support.keys import outcome, user
from support.large_accounts import PARALLEL, in_parallel
from support.marks import LONG
from support.node import new_name, new_value

pytestmark = [pytest.mark.about("iam"), LONG]

CLUSTER_OPTIONS = ("--audit", "false")


@pytest.mark.timeout(600)
@pytest.mark.parametrize("service", ["iam", "kms"])
@pytest.mark.parametrize(("node_count", "entries_max"), [(1, 1.15), (3, 2)])
def test_parallel_changes_take_about_one_log_entry_each(cluster, service, node_count, entries_max):
    admin = user(cluster.nodes[0], "iam:*", "kms:*")
    count = 120
    clients = [client_with_credentials(node, admin.credentials, service) for node in cluster.nodes[-node_count:]]

    def change(client):
        return client.create_user(UserName=new_name("user")) if service == "iam" else client.create_key()

    def applied():
        return max(member.applied or 0 for member in cluster.status().members)

    before = applied()
    in_parallel(change, itertools.islice(itertools.cycle(clients), count))
    entries = (applied() - before) / count
    print(f"{service} through {node_count}: {entries:.2f} entries a call")
    assert 0.8 < entries < entries_max


@pytest.mark.timeout(600)
def test_stream_of_iam_changes_delays_neither_revocation_nor_secret_writes(cluster):
    leader, (follower, _) = cluster.leader_and_others()
    busy = user(leader, "iam:CreateUser")
    name = new_name()
    iam = client_with_credentials(leader, busy.credentials, "iam")
    key = busy.credentials["AccessKeyId"]
    successes = []

    def stream():
        while (result := outcome(iam.create_user, UserName=new_name("user"))) == "ok":
            successes.append(result)
        return result

    with ThreadPoolExecutor(PARALLEL) as pool:
        streams = [pool.submit(stream) for _ in range(PARALLEL)]
        try:
            leader.client().create_secret(Name=name)
            for node in (leader, follower) * 3:
                node.client().put_secret_value(SecretId=name, SecretString=new_value())
        finally:
            follower.client(service="iam").update_access_key(
                UserName=busy.arn.rsplit("/", 1)[1], AccessKeyId=key, Status="Inactive"
            )
        # Queued calls are authorized only when they run, so only responses already in flight can still be successes.
        answered = len(successes)
        assert {one.result() for one in streams} == {"InvalidClientTokenId"}
    assert len(successes) <= answered + PARALLEL and len(successes) < 1_000
