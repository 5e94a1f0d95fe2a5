"""Each audit trail fault raises a finding, which clears once its advice is followed."""

from __future__ import annotations

import os

import pytest

from support.admin import run_admin
from support.audit import records, wait_for_records, wait_until_anchored
from support.audit_sink import running_sink
from support.certificates import Authority
from support.cluster import Cluster
from support.findings import WATCHED, findings_with_code, run_advice, wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.waiting import wait_for

pytestmark = pytest.mark.about("audit")


def test_unwritable_trail_raises_a_finding(make_node):
    node = make_node(options=WATCHED).start()
    obstacle = node.data / "audit" / "next"
    obstacle.mkdir()
    # The node abandons a file whose length has changed, and cannot create the next one.
    os.truncate(max((node.data / "audit").glob("*.records")), 5 << 20)
    wait_for(lambda: node.call("ListSecrets", {}).status == 503, 30, "a refusal", every=0.2)
    finding = wait_for_finding(node, "audit-failing", "node 1")
    assert (
        finding["severity"] == "critical"
        and str(obstacle) in finding["text"]
        and "refuses all calls" in finding["text"]
    )
    obstacle.rmdir()
    wait_for_no_finding(node, "audit-failing")
    assert node.call("ListSecrets", {}).status == 200


@LONG
def test_sink_that_rejects_records_raises_a_finding(make_node, tmp_path):
    authority = Authority(tmp_path)
    header = tmp_path / "header"
    header.write_text("Bearer wrong\n")
    with running_sink(authority) as receiver:
        receiver.accepting.set()
        node = make_node(
            options=[
                *WATCHED,
                "--audit-sink",
                f"https://{receiver.address}/in",
                "--audit-sink-authorization-file",
                str(header),
                "--audit-ca-file",
                str(authority.file),
            ]
        ).start()
        finding = wait_for_finding(node, "audit-not-forwarded", "sink of node 1")
        assert "503" in finding["text"] and "audit-sink" in finding["advice"]
        header.write_text("Bearer word\n")
        wait_for_no_finding(node, "audit-not-forwarded")
        assert receiver.posted[0]["conclave"]["record"] == 1


@LONG
def test_damage_is_detected_automatically_and_by_verify_and_export(tmp_path, request):
    cluster = Cluster(tmp_path, options=WATCHED)
    request.addfinalizer(cluster.end)
    first, second, _ = cluster.start().nodes
    folder = second.data / "audit"

    def restart(meanwhile=lambda: None):
        wait_until_anchored(second)
        second.stop()
        meanwhile()
        second.start(same_port=True)
        cluster.wait_until_healthy()

    def corrupt_oldest_file():
        with min(folder.glob("*.packed")).open("r+b") as file:
            file.write(bytes(16))

    def repair():
        run_advice(wait_for_finding(first, "audit-damaged", "node 2", seen_by=[second]), second)
        wait_for_no_finding(first, "audit-damaged", seen_by=[second])
        assert len(records(first, "--secret", "early")) == 1

    second.client().create_secret(Name="early")
    wait_for_records(first, "CreateSecret")
    restart()
    wait_for(lambda: len(list(folder.glob("*.records"))) == 1, 30, "the compression")
    assert not findings_with_code(first, "audit-damaged")
    # The damaged file is not the newest one, which startup reads anyway.
    restart(corrupt_oldest_file)
    wait_for_finding(first, "audit-damaged", "node 2", seen_by=[second])
    elsewhere = run_admin(first, "audit", "repair")
    assert elsewhere.returncode == 0 and "Audit files of node 2 are damaged" in elsewhere.stderr
    repair()
    for command in ("verify", "export"):
        corrupt_oldest_file()
        run_admin(first, "audit", command)
        repair()
