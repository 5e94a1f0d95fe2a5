"""Runs the production guide as printed, with the packages of this build."""

from __future__ import annotations

import json
import re
import shutil
import socket
import ssl
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Callable
from unittest import mock

import pytest

from guide import BALANCER, NODES, RUNNER, SETTLE_SECONDS, Site, empty_site, follow_numbered_steps, steps, token_in
from machine import Machine
from support.sign_in import Login, Page
from support.transcripts import checks_transcripts
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel", "runner", "seals")

COMMANDS_MAX = 20


@pytest.fixture
def site(make_machine: Callable[..., Machine], files: Path, tmp_path: Path) -> Iterator[Site]:
    (tmp_path / "shared").mkdir()
    with empty_site(make_machine, files, tmp_path / "shared", tmp_path) as site:
        yield site


def roles_offered_to(site: Site, team: str) -> list[str]:
    """Signs in a member of the team with a browser, through the balancer."""
    site.provider.add_person("alice", email="alice@example.org", email_verified=True, groups=[team])
    tls = ssl.create_default_context(cafile=site.machines[NODES[0]].root / "etc/conclave/ca.pem")
    tls.load_verify_locations(site.provider.ca_file)
    browser = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls), urllib.request.HTTPCookieProcessor()
    )
    addresses = site.lan.addresses | {site.lan.own_address: site.lan.own_address}
    resolve = socket.getaddrinfo
    with (
        mock.patch("socket.getaddrinfo", lambda host, *more: resolve(addresses[host], *more)),
        browser.open(Login(SimpleNamespace(endpoint=f"https://{BALANCER}")).url()) as form,
        browser.open(form.url, b"sub=alice") as answer,
    ):
        return Page(answer.url, answer.status, answer.headers, answer.read().decode()).roles


@pytest.mark.timeout(1200)
@checks_transcripts(
    "docs/run/production.md#1-create-the-cluster",
    "docs/run/production.md#2-join-the-other-nodes",
    "docs/run/production.md#4-start-a-runner",
)
def test_guide_leads_from_empty_machines_to_a_green_cluster(site: Site) -> None:
    created = follow_numbered_steps(site)
    assert site.command_count <= COMMANDS_MAX
    backups = site.share
    wait_for(lambda: list(backups.glob("*.snapshot")), SETTLE_SECONDS, "the first snapshot")
    site.wait_until_green()
    cluster = json.loads(site.shell(NODES[0], "conclave cluster status --data-dir /var/lib/conclave --format json"))
    assert [node["voter"] for node in cluster["nodes"]] == [True] * 3

    (checks,) = steps("Before you store real secrets")
    shares = re.findall(r"conclave-share\S+", created)
    assert len(shares) == 5
    site.shell(NODES[2], checks, typed="\n".join(shares[2:]))
    assert site.receiver.posts
    assert [role.rpartition("/")[2] for role in roles_offered_to(site, "payments")] == ["conclave-people"]

    connect, store, rotate, audit = steps("Store a first secret")
    shutil.copy(site.machines[NODES[0]].root / "etc/conclave/ca.pem", site.machines[RUNNER].root / "root")

    def client(script: str) -> str:
        # The key comes from standard input, so that a failure never prints it.
        key = re.search(r"AWS_ACCESS_KEY_ID=(\S+) AWS_SECRET_ACCESS_KEY=(\S+)", created).groups()
        pasted = connect.replace("...", "$id", 1).replace("...", "$secret")
        return site.shell(RUNNER, f"read -r id secret\n{pasted}{script}", " ".join(key).replace("'", "") + "\n")

    assert len(re.findall(r"^team ", client("conclave access list"), flags=re.M)) == 8
    assert "3 of 3 nodes answer" in client("conclave status"), "the first account sees the cluster"
    assert "first-value" in client(store)
    trail = site.shell(NODES[1], audit)
    assert site.lan.addresses[RUNNER] in trail and site.lan.addresses[BALANCER] not in trail
    client(rotate)
    wait_for(lambda: "first-value" not in client(store.splitlines()[-1]), SETTLE_SECONDS, "the rotation", every=1)

    site.reboot(NODES[2])
    site.wait_until_green()
    assert token_in(site.shell(NODES[2], steps("Add a node")[0]))
