"""The audit trail is on in a new cluster, and `conclave audit enable` and `disable` apply to all nodes."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from threading import Event

import pytest

from support.admin import admin_json, run_admin
from support.audit import records, verification_results, wait_for_records, wait_until_anchored
from support.findings import WATCHED, findings_with_code, run_advice, wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.node import Node, new_name, new_token, new_value
from support.operator import conclave
from support.release import FIXTURES, unpack
from support.running import running_cluster
from support.waiting import wait_for

pytestmark = pytest.mark.about("audit")

STALE = [("x-conclave-consistency", "stale")]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """No node sets `audit` itself. Every test must leave the trail on."""
    with running_cluster(tmp_path_factory.mktemp("switch"), options=WATCHED) as new_cluster:
        new_cluster.client().create_secret(Name="s", SecretString=new_value())
        yield new_cluster


def switch(node, position):
    """Switches auditing "on" or "off". Returns (state, is recording) by node number."""
    [report] = admin_json(node, "audit", {"on": "enable", "off": "disable"}[position])
    assert report["on"] == (position == "on")
    return {member["node"]: (member["state"], member.get("recording")) for member in report["nodes"]}


def read(node, **options):
    answer = node.call("GetSecretValue", {"SecretId": "s"}, **options)
    assert answer.status == 200, answer
    return answer.headers["x-amzn-requestid"]


def records_by_request_id(node):
    return {record["requestID"]: record for record in records(node)}


def chain(node, number):
    # The node's audit records, in the order of its hash chain.
    return sorted(
        (record for record in records(node) if record["conclave"]["node"] == number),
        key=lambda record: record["conclave"]["record"],
    )


def last_stop_logging_data(node, number):
    return [record for record in chain(node, number) if record["eventName"] == "StopLogging"][-1]["additionalEventData"]


@contextmanager
def paused(*nodes):
    for node in nodes:
        node.pause()
    try:
        yield
    finally:
        for node in nodes:
            node.resume()


@LONG
def test_first_call_to_each_node_is_audited(cluster):
    # The test harness calls GetRandomPassword once on each node that it starts.
    assert sorted(
        record["conclave"]["node"] for record in records(cluster.nodes[0], "--action", "GetRandomPassword")
    ) == [1, 2, 3]
    assert not findings_with_code(cluster.nodes[0], "audit-off")


@LONG
def test_switch_applies_to_all_nodes_and_is_audited(cluster):
    first, second, _ = cluster.nodes
    before = [read(node) for node in cluster.nodes]
    assert switch(second, "off") == dict.fromkeys((1, 2, 3), ("follows", False))
    finding = wait_for_finding(first, "audit-off", "cluster")
    # By now today's last-accessed date is stored, so each node caches its response.
    meanwhile = [read(node) for node in cluster.nodes * 3]
    first.client().create_secret(Name="unrecorded")
    # Changes from before the switch, such as a seal's registration, may still follow these records.
    assert [it["eventName"] for it in chain(first, 2) if it["eventName"] in ("SwitchAuditOff", "StopLogging")] == [
        "SwitchAuditOff",
        "StopLogging",
    ]
    for number, node in enumerate(cluster.nodes, 1):
        assert last_stop_logging_data(first, number)["switchedOffBy"].endswith(" on node 2")
        wait_until_anchored(node)
    assert [verdict["state"] for verdict in verification_results(first)] == ["intact"] * 3

    assert run_advice(finding) == "The audit trail is on.\n"
    assert not any(findings_with_code(node, "audit-off") for node in cluster.nodes)
    after = [read(node) for node in cluster.nodes]
    found = records_by_request_id(first)
    assert (
        set(before + after) <= set(found)
        and not set(meanwhile) & set(found)
        and not records(first, "--secret", "unrecorded")
    )
    for old, new in zip(before, after):
        assert [found[new][member] for member in ("requestParameters", "additionalEventData")] == [
            found[old][member] for member in ("requestParameters", "additionalEventData")
        ]
    [command] = records(first, "--action", "SwitchAuditOn")
    assert command["userIdentity"]["type"] == "Operator"
    assert (
        sum("switchedOnBy" in record["additionalEventData"] for record in records(first, "--action", "StartLogging"))
        == 3
    )
    wait_for_no_finding(first, "audit-off")


@LONG
def test_every_call_under_load_has_one_record_while_auditing_is_on(cluster):
    first = cluster.nodes[0]
    is_over = Event()
    answered = []

    def work(node):
        while not is_over.is_set():
            answer = node.call("CreateSecret", {"Name": new_name(), "ClientRequestToken": new_token()})
            assert answer.status == 200, answer
            answered.append(answer.headers["x-amzn-requestid"])
            is_over.wait(0.01)

    with ThreadPoolExecutor(3) as pool:
        workers = [pool.submit(work, node) for node in cluster.nodes]
        try:
            wait_for(lambda: len(answered) > 20, 30, "some load")
            early = answered[:]
            switch(first, "off")
            switch(first, "on")
            # Each worker may still hold one response from before the switch.
            count = len(answered) + len(workers)
            wait_for(lambda: len(answered) > count + 30, 30, "more load")
        finally:
            is_over.set()
        for worker in workers:
            worker.result()
    for node in cluster.nodes:
        wait_until_anchored(node)
    written = [record["requestID"] for record in records(first, "--action", "CreateSecret")]
    assert set(early + answered[count:]) <= set(written) and len(written) == len(set(written))
    assert [verdict["state"] for verdict in verification_results(first)] == ["intact"] * 3


@pytest.mark.parametrize("absence", ["stopped", "paused"])
@LONG
def test_node_that_missed_the_switch_audits_even_without_a_quorum(cluster, absence):
    leader, (other, away) = cluster.leader_and_others()
    number = cluster.number(away)
    switch(leader, "off")
    if absence == "stopped":
        away.stop()
    else:
        away.pause()
    try:
        assert switch(leader, "on")[number] == ("unconfirmed", None)
        with paused(leader, other):
            if absence == "stopped":
                away.start(same_port=True)
            away.resume()
            request = read(away, unsigned=STALE)
    finally:
        away.resume()
    cluster.wait_until_healthy()
    wait_for(lambda: request in run_admin(leader, "audit", "export").stdout, 30, "the record", every=0.3)


@LONG
def test_node_setting_overrides_the_switch_and_is_reported(cluster):
    first, second, third = cluster.nodes
    for node, setting in ((second, "true"), (third, "false")):
        node.stop()
        node.start(same_port=True, environment={"CONCLAVE_AUDIT": setting})
        cluster.wait_until_healthy()
    finding = wait_for_finding(first, "audit-off-on-node", "node 3", seen_by=[third])
    assert "CONCLAVE_AUDIT" in finding["advice"]
    done = conclave("audit", "disable", "--data-dir", third.data)
    assert (
        done.returncode == 1
        and "stays on for node 2;" in done.stderr
        and "Node 2 keeps recording: its own setting 'audit: true' wins" in done.stdout
        and "Node 1" not in done.stdout
    )
    requests = [read(node) for node in cluster.nodes]
    done = conclave("audit", "enable", "--data-dir", third.data, "--format", "json")
    assert done.returncode == 1 and "stays off for node 3;" in done.stderr
    states = {member["node"]: (member["state"], member["recording"]) for member in json.loads(done.stdout)["nodes"]}
    assert states == {1: ("follows", True), 2: ("own_setting", True), 3: ("own_setting", False)}
    requests.append(read(third))

    third.stop()
    third.start(same_port=True)
    cluster.wait_until_healthy()
    requests.append(read(third))
    wait_for(lambda: not findings_with_code(first, "audit-off-on-node"), 30, "the end of the finding", every=0.5)
    found = records_by_request_id(first)
    assert [request in found for request in requests] == [False, True, False, False, True]
    # Node 3 received the command while it kept no trail, so the other nodes record who issued it.
    assert last_stop_logging_data(first, 1)["switchedOffBy"].endswith(" on node 3")


@LONG
@pytest.mark.parametrize("source", ["data directory", "snapshot"])
def test_cluster_from_an_earlier_release_stays_unaudited_until_switched_on(tmp_path, request, source):
    unpack(max(FIXTURES.glob("0.8*.tar.xz")), tmp_path)
    node = Node(tmp_path, options=WATCHED)
    request.addfinalizer(node.end)
    node.secret_access_key = (tmp_path / "access-key").read_text()
    if source == "snapshot":
        key = node.data / "seal.key"
        node.data = tmp_path / "restored"
        node.options += ["--seal-key-file", str(key)]
        admin_json(node, "operator", "snapshot", "restore", tmp_path / "snapshot", "--seal-key-file", key)
    finding = wait_for_finding(node.start(), "audit-off", "cluster")
    refused = run_admin(node, "audit", "search")
    assert refused.returncode == 2 and "keeps no audit trail" in refused.stderr
    assert not (node.data / "audit").exists()

    run_advice(finding)
    answer = node.call("ListSecrets", {})
    assert [record["requestID"] for record in records(node, "--action", "ListSecrets")] == [
        answer.headers["x-amzn-requestid"]
    ]
    if source == "snapshot":
        wait_for_records(node, "ClusterRestored")
    wait_for_no_finding(node, "audit-off")


@LONG
def test_switching_off_survives_a_restart_and_deletes_nothing(make_node):
    node = make_node(options=WATCHED).start()
    switch(node, "off")
    kept = records(node)
    node.stop()
    wait_until_anchored(node.start(options=["--audit-keep-bytes", "1"]))
    assert json.loads(run_admin(node, "cluster", "status").stdout)["nodes"][0]["audit"] == "off"
    found = records(node)
    assert all(record in found for record in kept)
    assert [it["eventName"] for it in found if it["eventName"].endswith("Logging")] == ["StartLogging", "StopLogging"]
    assert len(node.client(service="cloudtrail").lookup_events()["Events"]) == 1
