"""Paired regions compare their contents. A disk that is rolled back makes them differ without either knowing it."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from support.findings import findings_with_code
from support.identities import document
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, Regions
from support.standby import secret_value, standby, wait_for_value  # noqa: F401
from support.switch_over import switch_over
from support.waiting import wait_for

pytestmark = [pytest.mark.about("replicas"), LONG]


@pytest.fixture
def regions(standby: Regions) -> Regions:  # noqa: F811
    standby.region_command(standby.home, "standby", "add", AWAY, "--prefix", "app")
    standby.home.client().create_secret(Name="app/db", SecretString="old")
    put_parameter(standby.home, "old")
    return standby


def put_parameter(node: Node, value: str) -> None:
    node.client(service="ssm").put_parameter(Name="/app/host", Value=value, Type="SecureString", Overwrite=True)


def parameter_value(node: Node) -> str:
    return node.client(service="ssm").get_parameter(Name="/app/host", WithDecryption=True)["Parameter"]["Value"]


@contextmanager
def forgotten_by(regions: Regions, node: Node, *, recovers: bool = False) -> Iterator[None]:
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
    if recovers:
        done = conclave("cluster", "recover", "--accept-data-loss", "--data-dir", node.data)
        assert done.returncode == 0, done.stderr
    regions.start(node)


def compare(regions: Regions, *options: str) -> tuple[int, dict]:
    done = conclave("region", "compare", AWAY, *options, "--format", "json", "--data-dir", regions.home.data)
    assert done.stdout, done.stderr
    return done.returncode, json.loads(done.stdout)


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


def test_repair_that_loses_a_value_or_a_deny_waits_for_the_operator(regions: Regions) -> None:
    home, away = regions.home, regions.away
    home.client().create_secret(Name="app/guarded", SecretString="x")
    deny = document("secretsmanager:TagResource", Effect="Deny", Resource="*", Principal="*")
    with forgotten_by(regions, home):
        home.client().put_secret_value(SecretId="app/db", SecretString="new")
        home.client().put_resource_policy(SecretId="app/guarded", ResourcePolicy=deny)
        put_parameter(home, "new")

    (finding,) = wait_for(lambda: findings_with_code(home, "region-differs"), ARRIVES_SECONDS, "the finding", every=0.5)
    assert f"region compare {AWAY}" in finding["advice"]
    check = conclave("region", "standby", "check", "--data-dir", home.data)
    assert check.returncode == 1 and "region-differs" in check.stdout
    assert "differs from this one" in switch_over(home, away).stderr
    status, report = compare(regions)
    assert status == 1 and [(item["type"], *item["effects"]) for item in report["differences"]] == [
        ("secret", "value-lost"),
        ("secret", "access-may-widen"),
        ("parameter", "value-lost"),
    ]
    assert (secret_value(away, "app/db"), parameter_value(away)) == ("new", "new")

    assert compare(regions, "--accept-data-loss")[0] == 0
    regions.wait_until_delivered(home)
    assert (secret_value(away, "app/db"), parameter_value(away)) == ("old", "old")
    (version,) = report["differences"][0]["versions"]
    assert away.client().get_secret_value(SecretId="app/db", VersionId=version)["SecretString"] == "new"
    assert "/app/host" in regions.region_command(away, "replaced", "list")
    assert switch_over(home, away).returncode == 0
    wait_for(lambda: not findings_with_code(home, "region-differs"), ARRIVES_SECONDS, "the finding's end", every=0.5)


def test_replica_that_missed_its_removal_is_a_finding_until_it_is_detached(regions: Regions) -> None:
    def findings() -> list[dict]:
        return findings_with_code(regions.home, "region-replica-orphaned")

    with forgotten_by(regions, regions.away):
        regions.home.client(service="ssm").delete_parameter(Name="/app/host")

    (finding,) = wait_for(findings, 2 * ARRIVES_SECONDS, "the finding", every=1)
    command = finding["advice"].removeprefix(f"In {AWAY}: conclave ").replace("ITS_DIRECTORY", str(regions.away.data))
    assert conclave(*command.split()).returncode == 0
    wait_for(lambda: not findings(), 2 * ARRIVES_SECONDS, "the finding's end", every=0.5)


def test_recovered_primary_that_lacks_nothing_resumes_by_itself(regions: Regions) -> None:
    with forgotten_by(regions, regions.home, recovers=True):
        pass
    regions.home.client().put_secret_value(SecretId="app/db", SecretString="new")
    wait_for_value(regions.away, "app/db", "new")


def test_recovered_primary_that_lags_overwrites_nothing(regions: Regions) -> None:
    home = regions.home
    with forgotten_by(regions, home, recovers=True):
        home.client().put_secret_value(SecretId="app/db", SecretString="new")

    def asks_operator() -> bool:
        return any("no plan" in finding["text"] for finding in findings_with_code(home, "region-resume-needed"))

    wait_for(asks_operator, ARRIVES_SECONDS, "the finding", every=0.5)
    assert secret_value(regions.away, "app/db") == "new"
    done = conclave("operator", "resume", "--yes", "--data-dir", home.data)
    assert done.returncode == 0, done.stderr
    wait_for_value(home, "app/db", "new")
