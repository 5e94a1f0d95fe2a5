"""`cluster recover` and a salvage compare the survivor with the backup, and a second successor is reported."""

from __future__ import annotations

import json
import shutil
from contextlib import suppress
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from support import seals
from support.cluster import Cluster
from support.continuous import Backup, contents
from support.copies import command_output
from support.findings import WATCHED, findings_with_code, run_advice, wait_for_finding, wait_for_no_finding, warnings
from support.keys import SHORT
from support.marks import LONG
from support.node import Node
from support.operator import conclave, refusal
from support.reverted_backups import (
    FOREIGN,
    MODES,
    REVERTED,
    back_up,
    follow_restore_command,
    lose,
    names,
    newer_backup,
    wait_for_series,
    write,
)
from support.snapshots import schedule
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups", "recovery")

UNCHECKED = "recovery-unchecked"


class Scene:
    """Three nodes whose backup has the secret `old` and an access key."""

    def __init__(self, directory, mode):
        self.place = directory / "place"
        self.place.mkdir()
        self.cluster = Cluster(directory, options=[*WATCHED, *SHORT, "--snapshot-directory", str(self.place)])
        self.mode = mode
        self.backup = None

    def start(self):
        self.leader, (self.other, self.survivor) = self.cluster.start().leader_and_others()
        self.backup = Backup(self.survivor, str(self.place), self.place.parent)
        write(self.leader, "old")
        self.iam = self.leader.client(service="iam")
        self.iam.create_user(UserName="app")
        self.key = self.iam.create_access_key(UserName="app")["AccessKey"]["AccessKeyId"]
        schedule(self.leader, "--every", "1d", self.mode)
        wait_for(lambda: schedule(self.survivor).get("proved_at"), 30, "the first drill")
        return self

    def let_survivor_lag(self):
        self.survivor.kill()
        write(self.leader, "lost")
        self.iam.delete_access_key(UserName="app", AccessKeyId=self.key)
        back_up(self.leader)

    def kill_all(self):
        for node in self.cluster.nodes:
            if node.is_running:
                node.kill()

    def recover(self, *options):
        done = conclave("cluster", "recover", "--data-dir", self.survivor.data, *options)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def plan(self, *options):
        return json.loads(self.recover("--dry-run", "--format", "json", *options))["backup"]

    def unmount(self):
        shutil.move(self.place, self.place.with_name("away"))
        self.place.mkdir()

    def mount(self):
        shutil.copytree(self.place.with_name("away"), self.place, dirs_exist_ok=True)


@pytest.fixture
def scene(tmp_path):
    made = []

    def start_scene(mode=MODES[0]):
        made.append(Scene(tmp_path, mode))
        return made[0].start()

    yield start_scene
    for each in made:
        if each.backup:
            each.backup.end()
        each.cluster.end()


def wait_until_green(node):
    wait_for(lambda: not warnings(node), 60, "a status without warnings", every=0.5)


def assert_yes_is_not_enough(node):
    done = conclave("operator", "resume", "--yes", "--data-dir", node.data)
    assert done.returncode == 1 and "--accept-data-loss" in done.stderr


def salvage(backup, source, *options):
    node = Node(backup.directory / "salvaged", options=[*backup.original.options, "--seal-key-file", backup.seal_key])
    node.secret_access_key = backup.original.secret_access_key
    backup.copies.append(node)
    arguments = ["--salvage", source, "--data-dir", node.data, "--seal-key-file", backup.seal_key, *options]
    return node, seals.stdout_of(conclave("operator", "snapshot", "restore", *arguments))


@pytest.mark.parametrize("mode", [MODES[0], pytest.param(MODES[1], marks=LONG)])
def test_a_survivor_behind_its_backup_is_told_and_becomes_reverted(scene, mode):
    scene = scene(mode)
    scene.let_survivor_lag()
    scene.kill_all()
    plan = scene.plan()
    assert plan["state"] == "newer" and names(plan["lost"]) == {"lost", scene.key}
    assert plan["restore_command"] in scene.recover("--accept-data-loss")

    node = scene.survivor.start(same_port=True)
    assert "was recovered from a node" in findings_with_code(node, REVERTED)[0]["text"]
    assert names(newer_backup(node)["lost"]) == {"lost", scene.key}
    assert_yes_is_not_enough(node)
    node.kill()
    assert contents(follow_restore_command(scene.backup, plan)).keys() == {"old", "lost"}


@LONG
def test_a_resume_ends_the_revert_for_good(scene):
    scene = scene()
    scene.let_survivor_lag()
    scene.kill_all()
    scene.recover("--accept-data-loss")
    node = scene.survivor.start(same_port=True)
    assert "older disks" not in command_output(node, "operator", "resume", "--accept-data-loss")
    wait_until_green(node)
    node.kill()
    wait_until_green(node.start(same_port=True))


@LONG
@pytest.mark.parametrize("mode", MODES)
def test_a_survivor_that_lacks_nothing_goes_on_without_a_command(scene, mode):
    scene = scene(mode)
    write(scene.leader, "last")
    back_up(scene.leader)
    assert "last" in contents(scene.survivor)
    scene.kill_all()
    assert scene.plan() == {"state": "not_newer"}
    scene.recover("--accept-data-loss")
    wait_until_green(scene.survivor.start(same_port=True))
    back_up(scene.survivor)
    wait_for_series(scene.backup, 2)
    assert scene.backup.restored_contents("latest").keys() == {"old", "last"}


@LONG
def test_a_backup_that_cannot_be_compared_is_reported_and_compared_when_it_returns(scene):
    scene = scene()
    scene.let_survivor_lag()
    scene.kill_all()
    scene.unmount()
    assert scene.plan()["state"] == "uncompared"
    assert scene.plan("--snapshot-directory", scene.place.with_name("away"))["state"] == "newer"
    assert "cannot be compared" in scene.recover("--accept-data-loss")
    node = scene.survivor.start(same_port=True)
    wait_for_finding(node, UNCHECKED, "backup")
    write(node, "since")
    node.kill()
    wait_for_finding(node.start(same_port=True), UNCHECKED, "backup")

    scene.mount()
    wait_for_finding(node, REVERTED)
    report = newer_backup(node)
    assert (names(report["lost"]), names(report["changed_here"])) == ({"lost", scene.key}, {"since"})
    wait_for_no_finding(node, UNCHECKED)


@LONG
def test_a_lost_backup_is_given_up_only_with_consent(scene):
    scene = scene()
    scene.kill_all()
    scene.unmount()
    scene.recover("--accept-data-loss")
    node = scene.survivor.start(same_port=True)
    finding = wait_for_finding(node, UNCHECKED, "backup")
    assert_yes_is_not_enough(node)
    run_advice({"advice": finding["advice"] + " --accept-data-loss"})
    wait_until_green(node)


@LONG
def test_changes_that_reach_the_old_series_after_the_recovery_revert_it(scene):
    scene = scene()
    scene.kill_all()
    scene.recover("--accept-data-loss")
    # At another peer address, it does not supersede the other nodes.
    scene.survivor.peer_address = "127.0.0.1:0"
    node = scene.survivor.start()
    wait_until_green(node)
    for other in (scene.leader, scene.other):
        other.start(same_port=True, wait=False)
    scene.leader.wait_until_serving()

    # The recovered cluster's call may fence them until they have a majority.
    def has_written():
        with suppress(ClientError):
            write(scene.leader, "later")
        with suppress(ClientError):
            return "later" in contents(scene.leader)

    wait_for(has_written, 30, "the old majority to take a write", every=0.2)
    wait_for_finding(node, REVERTED)
    assert names(newer_backup(node)["lost"]) == {"later"}


@LONG
@pytest.mark.parametrize("recovered_by", ["this release", "0.13.0"])
def test_a_survivor_of_0_12_0_is_compared_after_its_upgrade(stored_case, recovered_by):
    case = stored_case("lagging-survivor")
    survivor, recovered = case.nodes
    node = recovered if recovered_by == "0.13.0" else survivor
    if node is survivor:
        plan = json.loads(command_output(node, "cluster", "recover", "--dry-run", "--format", "json"))
        assert "--snapshot-directory" in plan["backup"]["problem"]
        command_output(node, "cluster", "recover", "--accept-data-loss")
    else:
        assert (node.data / "pending-recovery").exists()
    wait_for_finding(node.start(), REVERTED)
    assert names(newer_backup(node)["lost"]) == {"lost", case.recorded["deleted_key"]}
    assert not (node.data / "pending-recovery").exists()


@LONG
def test_later_files_that_cannot_be_compared_end_the_all_clear(scene):
    scene = scene()
    back_up(scene.leader)
    contents(scene.survivor)
    shared = scene.backup.files("log")
    scene.let_survivor_lag()
    scene.kill_all()
    last = scene.backup.files("log")[-1]
    hidden = [shutil.move(file, scene.place.parent) for file in scene.backup.files("log") if file not in shared]
    assert "nothing that this node lacks" in scene.recover("--accept-data-loss")
    node = scene.survivor.start(same_port=True)
    wait_until_green(node)
    last.write_bytes(bytes((scene.place.parent / last.name).stat().st_size))
    wait_for_finding(node, UNCHECKED, "backup")
    for file in hidden:
        shutil.copy(file, last.parent)
    wait_for_finding(node, REVERTED)


@LONG
@pytest.mark.parametrize("release", ["this release", "0.12.0"])
def test_a_salvage_behind_its_backup_becomes_reverted(start_backup, stored_case, request, release):
    if release == "this release":
        backup, flags, lost = start_backup(), [], {"lost"}
        lose(backup.original)
    else:
        case = stored_case("lagging-survivor")
        backup = Backup(case.nodes[0], str(case.nodes[0].directory / "backup"), case.folder)
        request.addfinalizer(backup.end)
        flags, lost = ["--snapshot-directory", backup.place], {"lost", case.recorded["deleted_key"]}
    node, output = salvage(backup, backup.original.data, *flags)
    assert "is newer than this node" in output and "--at latest" in output
    wait_for_finding(node.start(), REVERTED)
    assert names(newer_backup(node)["lost"]) == lost
    assert_yes_is_not_enough(node)
    assert "nothing was changed" in refusal(conclave("rotation", "resume", "--data-dir", node.data))
    assert "Backups are resumed" in command_output(node, "operator", "resume", "--accept-data-loss")
    wait_until_green(node)


@LONG
@pytest.mark.parametrize("is_behind", [False, True])
def test_a_salvaged_snapshot_is_compared_with_the_store_that_has_it(start_backup, is_behind):
    backup = start_backup()
    if is_behind:
        write(backup.original, "later")
    back_up(backup.original)
    backup.original.kill()
    (snapshot,) = Path(backup.place).glob("*.snapshot")
    node, output = salvage(backup, snapshot, "--format", "json")
    assert json.loads(output)["backup"]["state"] == ("newer" if is_behind else "not_newer")
    wait_for_finding(node.start(), REVERTED if is_behind else "cluster-is-copy")


def test_a_plain_restore_refuses_the_flags_of_a_comparison(tmp_path):
    arguments = ["--snapshot-directory", tmp_path, "--data-dir", tmp_path / "new"]
    assert "'conclave serve'" in refusal(conclave("operator", "snapshot", "restore", tmp_path, *arguments))


@LONG
def test_a_practice_copy_that_ships_to_the_originals_store_is_reported_until_it_is_stopped(start_backup):
    backup = start_backup()
    original = backup.original
    seals.stdout_of(backup.try_restore("--at", "latest"))
    copy = backup.copies[-1]
    copy.options = original.options
    command_output(copy.start(), "operator", "resume", "--yes")
    finding = wait_for_finding(original, FOREIGN)
    assert wait_for_series(backup, 2)[1] in finding["text"]

    # The fix without its first half does not last.
    run_advice(finding)
    wait_for_no_finding(original, FOREIGN)
    written = iter(range(1_000))
    wait_for(
        lambda: write(copy, f"practice-{next(written)}") or findings_with_code(original, FOREIGN),
        60,
        "the finding again",
        every=1,
    )

    copy.kill()
    run_advice(finding)
    write(original, "real")
    back_up(original)
    wait_until_green(original)
    wait_for(lambda: backup.try_restore("--at", "latest").returncode == 0, 30, "a restore without a choice", every=1)
    assert contents(backup.copies[-1].start()).keys() == {"old", "real"}
