"""Refused failover calls are a finding, whose fixes lead to a state that serves them (R38)."""

# Tests take the imported fixtures as arguments, which ruff reports as redefinitions.
# ruff: noqa: F811

from __future__ import annotations

import shlex

import pytest

from support.failover_calls import NOT_SERVED, create, error_of, promote
from support.findings import findings_with_code, run_advice
from support.keys import new_account_root
from support.marks import LONG
from support.node import ACCOUNT
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.stand_in import (
    FINDING,
    LEAVE,
    WRONG_REGION,
    scene,  # noqa: F401
)
from support.standby import signing_for, standby  # noqa: F401
from support.switch_over import switch_over
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


@LONG
@pytest.mark.parametrize("is_promoted", [False, True])
def test_the_finding_leads_back_from_left_accounts_while_the_primary_is_down(scene, is_promoted):
    scene.home.kill()
    assert not scene.read()
    if is_promoted:
        promote(scene.regions)
    scene.regions.region_command(scene.away, *LEAVE, "--yes")
    assert scene.follow_findings() == [f"accounts follow {HOME}", f"promote --from {HOME}"]
    scene.create("app/new")

    scene.regions.start(scene.home)
    wait_for(lambda: findings_with_code(scene.home, "region-rejoin-needed"), ARRIVES_SECONDS, "the takeover")
    scene.regions.region_command(scene.home, "rejoin", AWAY, "--accept-data-loss")
    wait_for(lambda: not scene.read(scene.home, "app/new"), ARRIVES_SECONDS, "the rejoin")
    assert scene.regions.region_json(scene.home, "accounts", "show")["home"] == AWAY


@LONG
def test_the_finding_leads_back_from_left_accounts_while_both_regions_run(scene):
    assert not scene.read()
    scene.regions.region_command(scene.away, *LEAVE, "--yes")
    scene.regions.region_command(scene.away, "accounts", "follow", HOME)
    wait_for(lambda: "contested" in scene.regions.region_command(scene.away, "accounts", "show"), 30, "the account")
    assert scene.follow_findings() == [f"accounts replace {ACCOUNT}"]

    assert switch_over(scene.home, scene.away).returncode == 0
    scene.regions.region_command(scene.away, *LEAVE, "--yes")
    assert scene.follow_findings() == [f"accounts share {HOME}"]


@LONG
def test_the_finding_names_an_uncovered_name_and_an_account_that_is_not_shared(scene):
    create(scene.home, "other/db")
    assert scene.read(name="other/db") == NOT_SERVED
    (finding,) = findings_with_code(scene.away, FINDING, f"names of region {HOME}")
    assert finding["severity"] == "warning"
    scene.regions.region_command(scene.home, *shlex.split(finding["advice"].rpartition("conclave region")[2])[:-2])
    wait_for(lambda: not scene.read(name="other/db"), ARRIVES_SECONDS, "the replica")
    assert not findings_with_code(scene.away, FINDING)

    assert scene.read(user=new_account_root(scene.away).credentials) == NOT_SERVED
    (finding,) = findings_with_code(scene.away, FINDING)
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
def test_the_finding_leads_back_from_a_removed_primary(scene):
    scene.home.kill()
    promote(scene.regions)
    scene.create("app/new")
    scene.regions.region_command(scene.away, "remove", HOME, "--yes")
    assert scene.read() == WRONG_REGION
    (finding,) = findings_with_code(scene.away, FINDING)
    assert f"'conclave region add {HOME}' here" in finding["advice"]
    scene.regions.region_command(scene.away, *scene.replace_home())
    assert scene.follow_findings() == [f"accounts share {HOME}", f"standby add {HOME}"]
    wait_for(lambda: not scene.read(name="app/new"), ARRIVES_SECONDS, "the backfill")


@LONG
@pytest.mark.parametrize("is_paired_again", [False, True])
def test_the_finding_never_makes_an_unpromoted_standby_a_second_home(scene, is_paired_again):
    assert not scene.read()
    regions = scene.regions
    if is_paired_again:
        regions.region_command(scene.away, "remove", HOME, "--yes")
        regions.region_command(scene.home, "remove", AWAY, "--yes")
        regions.pair(scene.home, scene.away)
    else:
        regions.region_command(scene.home, "standby", "remove", AWAY, "--yes")
        wait_for(lambda: scene.read() == WRONG_REGION, ARRIVES_SECONDS, "the removal")
        regions.region_command(scene.away, *LEAVE)
    assert scene.read() == WRONG_REGION
    (finding,) = findings_with_code(scene.away, FINDING)
    assert finding["advice"].rpartition("conclave region ")[2].startswith(f"accounts follow {HOME} ")

    assert f"'conclave region accounts share {AWAY}' there" in finding["advice"]
    regions.region_command(scene.home, "accounts", "share", AWAY)
    run_advice(finding)
    wait_for(lambda: "contested" in regions.region_command(scene.away, "accounts", "show"), 30, "the account")
    assert scene.follow_findings() == [f"standby add {AWAY}", f"accounts replace {ACCOUNT}"]
    assert regions.region_json(scene.away, "accounts", "show")["home"] == HOME


@LONG
def test_the_finding_makes_a_home_of_a_standby_that_was_promoted_after_the_removal(scene):
    scene.home.kill()
    scene.regions.region_command(scene.away, "remove", HOME)
    promote(scene.regions)
    scene.regions.region_command(scene.away, *scene.replace_home())
    assert scene.follow_findings() == [f"accounts share {HOME}", f"standby add {HOME}"]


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
def test_the_finding_has_an_unpromoted_standby_take_over_before_it_shares_with_a_new_cluster(scene):
    assert not scene.read()
    scene.home.kill()
    scene.regions.region_command(scene.away, "remove", HOME, "--yes")
    scene.regions.region_command(scene.away, *scene.replace_home())
    assert scene.read() == WRONG_REGION
    (finding,) = findings_with_code(scene.away, FINDING)
    steps = f"'conclave region promote --from {HOME}' and 'conclave region accounts share {HOME}' here"
    assert steps in finding["advice"]
    promote(scene.regions)
    scene.regions.region_command(scene.away, "accounts", "share", HOME)
    assert scene.follow_findings() == [f"standby add {HOME}"]
