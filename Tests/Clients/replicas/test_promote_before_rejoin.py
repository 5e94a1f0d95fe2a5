"""`region promote` is refused in a former primary while the region that took over answers (regions.md R3)."""

from __future__ import annotations

import shlex
from collections.abc import Callable
from pathlib import Path

import pytest

from support.failover_calls import promote
from support.findings import findings_with_code, wait_for_finding
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.outdated_data import health, wait_for_health
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions, share_accounts
from support.standby import secret_value, wait_for_value
from support.switch_over import add_rule, write_error
from support.waiting import wait_for

pytestmark = [pytest.mark.about("replicas"), LONG]

SECRET = "prod/db"
REJOIN_NEEDED = "region-rejoin-needed"
PROMOTE_BACK = ("promote", "--from", AWAY)


class OneWayRegions(Regions):
    """The primary cannot dial its standby."""

    def pair(self, one: Node, other: Node) -> None:
        token = self.directory / "token"
        token.touch(0o600)
        token.write_text(self.region_command(one, "token", "create"))
        options = ("--endpoint", one.options[-1], "--own-endpoint", "none", "--token-file", token)
        self.region_command(other, "add", one.region, *options)


@pytest.fixture
def fail_over(tmp_path: Path, request: pytest.FixtureRequest) -> Callable[..., Regions]:
    """Returns a function that makes a pair whose primary is down, and whose standby is promoted and has a new value."""

    def make(kind: type[Regions] = Regions, *, is_paused: bool = False) -> Regions:
        regions = kind(tmp_path)
        request.addfinalizer(regions.end)
        request.addfinalizer(lambda: [node.kill() for node in regions.nodes])
        share_accounts(regions)
        add_rule(regions, SECRET)
        if is_paused:
            regions.region_command(regions.home, "pause", AWAY)
            regions.region_command(regions.away, "pause", HOME)
        regions.home.kill()
        promote(regions)
        assert write_error(regions.away, SECRET, "1") is None
        return regions

    return make


def refusal(regions: Regions, *options: str) -> str:
    done = conclave("region", *PROMOTE_BACK, *options, "--data-dir", regions.home.data)
    assert (done.returncode, done.stdout) == (1, ""), done.stdout + done.stderr
    assert f"region {AWAY} has taken over from this region and still answers" in done.stderr
    return done.stderr


def follow_the_fail_back(regions: Regions, advice: str) -> None:
    rejoin, switch_over = (line for line in advice.splitlines() if line.startswith(("1. Run here", "2. Run on")))
    assert f"on a node of {AWAY}" in switch_over
    wait_for(lambda: findings_with_code(regions.home, REJOIN_NEEDED), ARRIVES_SECONDS, "the takeover")
    regions.region_command(regions.home, *shlex.split(rejoin.partition("conclave region")[2]), "--accept-data-loss")
    regions.region_command(regions.away, *shlex.split(switch_over.partition("conclave region")[2]))
    for node in regions.nodes:
        wait_for_health(node, 200)
    assert secret_value(regions.home, SECRET) == "1"
    assert write_error(regions.home, SECRET, "2") is None
    regions.home.client(service="iam").create_user(UserName="after")
    wait_for_value(regions.away, SECRET, "2")


@pytest.mark.parametrize("kind", [Regions, OneWayRegions])
def test_the_returned_primary_is_refused_and_the_named_fail_back_works(fail_over, kind: type[Regions]) -> None:
    regions = fail_over(kind)
    regions.start(regions.home)
    # The region may not have heard of the promotion yet.
    refusal(regions, "--accept-data-loss")
    wait_for(lambda: findings_with_code(regions.home, REJOIN_NEEDED), ARRIVES_SECONDS, "the takeover")
    refusal(regions, "--dry-run")
    advice = refusal(regions, "--accept-data-loss")
    assert health(regions.away) == 200
    assert not findings_with_code(regions.away, REJOIN_NEEDED)
    follow_the_fail_back(regions, advice)


def test_a_rejoin_right_after_the_start_finds_the_takeover(fail_over) -> None:
    regions = fail_over()
    regions.start(regions.home)
    assert "This region has rejoined" in regions.region_command(regions.home, "rejoin", AWAY, "--accept-data-loss")
    wait_for_value(regions.home, SECRET, "1")


def test_a_rejoin_fails_if_the_other_region_cannot_be_asked(fail_over) -> None:
    regions = fail_over()
    regions.away.kill()
    regions.start(regions.home)
    done = conclave("region", "rejoin", AWAY, "--accept-data-loss", "--data-dir", regions.home.data)
    assert done.returncode == 1 and "nothing was changed" in done.stderr
    assert f"Region {AWAY} could not be asked" in done.stdout and "Nothing here waits" not in done.stdout
    assert regions.region_json(regions.home, "rejoin", AWAY, "--dry-run")["is_takeover_unknown"]
    assert "is not paired with eu-west-9" in regions.region_command(regions.home, "rejoin", "eu-west-9", "--dry-run")
    regions.start(regions.away)
    assert "This region has rejoined" in regions.region_command(regions.home, "rejoin", AWAY, "--accept-data-loss")


def test_a_paused_link_that_hides_the_takeover_is_refused_too(fail_over) -> None:
    regions = fail_over(is_paused=True)
    regions.start(regions.home)
    advice = refusal(regions, "--accept-data-loss")
    assert not findings_with_code(regions.home, REJOIN_NEEDED)
    assert "conclave region resume" in advice
    plan = regions.region_command(regions.home, "rejoin", AWAY, "--dry-run")
    assert f"Region {AWAY} has taken over, but its announcement has not arrived" in plan
    regions.region_command(regions.home, "resume", AWAY)
    regions.region_command(regions.away, "resume", HOME)
    follow_the_fail_back(regions, advice)


@pytest.mark.parametrize("kind", [Regions, OneWayRegions])
def test_promotion_stays_possible_if_the_other_region_is_lost_too(fail_over, kind: type[Regions]) -> None:
    regions = fail_over(kind)
    home = regions.home
    regions.start(home)
    wait_for(
        lambda: any("1 secret" in one["text"] for one in findings_with_code(home, REJOIN_NEEDED)),
        ARRIVES_SECONDS,
        "the takeover",
    )
    wait_for(lambda: regions.region_json(home, "accounts", "show")["home"] == AWAY, ARRIVES_SECONDS, "the new home")
    regions.away.kill()
    for option in ("--dry-run", "--accept-data-loss"):
        output = regions.region_command(home, *PROMOTE_BACK, option)
        assert f"run 'conclave region rejoin {AWAY}' here, and promote again" in output
    regions.region_command(home, "rejoin", AWAY, "--accept-data-loss")
    assert "promote again" not in regions.region_command(home, *PROMOTE_BACK, "--accept-data-loss")
    home.client(service="iam").create_user(UserName="after")
    wait_for_health(home, 200)
    assert write_error(home, SECRET, "2") is None


def test_replicas_that_wait_for_the_rejoin_say_so_and_follow_it(fail_over) -> None:
    regions = fail_over()
    home, away = regions.nodes
    away.client().create_secret(Name="prod/new", SecretString="1")
    regions.start(home)
    finding = wait_for_finding(away, "standby-replica-failed")
    assert "because it has not rejoined this region: 1." in finding["text"]
    regions.region_command(home, *finding["advice"].split("'")[1].split()[2:], "--accept-data-loss")

    def has_ended() -> bool:
        findings = findings_with_code(away, "standby-replica-failed")
        assert "share" not in str(findings)
        return not findings

    wait_for(has_ended, ARRIVES_SECONDS, "the finding to end", every=0.5)
    wait_for(lambda: has_ended() and secret_value(home, "prod/new"), ARRIVES_SECONDS, "the new secret", every=0.5)
