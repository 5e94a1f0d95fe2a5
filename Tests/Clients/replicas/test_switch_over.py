"""A planned switch-over moves the primaries and the accounts' home without losing a write."""

from __future__ import annotations

import itertools
import json
import random
import subprocess
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from harness.system import NotInTime
from support.account_replicas import OTHER, Pair
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, THIRD, Regions, share_accounts
from support.standby import secret_value, wait_for_value
from support.switch_over import (
    add_rule,
    interrupt_switch_over,
    save_snapshot,
    switch_over,
    switch_over_state,
    write_error,
)
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


def false_while_taken_over(condition: Callable[[], bool]) -> Callable[[], bool]:
    """A former primary answers 503 for the standby's items until its rejoin has brought them."""

    def check() -> bool:
        try:
            return condition()
        except ClientError as error:
            if "has taken over" not in str(error):
                raise
            return False

    return check


def test_a_switch_over_moves_the_primaries_and_the_home(standby: Regions) -> None:
    home = standby.home
    away = standby.away
    parameter = {"Name": "/prod/flag", "Value": "on", "Type": "String", "Overwrite": True}
    home.client(service="ssm").put_parameter(**parameter)
    add_rule(standby, "prod/db")
    wait_for(lambda: away.client(service="ssm").describe_parameters()["Parameters"], ARRIVES_SECONDS, "the parameter")
    done = switch_over(home, away)
    assert done.returncode == 0, done.stderr
    assert f"Region {AWAY} is now the primary of 1 secret and 1 parameter, and the home" in done.stdout
    assert write_error(home, "prod/db", "refused") == "InvalidParameterException"
    assert write_error(away, "prod/db", "1") is None
    assert away.client(service="ssm").put_parameter(**parameter)["Version"] == 2
    with pytest.raises(ClientError, match=AWAY):
        home.client(service="ssm").put_parameter(**parameter)
    away.client(service="iam").create_user(UserName="new")
    with pytest.raises(ClientError, match=AWAY):
        home.client(service="iam").create_user(UserName="refused")
    wait_for_value(home, "prod/db", "1")
    wait_for(lambda: home.client(service="iam").list_users()["Users"], ARRIVES_SECONDS, "the user to arrive")
    assert switch_over(home, away).stdout == f"Nothing is left to move to region {AWAY}.\n"


@LONG
def test_a_switch_over_is_refused_with_its_cause(standby: Regions) -> None:
    home = standby.home
    away = standby.away

    def assert_refused(cause: str, *options: str) -> None:
        done = switch_over(home, away, *options)
        assert done.returncode == 1 and cause in done.stderr, done.stderr

    assert_refused("nothing is replicated")
    assert_refused("no switch-over", "--abort")
    assert "run the command in the region that gives up" in switch_over(home, home).stderr
    add_rule(standby, "prod/db")
    standby.region_command(home, "pause", AWAY)
    assert_refused(f"conclave region resume {AWAY}", "--dry-run")
    standby.region_command(home, "resume", AWAY)
    standby.region_command(away, "pause", HOME)
    assert_refused(f"aborted, and this region takes writes: region {AWAY} has paused this one")
    standby.region_command(away, "resume", HOME)
    for node in (away, home):
        node.client().create_secret(Name="prod/taken", SecretString=node.region)
    standby.wait_until_delivered(home)
    assert_refused("prod/taken")
    assert write_error(home, "prod/db", "1") is None


@LONG
def test_an_unreachable_target_stops_no_write(standby: Regions) -> None:
    home = standby.home
    away = standby.away
    add_rule(standby, "prod/db")
    standby.cut()
    with ThreadPoolExecutor() as pool:
        command = pool.submit(switch_over, home, away)
        wait_for(lambda: switch_over_state(home, away) == "quiescing", ARRIVES_SECONDS, "the switch-over to start")
        assert write_error(home, "prod/db", "1") is None
        wait_for(
            lambda: "switch-over-unfinished" in conclave("status", "--data-dir", home.data).stdout,
            ARRIVES_SECONDS,
            "the finding",
        )
        assert "is aborted" in switch_over(home, away, "--abort").stdout
        assert command.result().returncode == 1
    assert switch_over_state(home, away) == "planned"


@LONG
@pytest.mark.parametrize("survivor_is_source", [True, False])
def test_promote_frees_the_survivor(standby: Regions, survivor_is_source: bool) -> None:
    # More secrets than one batch of the handover holds. The test then checks a sample from both batches.
    names = [f"prod/{number}" for number in range(280)]
    add_rule(standby, *names)
    names = names[::10]
    survivor, lost = (standby.home, standby.away) if survivor_is_source else (standby.away, standby.home)
    command = [standby.home.binary, "region", "switch-over", "--to", AWAY, "--data-dir", str(standby.home.data)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout and any(line.startswith("Handing over") for line in process.stdout)
        lost.kill()
        process.kill()
    if survivor_is_source:
        assert "too late to abort" in switch_over(survivor, lost, "--abort").stderr
    standby.region_command(survivor, "promote", "--from", lost.region, "--accept-data-loss")
    assert {write_error(survivor, name, "1") for name in names} == {None}
    survivor.client(service="iam").create_user(UserName="new")

    standby.start(lost)

    @false_while_taken_over
    def follows() -> bool:
        conclave("region", "rejoin", survivor.region, "--accept-data-loss", "--data-dir", lost.data)
        return all(secret_value(lost, name) == "1" for name in names)

    wait_for(follows, 2 * ARRIVES_SECONDS, "the lost region to follow")
    assert write_error(lost, names[-1], "refused") == "InvalidParameterException"
    done = switch_over(survivor, lost)
    assert done.returncode == 0, done.stderr


@LONG
def test_one_rejoin_covers_several_batches(standby: Regions) -> None:
    names = [f"prod/{number}" for number in range(520)]
    add_rule(standby, *names)
    standby.region_command(standby.away, "promote", "--from", HOME, "--accept-data-loss")
    standby.wait_until_delivered(standby.away)
    assert write_error(standby.away, names[-1], "1") is None
    assert len(standby.region_json(standby.home, "rejoin", AWAY, "--accept-data-loss")["secrets"]) == len(names)
    wait_for_value(standby.home, names[-1], "1")
    assert standby.region_json(standby.home, "rejoin", AWAY, "--accept-data-loss")["secrets"] == []


@LONG
def test_a_third_region_follows(tmp_path: Path) -> None:
    regions = Regions(tmp_path, (HOME, AWAY, THIRD))
    try:
        share_accounts(regions)
        third = regions.nodes[2]
        replicas = [{"Region": AWAY}, {"Region": THIRD}]
        regions.home.client().create_secret(Name="db", SecretString="0", AddReplicaRegions=replicas)
        regions.wait_until_delivered(regions.home)
        regions.region_command(regions.home, "accounts", "share", THIRD)
        regions.region_command(third, "accounts", "follow", HOME)
        regions.region_command(regions.home, "standby", "add", THIRD, "--prefix", "prod/")
        plan = switch_over(regions.home, regions.away, "--dry-run").stdout
        assert f"Run there: conclave region standby add {THIRD}" in plan
        for source, target in ((regions.home, regions.away), (regions.away, regions.home)):
            done = switch_over(source, target)
            assert f"Region {THIRD} follows it." in done.stdout, done.stderr
            assert write_error(target, "db", target.region) is None
            wait_for(
                lambda region=target.region: third.client().describe_secret(SecretId="db")["PrimaryRegion"] == region,  # type: ignore[misc]
                ARRIVES_SECONDS,
                "the third region to follow",
            )
        regions.region_command(regions.away, "remove", THIRD)
        assert "pair those two first" in switch_over(regions.home, regions.away).stderr
    finally:
        for node in regions.nodes:
            node.kill()
        regions.end()


@LONG
@pytest.mark.parametrize("progress_line", [None, "No new rotation", "Writes are stopped", "Handing over"])
def test_a_restored_source_is_taken_over(standby: Regions, tmp_path: Path, progress_line: str | None) -> None:
    home = standby.home
    away = standby.away
    home.client(service="ssm").put_parameter(Name="/prod/flag", Value="0", Type="String")
    standby.create_replicated("requested", "0")
    add_rule(standby, "prod/db")
    if progress_line:
        interrupt_switch_over(standby, progress_line, cuts_link=True)
    snapshot = save_snapshot(home, tmp_path / "snapshot")
    state = switch_over_state(home, away)
    standby.heal()
    assert switch_over(home, away).returncode == 0
    for name in ("requested", "prod/db"):
        assert write_error(away, name, "1") is None
    away.client(service="ssm").put_parameter(Name="/prod/flag", Value="1", Overwrite=True)
    standby.wait_until_delivered(away)

    standby.restore(home, snapshot)
    if state in ("quiescing", "fenced"):
        # The killed command's last request may have fenced writes after the snapshot.
        restored_state = switch_over_state(home, away)
        assert "It is not aborted" in switch_over(home, away).stderr
        assert switch_over_state(home, away) == restored_state
    standby.region_command(home, "resume", AWAY)

    def stale_values() -> dict[str, str | None]:
        values = {name: secret_value(home, name) for name in ("requested", "prod/db")}
        values["/prod/flag"] = home.client(service="ssm").get_parameter(Name="/prod/flag")["Parameter"]["Value"]
        return {name: value for name, value in values.items() if value != "1"}

    @false_while_taken_over
    def follows() -> bool:
        conclave("region", "rejoin", AWAY, "--accept-data-loss", "--data-dir", home.data)
        return not stale_values()

    try:
        wait_for(follows, 2 * ARRIVES_SECONDS, "the restored region to follow")
    except NotInTime as timeout:
        pytest.fail(f"{timeout} (switch-over: {state}); it still has {stale_values()}\n{standby.diagnostics()}")
    for name in ("requested", "prod/db"):
        assert write_error(home, name, "refused") == "InvalidParameterException"
        assert write_error(away, name, "2") is None


@LONG
def test_a_source_restored_to_before_the_backfill_is_taken_over(standby: Regions, tmp_path: Path) -> None:
    home = standby.home
    away = standby.away
    home.client(service="ssm").put_parameter(Name="/prod/flag", Value="0", Type="String")
    snapshot = save_snapshot(home, tmp_path / "snapshot")
    add_rule(standby, "prod/db")
    assert switch_over(home, away).returncode == 0
    away.client(service="ssm").put_parameter(Name="/prod/flag", Value="1", Overwrite=True)
    # A region that has heard of the takeover adds no rule.
    standby.cut()
    standby.restore(home, snapshot)
    standby.region_command(home, "standby", "add", AWAY, "--prefix", "prod/")
    standby.heal()
    standby.region_command(home, "resume", AWAY)

    @false_while_taken_over
    def follows() -> bool:
        conclave("region", "rejoin", AWAY, "--accept-data-loss", "--data-dir", home.data)
        return bool(home.client(service="ssm").get_parameter(Name="/prod/flag")["Parameter"]["Value"] == "1")

    wait_for(follows, ARRIVES_SECONDS, "the restored parameter to follow")


@LONG
def test_a_restored_target_is_told_that_there_is_no_primary(standby: Regions, tmp_path: Path) -> None:
    add_rule(standby, "prod/db")
    snapshot = save_snapshot(standby.away, tmp_path / "snapshot")
    assert switch_over(standby.home, standby.away).returncode == 0
    standby.wait_until_delivered(standby.away)
    standby.restore(standby.away, snapshot)
    standby.region_command(standby.away, "resume", HOME)
    wait_for(lambda: "have no primary" in standby.away.log_tail(), ARRIVES_SECONDS, "the warning")
    standby.region_command(standby.home, "promote", "--from", AWAY, "--accept-data-loss")
    assert write_error(standby.home, "prod/db", "1") is None
    wait_for_value(standby.away, "prod/db", "1")


@LONG
@pytest.mark.parametrize("is_promoted", [False, True])
def test_a_removed_rule_stays_removed(standby: Regions, is_promoted: bool) -> None:
    home = standby.home
    away = standby.away

    def wait_for_prefixes(node: Node, primary: str, *prefixes: str) -> None:
        def listed() -> list[str]:
            rules = standby.region_json(node, "standby", "list")["rules"]
            return sorted(rule["prefix"] for rule in rules if rule["primary"] == primary)

        wait_for(lambda: listed() == list(prefixes), ARRIVES_SECONDS, f"the rules of {primary} to be {prefixes}")

    @false_while_taken_over
    def has_rejoined() -> bool:
        conclave("region", "rejoin", AWAY, "--accept-data-loss", "--data-dir", home.data)
        return secret_value(home, "prod/db") == "1"

    standby.region_command(home, "standby", "add", AWAY, "--prefix", "kept/")
    add_rule(standby, "prod/db")
    if is_promoted:
        standby.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    else:
        assert switch_over(home, away).returncode == 0
    assert write_error(away, "prod/db", "1") is None
    wait_for_prefixes(home, AWAY, "kept/", "prod/")
    wait_for(has_rejoined, ARRIVES_SECONDS, "the former primary to follow")
    standby.wait_until_delivered(away)
    standby.region_command(away, "standby", "remove", HOME, "--prefix", "prod/")
    standby.region_command(home, "standby", "add", AWAY, "--prefix", "own/")
    for source, target in ((away, home), (home, away)):
        done = switch_over(source, target)
        assert done.returncode == 0, done.stderr
        wait_for_prefixes(target, target.region, "kept/", "own/")


@LONG
def test_a_rejoin_names_a_rule_that_the_new_primary_has_removed(standby: Regions) -> None:
    home = standby.home
    away = standby.away

    def prefixes(node: Node, primary: str) -> list[str]:
        rules = standby.region_json(node, "standby", "list")["rules"]
        return sorted(rule["prefix"] for rule in rules if rule["primary"] == primary)

    def plan() -> str:
        return conclave("region", "rejoin", AWAY, "--data-dir", home.data).stdout

    standby.region_command(home, "standby", "add", AWAY, "--prefix", "kept/")
    add_rule(standby, "prod/db")
    wait_for(lambda: prefixes(away, HOME) == ["kept/", "prod/"], ARRIVES_SECONDS, "the rules")
    standby.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    standby.region_command(away, "standby", "remove", HOME, "--prefix", "prod/")
    wait_for(lambda: prefixes(home, AWAY) == ["kept/"], ARRIVES_SECONDS, "the removal")
    wait_for(lambda: "prod/db" in plan(), ARRIVES_SECONDS, "the takeover", every=0.3)
    commands = [line.split() for line in plan().splitlines() if "standby remove" in line]
    assert commands == [["conclave", "region", "standby", "remove", AWAY, "--prefix=prod/"]]
    standby.region_command(home, *commands[0][2:])
    assert prefixes(home, HOME) == ["kept/"]
    assert "standby remove" not in plan()


@LONG
def test_fenced_parameters_do_not_keep_others_from_expiring(standby: Regions) -> None:
    ssm = standby.home.client(service="ssm")
    add_rule(standby, "prod/db")

    def put_expiring(name: str, expiry: datetime) -> None:
        attributes = {"Timestamp": expiry.strftime("%Y-%m-%dT%H:%M:%SZ")}
        policies = json.dumps([{"Type": "Expiration", "Version": "1.0", "Attributes": attributes}])
        ssm.put_parameter(Name=name, Value="0", Type="String", Tier="Advanced", Policies=policies)

    expiry = datetime.now(timezone.utc) + timedelta(seconds=25)
    # As many as one round of the enforcer takes.
    for number in range(200):
        put_expiring(f"/prod/{number}", expiry)
    put_expiring("/local", expiry + timedelta(seconds=1))
    standby.wait_until_delivered(standby.home)
    interrupt_switch_over(standby, "Writes are stopped", cuts_link=True)
    wait_for(lambda: ssm.get_parameters(Names=["/local"])["InvalidParameters"], 2 * ARRIVES_SECONDS, "the expiration")
    assert ssm.get_parameters(Names=["/prod/0"])["Parameters"]


@LONG
def test_the_primary_of_a_cross_account_pair_stays(standby: Regions) -> None:
    home = standby.home
    key = json.loads(
        conclave("operator", "account", "create", OTHER, "--data-dir", home.data, "--format", "json").stdout
    )
    pair = Pair(home, {"AccessKeyId": key["access_key_id"], "SecretAccessKey": key["secret_access_key"]})
    pair.associate()
    pair.wait_for_status("InSync")
    home.client().replicate_secret_to_regions(SecretId=pair.primary, AddReplicaRegions=[{"Region": AWAY}])
    add_rule(standby, "prod/db")
    done = switch_over(home, standby.away)
    assert "is now the primary of 1 secret and" in done.stdout, done.stderr
    assert write_error(home, pair.primary, "1") is None


class Writer:
    """Counts up in secrets and in one parameter, in whichever region accepts the write."""

    def __init__(self, regions: Regions, prefix: str) -> None:
        self.regions = regions
        self.parameter = f"/{prefix}"
        # Takes turns, since a secret accepts only 100 versions a day.
        self.acknowledged = {f"{prefix}/{number}": 0 for number in range(40)}
        self.acknowledged_version = 0
        self.acknowledged_regions: set[str] = set()

    def write_until(self, stop: threading.Event) -> None:
        values = itertools.count(1)
        for name in itertools.cycle(self.acknowledged):
            if stop.wait(0.1):
                return
            for node in self.regions.nodes:
                with suppress(ClientError, BotoCoreError):
                    self.write_secret(node, name, next(values))
                with suppress(ClientError, BotoCoreError):
                    self.write_parameter(node)

    def write_secret(self, node: Node, name: str, value: int) -> None:
        node.client().put_secret_value(SecretId=name, SecretString=str(value))
        last_value = self.acknowledged[name]
        self.acknowledged[name] = value
        self.acknowledged_regions.add(node.region)
        previous = node.client().get_secret_value(SecretId=name, VersionStage="AWSPREVIOUS")["SecretString"]
        assert int(previous) >= last_value, f"{node.region} accepted a write without having the last one"

    def write_parameter(self, node: Node) -> None:
        ssm = node.client(service="ssm")
        version = ssm.put_parameter(Name=self.parameter, Value=node.region, Type="String", Overwrite=True)["Version"]
        assert version > self.acknowledged_version, f"{node.region} gave out version {version} a second time"
        self.acknowledged_version = version


@pytest.mark.timeout(600)
@pytest.mark.parametrize("rounds", [3, pytest.param(10, marks=LONG)])
def test_switch_overs_under_writes_and_faults_lose_nothing(standby: Regions, rounds: int) -> None:
    writers = [Writer(standby, f"prod/{number}") for number in range(2)]
    for writer in writers:
        writer.write_parameter(standby.home)
    add_rule(standby, *(name for writer in writers for name in writer.acknowledged))
    generator = random.Random(1)
    stop = threading.Event()
    source, target = standby.nodes
    with ThreadPoolExecutor() as pool:
        writing = [pool.submit(writer.write_until, stop) for writer in writers]
        try:
            for round_number in range(rounds):
                phase = generator.choice(["No new rotation", "Writes are stopped", "Handing over"])
                command = [
                    source.binary,
                    "region",
                    "switch-over",
                    "--to",
                    target.region,
                    "--data-dir",
                    str(source.data),
                ]
                with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
                    assert process.stdout and any(line.startswith(phase) for line in process.stdout)
                    if round_number % 3 == 0:
                        standby.cut()
                    else:
                        victim = source if round_number % 3 == 1 else target
                        victim.kill()
                        standby.start(victim)
                    process.kill()
                standby.heal()
                done = switch_over(source, target)
                assert done.returncode == 0, done.stderr
                for writer in writers:
                    writer.acknowledged_regions.clear()
                wait_for(
                    lambda region=target.region: all(region in writer.acknowledged_regions for writer in writers),  # type: ignore[misc]
                    ARRIVES_SECONDS,
                    "writes in the new primary",
                )
                source, target = target, source
        finally:
            stop.set()
            for future in writing:
                future.result()
    for writer in writers:
        for name, value in writer.acknowledged.items():
            assert int(secret_value(source, name) or 0) >= value
            wait_for_value(target, name, secret_value(source, name))
        writer.write_parameter(source)
