"""A primary that starts again rotates nothing until it has heard from its standby."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from support.copies import run
from support.findings import wait_for_finding, wait_for_no_finding
from support.functions import (
    Invocation,
    call,
    command,
    raw_call,
    receive,
    register,
    rotation,
)
from support.marks import LONG
from support.node import new_token
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions, share_accounts
from support.standby import wait_for_value
from support.standby_rotation import promote, resume, rotated_secret, wait_for_copies
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas", "rotation")
AWAITING = "rotation-awaiting-standby"


@LONG
def test_a_restarted_primary_waits_for_its_standby_or_the_operator(tmp_path: Path) -> None:
    def restart() -> None:
        home.kill()
        regions.start(home)

    regions = Regions(tmp_path, options=("--short-schedules", "true"))
    try:
        home = regions.home
        share_accounts(regions)
        regions.region_command(home, "standby", "add", AWAY, "--prefix", "prod/")
        function = register(home, FunctionName="f")
        for name in ("prod/queued", "test/uncovered"):
            rotated_secret(home, name, function)
        home.client().rotate_secret(SecretId="prod/queued")
        rotated_secret(home, "prod/due", register(home, FunctionName="g"), "rate(10 seconds)")
        regions.cut()
        restart()

        wait_for_finding(home, AWAITING)
        wait_for(lambda: rotation(home, "prod/due")["NextTryDate"] < time.time(), ARRIVES_SECONDS, "the due time")
        assert not receive(home, "g")
        assert f"until the standby region {AWAY} confirms" in command(home, "rotation", "show", "prod/due").stdout
        assert "AwaitedStandby" not in rotation(home, "test/uncovered")
        refused = raw_call(home, "TestRotation", SecretId="prod/due")
        assert refused.status == 503 and AWAY.encode() in refused.body
        assert home.call("RotateSecret", {"SecretId": "prod/due", "ClientRequestToken": new_token()}).status == 503
        home.client().rotate_secret(SecretId="test/uncovered")
        assert "test/uncovered" in Invocation(home, "f").event["SecretId"]
        regions.heal()
        assert "prod/queued" in Invocation(home, "f").event["SecretId"]
        wait_for_no_finding(home, AWAITING)

        # The replicas outlive their rule, and so does the wait.
        regions.region_command(home, "standby", "remove", AWAY, "--prefix", "prod/")
        regions.cut()
        restart()
        done = run(home, "rotation", "resume")
        assert done.returncode == 1 and AWAY in done.stderr and "--without-standby" in done.stderr
        assert not receive(home, "g", wait=2)
        assert resume(home, "--without-standby")["skipped_regions"] == [AWAY]
        assert Invocation(home, "g").event["Step"] == "createSecret"
    finally:
        regions.end()


@LONG
def test_resume_right_after_a_start_waits_for_the_standbys_answer(prod_regions: Regions) -> None:
    home = prod_regions.home
    home.client().create_secret(Name="prod/db", SecretString="1")
    prod_regions.wait_until_delivered(home)
    for options in ([], ["--without-standby"]):
        home.kill()
        prod_regions.start(home)
        assert not {"awaited_regions", "skipped_regions"} & set(resume(home, *options))


@LONG
def test_a_promoted_region_waits_for_the_former_primary_only_once_it_has_rejoined(prod_regions: Regions) -> None:
    def restart() -> None:
        away.kill()
        prod_regions.start(away)

    home, away = prod_regions.home, prod_regions.away
    rotated_secret(home, "prod/db", register(home, FunctionName="f"))
    wait_for_copies(prod_regions)
    for source, target in ((home, away), (away, home)):
        prod_regions.region_command(source, "switch-over", "--to", target.region)
        prod_regions.wait_until_delivered(target)
    home.kill()
    restart()
    promote(prod_regions, away, HOME)
    assert "awaited_regions" not in resume(away, "--no-wait")
    assert "AwaitedStandby" not in rotation(away, "prod/db")

    restart()
    wait_for(lambda: "AwaitedStandby" not in rotation(away, "prod/db"), ARRIVES_SECONDS, "the hold to end")
    away.client().rotate_secret(SecretId="prod/db")
    assert Invocation(away, "f").event["Step"] == "createSecret"

    prod_regions.start(home)
    wait_for_finding(home, "region-rejoin-needed")
    prod_regions.wait_until_delivered(away)
    prod_regions.region_command(home, "rejoin", AWAY, "--accept-data-loss")
    for options in ([], ["--accept-data-loss"]):
        repeated = prod_regions.region_command(home, "rejoin", AWAY, *options)
        assert "already rejoined" in repeated and "took over" not in repeated and "To do it" not in repeated
    away.client().put_secret_value(SecretId="prod/db", SecretString="second")
    wait_for_value(home, "prod/db", "second")
    prod_regions.wait_until_delivered(away)
    home.kill()
    restart()
    assert resume(away, "--no-wait")["awaited_regions"] == [HOME]
    assert rotation(away, "prod/db")["AwaitedStandby"] == HOME


def test_a_primary_that_returns_after_a_promotion_hands_out_no_step(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    function = register(home, FunctionName="f")
    rotated_secret(home, "prod/db", function)
    home.client().rotate_secret(SecretId="prod/db")
    wait_for_copies(prod_regions)
    prod_regions.cut()
    rotated_secret(home, "prod/never-arrived", register(home, FunctionName="g"))
    home.client().rotate_secret(SecretId="prod/never-arrived")
    home.kill()
    promote(prod_regions, away, HOME)
    # While the standby sends nothing, only its answer can hold the former primary back.
    prod_regions.region_command(away, "pause", HOME)
    prod_regions.start(home)
    prod_regions.heal()
    wait_for_finding(home, AWAITING)
    assert not receive(home, "f") and not receive(home, "g")
    done = run(home, "rotation", "resume", "--without-standby")
    assert done.returncode == 1 and f"{AWAY} has answered that it has taken over" in done.stderr

    prod_regions.region_command(away, "resume", HOME)
    assert "never-arrived" in Invocation(home, "g").event["SecretId"]
    assert call(home, "DescribeRotation", SecretId="prod/db")["State"] == "replica" and not receive(home, "f")
    assert resume(away)["dormant"] == []
