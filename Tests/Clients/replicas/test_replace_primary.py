"""A new cluster replaces a primary that is lost, and none that still runs (R39)."""

from __future__ import annotations

import json
import re

import pytest

from support.failover_calls import promote, wait_for_replicas
from support.findings import findings_with_code, warnings
from support.identities import client_with_credentials
from support.marks import LONG
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions, share_accounts
from support.stand_in import Scene, asks, region
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


@LONG
def test_a_new_cluster_replaces_a_lost_primary_while_clients_keep_their_settings(shop_scene):
    lost = shop_scene.home
    add = shop_scene.replace_home()
    assert "still answers" in region(shop_scene.away, *add, "--yes").stderr
    lost.kill()
    assert f"first run 'conclave region promote --from {HOME}'" in region(shop_scene.away, *add, "--yes").stderr
    done = region(shop_scene.away, *add, "--dry-run")
    assert done.returncode == 1 and f"first run 'conclave region promote --from {HOME}'" in done.stderr
    promote(shop_scene.regions)
    (finding,) = wait_for(lambda: findings_with_code(shop_scene.away, "region-unreachable"), 60, "the loss", every=1)
    assert f"'conclave region add {HOME}' replaces it" in finding["text"]
    shop_scene.create("app/new")
    assert f"'conclave region add {HOME}' replaces it" in asks(shop_scene.away, "remove", HOME)
    assert asks(shop_scene.away, *add).startswith("The new cluster would replace")

    commands = re.findall(r"conclave region (.*)", shop_scene.regions.region_command(shop_scene.away, *add, "--yes"))
    assert commands == [f"accounts follow {AWAY}", f"switch-over --to {HOME}"]
    assert [shop_scene.read(name=name) for name in ("app/db", "app/new")] == [None, None]
    shop_scene.create("app/newer")
    shop_scene.regions.region_command(shop_scene.home, *commands[0].split())
    for name in ("app/db", "app/new", "app/newer"):
        wait_for(lambda: not shop_scene.read(shop_scene.home, name), 60, f"{name} in the new cluster")  # noqa: B023
    wait_for_replicas(shop_scene.home, "app/db")
    wait_for(lambda: not warnings(shop_scene.home) + warnings(shop_scene.away), 60, "both regions to be green", every=1)

    shop_scene.regions.region_command(shop_scene.away, *commands[1].split())
    shop_scene.create("app/newest", shop_scene.home)
    client_with_credentials(shop_scene.home, shop_scene.shop, "iam").create_user(UserName="later")
    wait_for(lambda: not shop_scene.read(name="app/newest"), ARRIVES_SECONDS, "the standby to follow")


class UndiallablePrimary(Regions):
    """The standby cannot dial its primary."""

    def pair(self, one, other):
        token = self.directory / "token"
        token.touch(0o600)
        token.write_text(self.region_command(other, "token", "create"))
        options = ("--endpoint", other.options[-1], "--own-endpoint", "none", "--token-file", token)
        self.region_command(one, "add", other.region, *options)


@LONG
def test_a_primary_that_only_dials_is_replaced_only_once_it_has_stopped(tmp_path):
    regions = UndiallablePrimary(tmp_path)
    try:
        share_accounts(regions)
        scene = Scene(regions)
        promote(regions)
        add = scene.replace_home()
        done = region(scene.away, *add, "--yes")
        assert done.returncode == 1 and "still answers" in done.stderr, done.stdout
        regions.home.kill()
        assert "has replaced" in regions.region_command(scene.away, *add, "--yes")
    finally:
        for node in regions.nodes:
            node.kill()
        regions.end()


@LONG
def test_a_primary_with_silent_nodes_and_no_quorum_is_not_replaced(shop_scene):
    others = [shop_scene.regions.join(shop_scene.home) for _ in range(2)]
    wait_for(
        lambda: conclave("cluster", "status", "--data-dir", shop_scene.home.data).returncode == 0, 30, "three voters"
    )
    wait_for(
        lambda: all(
            node.options[-1] in json.dumps(shop_scene.regions.region_json(shop_scene.away, "list")) for node in others
        ),
        60,
        "the standby to know every node",
    )
    for node in (shop_scene.home, others[0]):
        node.pause()
    promote(shop_scene.regions)
    done = region(shop_scene.away, *shop_scene.replace_home(), "--yes")
    assert done.returncode == 1 and "still answers" in done.stderr, done.stdout
