"""A planned switch-over moves the primaries and the accounts' home without losing a write."""

from __future__ import annotations

import itertools
import json
import random
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from harness.system import NotInTime
from support.account_replicas import OTHER, Pair
from support.functions import STEPS, Invocation, call, make_role, register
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


def start_switch_over(source: Node, target: Node, *options: str) -> subprocess.Popen[str]:
    command = [source.binary, "region", "switch-over", "--to", target.region, "--data-dir", str(source.data)]
    return subprocess.Popen([*command, *options], stdout=subprocess.PIPE, text=True)


def interrupt_switch_over(regions: Regions, progress_line: str, *, cuts_link: bool = False) -> None:
    """Starts a switch-over from the first region, and kills the command when it prints the line."""
    with start_switch_over(regions.home, regions.away) as process:
        assert process.stdout and any(line.startswith(progress_line) for line in process.stdout)
        process.kill()
        if cuts_link:
            regions.cut()


def save_snapshot(node: Node, path: Path) -> Path:
    done = conclave("operator", "snapshot", "save", path, "--data-dir", node.data)
    assert done.returncode == 0, done.stderr
    return path


def enable_rotation(node: Node, name: str, function: str) -> None:
    rules = {"ScheduleExpression": "rate(30 days)"}
    node.client().rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules=rules, RotateImmediately=False)


def test_a_switch_over_moves_the_primaries_and_the_home(standby: Regions) -> None:  # noqa: F811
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
def test_one_rejoin_covers_several_batches(standby: Regions) -> None:  # noqa: F811
    names = [f"prod/{number}" for number in range(520)]
    add_rule(standby, *names)
    standby.region_command(standby.away, "promote", "--from", HOME, "--accept-data-loss")
    standby.wait_until_delivered(standby.away)
    assert write_error(standby.away, names[-1], "1") is None
    assert len(standby.region_json(standby.home, "rejoin", AWAY, "--accept-data-loss")["secrets"]) == len(names)
    wait_for_value(standby.home, names[-1], "1")
    assert standby.region_json(standby.home, "rejoin", AWAY, "--accept-data-loss")["secrets"] == []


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
def test_a_restored_source_is_superseded(standby: Regions, tmp_path: Path, progress_line: str | None) -> None:  # noqa: F811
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
def test_a_source_restored_to_before_the_backfill_is_superseded(standby: Regions, tmp_path: Path) -> None:  # noqa: F811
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

    def follows() -> bool:
        conclave("region", "rejoin", AWAY, "--accept-data-loss", "--data-dir", home.data)
        return bool(home.client(service="ssm").get_parameter(Name="/prod/flag")["Parameter"]["Value"] == "1")

    wait_for(follows, ARRIVES_SECONDS, "the restored parameter to follow")


@LONG
def test_a_restored_target_is_told_that_there_is_no_primary(standby: Regions, tmp_path: Path) -> None:  # noqa: F811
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
def test_taking_a_switch_over_back_keeps_the_rotation(standby: Regions) -> None:  # noqa: F811
    home = standby.home
    kms = home.client(service="kms")
    key = kms.create_key()["KeyMetadata"]["Arn"]
    home.client().create_secret(Name="db", KmsKeyId=key, AddReplicaRegions=[{"Region": AWAY}])
    enable_rotation(home, "db", register(home, FunctionName="f"))
    home.client().put_secret_value(SecretId="db", SecretString="0")
    standby.wait_until_delivered(home)
    # The disabled key keeps the target's first delivery from bringing the rotation settings back.
    kms.disable_key(KeyId=key)
    done = switch_over(home, standby.away)
    assert done.returncode == 0, done.stderr
    standby.away.kill()
    kms.enable_key(KeyId=key)
    standby.region_command(home, "promote", "--from", AWAY, "--accept-data-loss")
    assert conclave("rotation", "resume", "--no-wait", "--data-dir", home.data).returncode == 0
    assert home.client().describe_secret(SecretId="db")["RotationEnabled"]


@LONG
def test_failing_rotations_are_named(standby: Regions) -> None:  # noqa: F811
    home = standby.home
    away = standby.away
    add_rule(standby, "prod/a", "prod/b")
    arns = [
        home.client().rotate_secret(SecretId=f"prod/{name}", RotationLambdaARN=register(home, FunctionName=name))["ARN"]
        for name in "ab"
    ]
    assert f"would first wait for the rotation of {arns[0]}" in switch_over(home, away, "--dry-run").stdout
    with start_switch_over(home, away, "--format", "json") as process:
        wait_for(lambda: switch_over_state(home, away) == "quiescing", ARRIVES_SECONDS, "the switch-over to start")
        Invocation(home, "a").end("no database")
        status = json.loads(process.communicate()[0])
    assert (process.returncode, status["state"], status["failing_rotations"]) == (1, "aborted", arns[:1])

    Invocation(home, "b").end("no database")
    for options in (["--dry-run"], []):
        done = switch_over(home, away, *options)
        assert (done.returncode, done.stdout) == (1, "")
        assert f"failing for {', '.join(arns)};" in done.stderr and "conclave rotation retry" in done.stderr
        done = switch_over(home, away, *options, "--format", "json")
        status = json.loads(done.stdout)
        assert (done.returncode, status["state"], status["failing_rotations"]) == (1, "planned", arns)
        assert status["problem"] in done.stderr
    for arn in arns:
        call(home, "AbandonRotation", SecretId=arn)
    done = switch_over(home, away)
    assert done.returncode == 0, done.stderr


@LONG
@pytest.mark.timeout(600)
def test_every_function_arrives_before_its_rotation_moves(standby: Regions) -> None:  # noqa: F811
    home = standby.home
    role = make_role(home)
    # More functions than one message lists. Without a rule, they are copied only once the switch-over has begun.
    names = [f"f{number:03}" for number in range(280)]
    for name in names:
        home.client().create_secret(Name=name, AddReplicaRegions=[{"Region": AWAY}])
        enable_rotation(home, name, register(home, FunctionName=name, Role=role))
    with start_switch_over(home, standby.away) as process:
        output = process.communicate()[0]
    assert process.returncode == 0, output
    client = standby.away.client()
    assert [name for name in names if not client.describe_secret(SecretId=name)["RotationEnabled"]] == []


@LONG
@pytest.mark.parametrize("is_promoted", [False, True])
def test_a_removed_rule_stays_removed(standby: Regions, is_promoted: bool) -> None:  # noqa: F811
    home = standby.home
    away = standby.away

    def wait_for_prefixes(node: Node, primary: str, *prefixes: str) -> None:
        def listed() -> list[str]:
            rules = standby.region_json(node, "standby", "list")["rules"]
            return sorted(rule["prefix"] for rule in rules if rule["primary"] == primary)

        wait_for(lambda: listed() == list(prefixes), ARRIVES_SECONDS, f"the rules of {primary} to be {prefixes}")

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
def test_a_rejoin_names_a_rule_that_the_new_primary_has_removed(standby: Regions) -> None:  # noqa: F811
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
def test_an_unusable_function_of_an_ordinary_replica_aborts_the_switch_over(standby: Regions) -> None:  # noqa: F811
    home = standby.home
    away = standby.away

    def assert_aborted(*texts: str) -> None:
        done = switch_over(home, away)
        assert done.returncode == 1 and "Writes are stopped" not in done.stdout, done.stdout
        assert all(text in done.stderr for text in ("is aborted", "the function f of", *texts)), done.stderr

    role = make_role(home, resources=f"arn:aws:secretsmanager:{HOME}:*")
    home.client().create_secret(Name="db", AddReplicaRegions=[{"Region": AWAY}])
    enable_rotation(home, "db", register(home, FunctionName="f", Role=role))
    standby.wait_until_delivered(home)
    assert "can check only once the switch-over begins: 1." in switch_over(home, away, "--dry-run").stdout
    assert_aborted(f"its role {role} is not allowed", "Allow the role")

    allowed_role = make_role(home)
    home.client(service="lambda").update_function_configuration(FunctionName="f", Role=allowed_role)
    standby.wait_until_delivered(home)
    register(away, FunctionName="f", Role=allowed_role, variables={"AB": "1"})
    assert_aborted("own function differs", "delete-function")

    away.client(service="lambda").delete_function(FunctionName="f")
    done = switch_over(home, away)
    assert done.returncode == 0, done.stderr
    assert away.client().describe_secret(SecretId="db")["RotationEnabled"]


@LONG
def test_a_held_rotation_does_not_move(standby: Regions, tmp_path: Path) -> None:  # noqa: F811
    home = standby.home
    add_rule(standby, "prod/other")
    home.client().create_secret(Name="prod/db")
    enable_rotation(home, "prod/db", register(home, "conclave.postgresql-single-user", FunctionName="f"))
    home.client().put_secret_value(SecretId="prod/db", SecretString="0")
    standby.wait_until_delivered(home)
    standby.restore(home, save_snapshot(home, tmp_path / "snapshot"))
    standby.region_command(home, "resume", AWAY)
    standby.wait_until_delivered(home)
    assert "is held until its login is verified" in switch_over(home, standby.away).stderr
    # No runner checks the login, so the rotation stays held.
    assert conclave("rotation", "resume", "--no-wait", "--data-dir", home.data).returncode == 0
    assert "is held until its login is verified" in switch_over(home, standby.away).stderr
    home.client().cancel_rotate_secret(SecretId="prod/db")
    done = switch_over(home, standby.away)
    assert done.returncode == 0, done.stderr


@LONG
def test_fenced_parameters_do_not_keep_others_from_expiring(standby: Regions) -> None:  # noqa: F811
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
def test_the_primary_of_a_cross_account_pair_stays(standby: Regions) -> None:  # noqa: F811
    home = standby.home
    key = json.loads(conclave("account", "create", OTHER, "--data-dir", home.data, "--format", "json").stdout)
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
