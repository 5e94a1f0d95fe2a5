"""The end of the certificate authority is announced a year ahead, and the data outlives it."""

from __future__ import annotations

import json
import shutil
import subprocess
from datetime import timedelta
from pathlib import Path

import pytest

from harness.clock import LIBRARY
from support.admin import admin_json
from support.ca_bundle import chart_release, pod_trusts, printed_bundle, sign_in_offer
from support.clock import DAY, restart_on_day, shifted_executable
from support.cluster import Cluster
from support.copies import OldSnapshot
from support.findings import (
    SECONDS,
    WATCHED,
    findings_with_code,
    run_advice,
    warnings,
)
from support.marks import LONG
from support.metrics import metrics
from support.node import Node, plain_environment
from support.operator import conclave
from support.sign_in import ScriptedProvider, enable
from support.waiting import wait_for

pytestmark = [
    pytest.mark.about("kernel", "backups"),
    pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime"),
    pytest.mark.timeout(300),
    LONG,
]
AFTER_THE_END = 3_651


def read_secret(node: Node, ca_file: str | Path) -> subprocess.CompletedProcess:
    """Reads `db` with a client that checks every date, on the node's day."""
    return subprocess.run(
        [shifted_executable(node.directory, node.skew.days), "secret", "get", "db"],
        env=node.client_environment() | {"AWS_CA_BUNDLE": str(ca_file)},
        capture_output=True,
        text=True,
        timeout=60,
    )


def follow_advice(node: Node) -> None:
    def advice(ending: str) -> dict | None:
        return next((one for one in findings_with_code(node, "authority-expiring") if ending in one["advice"]), None)

    for step in ("rotate-authority", "--finish"):
        run_advice(wait_for(lambda step=step: advice(step), SECONDS, f"the advice {step}", every=0.5))
        assert read_secret(node, node.ca_file).stdout.strip() == "value"
    wait_for(lambda: not advice(""), SECONDS, "the finding to end", every=0.5)


def test_the_end_is_a_finding_a_year_ahead_and_its_fix_works(make_node):
    node = make_node(options=WATCHED).start()
    node.client().create_secret(Name="db", SecretString="value")
    for day, expected in [(3_280, []), (3_290, ["warning"]), (3_648, ["critical"])]:
        restart_on_day([node], day)
        seconds = wait_for(lambda: metrics(node).get("conclave_authority_expiry_seconds"), SECONDS, "the metric")
        assert round(seconds / DAY) == 3_650 - day
        assert [(one["code"], one["severity"]) for one in warnings(node)] == [
            ("authority-expiring", one) for one in expected
        ]
    follow_advice(node)


def test_a_cluster_starts_grows_and_replaces_its_authority_after_the_end(tmp_path, request):
    cluster = Cluster(tmp_path)
    request.addfinalizer(cluster.end)
    first, second = cluster.start(2).nodes
    first.client().create_secret(Name="db", SecretString="value")
    expired = shutil.copy(first.ca_file, tmp_path)
    restart_on_day(cluster.nodes, AFTER_THE_END)
    wait_for(
        lambda: read_secret(second, first.ca_file).returncode == 0, SECONDS, "one node's file to serve for another"
    )
    assert "expired" in read_secret(first, expired).stderr

    third = Node(tmp_path / "third", binary=shifted_executable(tmp_path, AFTER_THE_END))
    request.addfinalizer(third.kill)
    third.secret_access_key = first.secret_access_key
    [token] = admin_json(first, "cluster", "token", "create")
    variables = {"CONCLAVE_JOIN_TOKEN": token["token"]}
    third.start(options=["--join", first.peer_address], environment=variables, skew=first.skew, wait=False)

    def has_stored_its_admission() -> bool:
        rows = json.loads(conclave("cluster", "status", "--format", "json", "--data-dir", third.data).stdout or "{}")
        return any(row["id"] == 3 and row["voter"] for row in rows.get("nodes", []))

    wait_for(has_stored_its_admission, SECONDS, "the third node to join", every=0.5)
    third.kill()
    third.start(same_port=True, skew=first.skew)
    follow_advice(first)


def test_a_snapshot_restores_after_the_end(own_node, tmp_path, request):
    own_node.client().create_secret(Name="db", SecretString="value")
    snapshot = OldSnapshot(own_node, tmp_path / "saved")
    request.addfinalizer(snapshot.end)
    copy = snapshot.restore(shifted_executable(tmp_path, AFTER_THE_END))
    ca_file = shutil.copy(copy.ca_file, tmp_path)
    copy.start(skew=timedelta(days=AFTER_THE_END))
    assert read_secret(copy, ca_file).stdout.strip() == "value"


def test_every_bundle_admits_a_new_client_and_a_pod_after_the_end(tmp_path, monkeypatch, request):
    cluster = Cluster(tmp_path)
    request.addfinalizer(cluster.end)
    [node] = cluster.start(1).nodes
    node.client().create_secret(Name="db", SecretString="value")
    with ScriptedProvider(tmp_path) as provider:
        enable(node, provider)
    fingerprint = sign_in_offer(node)["fingerprint"]
    node.kill()
    node.binary = shifted_executable(tmp_path, AFTER_THE_END)
    # The certificate of the Kubernetes API server must be valid on the node's day.
    monkeypatch.setenv("LD_PRELOAD", str(LIBRARY))
    monkeypatch.setenv("FAKETIME", f"+{AFTER_THE_END * DAY}")
    with chart_release(tmp_path / "chart") as (variables, config_map):
        monkeypatch.undo()
        node.start(same_port=True, environment=variables, skew=timedelta(days=AFTER_THE_END))
        published = wait_for(lambda: config_map.get("ca.pem"), SECONDS, "the ConfigMap")
    assert sign_in_offer(node) == {"certificates": published, "fingerprint": fingerprint}
    for bundle in (published, printed_bundle(node)):
        (tmp_path / "ca.pem").write_text(bundle)
        assert read_secret(node, tmp_path / "ca.pem").stdout.strip() == "value"
        assert pod_trusts(node, bundle)

    # The command prints the sign-in page's address only for a verified cluster.
    login = subprocess.run(
        [node.binary, "login", node.endpoint, "--remote", "--ca-fingerprint", fingerprint],
        env=plain_environment(HOME=str(tmp_path)),
        input="",
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert "/v1/authorize" in login.stdout + login.stderr
