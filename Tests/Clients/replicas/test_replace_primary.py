"""A new cluster replaces a primary that is lost, and none that still runs (R39)."""

# Tests take the imported fixtures as arguments, which ruff reports as redefinitions.
# ruff: noqa: F811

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
from support.stand_in import (
    Scene,
    asks,
    region,
    scene,  # noqa: F401
)
from support.standby import signing_for, standby  # noqa: F401
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


@LONG
def test_a_new_cluster_replaces_a_lost_primary_while_clients_keep_their_settings(scene):
    lost = scene.home
    add = scene.replace_home()
    assert "still answers" in region(scene.away, *add, "--yes").stderr
    lost.kill()
    assert f"first run 'conclave region promote --from {HOME}'" in region(scene.away, *add, "--yes").stderr
    done = region(scene.away, *add, "--dry-run")
    assert done.returncode == 1 and f"first run 'conclave region promote --from {HOME}'" in done.stderr
    promote(scene.regions)
    (finding,) = wait_for(lambda: findings_with_code(scene.away, "region-unreachable"), 60, "the loss", every=1)
    assert f"'conclave region add {HOME}' replaces it" in finding["text"]
    scene.create("app/new")
    assert f"'conclave region add {HOME}' replaces it" in asks(scene.away, "remove", HOME)
    assert asks(scene.away, *add).startswith("The new cluster would replace")

    commands = re.findall(r"conclave region (.*)", scene.regions.region_command(scene.away, *add, "--yes"))
    assert commands == [f"accounts follow {AWAY}", f"switch-over --to {HOME}"]
    assert [scene.read(name=name) for name in ("app/db", "app/new")] == [None, None]
    scene.create("app/newer")
    scene.regions.region_command(scene.home, *commands[0].split())
    for name in ("app/db", "app/new", "app/newer"):
        wait_for(lambda: not scene.read(scene.home, name), 60, f"{name} in the new cluster")  # noqa: B023
    wait_for_replicas(scene.home, "app/db")
    wait_for(lambda: not warnings(scene.home) + warnings(scene.away), 60, "both regions to be green", every=1)

    scene.regions.region_command(scene.away, *commands[1].split())
    scene.create("app/newest", scene.home)
    client_with_credentials(scene.home, scene.shop, "iam").create_user(UserName="later")
    wait_for(lambda: not scene.read(name="app/newest"), ARRIVES_SECONDS, "the standby to follow")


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
def test_a_primary_with_silent_nodes_and_no_quorum_is_not_replaced(scene):
    others = [scene.regions.join(scene.home) for _ in range(2)]
    wait_for(lambda: conclave("cluster", "status", "--data-dir", scene.home.data).returncode == 0, 30, "three voters")
    wait_for(
        lambda: all(node.options[-1] in json.dumps(scene.regions.region_json(scene.away, "list")) for node in others),
        60,
        "the standby to know every node",
    )
    for node in (scene.home, others[0]):
        node.pause()
    promote(scene.regions)
    done = region(scene.away, *scene.replace_home(), "--yes")
    assert done.returncode == 1 and "still answers" in done.stderr, done.stdout
