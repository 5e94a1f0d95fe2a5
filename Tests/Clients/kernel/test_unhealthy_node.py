"""A node that fails `/health` lets its clients go, so that they reach the healthy majority."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from harness.syncs import failing_syncs
from support.balancers import (
    FAULTS,
    SECRET,
    WATCHERS,
    HAProxy,
    Nginx,
    PartitionableCluster,
    failed_starts,
    measure_gaps,
)
from support.marks import LONG
from support.node import REPOSITORY, START_SECONDS, new_name, new_token, with_options
from support.waiting import wait_for
from support.watch import Watcher
from test_ops import is_healthy

pytestmark = pytest.mark.about("kernel")

# Three seconds, and one for a busy machine.
HOLD_SECONDS = 4
GAP_SECONDS_MAX = 15


@pytest.fixture
def stack():
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def cluster(tmp_path, stack):
    return PartitionableCluster(tmp_path, stack)


def timed(node, request: bytes):
    """Returns the answer on a new connection, and when it came."""
    with node.connect() as connection:
        return connection.exchange(request), time.monotonic()


def put(node, value: str) -> bytes:
    members = {"SecretId": SECRET, "SecretString": value, "ClientRequestToken": new_token()}
    return node.sign("PutSecretValue", members).render()


def requests_of_each_kind(node) -> dict[str, bytes]:
    def form(service: str, body: str) -> bytes:
        signer = with_options(node.signer, service=service)
        return node.sign(None, body.encode(), by=signer, content_type="application/x-www-form-urlencoded").render()

    return {
        "read": node.sign("GetSecretValue", {"SecretId": SECRET}).render(),
        "list": node.sign("ListSecrets", {}).render(),
        "write": put(node, "refused"),
        "XML read": form("iam", "Action=ListUsers&Version=2010-05-08"),
        "queued write": form("iam", "Action=CreateUser&UserName=late&Version=2010-05-08"),
        "watch": Watcher(node, Prefixes=[""]).request(WaitSeconds=20),
        "sign-in": f"GET /v1/authorize HTTP/1.1\r\nHost: {node.host}\r\n\r\n".encode(),
    }


def test_cut_off_node_answers_within_seconds_and_closes_the_connection(cluster):
    node, (other, _) = cluster.leader_and_others()
    requests = requests_of_each_kind(node)
    with ThreadPoolExecutor(16) as pool, cluster.failing(node, "cut off"):
        # The leader appends this write before it notices the cut.
        early = {name: pool.submit(timed, node, requests[name]) for name in ("read", "watch")}
        in_log = pool.submit(timed, node, put(node, "unknown"))
        wait_for(lambda: not is_healthy(node), START_SECONDS, "/health to fail")
        failed_at = time.monotonic()
        late = {name: pool.submit(timed, node, request) for name, request in requests.items()}
        for name, call in [*early.items(), *late.items(), ("in the log", in_log)]:
            answer, answered_at = call.result()
            expected = 500 if name in ("in the log", "sign-in") else 503
            assert (name, answer.status, answer.headers["connection"]) == (name, expected, "close")
            assert answered_at - failed_at < HOLD_SECONDS, name
            assert answer.body.startswith(b"<") == (name in ("XML read", "queued write"))
        assert b"no leader" in late["write"].result()[0].body
        assert b"may or may not" in in_log.result()[0].body
    # The refused writes are not retried, although their deadline has not passed.
    for member in (node, other):
        assert member.client().get_secret_value(SecretId=SECRET)["SecretString"] != "refused"
        assert [user["UserName"] for user in member.client(service="iam").list_users()["Users"]] == ["app"]


@LONG
def test_node_with_a_hung_disk_answers_within_seconds(cluster, tmp_path):
    _, (node, _) = cluster.leader_and_others()
    trigger = tmp_path / "trigger"
    assert node.stop() == 0
    node.start(same_port=True, environment=failing_syncs(".wal", trigger, seconds=600))
    cluster.wait_until_healthy()
    trigger.touch()
    with ThreadPoolExecutor(1) as pool:
        write = pool.submit(timed, node, put(node, "unknown"))
        wait_for(lambda: not is_healthy(node), START_SECONDS, "/health to fail")
        failed_at = time.monotonic()
        read = timed(node, node.sign("GetSecretValue", {"SecretId": SECRET}).render())
    for (answer, answered_at), status in ((write.result(), 500), (read, 503)):
        assert (answer.status, answer.headers["connection"]) == (status, "close")
        assert answered_at - failed_at < HOLD_SECONDS
    trigger.unlink()


@LONG
def test_election_and_hand_over_fail_no_call(cluster):
    def call_all(nodes) -> None:
        for node in nodes:
            for request in (put(node, new_name()), node.sign("GetSecretValue", {"SecretId": SECRET}).render()):
                assert timed(node, request)[0].status == 200

    for fault in FAULTS:
        leader, others = cluster.leader_and_others()
        with cluster.failing(leader, fault):
            call_all(others)
    leader, others = cluster.leader_and_others()
    leader.terminate()
    call_all(others)


def test_every_haproxy_recipe_ends_the_sessions_of_a_node_that_is_down():
    lines = [line for page in (REPOSITORY / "docs").rglob("*.md") for line in page.read_text().splitlines()]
    recipes = [line for line in lines if line.strip().startswith("default-server")]
    assert recipes and all("on-marked-down shutdown-sessions" in line for line in recipes)


@LONG
@pytest.mark.parametrize("fault", FAULTS)
def test_clients_behind_haproxy_are_served_while_a_node_fails(cluster, stack, fault):
    haproxy = HAProxy(cluster, stack)
    gaps = measure_gaps([haproxy], cluster.leader(), fault, seconds=1)[haproxy]
    assert gaps.pop("failed calls") == 0
    assert set(gaps) == {"boto3", *WATCHERS} and max(gaps.values()) <= GAP_SECONDS_MAX, gaps


@LONG
def test_watchers_behind_nginx_are_served_while_a_node_is_cut_off(cluster, stack):
    nginx = Nginx(cluster, stack)
    gaps = measure_gaps([nginx], cluster.leader(), "cut off", seconds=1)[nginx]
    # Each request meets the node by chance, so only a generous limit is stable.
    assert max(gaps[kind] for kind in WATCHERS) <= 4 * GAP_SECONDS_MAX, gaps


@LONG
def test_run_starts_through_haproxy_while_nodes_are_killed(cluster, stack):
    haproxy = HAProxy(cluster, stack)
    haproxy.wait_until_all_nodes_are_used()
    assert failed_starts(haproxy, 40)[0] == []
