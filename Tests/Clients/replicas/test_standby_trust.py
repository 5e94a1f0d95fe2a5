"""Under a standby rule, one CA file serves the clients of both regions."""

from __future__ import annotations

from pathlib import Path

import pytest

from support.admin import admin_output
from support.ca_bundle import chart_release, pod_trusts, printed_bundle, sign_in_offer
from support.laptop import Laptop
from support.manual import Terminal
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, Regions
from support.sign_in import Browser, ScriptedProvider, enable
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas", "login", "kubernetes")


def own_ca(node: Node) -> str:
    return Path(node.ca_file).read_text()


def both_cas(node: Node, other: Node) -> str:
    return f"{own_ca(node)}# Paired region {other.region}\n{own_ca(other)}"


def wait_for_bundle(node: Node, expected: str) -> None:
    wait_for(lambda: printed_bundle(node) == expected, ARRIVES_SECONDS, f"the bundle of {node.region}", every=0.2)
    assert sign_in_offer(node)["certificates"] == expected


@LONG
def test_a_rule_adds_the_other_ca_and_the_end_of_the_pairing_removes_it(standby: Regions, tmp_path: Path) -> None:
    home, away = standby.nodes
    terminal = Terminal(tmp_path / "operator")

    def follow_advice(*command: str) -> Path:
        terminal.run(standby.region_command(home, *command).split("Hand out the CA file again: ")[1])
        return terminal.directory / "ca.pem"

    before = sign_in_offer(home)
    assert printed_bundle(home) == before["certificates"] == own_ca(home)
    file = follow_advice("standby", "add", AWAY)
    for node, other in ((home, away), (away, home)):
        node.client(verify=str(file)).list_secrets()
        wait_for_bundle(node, both_cas(node, other))
    assert (own_ca(home), sign_in_offer(home)["fingerprint"]) == (before["certificates"], before["fingerprint"])
    assert pod_trusts(home, file.read_text()) and not pod_trusts(away, file.read_text())

    away.kill()
    stopped = conclave("cluster", "authority", "--data-dir", away.data)
    assert (stopped.returncode, stopped.stdout) == (0, own_ca(away)) and "lacks the CA" in stopped.stderr
    assert follow_advice("remove", AWAY).read_text() == own_ca(home)


@LONG
def test_a_node_that_never_ran_prints_only_its_ca(tmp_path: Path) -> None:
    node = Node(tmp_path)
    node.init()
    done = conclave("cluster", "authority", "--data-dir", node.data)
    assert (done.stdout, done.stderr) == (own_ca(node), "")


@LONG
def test_the_bundle_follows_a_ca_rotation_and_outlasts_a_promotion(standby: Regions) -> None:
    home, away = standby.nodes
    standby.region_command(home, "standby", "add", AWAY)
    for options in ((), ("--finish",)):
        admin_output(away, "operator", "rotate-authority", *options)
        wait_for_bundle(home, both_cas(home, away))
    home.kill()
    standby.region_command(away, "promote", "--from", home.region, "--accept-data-loss")
    assert printed_bundle(away) == both_cas(away, home)
    standby.region_command(away, "accounts", "leave", "--yes")
    assert printed_bundle(away) == own_ca(away)


@LONG
def test_login_and_the_chart_hand_out_both_cas(standby: Regions, tmp_path: Path) -> None:
    home, away = standby.nodes
    with ScriptedProvider(tmp_path) as provider:
        provider.add_person("dev", groups=["shop"])
        enable(home, provider)
        assert conclave("access", "grant", "--team", "shop", "--read", "*", **home.client_environment()).returncode == 0
        laptops = [Laptop(tmp_path / name, home, Browser(home, provider)) for name in ("old", "new")]
        for laptop in laptops:
            laptop.home.mkdir()
        line = (home.endpoint, "--ca-fingerprint", sign_in_offer(home)["fingerprint"])
        laptops[0].login("dev", *line)
        standby.region_command(home, "standby", "add", AWAY)
        for laptop, arguments in zip(laptops, ((), line)):
            laptop.login("dev", *arguments)
            assert Path(laptop.profile()["ca_bundle"]).read_text() == own_ca(home) + own_ca(away)
    with chart_release(tmp_path / "chart") as (variables, config_map):
        home.kill()
        home.start(environment=variables)
        assert wait_for(lambda: config_map.get("ca.pem"), ARRIVES_SECONDS, "the ConfigMap") == both_cas(home, away)


@LONG
def test_login_keeps_the_other_region_and_says_how_to_change_it(standby: Regions, tmp_path: Path) -> None:
    home = standby.home
    standby.region_command(home, "standby", "add", AWAY)
    with ScriptedProvider(tmp_path) as provider:
        provider.add_person("dev", groups=["shop"])
        enable(home, provider)
        assert conclave("access", "grant", "--team", "shop", "--read", "*", **home.client_environment()).returncode == 0
        laptop = Laptop(tmp_path / "laptop", home, Browser(home, provider))
        laptop.home.mkdir()
        laptop.login("dev", home.endpoint, "--ca-bundle", home.ca_file)
        # The profile of somebody who first signed in during a failover.
        laptop.config.write_text(laptop.config.read_text().replace(f"region = {home.region}", f"region = {AWAY}"))
        notice = laptop.login("dev", home.endpoint)
        assert laptop.profile()["region"] == AWAY
        laptop.login("dev", *notice.partition("run: conclave login ")[2].splitlines()[0].split())
        assert laptop.profile()["region"] == home.region
