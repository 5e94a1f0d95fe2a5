"""Runs the production guide as printed, on five machines with the packages, systemd and HAProxy.

Only the balancer's address and the identity provider's URL are replaced.
"""

from __future__ import annotations

import json
import re
import shutil
import socket
import ssl
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace
from typing import Callable
from unittest import mock

import pytest

from installation import PRODUCTION, blocks, output_of
from lan import LAN, isolated_lan
from machine import Machine
from support.node import REPOSITORY
from support.notifications import Receiver, running_receiver
from support.sign_in import Login, Page, ScriptedProvider
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel", "runner", "seals")

NODES = [f"node-{number}.example.org" for number in (1, 2, 3)]
RUNNER = "runner.example.org"
BALANCER = "secrets.example.org"
PACKAGES = {
    **dict.fromkeys(NODES, "./conclave_*.deb"),
    RUNNER: "./conclave_*.deb ./conclave-runner_*.deb",
    BALANCER: "haproxy",
}
COMMANDS_MAX = 20
SETTLE_SECONDS = 120


@dataclass
class Site:
    lan: LAN
    machines: dict[str, Machine]
    provider: ScriptedProvider
    receiver: Receiver
    # The commands and edited files of `enter` and `edit`.
    command_count: int = 0

    def shell(self, host: str, script: str, typed: str = "", check: bool = True) -> str:
        return self.machines[host].run("bash", "-ec", f"cd /root\n{script}", typed=typed, check=check).stdout

    def enter(self, host: str, block: str, *answers: str, check: bool = True) -> str:
        """Runs and counts the block's commands. Each gets its answer on standard input. Returns the last output."""
        for command, answer in zip(block.replace("\\\n", "").splitlines(), answers, strict=True):
            assert not re.search(r"[;&|`]|\$\(", command), f"several commands would count as one: {command}"
            self.command_count += 1
            output = self.shell(host, command, answer + "\n", check)
        return output

    def edit(self, host: str, file: str, text: str) -> None:
        self.command_count += 1
        self.machines[host].append(file, text)


@pytest.fixture
def site(make_machine: Callable[[], Machine], files: Path, tmp_path: Path) -> Iterator[Site]:
    """What the guide's table asks for. The packages' dependencies are downloaded, but not installed."""
    machines = {host: make_machine() for host in PACKAGES}
    (tmp_path / "shared").mkdir()
    for host, machine in machines.items():
        for package in files.glob("*.deb"):
            shutil.copy(package, machine.root / "root")
        machine.run("sh", "-ec", f"cd /root; apt-get install --yes --download-only {PACKAGES[host]}")
    with (
        isolated_lan(list(machines)) as lan,
        ScriptedProvider(tmp_path, address=lan.own_address) as provider,
        running_receiver(tmp_path / "receiver", address=lan.own_address) as receiver,
    ):
        for node in (machines[host] for host in NODES):
            node.mounts["/mnt/conclave"] = tmp_path / "shared"
            # These stand for public CAs.
            for name, server in (("provider", provider), ("receiver", receiver)):
                node.append(f"/usr/local/share/ca-certificates/{name}.crt", server.ca_file.read_text())
            node.run("sh", "-ec", "apt-get install --yes ca-certificates; update-ca-certificates")
        for host, machine in machines.items():
            lan.boot(machine, host)
        yield Site(lan, machines, provider, receiver)
        for machine in machines.values():
            print(output_of(machine, "journalctl", "--unit=conclave*", "--unit=haproxy", "--lines=15", "--output=cat"))


def steps(heading: str) -> list[str]:
    return blocks(heading, PRODUCTION)


def token_in(output: str) -> str:
    return re.search(r"conclave-setup-v1\.\S+", output)[0]


def follow_numbered_steps(site: Site) -> str:
    """Returns what `setup` printed on the first node."""
    (create,) = steps("1. Create the cluster")
    created = output = site.enter(NODES[0], create.replace("10.0.0.9", site.lan.addresses[BALANCER]), "y", "")
    (join,) = steps("2. Join the other nodes")
    for host in NODES[1:]:
        output = site.enter(host, join.replace(NODES[1], host), "y", token_in(output))

    install, settings, restart = steps("3. Add a load balancer")
    site.enter(BALANCER, install, "y")
    site.edit(BALANCER, "/etc/haproxy/haproxy.cfg", settings)
    site.enter(BALANCER, restart, "")

    (start,) = steps("4. Start a runner")
    site.enter(RUNNER, start, "y", token_in(output))

    file, store, apply = steps("5. Apply the configuration")
    site.edit(NODES[0], "/root/cluster.yaml", file.replace("https://login.example.org", site.provider.url))
    site.enter(NODES[0], store, site.provider.client_secret, f"https://{site.receiver.host}{site.receiver.path}")
    site.enter(NODES[0], apply, "")

    (status,) = steps("6. Check the cluster")
    site.enter(NODES[0], status, "", check=False)
    return created


def wait_until_green(site: Site) -> None:
    (status,) = steps("6. Check the cluster")

    def report() -> str:
        return site.shell(NODES[0], status, check=False)

    try:
        wait_for(lambda: "Nothing is wrong" in report().splitlines()[0], SETTLE_SECONDS, "a green status", every=1)
    except AssertionError as error:
        raise AssertionError(report()) from error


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
def test_guide_leads_from_empty_machines_to_a_green_cluster(site: Site) -> None:
    created = follow_numbered_steps(site)
    assert site.command_count <= COMMANDS_MAX
    assert f"They take {site.command_count} commands" in (REPOSITORY / PRODUCTION).read_text()
    backups = site.machines[NODES[0]].mounts["/mnt/conclave"]
    wait_for(lambda: list(backups.glob("*.snapshot")), SETTLE_SECONDS, "the first snapshot")
    wait_until_green(site)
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
    assert "first-value" in client(store)
    trail = site.shell(NODES[1], audit)
    assert site.lan.addresses[RUNNER] in trail and site.lan.addresses[BALANCER] not in trail
    client(rotate)
    wait_for(lambda: "first-value" not in client(store.splitlines()[-1]), SETTLE_SECONDS, "the rotation", every=1)

    rebooted = site.machines[NODES[2]]
    rebooted.end()
    site.lan.boot(rebooted, NODES[2])
    wait_until_green(site)
    assert token_in(site.shell(NODES[2], steps("Add a node")[0]))
