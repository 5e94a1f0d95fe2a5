"""Paired regions compare their contents. A disk that is rolled back makes them differ without either knowing it."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest

from harness.network import free_ports
from harness.state_file import StateFile
from support.cluster import Cluster
from support.copies import command_output
from support.findings import findings_with_code
from support.identities import document
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.region_advice import run_aws_advice
from support.regions import ARRIVES_SECONDS, AWAY, Regions
from support.standby import secret_value, wait_for_value
from support.switch_over import save_snapshot, switch_over
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


@pytest.fixture
def regions(standby: Regions) -> Regions:
    standby.region_command(standby.home, "standby", "add", AWAY, "--prefix", "app")
    standby.home.client().create_secret(Name="app/db", SecretString="old")
    put_parameter(standby.home, "old")
    return standby


def put_parameter(node: Node, value: str) -> None:
    node.client(service="ssm").put_parameter(Name="/app/host", Value=value, Type="SecureString", Overwrite=True)


def parameter_value(node: Node) -> str:
    return node.client(service="ssm").get_parameter(Name="/app/host", WithDecryption=True)["Parameter"]["Value"]


@contextmanager
def forgotten_by(regions: Regions, node: Node) -> Iterator[None]:
    """Delivers the block's changes, and then resets the node's disk to before them."""
    image = regions.directory / "image"
    regions.wait_until_delivered(regions.home)
    node.kill()
    shutil.copytree(node.data, image, ignore=shutil.ignore_patterns("*.sock"))
    regions.start(node)
    yield
    regions.wait_until_delivered(regions.home)
    node.kill()
    shutil.rmtree(node.data)
    image.rename(node.data)
    regions.start(node)


def compare(regions: Regions, *options: str) -> tuple[int, dict]:
    done = conclave("region", "compare", AWAY, *options, "--format", "json", "--data-dir", regions.home.data)
    assert done.stdout, done.stderr
    return done.returncode, json.loads(done.stdout)


@LONG
def test_stale_standby_is_repaired_over_several_pages(regions: Regions) -> None:
    secrets = regions.home.client()
    count = 1_100
    with forgotten_by(regions, regions.away), ThreadPoolExecutor(4) as pool:
        secrets.put_secret_value(SecretId="app/db", SecretString="new")
        put_parameter(regions.home, "new")
        list(pool.map(lambda number: secrets.create_secret(Name=f"app/{number}", SecretString="x"), range(count)))

    wait_for_value(regions.away, "app/db", "new")
    wait_for(lambda: parameter_value(regions.away) == "new", ARRIVES_SECONDS, "the parameter's repair")
    regions.wait_until_delivered(regions.home)
    pages = regions.away.client().get_paginator("list_secrets").paginate()
    assert sum(len(page["SecretList"]) for page in pages) == count + 1
    assert compare(regions)[0] == 0


def test_repair_that_lifts_a_deny_waits_for_the_operator(regions: Regions) -> None:
    home, away = regions.home, regions.away
    deny = document("secretsmanager:TagResource", Effect="Deny", Resource="*", Principal="*")
    home.client().put_resource_policy(SecretId="app/db", ResourcePolicy=deny)
    with forgotten_by(regions, away):
        home.client().delete_resource_policy(SecretId="app/db")

    (finding,) = wait_for(lambda: findings_with_code(home, "region-differs"), ARRIVES_SECONDS, "the finding", every=0.5)
    assert f"region compare {AWAY}" in finding["advice"]
    check = conclave("region", "standby", "check", "--data-dir", home.data)
    assert check.returncode == 1 and "region-differs" in check.stdout
    assert "differs from this one" in switch_over(home, away).stderr
    status, report = compare(regions)
    assert status == 1 and [item["effects"] for item in report["differences"]] == [["access-may-widen"]]
    assert compare(regions, "--dry-run", "--accept-data-loss") == (1, report)
    assert "ResourcePolicy" in away.client().get_resource_policy(SecretId="app/db")

    assert compare(regions, "--accept-data-loss")[0] == 0
    regions.wait_until_delivered(home)
    assert "ResourcePolicy" not in away.client().get_resource_policy(SecretId="app/db")
    assert switch_over(home, away).returncode == 0
    wait_for(lambda: not findings_with_code(home, "region-differs"), ARRIVES_SECONDS, "the finding's end", every=0.5)


@LONG
def test_replica_that_missed_its_removal_is_a_finding_until_it_is_detached(regions: Regions) -> None:
    def findings() -> list[dict]:
        return findings_with_code(regions.home, "region-replica-orphaned")

    with forgotten_by(regions, regions.away):
        regions.home.client(service="ssm").delete_parameter(Name="/app/host")

    (finding,) = wait_for(findings, 2 * ARRIVES_SECONDS, "the finding", every=1)
    command = finding["advice"].removeprefix(f"In {AWAY}: conclave ").replace("ITS_DIRECTORY", str(regions.away.data))
    assert conclave(*command.split()).returncode == 0
    wait_for(lambda: not findings(), 2 * ARRIVES_SECONDS, "the finding's end", every=0.5)


@LONG
def test_advice_for_an_orphaned_secret_reaches_the_other_region(regions: Regions) -> None:
    with forgotten_by(regions, regions.away):
        regions.home.client().delete_secret(SecretId="app/db", ForceDeleteWithoutRecovery=True)

    (finding,) = wait_for(
        lambda: findings_with_code(regions.home, "region-replica-orphaned"), 2 * ARRIVES_SECONDS, "the finding", every=1
    )
    assert finding["advice"].startswith(f"In {AWAY}: conclave with --profile ITS_PROFILE aws ")
    run_aws_advice(regions, regions.home, finding)
    assert regions.away.client().describe_secret(SecretId="app/db").get("PrimaryRegion") != regions.home.region


@LONG
@pytest.mark.parametrize("lags", [False, True])
def test_recovered_primary_resumes_by_itself_unless_it_lags(tmp_path: Path, request, lags: bool) -> None:
    cluster = Cluster(tmp_path)
    request.addfinalizer(cluster.end)
    leader = cluster.start(3).leader()
    survivor = next(node for node in cluster.nodes if node is not leader)
    away = Node(tmp_path / "away", region=AWAY, peer_address=f"127.0.0.1:{free_ports(1)[0]}")
    request.addfinalizer(away.end)
    away.account = leader.account
    away.init("--peer-listen", away.peer_address)
    away.start()
    token = tmp_path / "token"
    token.touch(0o600)
    token.write_text(command_output(away, "region", "token", "create"))
    command_output(leader, "region", "add", AWAY, "--endpoint", away.peer_address, "--token-file", token)
    leader.client().create_secret(Name="db", SecretString="old", AddReplicaRegions=[{"Region": AWAY}])
    for node in (away, survivor):
        wait_for_value(node, "db", "old")
    survivor.stop()
    if lags:
        leader.client().put_secret_value(SecretId="db", SecretString="new")
        wait_for_value(away, "db", "new")
    for node in cluster.nodes:
        if node is not survivor:
            node.kill()
    command_output(survivor, "cluster", "recover", "--accept-data-loss")
    survivor.start(same_port=True)

    def asks_operator() -> bool:
        return any("no plan" in finding["text"] for finding in findings_with_code(survivor, "region-paused"))

    if lags:
        wait_for(asks_operator, 2 * ARRIVES_SECONDS, "the finding", every=0.5)
        assert secret_value(away, "db") == "new"
        command_output(survivor, "operator", "resume", "--yes")
        wait_for_value(survivor, "db", "new")
    survivor.client().put_secret_value(SecretId="db", SecretString="newest")
    wait_for_value(away, "db", "newest")


@LONG
@pytest.mark.parametrize("loses_rows", [False, True])
def test_salvaged_primary_takes_a_newer_value_or_needs_consent(regions: Regions, loses_rows: bool) -> None:
    home = regions.home
    home.client().create_secret(Name="other", SecretString="x")
    home.client().create_secret(Name="db", SecretString="old", AddReplicaRegions=[{"Region": AWAY}])
    wait_for_value(regions.away, "db", "old")
    home.stop()
    image = shutil.copytree(home.data, regions.directory / "image", ignore=shutil.ignore_patterns("*.sock"))
    regions.start(home)
    home.client().put_secret_value(SecretId="db", SecretString="new")
    wait_for_value(regions.away, "db", "new")
    if loses_rows:
        file = StateFile(image)
        file.corrupt_value(file.row("secrets", b"other"))
    regions.restore(home, image, "--salvage")

    done = conclave("operator", "resume", "--yes", "--data-dir", home.data)
    assert (done.returncode, "--accept-data-loss" in done.stderr) == (int(loses_rows), loses_rows), done.stderr
    assert secret_value(home, "db") == ("old" if loses_rows else "new")
    assert secret_value(regions.away, "db") == "new"


@LONG
def test_plan_of_a_resume_says_if_no_root_key_remains(regions: Regions) -> None:
    home = regions.home
    account = "000000000042"
    created = json.loads(command_output(home, "operator", "account", "create", account, "--format", "json"))
    regions.wait_until_delivered(home)
    snapshot = save_snapshot(home, regions.directory / "snapshot")
    command_output(home, "operator", "account", "root-key", account)
    command_output(home, "operator", "account", "root-key", account, "--disable", created["access_key_id"])
    regions.wait_until_delivered(home)
    regions.restore(home, snapshot)

    assert "keep no root key" in command_output(home, "operator", "resume", "--dry-run", "--keep-restored")
    plan = command_output(home, "operator", "resume", "--dry-run")
    assert "keep no root key" not in plan and created["access_key_id"] in plan


@LONG
def test_former_primary_is_no_difference_before_its_rejoin(regions: Regions) -> None:
    home, away = regions.home, regions.away
    regions.wait_until_delivered(home)
    regions.cut()
    regions.region_command(away, "promote", "--from", home.region, "--accept-data-loss")
    away.client(service="iam").create_user(UserName="later")
    regions.heal()
    wait_for(lambda: findings_with_code(away, "region-not-rejoined"), 2 * ARRIVES_SECONDS, "the finding", every=0.5)
    assert not regions.region_json(away, "compare", home.region)["differences"]
