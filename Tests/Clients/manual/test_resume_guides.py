"""The plans of `conclave operator resume` are as the manual prints them, after a restore and after a revert."""

from __future__ import annotations

import shutil

import pytest

from support.cluster import Cluster
from support.manual import Terminal
from support.marks import LONG
from support.resume import standbys
from support.standby import secret_value, wait_for_value
from support.transcripts import ARN_SUFFIX, check, checks_transcripts, steps
from support.waiting import wait_for

pytestmark = [pytest.mark.about("replicas", "backups"), LONG]


@pytest.fixture
def regions(tmp_path):
    with standbys(tmp_path) as made:
        made.home.client().create_secret(Name="prod/shop/db", SecretString="old")
        wait_for_value(made.away, "prod/shop/db", "old")
        made.wait_until_delivered(made.home)
        yield made


def write_and_replicate(regions):
    regions.home.client().put_secret_value(SecretId="prod/shop/db", SecretString="new")
    regions.home.client().create_secret(Name="prod/shop/API_TOKEN", SecretString="new")
    for name in ("prod/shop/db", "prod/shop/API_TOKEN"):
        wait_for_value(regions.away, name, "new")
    regions.wait_until_delivered(regions.home)


def plans(section):
    return [step.varying(ARN_SUFFIX) for step in steps(section)]


def operator_of(node, name):
    return Terminal(node.directory / name, CONCLAVE_DATA_DIR=str(node.data))


@checks_transcripts("docs/run/emergencies.md#resume-a-restored-cluster")
def test_a_restored_cluster_takes_what_its_standby_has(regions, tmp_path):
    operator_of(regions.home, "original").run(f"conclave operator snapshot save {tmp_path}/snapshot")
    write_and_replicate(regions)
    regions.restore(regions.home, tmp_path / "snapshot")

    terminal = operator_of(regions.home, "restored")
    preview, resume = plans("docs/run/emergencies.md#resume-a-restored-cluster")
    check(terminal, preview, retry_seconds=60)
    check(terminal, resume)
    assert secret_value(regions.home, "prod/shop/db") == "new"


@checks_transcripts("docs/run/succession.md#reverted-or-cloned-machines")
def test_a_reverted_cluster_takes_what_its_standby_has(regions, tmp_path):
    node = regions.home
    node.kill()
    shutil.copytree(node.data, tmp_path / "image", ignore=shutil.ignore_patterns("*.sock"))
    regions.start(node)
    write_and_replicate(regions)
    node.kill()
    shutil.rmtree(node.data)
    (tmp_path / "image").rename(node.data)
    regions.start(node)

    terminal = operator_of(node, "reverted")
    status, resume = plans("docs/run/succession.md#reverted-or-cloned-machines")
    check(terminal, status.with_extra_lines(), status=1, retry_seconds=90)
    wait_for(lambda: "region-paused" in terminal.attempt(status.command).stdout, 60, "the pause", every=0.5)
    check(terminal, resume)
    assert secret_value(node, "prod/shop/db") == "new"


@checks_transcripts("docs/run/succession.md#when-nodes-return-after-a-recovery")
def test_a_recovered_cluster_reports_the_nodes_that_return(tmp_path, request):
    cluster = Cluster(tmp_path)
    request.addfinalizer(cluster.end)
    survivor, *others = cluster.start().nodes
    for node in cluster.nodes:
        node.kill()
    terminal = operator_of(survivor, "recovered")
    assert terminal.attempt("sudo conclave cluster recover --accept-data-loss").returncode == 0
    survivor.start(same_port=True)
    for node in others:
        node.start(same_port=True, wait=False)
    (status,) = steps("docs/run/succession.md#when-nodes-return-after-a-recovery")
    check(terminal, status.varying(r"on node \d").with_extra_lines(), status=1, retry_seconds=30)
