"""An idle, healthy cluster produces no audit records, few metrics and no Prometheus alerts."""

from __future__ import annotations

import json
import subprocess
import urllib.parse
import urllib.request
from pathlib import Path

import pytest
import yaml

from harness.network import free_ports
from support.audit import records
from support.cluster import Cluster
from support.debian import find_promtool
from support.functions import call
from support.metrics import metrics
from support.node import REPOSITORY, new_token
from support.runner import Account, running_runner
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

WATCHED = ["--ops-listen", "127.0.0.1:0", "--audit", "true"]
POLLS = 'service="conclave",operation="ReceiveInvocations"'


def test_empty_polls_are_counted_but_neither_recorded_nor_timed(make_node, tmp_path):
    node = make_node(options=WATCHED).start()
    with running_runner(node, tmp_path):
        wait_for(
            lambda: metrics(node)[f'conclave_requests_total{{{POLLS},outcome="ok"}}'] >= 2, 30, "two polls", every=0.2
        )
        assert records(node, "--action", "ReceiveInvocations") == []
        assert metrics(node)[f"conclave_request_duration_seconds_count{{{POLLS}}}"] == 0

        # A poll is audited if it hands out credentials or is rejected.
        account = Account(node)
        account.invoke(account.function("conclave.generated"))
        wait_for(lambda: records(node, "--action", "ReceiveInvocations"), 30, "the record of a claim", every=0.2)
    with pytest.raises(Exception, match="ValidationException"):
        call(node, "ReceiveInvocations", ReceiptId=new_token(), MaxResults=0)
    assert [record.get("errorCode") for record in records(node, "--action", "ReceiveInvocations")] == [
        None,
        "ValidationException",
    ]


def test_histogram_has_finite_buckets_only_after_the_first_call(make_node):
    node = make_node(options=WATCHED).start()
    node.client().list_secrets()
    samples = metrics(node)

    def series(operation: str) -> dict[str, float]:
        prefix = "conclave_request_duration_seconds_"
        labels = f'service="secretsmanager",operation="{operation}"'
        return {
            name.removeprefix(prefix).replace(labels, ""): value
            for name, value in samples.items()
            if name.startswith(prefix) and labels in name
        }

    assert series("DeleteSecret") == {"count{}": 0, "sum{}": 0, 'bucket{,le="+Inf"}': 0}
    assert series("ListSecrets")["count{}"] == 1 and len(series("ListSecrets")) > 10
    operation_count = sum(name.startswith("conclave_request_duration_seconds_count") for name in samples)
    # Each operation has three counters of outcomes, and three samples of its empty histogram.
    assert len(samples) < 462 + 6 * operation_count


def test_audit_bytes_metric_equals_the_folder_size(make_node):
    node = make_node(options=WATCHED).start()

    def is_equal() -> bool:
        reported = metrics(node)["conclave_audit_bytes"]
        try:
            return 0 < reported == sum(file.stat().st_size for file in (node.data / "audit").iterdir())
        except FileNotFoundError:
            # The node has renamed a file of the trail's reserve.
            return False

    wait_for(is_equal, 30, "the size", every=0.2)


@pytest.mark.real
def test_idle_cluster_with_a_runner_fires_no_alert(tmp_path):
    """With `for` set to zero, the rules fire as soon as their condition holds."""
    promtool = find_promtool()
    rules = yaml.safe_load((REPOSITORY / "Deploy" / "watch" / "alerts.yaml").read_text())
    for group in rules["groups"]:
        # ConclaveDiskFillsUp extrapolates the machine's disk usage over six hours, and other tests fill that disk.
        group["rules"] = [{**rule, "for": "0s"} for rule in group["rules"] if rule["alert"] != "ConclaveDiskFillsUp"]
    (tmp_path / "alerts.yaml").write_text(yaml.safe_dump(rules))
    address = f"127.0.0.1:{free_ports(1)[0]}"

    def query(question: str) -> list:
        try:
            with urllib.request.urlopen(
                f"http://{address}/api/v1/query?" + urllib.parse.urlencode({"query": question}), timeout=10
            ) as answer:
                return json.load(answer)["data"]["result"]
        except OSError:
            return []

    cluster = Cluster(tmp_path, options=WATCHED)
    try:
        with running_runner(cluster.start(), tmp_path), open(tmp_path / "prometheus.log", "wb") as log:
            targets = [(node.data / "ops-address").read_text().strip() for node in cluster.nodes]
            (tmp_path / "prometheus.yml").write_text(
                yaml.safe_dump(
                    {
                        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
                        "rule_files": ["alerts.yaml"],
                        "scrape_configs": [{"job_name": "conclave", "static_configs": [{"targets": targets}]}],
                    }
                )
            )
            options = ["--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", f"--web.listen-address={address}"]
            with subprocess.Popen(
                [Path(promtool).with_name("prometheus"), *options], cwd=tmp_path, stdout=log, stderr=log
            ) as prometheus:
                try:
                    polled = f"sum(increase(conclave_requests_total{{{POLLS}}}[5m])) > 30 and count(up == 1) == 3"
                    wait_for(
                        lambda: prometheus.poll() is not None or query(polled), 180, "half a minute of polls", every=1
                    )
                    assert prometheus.poll() is None, (tmp_path / "prometheus.log").read_text()
                    # Check only the last 15 seconds: before that, Prometheus may not have scraped every node.
                    assert query("last_over_time(ALERTS[15s])") == []
                    assert query("sum(changes(conclave_audit_records_total[15s])) == 0")
                finally:
                    prometheus.terminate()
    finally:
        cluster.end()
