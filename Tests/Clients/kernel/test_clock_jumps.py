"""All clocks jump together. Nothing is deleted by the wrong time, and the cluster heals when they return."""

from __future__ import annotations

import ssl
import time
from pathlib import Path

import pytest

from harness.clock import LIBRARY, Clock
from harness.network import free_ports
from support import audit, grants
from support.admin import admin_json, admin_output, run_admin
from support.audit_copies import wait_until_copied
from support.clock import DAY, jump_all_clocks, restart_on_day, shifted_executable
from support.cluster import Cluster
from support.continuous import start_shipping
from support.deletions import call, existing_kinds, schedule_deletions
from support.denials import session
from support.dev import Dev
from support.findings import (
    SECONDS,
    WATCHED,
    findings_with_code,
    wait_for_finding,
    warnings,
)
from support.functions import register
from support.marks import LONG
from support.node import Node, executable, new_token
from support.regions import Regions
from support.snapshots import schedule
from support.waiting import wait_for

pytestmark = [
    pytest.mark.about("kernel", "audit", "backups", "rotation", "kms"),
    pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime"),
    pytest.mark.timeout(300),
]

ALL_KINDS = {"secret", "parameter", "key"}


@pytest.fixture
def single(make_node) -> Node:
    node = make_node(options=WATCHED, port=free_ports(1)[0])
    restart_on_day([node], 0)
    return node


def rotating_key(node: Node) -> str:
    key = call(node, "kms", "CreateKey")["KeyMetadata"]["Arn"]
    call(node, "kms", "EnableKeyRotation", KeyId=key, RotationPeriodInDays=90)
    return key


def wait_for_sweep(node: Node, key: str) -> None:
    """The task that deletes keys also rotates them, and the other sweepers run at least as often."""
    wait_for(lambda: call(node, "kms", "ListKeyRotations", KeyId=key)["Rotations"], SECONDS, "a sweep", every=0.2)


def wait_until_green(node: Node) -> None:
    """Ignores the warning of a parameter whose deletion the test has scheduled."""
    deadline = time.monotonic() + 2 * SECONDS
    while found := [one for one in warnings(node) if not one["code"].startswith("parameter-")]:
        assert time.monotonic() < deadline, found
        time.sleep(0.5)


def test_deletions_wait_across_a_restart_until_the_operator_confirms(single):
    due = schedule_deletions(single, "due")
    key = rotating_key(single)
    jump_all_clocks([single], 365)
    assert "365 days ahead" in wait_for_finding(single, "clock-jumped")["text"]
    restart_on_day([single], 365)
    wait_for_sweep(single, key)
    admin_output(single, "operator", "resume", "--once", "--yes")
    unconfirmed = run_admin(single, "operator", "resume", "--yes")
    assert unconfirmed.returncode == 1 and "not confirmed" in unconfirmed.stderr
    assert existing_kinds(single, due) == ALL_KINDS

    [plan] = admin_json(single, "operator", "resume", "--dry-run")
    assert {one["kind"]: one["arn"] for one in plan["clock_jump"]["overdue"]} == due
    call(single, "kms", "CancelKeyDeletion", KeyId=due["key"])
    assert (
        "plan has changed"
        in run_admin(single, "operator", "resume", "--accept-data-loss", "--plan", plan["plan"]).stderr
    )
    assert due["secret"] in admin_output(single, "operator", "resume", "--accept-data-loss")
    restart_on_day([single], 365)
    wait_for(lambda: existing_kinds(single, due) == {"key"}, SECONDS, "the deletions", every=0.2)


@LONG
def test_a_revoked_session_stays_revoked_after_a_jump(single):
    root = {"AccessKeyId": single.access_key_id, "SecretAccessKey": single.secret_access_key}
    ended, kept = (session(single, root, "Action=GetConsoleSession") for _ in range(2))
    assert grants.call(single, ended, "EndConsoleSession") == {}
    key = rotating_key(single)
    jump_all_clocks([single], 365)
    wait_for_finding(single, "clock-jumped")
    # A new leader sweeps at once.
    restart_on_day([single], 365)
    wait_for_sweep(single, key)
    jump_all_clocks([single], 0)
    restart_on_day([single], 0)
    assert ["__type" in grants.call(single, each, "ListAccessGrants") for each in (ended, kept)] == [True, False]


@LONG
def test_cluster_loses_nothing_and_restarts_after_a_year_ahead(tmp_path, request):
    cluster = Cluster(tmp_path, options=[*audit.AUDITED, "--audit-keep-days", "35"])
    request.addfinalizer(cluster.end)
    nodes = cluster.start().nodes
    first = nodes[0]
    due = schedule_deletions(first, "due")
    key = rotating_key(first)
    restart_on_day(nodes, 0)

    def audit_files() -> set[Path]:
        return {file for node in nodes for file in node.data.glob("audit*/**/*.packed")}

    wait_for(lambda: len({file.parent for file in audit_files()}) == 9, SECONDS, "three trails and their copies")
    files = audit_files()
    jump_all_clocks(nodes, 365)
    wait_for_sweep(first, key)
    wait_for(lambda: all("certificate is renewed" in node.log.read_text() for node in nodes), SECONDS, "the renewals")
    assert len(findings_with_code(first, "clock-jumped")) == 1

    # A leader that has not witnessed the jump knows it from its peers.
    first.kill()
    (first.data / "clock-jump").unlink()
    restart_on_day([first], 365)
    number = cluster.number(first)
    wait_for(
        lambda: run_admin(first, "cluster", "transfer-leader", "--to", number).returncode == 0, SECONDS, "the lead"
    )
    wait_for((first.data / "clock-jump").exists, SECONDS, "the node to record the jump")

    jump_all_clocks(nodes, 0)
    wait_until_green(first)
    for node in nodes:
        restart_on_day([node], 0)
    assert existing_kinds(first, due) == ALL_KINDS and files <= audit_files()
    cluster.remove(cluster.join())

    nodes = [node for node in nodes if node.is_running][:3]
    jump_all_clocks(nodes, 40)
    # The confirmation is refused until the node has seen that the majority's clocks have jumped too.
    resume = ("operator", "resume", "--accept-data-loss")
    wait_for(lambda: run_admin(first, *resume).returncode == 0, SECONDS, "the confirmation", every=0.5)
    wait_for(lambda: not files & audit_files(), SECONDS, "every node to prune by the confirmed time")


@LONG
def test_cluster_starts_after_its_clocks_were_corrected_while_it_was_off(tmp_path, request):
    cluster = Cluster(tmp_path, options=audit.AUDITED)
    request.addfinalizer(cluster.end)
    nodes = cluster.start().nodes
    restart_on_day(nodes, 0)
    jump_all_clocks(nodes, 365)
    wait_for(lambda: all("certificate is renewed" in node.log.read_text() for node in nodes), SECONDS, "the renewals")
    # One node misses the others' start, and finds their last audit files compressed.
    nodes[2].kill()
    restart_on_day(nodes[:2], 0)
    wait_for(lambda: len(list(nodes[0].data.glob("audit/*.packed"))) >= 2, SECONDS, "the compression")
    restart_on_day(nodes[2:], 0)
    nodes[0].client().create_secret(Name="after-the-correction")
    wait_until_copied(cluster, nodes[0], "after-the-correction")
    wait_until_green(nodes[0])


@LONG
def test_rotations_are_planned_again_and_deletions_keep_their_date(single):
    function = register(single)
    secrets = single.client()
    secrets.create_secret(Name="db")
    secrets.rotate_secret(
        SecretId="db", RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30}, RotateImmediately=False
    )
    jump_all_clocks([single], 20)
    call(single, "secretsmanager", "PutSecretValue", SecretId="db", SecretString="x", ClientRequestToken=new_token())
    key = rotating_key(single)
    late = schedule_deletions(single, "late")

    def days_until(service: str, operation: str, member: str, **members: str) -> float:
        return (call(single, service, operation, **members)[member] - time.time()) / DAY

    def secret_days(member: str) -> float:
        return days_until("secretsmanager", "DescribeSecret", member, SecretId="db")

    assert secret_days("NextRotationDate") > 49
    jump_all_clocks([single], 0)
    wait_for(lambda: 29 < secret_days("NextRotationDate") < 31, SECONDS, "the secret's new window", every=0.2)
    wait_for(
        lambda: 89 < days_until("kms", "GetKeyRotationStatus", "NextRotationDate", KeyId=key) < 91,
        SECONDS,
        "the key's new period",
        every=0.2,
    )
    assert secret_days("LastChangedDate") < 1
    assert call(single, "kms", "DescribeKey", KeyId=late["key"])["KeyMetadata"]["DeletionDate"] > time.time() + 26 * DAY


@LONG
def test_a_clock_that_is_behind_shortens_no_recovery_window(single):
    single.client().create_secret(Name="db")
    key = rotating_key(single)
    jump_all_clocks([single], -365)
    answers = [
        call(single, "secretsmanager", "DeleteSecret", SecretId="db", RecoveryWindowInDays=7),
        call(single, "kms", "ScheduleKeyDeletion", KeyId=key, PendingWindowInDays=7),
    ]
    assert [answer["DeletionDate"] for answer in answers] == pytest.approx([time.time() + 7 * DAY] * 2, abs=60)
    jump_all_clocks([single], 0)
    restart_on_day([single], 0)
    wait_until_green(single)
    single.client().restore_secret(SecretId="db")


@LONG
def test_forced_deletions_go_on_and_a_damaged_record_still_holds(single):
    due = schedule_deletions(single, "due")
    jump_all_clocks([single], 30)
    single.kill()
    (single.data / "clock-jump").write_text("{")
    (single.data / "clock-jump").chmod(0o600)
    restart_on_day([single], 30)
    wait_for_finding(single, "clock-jumped")
    assert existing_kinds(single, due) == ALL_KINDS
    call(single, "secretsmanager", "DeleteSecret", SecretId="due", ForceDeleteWithoutRecovery=True)
    call(single, "ssm", "DeleteParameter", Name="due")
    assert existing_kinds(single, due) == {"key"}


@LONG
def test_backups_are_pruned_only_after_the_confirmation(tmp_path, request):
    backup = start_shipping(tmp_path, "--keep", 1)
    request.addfinalizer(backup.end)
    node = backup.original
    first = max((file for file in Path(backup.place).iterdir() if file.is_file()), key=lambda file: file.stat().st_size)
    files = [first, *backup.files("base")]
    restart_on_day([node], 0)
    for day in (10, 20):
        jump_all_clocks([node], day)
        wait_for(
            lambda day=day: schedule(node)["saved_at"] > time.time() + (day - 1) * DAY, SECONDS, "a snapshot", every=0.5
        )
    assert all(file.exists() for file in files)
    admin_output(node, "operator", "resume", "--accept-data-loss")
    # Under libfaketime, a restart on a later day would keep sleeping tasks from waking.
    schedule(node, "--every", "2s", "--keep", 1)
    wait_for(lambda: not any(file.exists() for file in files), SECONDS, "the pruning")


@LONG
def test_a_laptop_that_slept_needs_no_command(make_node):
    node = make_node()
    clock = Clock(node.directory / "clock")
    # The boot clock moves with the wall clock, as it does in a suspension.
    environment = {name: value for name, value in clock.environment().items() if "MONOTONIC" not in name}
    node.start(environment=environment, through=["env"])
    due = schedule_deletions(node, "due")
    jump_all_clocks([node], 100)
    wait_for(lambda: not existing_kinds(node, due), SECONDS, "the deletions", every=0.5)
    assert not (node.data / "clock-jump").exists()


@LONG
def test_dev_accepts_every_jump(tmp_path, request):
    """`conclave dev` passes no library on to its nodes, so `test_restored_deletions.py` tests the option itself."""
    dev = Dev(tmp_path)
    request.addfinalizer(dev.end)
    assert b"--follow-clock-jumps" in Path(f"/proc/{dev.pid()}/cmdline").read_bytes()


@LONG
@pytest.mark.parametrize("is_founded_then", [False, True], ids=["started", "founded"])
def test_clients_connect_seconds_after_a_fast_clock_is_corrected(tmp_path, request, is_founded_then):
    node = Node(tmp_path, port=free_ports(1)[0])
    request.addfinalizer(node.end)
    node.binary = shifted_executable(tmp_path, 0.1 if is_founded_then else 0)
    node.init()
    node.binary = executable()
    restart_on_day([node], 0.1)
    with pytest.raises(ssl.SSLCertVerificationError, match="not yet valid"):
        node.connect(context=ssl.create_default_context(cafile=node.ca_file))
    jump_all_clocks([node], 0)
    node.client().create_secret(Name="db")


@LONG
@pytest.mark.parametrize("days", [(365, 0), (3_651,)], ids=["corrected", "after the authority's end"])
def test_regions_replicate_after_a_jump(tmp_path, request, days):
    regions = Regions(tmp_path)
    request.addfinalizer(regions.end)
    regions.create_replicated("db", "first")
    restart_on_day(regions.nodes, 0)
    for slot, node in enumerate(regions.nodes, 1):
        regions.proxies.belongs(node.pid, slot)
    for day in days:
        jump_all_clocks(regions.nodes, day)
        # An open link would hide a certificate that is not valid.
        restart_on_day([regions.away], day)
        regions.proxies.belongs(regions.away.pid, 2)
        value = new_token()
        call(
            regions.home,
            "secretsmanager",
            "PutSecretValue",
            SecretId="db",
            SecretString=value,
            ClientRequestToken=value,
        )
        wait_for(
            lambda value=value: (
                call(regions.away, "secretsmanager", "GetSecretValue", SecretId="db")["SecretString"] == value
            ),
            2 * SECONDS,
            f"the value of day {day}",
            every=0.2,
        )
