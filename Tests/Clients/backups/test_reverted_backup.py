"""A cluster that starts from older disks finds its lost history in its backup."""

from __future__ import annotations

import shlex
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.clock import LIBRARY
from support import seals
from support.clock import jump_clock, start_with_fake_clock
from support.cluster import Cluster
from support.continuous import Backup, contents
from support.copies import command_output
from support.findings import findings_with_code, run_advice, wait_for_finding, wait_for_no_finding, warnings
from support.keys import SHORT
from support.marks import LONG
from support.node import Node
from support.operator import conclave, refusal
from support.regions import AWAY, Regions, share_accounts
from support.reverted_backups import (
    FOREIGN,
    MODES,
    REVERTED,
    SNAPSHOTS_ONLY,
    VANISHED,
    Start,
    assert_no_other_history,
    back_up,
    follow_restore_command,
    lose,
    names,
    newer_backup,
    revert,
    save_snapshots,
    series_of,
    take_image,
    wait_for_series,
    write,
)
from support.s3 import Request, S3Proxy, Store, error
from support.snapshots import schedule, wait_until_shipped
from support.standby import wait_for_value
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups")


def test_a_revert_is_critical_and_the_printed_command_recovers_it(start_backup: Start) -> None:
    backup = start_backup()
    node = backup.original
    lose(node)
    first_codes = {finding["code"] for finding in warnings(node.start())}
    assert first_codes & {REVERTED, "node-starting"}, "the first status after the start must not be green"
    finding = wait_for_finding(node, REVERTED)
    assert finding["severity"] == "critical" and series_of(backup)[0] in finding["text"]
    assert REVERTED in conclave("status", **node.client_environment()).stdout
    assert "add --accept-data-loss" in conclave("operator", "resume", "--data-dir", node.data).stderr
    report = newer_backup(node)
    node.kill()
    assert contents(follow_restore_command(backup, report)).keys() == {"old", "lost"}


@LONG
@pytest.mark.parametrize("mode", MODES)
def test_resume_lists_both_sides_and_needs_consent(start_backup: Start, mode: str) -> None:
    backup = start_backup(mode)
    node = backup.original
    node.client(service="iam").create_user(UserName="app")
    key = node.client(service="iam").create_access_key(UserName="app")["AccessKey"]["AccessKeyId"]
    take_image(node)
    write(node.start(), "lost")
    node.client(service="iam").delete_access_key(UserName="app", AccessKeyId=key)
    back_up(node)
    revert(node)
    old_files = set(Path(backup.place).rglob("conclave-*"))

    write(node.start(), "since")
    wait_for_finding(node, REVERTED)
    old, new = wait_for_series(backup, 2)
    report = newer_backup(node)
    assert (names(report["lost"]), names(report["changed_here"]), report.get("problem")) == (
        {"lost", key},
        {"since"},
        None,
    )
    schedule(node, "--every", "1d", "--keep", 1)
    save_snapshots(node, 2)
    assert len(list(Path(backup.place).glob(f"{new}-*"))) > 2
    message = refusal(backup.try_restore("--at", "latest"))
    assert old in message and new in message

    assert seals.operator(node, "resume", "--yes").returncode == 1
    command_output(node, "operator", "resume", "--accept-data-loss")
    wait_for_no_finding(node, REVERTED)
    save_snapshots(node)
    wait_for(lambda: len(list(Path(backup.place).glob(f"{new}-*"))) == 1, 30, "pruning")
    assert set(Path(backup.place).rglob(f"{old}-*")) == old_files
    restored = backup.try_restore("--at", "latest")
    assert new in seals.stdout_of(restored) and old in restored.stderr


@LONG
@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize("outage", ["missing", "unmounted"])
def test_writing_past_the_backup_does_not_hide_a_revert(start_backup: Start, mode: str, outage: str) -> None:
    backup = start_backup(mode)
    node, place = backup.original, Path(backup.place)
    lose(node)
    away = place.rename(backup.directory / "away")
    if outage == "unmounted":
        place.mkdir()
    write(node.start(), *(f"since{number}" for number in range(40)))
    if outage == "unmounted":
        back_up(node)
        place.rename(backup.directory / "hidden")
    else:
        node.kill()
        node.start()
    away.rename(place)
    write(node, "last")
    wait_for_finding(node, REVERTED)
    report = newer_backup(node)
    assert names(report["lost"]) == {"lost"}
    assert contents(follow_restore_command(backup, report)).keys() == {"old", "lost"}


@LONG
@pytest.mark.parametrize("mode", MODES)
def test_a_revert_is_noticed_after_new_keys_and_pruning(start_backup: Start, mode: str) -> None:
    node = start_backup(mode, "--keep", 1).original
    take_image(node)
    write(node.start(), "lost")
    command_output(node, "operator", "rotate-keys")
    save_snapshots(node, 3)
    revert(node)
    wait_for_finding(node.start(), REVERTED)
    assert names(newer_backup(node)["lost"]) == {"lost", "cluster keys"}


@LONG
@pytest.mark.parametrize("mode", MODES)
def test_a_revert_without_a_loss_goes_on_and_a_second_one_finds_the_later_series(
    start_backup: Start, mode: str
) -> None:
    backup = start_backup(mode)
    node = backup.original
    take_image(node)
    contents(node.start())
    save_snapshots(node)
    revert(node)
    write(node.start(), "since")
    _, second = wait_for_series(backup, 2)
    back_up(node)
    assert_no_other_history(node)
    assert backup.restored_contents("latest").keys() == {"old", "since"}

    revert(node)
    assert second in wait_for_finding(node.start(), REVERTED)["text"]
    assert names(newer_backup(node)["lost"]) == {"since"}


@LONG
@pytest.mark.parametrize("end", ["reverted", "mounted", "confirmed"])
def test_an_empty_store_at_the_start_is_no_all_clear(start_backup: Start, end: str) -> None:
    backup = start_backup()
    node, place = backup.original, Path(backup.place)
    if end == "reverted":
        lose(node)
    else:
        node.kill()
    away = place.rename(backup.directory / "away")
    place.mkdir()
    write(node.start(), "since")
    back_up(node)
    finding = wait_for_finding(node, VANISHED)
    assert finding["severity"] == "warning"
    if end == "confirmed":
        run_advice(finding, node)
    else:
        place.rename(backup.directory / "hidden")
        away.rename(place)
        write(node, "last")
    wait_for_no_finding(node, VANISHED)
    if end == "reverted":
        wait_for_finding(node, REVERTED)
    else:
        assert_no_other_history(node)


@LONG
@pytest.mark.parametrize("mode", MODES)
def test_a_store_that_cannot_be_listed_gets_snapshots(
    start_backup: Start,
    s3_store: Store,
    s3_proxy: S3Proxy,
    mode: str,
) -> None:
    node = start_backup(mode, url=f"s3://{s3_store.new_bucket()}/unlisted", flags=s3_proxy.flags).original
    node.kill()
    s3_proxy.responder = lambda request: (
        error(403, "AccessDenied") if "list-type" in request.query else request.forward()
    )
    save_snapshots(node.start())
    assert "reverted machines" in wait_for_finding(node, "backup-not-pruned")["text"]


@LONG
def test_the_advice_fits_a_revert_and_recovers_one_value(start_backup: Start) -> None:
    backup = start_backup()
    node = backup.original
    lose(node)
    wait_for_finding(node.start(), REVERTED)
    wait_for_series(backup, 2)
    paused = wait_for_finding(node, "rotation-paused")
    assert "older disks" in paused["text"] and "rehearsal" not in paused["advice"]
    plan = command_output(node, "operator", "resume", "--dry-run")
    assert "To recover these changes" in plan and "probably running" not in plan and "notifications" not in plan

    snapshot = shlex.split(newer_backup(node)["restore_command"])[4]
    words = {"NAME": "lost", "NEW_NAME": "found", "SNAPSHOT": snapshot, "DIRECTORY": node.data}
    [command] = [shlex.split(line)[1:] for line in plan.splitlines() if "restore-secret" in line]
    seals.stdout_of(conclave(*(words.get(word, word) for word in command)))
    assert contents(node)["found"] == "lost"


@LONG
def test_a_file_name_is_no_evidence_of_a_revert(start_backup: Start) -> None:
    backup = start_backup()
    node = backup.original
    node.kill()
    [series], segment = series_of(backup), backup.files("log")[-1]
    shutil.copy(segment, segment.with_name(f"{series}-log-{9_999:020}-9000-{segment.name.rpartition('-')[2]}"))
    wait_for_finding(node.start(), FOREIGN)
    wait_for_series(backup, 2)
    assert not findings_with_code(node, REVERTED)


@LONG
def test_the_restore_command_reaches_s3(start_backup: Start, s3_store: Store, s3_proxy: S3Proxy) -> None:
    backup = start_backup(url=f"s3://{s3_store.new_bucket()}/reverted", flags=s3_proxy.flags)
    lose(backup.original)
    wait_for_finding(backup.original.start(), REVERTED)
    wait_for_series(backup, 2)
    report = newer_backup(backup.original)
    assert "--s3-endpoint-url" in report["restore_command"]
    backup.original.kill()
    restored = follow_restore_command(backup, report)
    command_output(restored, "operator", "resume", "--yes")
    wait_until_shipped(restored)
    assert_no_other_history(restored)
    assert backup.restored_contents("latest").keys() == {"old", "lost"}


@LONG
def test_an_unreadable_snapshot_is_no_all_clear(start_backup: Start, s3_store: Store, s3_proxy: S3Proxy) -> None:
    node = start_backup(SNAPSHOTS_ONLY, url=f"s3://{s3_store.new_bucket()}/reverted", flags=s3_proxy.flags).original
    lose(node)
    s3_proxy.responder = lambda request: (
        error(403, "AccessDenied") if ".snapshot" in request.target else request.forward()
    )
    node.start()
    wait_for(lambda: "may be newer than this cluster" in node.log.read_text(), 30, "the failure")
    s3_proxy.responder = Request.forward
    wait_for_finding(node, REVERTED)


@LONG
@pytest.mark.parametrize("mode", MODES)
def test_changes_of_leader_are_no_revert_but_old_disks_on_all_nodes_are(tmp_path: Path, mode: str) -> None:
    place = tmp_path / "place"
    place.mkdir()
    cluster = Cluster(tmp_path, options=[*SHORT, "--snapshot-directory", str(place)]).start(3)

    def restart_all(prepare: Callable[[Node], None]) -> None:
        for node in cluster.nodes:
            prepare(node)
        for node in cluster.nodes:
            node.start(same_port=True, wait=False)
        for node in cluster.nodes:
            node.wait_until_serving()

    try:
        schedule(cluster.leader(), "--every", "1s", "--keep", 100, mode)
        restart_all(take_image)
        for number in range(3):
            leader = cluster.leader()
            write(leader, f"lost{number}")
            saved = set(place.glob("*.snapshot"))
            # The leader often dies before it has recorded this snapshot.
            wait_for(lambda saved=saved: set(place.glob("*.snapshot")) - saved, 30, "a snapshot", every=0.001)
            leader.kill()
            leader.start(same_port=True)
        save_snapshots(cluster.leader())
        assert_no_other_history(cluster.leader())
        assert len({file.name.rpartition("-")[0] for file in place.glob("*.snapshot")}) == 1

        restart_all(revert)
        follower = cluster.leader_and_others()[1][0]
        assert {finding["code"] for finding in warnings(follower)} & {REVERTED, "node-starting"}
        wait_for(lambda: findings_with_code(follower, REVERTED), 30, "the finding")
        assert names(newer_backup(follower)["lost"]) == {"lost0", "lost1", "lost2"}
    finally:
        cluster.end()


@LONG
def test_a_reverted_standby_goes_on_by_itself(tmp_path: Path) -> None:
    (tmp_path / "place").mkdir()
    regions = Regions(tmp_path, options=(*SHORT, "--snapshot-directory", str(tmp_path / "place")))
    home, standby = regions.nodes
    try:
        share_accounts(regions)
        regions.region_command(home, "standby", "add", AWAY)
        schedule(standby, "--every", "1d")
        wait_until_shipped(standby)
        take_image(standby)
        regions.start(standby)
        iam = home.client(service="iam")
        iam.create_user(UserName="app")
        iam.create_access_key(UserName="app")
        home.client(service="ssm").put_parameter(Name="/setting", Value="x", Type="SecureString")
        write(home, "replicated")
        wait_for_value(standby, "replicated", "replicated")
        regions.wait_until_delivered(home)
        wait_until_shipped(standby)

        regions.cut()
        revert(standby)
        regions.start(standby)
        wait_for_series(Backup(standby, str(tmp_path / "place"), tmp_path), 2)
        assert not findings_with_code(standby, REVERTED), newer_backup(standby)
        regions.heal()
        wait_for_value(standby, "replicated", "replicated")
    finally:
        regions.end()


@LONG
@pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")
def test_pruning_waits_after_a_jump_of_the_clock(start_backup: Start) -> None:
    backup = start_backup("--keep", 1)
    node = backup.original
    node.kill()
    start_with_fake_clock(node)
    files, saved_at = set(Path(backup.place).rglob("*.snapshot")), schedule(node)["saved_at"]
    jump_clock(node, 5)
    wait_for(lambda: schedule(node)["saved_at"] != saved_at, 60, "the next snapshot")
    assert all(file.exists() for file in files)


@LONG
def test_pruning_waits_for_the_resume_after_a_revert(start_backup: Start) -> None:
    backup = start_backup("--keep", 1)
    node = backup.original
    lose(node)
    wait_for_finding(node.start(), REVERTED)
    series = wait_for_series(backup, 2)[-1]

    def snapshot_count() -> int:
        return len(list(Path(backup.place).glob(f"{series}-*.snapshot")))

    schedule(node, "--every", "2s", "--keep", 1)
    wait_for(lambda: snapshot_count() >= 4, 60, "more snapshots than the schedule keeps")
    command_output(node, "operator", "resume", "--accept-data-loss")
    wait_for(lambda: snapshot_count() <= 2, 60, "the pruning")
