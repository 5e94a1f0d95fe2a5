"""After a primary has removed its standby and paired with it again, each finding's advice loses nothing (R26)."""

from __future__ import annotations

import re
import shlex

import pytest

from support.failover_calls import create, promote, wait_for_replicas
from support.findings import findings_with_code, warnings
from support.marks import LONG
from support.operator import conclave
from support.region_advice import run_aws_advice
from support.regions import ARRIVES_SECONDS, AWAY, HOME
from support.stand_in import region
from support.standby import wait_for_value
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")
ORPHAN = "standby-replica-orphaned"
DETACH = re.compile("stop-replication-to-replica|standby detach")


def wait_for_orphans(node, count, code=ORPHAN):
    def orphans():
        found = findings_with_code(node, code)
        return found if len(found) == count else None

    return wait_for(orphans, 2 * ARRIVES_SECONDS, f"{count} orphans", every=1)


def run_commands(finding, primary):
    """Runs the `conclave` commands at the end of the advice, and returns them."""
    assert not DETACH.search(finding["text"] + finding["advice"]), finding
    commands = re.findall(r"(?:: |&& )conclave (region .*?) --data-dir", finding["advice"])
    for command in commands:
        done = conclave(*shlex.split(command), "--data-dir", primary.data)
        assert done.returncode == 0, done.stderr
    return commands


def wait_for_session_from_away(regions):
    """A region recognizes a second pairing only if it has sent something during the first, which takes a second."""
    regions.create_replicated("detached", "1")
    regions.away.client().stop_replication_to_replica(SecretId="detached")
    wait_for(lambda: regions.status("detached") is None, ARRIVES_SECONDS, "the other region's notice", every=0.2)


def wait_until_green(regions):
    wait_for(lambda: not warnings(regions.home) + warnings(regions.away), 60, "both regions to be green", every=1)


@LONG
@pytest.mark.parametrize("is_promoted", [False, True])
def test_the_replicas_follow_their_primary_again(shop_scene, is_promoted):
    regions, primary, other = shop_scene.regions, shop_scene.home, shop_scene.away
    if is_promoted:
        promote(regions)
        wait_for(lambda: findings_with_code(shop_scene.home, "region-rejoin-needed"), ARRIVES_SECONDS, "the takeover")
        regions.region_command(shop_scene.home, "rejoin", AWAY, "--accept-data-loss")
        primary, other = other, primary
    for name in ("app/deleted", "app/late"):
        create(primary, name)
        wait_for_replicas(other, name)
    regions.region_command(primary, "remove", other.region, "--yes")
    primary.client().put_secret_value(SecretId="app/db", SecretString="2")
    primary.client().delete_secret(SecretId="app/deleted", ForceDeleteWithoutRecovery=True)
    regions.pair(primary, other)

    def advised_to_detach(orphans):
        return sorted(re.search(r"app/\w+", each["subject"])[0] for each in orphans if DETACH.search(each["advice"]))

    assert advised_to_detach(wait_for_orphans(other, 6)) == ["app/deleted"]
    refusal = region(primary, "standby", "add", other.region).stderr
    assert f"'conclave region accounts share {other.region}' here" in refusal

    # A rule that is too narrow leaves the advice for the other replicas as it is.
    primary.client().delete_secret(SecretId="app/late", ForceDeleteWithoutRecovery=True)
    regions.region_command(primary, "accounts", "share", other.region)
    regions.region_command(primary, "standby", "add", other.region, "--prefix", "app/de")
    wait_for(
        lambda: advised_to_detach(wait_for_orphans(other, 5)) == ["app/deleted", "app/late"],
        ARRIVES_SECONDS,
        "the later deletion",
    )
    (finding,) = (each for each in findings_with_code(other, ORPHAN) if "secret:app/db" in each["subject"])
    assert "still has the primary" in finding["text"]
    assert run_commands(finding, primary) == [
        f"region accounts share {other.region}",
        f"region standby add {other.region}",
    ]

    wait_for_value(other, "app/db", "2")
    assert advised_to_detach(wait_for_orphans(other, 2)) == ["app/deleted", "app/late"]
    for name in ("app/deleted", "app/late"):
        other.client().stop_replication_to_replica(SecretId=name)
        other.client().delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    wait_until_green(regions)
    shop_scene.create("app/new", primary)
    wait_for_value(other, "app/new", "1")
    assert other.client().describe_secret(SecretId="app/db")["PrimaryRegion"] == primary.region
    assert regions.region_json(other, "accounts", "show")["home"] == primary.region


@LONG
def test_a_requested_replica_is_requested_again(standby):
    arn = standby.create_replicated("db", "1")["ARN"]
    wait_for_session_from_away(standby)
    standby.region_command(standby.home, "remove", AWAY)
    standby.home.client().put_secret_value(SecretId="db", SecretString="2")
    standby.pair(standby.home, standby.away)

    (finding,) = wait_for_orphans(standby.away, 1)
    assert run_commands(finding, standby.home) == [f"region accounts share {AWAY}"]
    assert f"replicate-secret-to-regions --secret-id {arn} --add-replica-regions Region={AWAY}" in finding["advice"]
    run_aws_advice(standby, standby.away, finding)
    wait_for_value(standby.away, "db", "2")
    wait_until_green(standby)


@LONG
def test_the_primary_advises_its_rule_if_both_regions_have_removed_the_pairing(shop_scene):
    regions = shop_scene.regions
    regions.region_command(shop_scene.home, "remove", AWAY)
    regions.region_command(shop_scene.away, "remove", HOME)
    shop_scene.home.client().put_secret_value(SecretId="app/db", SecretString="2")
    regions.pair(shop_scene.home, shop_scene.away)

    for finding in wait_for_orphans(shop_scene.home, 2, "region-replica-orphaned"):
        assert run_commands(finding, shop_scene.home) == [f"region accounts share {AWAY}", f"region standby add {AWAY}"]
    wait_for_value(shop_scene.away, "app/db", "2")
    wait_for(
        lambda: not findings_with_code(shop_scene.home, "region-replica-orphaned"), ARRIVES_SECONDS, "its end", every=1
    )
