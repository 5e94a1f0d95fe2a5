"""Refused failover calls are a finding, whose fixes lead to a state that serves them (R38)."""

from __future__ import annotations

import shlex

import pytest

from support.failover_calls import NOT_SERVED, create, error_of, promote
from support.findings import findings_with_code, run_advice
from support.keys import new_account_root
from support.marks import LONG
from support.node import ACCOUNT
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.stand_in import FINDING, LEAVE, WRONG_REGION
from support.standby import signing_for
from support.switch_over import switch_over
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


@LONG
@pytest.mark.parametrize("is_promoted", [False, True])
def test_the_finding_leads_back_from_left_accounts_while_the_primary_is_down(shop_scene, is_promoted):
    shop_scene.home.kill()
    assert not shop_scene.read()
    if is_promoted:
        promote(shop_scene.regions)
    shop_scene.regions.region_command(shop_scene.away, *LEAVE, "--yes")
    assert shop_scene.follow_findings() == [f"accounts follow {HOME}", f"promote --from {HOME}"]
    shop_scene.create("app/new")

    shop_scene.regions.start(shop_scene.home)
    wait_for(lambda: findings_with_code(shop_scene.home, "region-rejoin-needed"), ARRIVES_SECONDS, "the takeover")
    shop_scene.regions.region_command(shop_scene.home, "rejoin", AWAY, "--accept-data-loss")
    wait_for(lambda: not shop_scene.read(shop_scene.home, "app/new"), ARRIVES_SECONDS, "the rejoin")
    assert shop_scene.regions.region_json(shop_scene.home, "accounts", "show")["home"] == AWAY


@LONG
def test_the_finding_leads_back_from_left_accounts_while_both_regions_run(shop_scene):
    assert not shop_scene.read()
    shop_scene.regions.region_command(shop_scene.away, *LEAVE, "--yes")
    shop_scene.regions.region_command(shop_scene.away, "accounts", "follow", HOME)
    wait_for(
        lambda: "contested" in shop_scene.regions.region_command(shop_scene.away, "accounts", "show"), 30, "the account"
    )
    shown = shop_scene.regions.region_command(shop_scene.away, "accounts", "show")
    assert "accounts replace" in shown and "promote" not in shown
    assert shop_scene.follow_findings() == [f"accounts replace {ACCOUNT}"]

    assert switch_over(shop_scene.home, shop_scene.away).returncode == 0
    shop_scene.regions.region_command(shop_scene.away, *LEAVE, "--yes")
    assert shop_scene.follow_findings() == [f"accounts share {HOME}"]


@LONG
def test_a_promoted_region_is_shown_how_to_keep_a_contested_account(shop_scene):
    regions, away = shop_scene.regions, shop_scene.away
    shop_scene.home.kill()
    promote(regions)
    regions.region_command(away, *LEAVE, "--yes")
    regions.region_command(away, "accounts", "follow", HOME)
    regions.start(shop_scene.home)
    wait_for(lambda: "contested" in regions.region_command(away, "accounts", "show"), ARRIVES_SECONDS, "the account")
    shown = regions.region_command(away, "accounts", "show")
    assert f"region promote --from {HOME}" in shown and "accounts replace" not in shown


@LONG
def test_the_finding_names_an_uncovered_name_and_an_account_that_is_not_shared(shop_scene):
    create(shop_scene.home, "other/db")
    assert shop_scene.read(name="other/db") == NOT_SERVED
    (finding,) = findings_with_code(shop_scene.away, FINDING, f"names of region {HOME}")
    assert finding["severity"] == "warning"
    shop_scene.regions.region_command(
        shop_scene.home, *shlex.split(finding["advice"].rpartition("conclave region")[2])[:-2]
    )
    wait_for(lambda: not shop_scene.read(name="other/db"), ARRIVES_SECONDS, "the replica")
    assert not findings_with_code(shop_scene.away, FINDING)

    assert shop_scene.read(user=new_account_root(shop_scene.away).credentials) == NOT_SERVED
    (finding,) = findings_with_code(shop_scene.away, FINDING)
    assert finding["subject"].startswith("account ") and finding["severity"] == "warning"


@LONG
def test_the_finding_ends_when_the_clients_stop_calling(tmp_path):
    regions = Regions(tmp_path, options=("--short-schedules", "true"))
    try:
        assert error_of(signing_for(HOME, regions.away), "ListSecrets", {}) == WRONG_REGION
        assert findings_with_code(regions.away, FINDING)
        wait_for(lambda: not findings_with_code(regions.away, FINDING), 30, "the finding to end", every=1)
    finally:
        regions.end()


@LONG
def test_the_finding_leads_back_from_a_removed_primary(shop_scene):
    shop_scene.home.kill()
    promote(shop_scene.regions)
    shop_scene.create("app/new")
    shop_scene.regions.region_command(shop_scene.away, "remove", HOME, "--yes")
    assert shop_scene.read() == WRONG_REGION
    (finding,) = findings_with_code(shop_scene.away, FINDING)
    assert f"'conclave region add {HOME}' here" in finding["advice"]
    shop_scene.regions.region_command(shop_scene.away, *shop_scene.replace_home())
    assert shop_scene.follow_findings() == [f"accounts share {HOME}", f"standby add {HOME}"]
    wait_for(lambda: not shop_scene.read(name="app/new"), ARRIVES_SECONDS, "the backfill")


@LONG
@pytest.mark.parametrize("is_paired_again", [False, True])
def test_the_finding_never_makes_an_unpromoted_standby_a_second_home(shop_scene, is_paired_again):
    assert not shop_scene.read()
    regions = shop_scene.regions
    if is_paired_again:
        regions.region_command(shop_scene.away, "remove", HOME, "--yes")
        regions.region_command(shop_scene.home, "remove", AWAY, "--yes")
        regions.pair(shop_scene.home, shop_scene.away)
    else:
        regions.region_command(shop_scene.home, "standby", "remove", AWAY, "--yes")
        wait_for(lambda: shop_scene.read() == WRONG_REGION, ARRIVES_SECONDS, "the removal")
        regions.region_command(shop_scene.away, *LEAVE)
    assert shop_scene.read() == WRONG_REGION
    (finding,) = findings_with_code(shop_scene.away, FINDING)
    assert finding["advice"].rpartition("conclave region ")[2].startswith(f"accounts follow {HOME} ")

    assert f"'conclave region accounts share {AWAY}' there" in finding["advice"]
    regions.region_command(shop_scene.home, "accounts", "share", AWAY)
    run_advice(finding)
    wait_for(lambda: "contested" in regions.region_command(shop_scene.away, "accounts", "show"), 30, "the account")
    assert shop_scene.follow_findings() == [f"standby add {AWAY}", f"accounts replace {ACCOUNT}"]
    assert regions.region_json(shop_scene.away, "accounts", "show")["home"] == HOME


@LONG
def test_the_finding_makes_a_home_of_a_standby_that_was_promoted_after_the_removal(shop_scene):
    shop_scene.home.kill()
    shop_scene.regions.region_command(shop_scene.away, "remove", HOME)
    promote(shop_scene.regions)
    shop_scene.regions.region_command(shop_scene.away, *shop_scene.replace_home())
    assert shop_scene.follow_findings() == [f"accounts share {HOME}", f"standby add {HOME}"]


@LONG
def test_the_finding_is_only_advice_in_a_pair_that_never_had_a_standby(tmp_path):
    regions = Regions(tmp_path)
    try:
        regions.create_replicated("db", "1")
        for is_removed in (False, True):
            if is_removed:
                regions.region_command(regions.away, "remove", HOME)
            assert error_of(signing_for(HOME, regions.away), "ListSecrets", {}) == WRONG_REGION
            (finding,) = findings_with_code(regions.away, FINDING)
            assert (finding["severity"], finding["advice"]) == ("advice", f"Set the clients' region to {AWAY}.")
    finally:
        regions.end()


@LONG
def test_the_finding_has_an_unpromoted_standby_take_over_before_it_shares_with_a_new_cluster(shop_scene):
    assert not shop_scene.read()
    shop_scene.home.kill()
    shop_scene.regions.region_command(shop_scene.away, "remove", HOME, "--yes")
    shop_scene.regions.region_command(shop_scene.away, *shop_scene.replace_home())
    assert shop_scene.read() == WRONG_REGION
    (finding,) = findings_with_code(shop_scene.away, FINDING)
    steps = f"'conclave region promote --from {HOME}' and 'conclave region accounts share {HOME}' here"
    assert steps in finding["advice"]
    promote(shop_scene.regions)
    shop_scene.regions.region_command(shop_scene.away, "accounts", "share", HOME)
    assert shop_scene.follow_findings() == [f"standby add {HOME}"]
