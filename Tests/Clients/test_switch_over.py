"""A planned switch-over moves the primaries and the accounts' home without losing a write."""

from __future__ import annotations

import itertools
import json
import random
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from support.functions import STEPS, Invocation, register
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, THIRD, Regions
from support.standby import secret_value, share_accounts, standby, wait_for_value  # noqa: F401
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


def switch_over(source: Node, target: Node, *options: str) -> subprocess.CompletedProcess[str]:
    return conclave("region", "switch-over", "--to", target.region, *options, "--data-dir", source.data)


def switch_over_state(source: Node, target: Node) -> str:
    state: str = json.loads(switch_over(source, target, "--dry-run", "--format", "json").stdout)["state"]
    return state


def add_rule(regions: Regions, *names: str) -> None:
    regions.region_command(regions.home, "standby", "add", AWAY, "--prefix", "prod/")
    for name in names:
        regions.home.client().create_secret(Name=name, SecretString="0")
    wait_for_value(regions.away, names[-1], "0")
    regions.wait_until_delivered(regions.home)


def write_error(node: Node, name: str, value: str) -> str | None:
    """Returns the error code, or None if the write was acknowledged."""
    try:
        node.client().put_secret_value(SecretId=name, SecretString=value)
    except ClientError as error:
        return str(error.response["Error"]["Code"])
    return None


def test_a_switch_over_moves_the_primaries_and_the_home(standby: Regions) -> None:  # noqa: F811
    home = standby.home
    away = standby.away
    parameter = {"Name": "/prod/flag", "Value": "on", "Type": "String", "Overwrite": True}
    home.client(service="ssm").put_parameter(**parameter)
    add_rule(standby, "prod/db")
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
def test_a_switch_over_is_refused_with_its_cause(standby: Regions) -> None:  # noqa: F811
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
def test_an_unreachable_target_stops_no_write(standby: Regions) -> None:  # noqa: F811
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
def test_promote_frees_the_survivor(standby: Regions, survivor_is_source: bool) -> None:  # noqa: F811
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

    def follows() -> bool:
        conclave("region", "rejoin", survivor.region, "--accept-data-loss", "--data-dir", lost.data)
        return all(secret_value(lost, name) == "1" for name in names)

    wait_for(follows, 2 * ARRIVES_SECONDS, "the lost region to follow")
    assert write_error(lost, names[-1], "refused") == "InvalidParameterException"
    done = switch_over(survivor, lost)
    assert done.returncode == 0, done.stderr


@LONG
def test_a_running_rotation_finishes_and_the_next_runs_in_the_target(standby: Regions) -> None:  # noqa: F811
    add_rule(standby, "prod/db", "prod/idle")
    function = register(standby.home, FunctionName="f")
    rules = {"ScheduleExpression": "rate(30 days)"}
    standby.home.client().rotate_secret(SecretId="prod/db", RotationLambdaARN=function, RotationRules=rules)
    for source, target in ((standby.home, standby.away), (standby.away, standby.home)):
        own_function = function.replace(HOME, source.region)
        command = [source.binary, "region", "switch-over", "--to", target.region, "--data-dir", str(source.data)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
            assert process.stdout and any("the rotation of" in line and "prod/db" in line for line in process.stdout)
            with pytest.raises(ClientError, match=f"switching over to {target.region}"):
                source.client().rotate_secret(SecretId="prod/idle", RotationLambdaARN=own_function)
            for _ in STEPS:
                Invocation(source, "f").perform_step(source.region).end()
            process.communicate()
        assert process.returncode == 0
        assert secret_value(target, "prod/db") == source.region
        described = target.client().describe_secret(SecretId="prod/db")
        assert described["RotationEnabled"] and "NextRotationDate" in described
        assert described["RotationLambdaARN"] == function.replace(HOME, target.region)
        target.client().rotate_secret(SecretId="prod/db")


@LONG
def test_a_third_region_follows(tmp_path: Path) -> None:
    regions = Regions(tmp_path, (HOME, AWAY, THIRD))
    try:
        share_accounts(regions)
        third = regions.nodes[2]
        replicas = [{"Region": AWAY}, {"Region": THIRD}]
        regions.home.client().create_secret(Name="db", SecretString="0", AddReplicaRegions=replicas)
        regions.wait_until_delivered(regions.home)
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


@LONG
@pytest.mark.timeout(600)
def test_ten_switch_overs_under_writes_and_faults_lose_nothing(standby: Regions) -> None:  # noqa: F811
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
            for round_number in range(10):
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
