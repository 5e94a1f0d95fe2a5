"""A write that waited through a stall of its node is dropped, so it cannot undo a newer write."""

from __future__ import annotations

import json
import socket
import ssl
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from datetime import timedelta
from pathlib import Path

import pytest

from support.cluster import Cluster
from support.costs import request
from support.findings import WATCHED
from support.keys import user
from support.marks import LONG
from support.metrics import metrics
from support.node import Node, new_name, new_token, with_options
from support.operator import conclave
from support.waiting import wait_for
from support.wire import LastWords

pytestmark = pytest.mark.about("kernel")

# Longer than the two seconds that count as a stall, and far below the timeout of a write.
STALL_SECONDS = 2.5


@contextmanager
def stalled(node: Node) -> Iterator[None]:
    def is_stopped() -> bool:
        return all(") T " in stat.read_text() for stat in Path(f"/proc/{node.pid}/task").glob("*/stat"))

    node.pause()
    try:
        wait_for(is_stopped, 10, "all threads to stop")
        yield
        time.sleep(STALL_SECONDS)
    finally:
        node.resume()


def create_request(node: Node, name: str, **options: object) -> bytes:
    members = {"Name": name, "SecretString": "v", "ClientRequestToken": new_token()}
    return node.sign("CreateSecret", members, **options).render()


def test_writes_are_dropped_wherever_they_waited_and_later_ones_are_served(make_node):
    node = make_node().start(options=[*WATCHED, "--event-loops", "1"])
    node.client().create_secret(Name="large", SecretString="v" * 65_536)
    read = node.sign("GetSecretValue", {"SecretId": "large"}).render()
    write = create_request(node, "late")
    # What each client sends before, during and after the stall, and the statuses that it must get.
    cases = {
        "in the socket": (b"", write, b"", [503]),
        "half read": (write[:-5], write[-5:], b"", [503]),
        "half sent": (b"", write[:-5], write[-5:], [503]),
        "pipelined": (b"", write * 70 + read, b"", [503] * 70 + [200]),
        "behind unread answers": (read * 150 + write, b"", b"", [200] * 150 + [503]),
        "read": (b"", read, b"", [200]),
        "idle": (b"", b"", b"", []),
    }
    with ExitStack() as stack:
        connections = {name: stack.enter_context(node.connect(receive_buffer=65_536)) for name in cases}
        for name, (before, _, _, _) in cases.items():
            assert connections[name].exchange(read).status == 200
            connections[name].send(before)
        node.still_serves()
        with stalled(node):
            for name, (_, during, _, _) in cases.items():
                connections[name].send(during)
            plain = socket.create_connection(("127.0.0.1", node.port))
            queued = node.tls_context().wrap_socket(plain, server_hostname="localhost", do_handshake_on_connect=False)
            stack.enter_context(queued).setblocking(False)
            with suppress(ssl.SSLWantReadError):
                queued.do_handshake()

        # The connection in the accept queue can send its request only now.
        queued.settimeout(20)
        queued.do_handshake()
        queued.sendall(create_request(node, new_name()))
        assert queued.recv(12) == b"HTTP/1.1 200"
        for name, (_, _, after, statuses) in cases.items():
            connection = connections[name]
            connection.send(after)
            assert [connection.read_answer().status for _ in statuses] == statuses, name
            assert connection.exchange(create_request(node, new_name())).status == 200, name
    assert node.call("DescribeSecret", {"SecretId": "late"}).code == "ResourceNotFoundException"
    assert "the node has stalled" in node.log.read_text() and metrics(node)["conclave_stalls_total"] >= 1


@pytest.mark.parametrize("skew_seconds", [-280, 0, 280])
def test_write_of_a_half_closed_client_with_a_wrong_clock_is_served(node, skew_seconds):
    write = create_request(node, new_name(), by=with_options(node.signer, skew=timedelta(seconds=skew_seconds)))
    with LastWords(("127.0.0.1", node.port), node.tls_context(), write) as connection:
        assert connection.read_answer().status == 200


@LONG
@pytest.mark.parametrize("role", ["leader", "follower"])
def test_resumed_node_undoes_no_newer_write(tmp_path, role):
    with ExitStack() as stack:
        cluster = Cluster(tmp_path)
        stack.callback(cluster.end)
        leader, (follower, other) = cluster.start().leader_and_others()
        frozen = leader if role == "leader" else follower
        sm, ssm, iam = (other.client(service=name) for name in ("secretsmanager", "ssm", "iam"))
        sm.create_secret(Name="s", SecretString="first")
        holder = user(other)
        key = {"UserName": holder.arn.split("/")[-1], "AccessKeyId": holder.credentials["AccessKeyId"]}
        parameter = {"Name": "/p", "Type": "String", "Overwrite": True}
        root = {"AccessKeyId": frozen.access_key_id, "SecretAccessKey": frozen.secret_access_key}
        value = {"SecretId": "s", "SecretString": "abandoned", "ClientRequestToken": new_token()}
        writes = [
            request(frozen, root, "iam", "UpdateAccessKey", {**key, "Status": "Active"}),
            request(frozen, root, "secretsmanager", "PutSecretValue", value),
            request(frozen, root, "ssm", "PutParameter", {**parameter, "Value": "abandoned"}),
        ]
        # Each write is sent by a client that gives up, and by one that waits for the answer.
        closed, waiting = ([stack.enter_context(frozen.connect()) for _ in writes] for _ in range(2))
        for connection in closed + waiting:
            assert connection.exchange(frozen.sign("GetSecretValue", {"SecretId": "s"}).render()).status == 200

        with stalled(frozen):
            for connection, write in zip(closed + waiting, writes * 2):
                connection.send(write.render())
            for connection in closed:
                connection.close()
            wait_for(lambda: other.call("GetSecretValue", {"SecretId": "s"}).status == 200, 60, "a leader")
            iam.update_access_key(Status="Inactive", **key)
            sm.put_secret_value(SecretId="s", SecretString="newer")
            ssm.put_parameter(Value="newer", **parameter)

        assert [connection.read_answer().status for connection in waiting] == [503] * 3
        # This change queues behind the abandoned ones.
        frozen.client(service="iam").create_user(UserName="after")
        assert iam.list_access_keys(UserName=key["UserName"])["AccessKeyMetadata"][0]["Status"] == "Inactive"
        assert sm.get_secret_value(SecretId="s")["SecretString"] == "newer"
        assert ssm.get_parameter(Name="/p")["Parameter"]["Value"] == "newer"


@LONG
def test_write_that_waited_inside_the_node_is_dropped(tmp_path):
    with ExitStack() as stack:
        cluster = Cluster(tmp_path)
        stack.callback(cluster.end)
        leader, (node, other) = cluster.start().leader_and_others()
        root = {"AccessKeyId": node.access_key_id, "SecretAccessKey": node.secret_access_key}
        connection = stack.enter_context(node.connect())
        # Without a majority, the write waits at the read barrier before the account's change queue.
        with stalled(leader), stalled(other):
            connection.send(request(node, root, "iam", "CreateUser", {"UserName": "late"}).render())
            node.connect().close()
            with stalled(node):
                pass
        assert connection.read_answer().status == 503
        assert node.client(service="iam").list_users()["Users"] == []


@LONG
def test_write_behind_unread_answers_times_out_without_a_stall(node):
    name = node.client().create_secret(Name=new_name(), SecretString="v" * 65_536)["Name"]
    reads = node.sign("GetSecretValue", {"SecretId": name}).render() * 150
    with node.connect(receive_buffer=65_536) as connection:
        connection.send(reads + create_request(node, new_name()))
        time.sleep(16)
        assert [connection.read_answer().status for _ in range(151)] == [200] * 150 + [503]
        assert connection.exchange(create_request(node, new_name())).status == 200


@LONG
def test_command_in_the_accept_queue_of_the_admin_socket_is_dropped(make_node):
    node = make_node().start()

    def accounts() -> object:
        return json.loads(conclave("operator", "account", "list", "--data-dir", node.data, "--format", "json").stdout)

    def queued_count() -> int:
        # A connection that is not accepted yet has the listener's path, and no inode.
        rows = [line.split() for line in Path("/proc/net/unix").read_text().splitlines()]
        return sum(row[6] == "0" and row[-1].endswith("admin.sock") for row in rows)

    before = accounts()
    with ThreadPoolExecutor() as pool, stalled(node):
        command = pool.submit(conclave, "operator", "account", "create", "--data-dir", node.data)
        wait_for(queued_count, 30, "the command to connect")
    assert command.result().returncode == 1 and "was paused" in command.result().stderr
    assert accounts() == before
    assert conclave("operator", "account", "create", "--data-dir", node.data).returncode == 0
