"""The Prometheus alerts and Grafana dashboard in Deploy/watch, checked against a live cluster and with promtool."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path

import pytest
import yaml

from harness.network import free_ports
from support.cluster import Cluster
from support.debian import find_promtool
from support.marks import LONG
from support.node import REPOSITORY
from support.operator import conclave
from support.regions import Regions
from support.waiting import wait_for
from test_ops import scrape

pytestmark = pytest.mark.about("kernel")

WATCH = REPOSITORY / "Deploy" / "watch"
RULES = [rule for group in yaml.safe_load((WATCH / "alerts.yaml").read_text())["groups"] for rule in group["rules"]]
PANELS = json.loads((WATCH / "dashboard.json").read_text())["panels"]
QUERIES = [target["expr"] for panel in PANELS for target in panel.get("targets", [])]


def promtool(*arguments: object) -> None:
    done = subprocess.run([find_promtool(), *map(str, arguments)], capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr


def paired_metric_names(directory: Path) -> set:
    """Returns the metric names of a node whose cluster is paired with another region."""
    directory.mkdir()
    regions = Regions(directory)
    try:
        regions.home.stop()
        regions.home.options += ["--ops-listen", "127.0.0.1:0"]
        regions.start(regions.home)
        return {name for name, _ in scrape(regions.home)}
    finally:
        regions.end()


def test_cluster_exports_every_metric_that_alerts_and_dashboard_use(tmp_path: Path) -> None:
    cluster = Cluster(
        tmp_path,
        options=["--ops-listen", "127.0.0.1:0", "--audit", "true", "--audit-syslog", f"127.0.0.1:{free_ports(1)[0]}"],
    )
    try:
        node = cluster.start(2).nodes[0]

        seen: set[str] = set()

        def names() -> set:
            """Returns the names of all scrapes so far, since an election hides some metrics for a moment."""
            seen.update(name for name, _ in scrape(node))
            return seen

        node.client().list_secrets()
        wait_for(lambda: "conclave_peer_round_trip_seconds" in names(), 60, "a first look at the other node")
        assert conclave("operator", "snapshot", "schedule", "--every", "1d", "--data-dir", node.data).returncode == 0
        wait_for(lambda: "conclave_snapshot_age_seconds" in names(), 60, "a schedule for snapshots")
        wait_for(lambda: "conclave_backup_lag_seconds" in names(), 60, "the leader's report of the backup")
        wait_for(lambda: "conclave_findings" in names(), 60, "the advice to add a node")
        wanted = {
            name
            for query in QUERIES + [rule["expr"] for rule in RULES]
            for name in re.findall(r"\bconclave_\w+", query)
        }
        assert wanted <= names() | paired_metric_names(tmp_path / "regions")
    finally:
        cluster.end()


@LONG
def test_alert_rules_pass_their_promtool_tests() -> None:
    promtool("test", "rules", WATCH / "alerts.test.yaml")


@LONG
def test_dashboard_queries_are_valid_promql(tmp_path: Path) -> None:
    expressions = [query.replace("$cluster", ".*").replace("$__rate_interval", "5m") for query in QUERIES]
    rules = [{"record": f"question:{number}", "expr": expression} for number, expression in enumerate(expressions)]
    (tmp_path / "rules.yaml").write_text(yaml.safe_dump({"groups": [{"name": "dashboard", "rules": rules}]}))
    promtool("check", "rules", tmp_path / "rules.yaml")


def test_alerts_and_runbook_entries_match() -> None:
    page = "docs/troubleshooting.md"
    entries = re.findall(r"^### (Conclave\w+)$", (REPOSITORY / page).read_text(), re.MULTILINE)
    assert sorted(entries) == sorted({rule["alert"] for rule in RULES})
    assert {rule["annotations"]["runbook"] for rule in RULES} == {f"{page}#{entry.lower()}" for entry in entries}
