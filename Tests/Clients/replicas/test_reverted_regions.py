"""A region that starts from older disks recovers like a restored one, and a clone never displaces its original."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from test_outdated_data import assert_unavailable, wait_for_health
from test_resume import (
    item_names,
    resume,
    secret_history,
    standbys,
    values,
    wait_for_values,
    wait_until_green,
    write,
)
from test_succession import Scene, put, refusal, scene  # noqa: F401

from harness.images import freeze, load_image, save_images
from support.copies import OldSnapshot, command_output, run
from support.databases import Login, PostgreSQL, running_database
from support.deletions import expiration
from support.findings import findings_with_code, wait_for_finding, wait_for_no_finding, warnings
from support.functions import command, wait_for_event
from support.identities import document
from support.keys import outcome, user
from support.marks import LONG
from support.node import Node, new_name
from support.notifications import running_receiver
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.release import previous_executable
from support.runner import running_runner
from support.standby import secret_value, wait_for_value
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")

REVERTED = "cluster-reverted"


@pytest.fixture
def regions(tmp_path: Path) -> Iterator[Regions]:
    with standbys(tmp_path) as regions:
        write(regions.home, "app", "old")
        yield regions


@contextmanager
def reverted(regions: Regions, node: Node) -> Iterator[None]:
    """Delivers the block's changes, and then puts the node's disk back to before them. The caller starts it."""
    image = regions.directory / new_name("image")
    regions.wait_until_delivered(regions.home)
    save_images({node: image})
    # A new session raises the counter at once.
    other = regions.away if node is regions.home else regions.home
    other.kill()
    regions.start(other)
    yield
    if other.is_running:
        regions.wait_until_delivered(regions.home)
    load_image(node, image)


def wait_for_revert(regions: Regions) -> dict:
    regions.start(regions.home)
    return wait_for_finding(regions.home, REVERTED)


def start_backups(regions: Regions, node: Node) -> None:
    (regions.directory / "backups").mkdir()
    node.kill()
    node.options[:0] = ["--snapshot-directory", str(regions.directory / "backups")]
    regions.start(node)
    command_output(node, "operator", "snapshot", "schedule", "--every", "6h", "--keep", "4")
    wait_until_shipped(node)


def wait_until_shipped(node: Node) -> None:
    def is_shipped() -> bool:
        schedule = json.loads(command_output(node, "operator", "snapshot", "schedule", "--format", "json"))
        return (
            schedule.get("lag", {}).get("seconds") == 0 and run(node, "operator", "snapshot", "drill").returncode == 0
        )

    wait_for(is_shipped, 60, "the backup", every=0.5)


def test_resume_takes_back_what_the_standby_has(regions: Regions) -> None:
    home, away = regions.home, regions.away
    reader = user(home, "secretsmanager:GetSecretValue")
    with reverted(regions, home):
        write(home, "app", "new")
        home.client(service="iam").delete_user_policy(UserName=reader.arn.split("/")[-1], PolicyName="work")
    finding = wait_for_revert(regions)
    assert finding["severity"] == "critical" and "operator resume" in finding["advice"]
    assert not findings_with_code(home, "cluster-is-copy")

    for other in ("rotation resume", f"region resume {AWAY}", "operator resume --once --yes"):
        assert "older disks" in refusal(home, *other.split())
    refusal(home, "region", "compare", AWAY, "--accept-data-loss")
    assert (values(home, "app"), values(away, "app")) == ({"old"}, {"new"})

    resume(home, "--yes", "--strict")
    assert values(home, "app") == {"new"}
    assert outcome(reader.sm.get_secret_value, SecretId="app") == "AccessDeniedException"
    write(home, "app", "newest")
    wait_for_values(away, "app", "newest")


@LONG
@pytest.mark.parametrize("has_backup", [False, True])
def test_revert_is_announced_and_the_rotated_password_returns(regions: Regions, tmp_path: Path, has_backup) -> None:
    def rotate() -> None:
        version = home.client().rotate_secret(SecretId="db", RotationLambdaARN=created.stdout.strip())["VersionId"]
        assert wait_for_event(home, "db", version, "succeeded", "stepFailed")["Kind"] == "succeeded"

    home = regions.home
    if has_backup:
        start_backups(regions, home)
    with running_database(PostgreSQL) as database, running_receiver(tmp_path / "receiver") as receiver:
        receiver.add_to(home)
        home.client().create_secret(Name="db", SecretString=json.dumps(database.new_user()))
        created = command(home, "function", "create", "f", "--kind", "postgresql-single-user", "--secret", "db")
        with running_runner(home, tmp_path / "runner", "--trust-file", database.authority.file):
            rotate()
            with reverted(regions, home):
                rotate()
                write(home, "app", "new")
                if has_backup:
                    wait_until_shipped(home)
            wait_for_revert(regions)
            receiver.wait_for_event("finding.began", REVERTED)
            assert not database.accepts(Login(json.loads(secret_value(home, "db"))))

            result = resume(home, "--yes", "--strict")
            assert ("newer_backup" in result) == has_backup
            assert result["rotation"]["login_problems"] == []
            for node in regions.nodes:
                assert database.accepts(Login(json.loads(secret_value(node, "db"))))
            rotate()
            wait_for_no_finding(home, REVERTED)


@LONG
def test_what_both_sides_changed_needs_consent(regions: Regions) -> None:
    home, away = regions.home, regions.away
    write(home, "both", "old")
    home.client(service="iam").create_user(UserName="leaver")
    with reverted(regions, home):
        write(home, "app", "new")
        write(home, "both", "there")
        home.client(service="iam").delete_user(UserName="leaver")
    # These writes precede the evidence, and even a restart.
    regions.cut()
    regions.start(home)
    for _ in range(20):
        write(home, "both", "here")
    home.client(service="iam").create_user(UserName="joiner")
    home.kill()
    regions.heal()
    wait_for_revert(regions)

    regions.cut()
    assert "--accept-data-loss" in refusal(home, "operator", "resume", "--yes")
    regions.heal()
    wait_for(lambda: resume(home, "--dry-run")["regions"][0]["state"] == "compared", 60, "the link")
    (plan,) = resume(home, "--dry-run")["regions"]
    assert item_names(plan["taken"]) == ["app"] and item_names(plan["lost"]) == ["both"]
    assert any(row["name"].endswith("/leaver") for row in plan["lost"])
    assert "--accept-data-loss" in refusal(home, "operator", "resume", "--yes")
    assert values(away, "both") == {"there"}

    resume(home, "--accept-data-loss")
    wait_for_values(away, "both", "here")
    assert values(home, "app") == {"new"} and "there" in secret_history(away, "both")
    assert home.client(service="iam").get_user(UserName="joiner")


@LONG
def test_user_created_since_the_revert_is_no_lost_revocation(regions: Regions) -> None:
    home = regions.home
    home.client(service="iam").create_user(UserName="leaver")
    with reverted(regions, home):
        write(home, "app", "new")
        home.client(service="iam").delete_user(UserName="leaver")
    wait_for_revert(regions)
    iam = home.client(service="iam")
    iam.create_user(UserName="joiner")
    iam.tag_user(UserName="leaver", Tags=[{"Key": "changed", "Value": "here"}])

    plan = command_output(home, "operator", "resume", "--dry-run")
    assert "user/leaver: deleted" in plan and "joiner" not in plan and "restore again" not in plan
    resume(home, "--accept-data-loss")
    assert iam.get_user(UserName="joiner")


@LONG
def test_backup_that_is_newer_than_the_standby_needs_consent(regions: Regions) -> None:
    home = regions.home
    start_backups(regions, home)
    regions.wait_until_delivered(home)
    save_images({home: regions.directory / "image"})
    write(home, "app", "delivered")
    regions.wait_until_delivered(home)
    # A cut link would deliver its last batch when it heals.
    regions.away.kill()
    write(home, "app", "only shipped")
    wait_until_shipped(home)
    load_image(home, regions.directory / "image")
    regions.start(regions.away)
    wait_for_revert(regions)

    assert "--accept-data-loss" in refusal(home, "operator", "resume", "--yes")
    assert item_names(resume(home, "--dry-run")["newer_backup"]["lost"]) == ["app"]
    resume(home, "--accept-data-loss")
    assert values(home, "app") == {"delivered"}
    wait_for(lambda: not findings_with_code(home, REVERTED), ARRIVES_SECONDS, "the finding's end", every=0.5)


@LONG
@pytest.mark.parametrize("later", [None, "narrowed", "removed"])
def test_plan_lists_a_revocation_that_only_the_backup_has(regions: Regions, later: str | None) -> None:
    def grant(action: str) -> None:
        iam.put_user_policy(UserName="app", PolicyName="own", PolicyDocument=document(action, Resource="*"))
        policy = document(action, Resource="*", Principal={"AWS": arn})
        secrets.put_resource_policy(SecretId="app", ResourcePolicy=policy)
        ssm.add_tags_to_resource(ResourceType="Parameter", ResourceId="app", Tags=[{"Key": "may", "Value": action}])

    home = regions.home
    start_backups(regions, home)
    secrets, iam, ssm = home.client(), home.client(service="iam"), home.client(service="ssm")
    arn = iam.create_user(UserName="app")["User"]["Arn"]
    with reverted(regions, home):
        grant("secretsmanager:GetSecretValue")
        if later == "narrowed":
            iam.create_user(UserName="delivered")
        regions.wait_until_delivered(home)
        regions.away.kill()
        if later == "narrowed":
            grant("secretsmanager:DescribeSecret")
        elif later == "removed":
            iam.delete_user_policy(UserName="app", PolicyName="own")
            secrets.delete_resource_policy(SecretId="app")
            ssm.remove_tags_from_resource(ResourceType="Parameter", ResourceId="app", TagKeys=["may"])
        wait_until_shipped(home)
    wait_for_revert(regions)
    regions.start(regions.away)

    lost = resume(home, "--dry-run")["newer_backup"]["lost"]
    assert sorted(row["type"] for row in lost) == (["parameter", "secret", "user"] if later else [])
    if later:
        assert "nothing was changed" in refusal(home, "operator", "resume", "--yes")
        assert "ResourcePolicy" not in home.client().get_resource_policy(SecretId="app")
    resume(home, "--accept-data-loss" if later else "--yes")
    wait_for_no_finding(home, REVERTED)


@LONG
def test_backup_that_cannot_be_read_needs_consent(regions: Regions) -> None:
    home, backups = regions.home, regions.directory / "backups"
    start_backups(regions, home)
    with reverted(regions, home):
        write(home, "app", "new")
        wait_until_shipped(home)
    moved = backups.rename(regions.directory / "moved")
    wait_for_revert(regions)
    done = run(home, "operator", "resume", "--yes")
    assert done.returncode == 1 and "has not been compared" in done.stdout
    moved.rename(backups)
    wait_for(lambda: "newer_backup" in resume(home, "--dry-run"), 120, "the backup's evidence", every=1)
    resume(home, "--yes")


@LONG
def test_revert_of_a_kms_key_alone_needs_consent(regions: Regions) -> None:
    home = regions.home
    key = home.client(service="kms").create_key()["KeyMetadata"]["KeyId"]
    with reverted(regions, home):
        home.client(service="kms").disable_key(KeyId=key)
        regions.region_command(home, "compare", AWAY)
    wait_for_revert(regions)
    done = run(home, "operator", "resume", "--yes")
    assert done.returncode == 1 and "KMS keys are not compared" in done.stdout


@LONG
def test_primary_that_lost_only_a_key_revocation_goes_on_and_repeats_it(regions: Regions) -> None:
    home = regions.home
    reader = user(home, "secretsmanager:GetSecretValue")
    with reverted(regions, home):
        key = reader.credentials
        home.client(service="iam").delete_access_key(UserName=key["UserName"], AccessKeyId=key["AccessKeyId"])
    regions.start(home)
    write(home, "app", "new")
    wait_for_values(regions.away, "app", "new")
    wait_for(lambda: outcome(reader.sm.get_secret_value, SecretId="app") != "ok", ARRIVES_SECONDS, "the revocation")
    wait_until_green(regions)


@LONG
def test_reverted_standby_with_a_backup_goes_on_by_itself(regions: Regions) -> None:
    start_backups(regions, regions.away)
    with reverted(regions, regions.away):
        write(regions.home, "app", "new")
        user(regions.home)
        regions.wait_until_delivered(regions.home)
        wait_until_shipped(regions.away)
    regions.start(regions.away)
    wait_for_values(regions.away, "app", "new")
    wait_until_shipped(regions.away)
    wait_until_green(regions)


@LONG
@pytest.mark.parametrize(
    ("region", "dialer", "is_older", "release"),
    [
        (HOME, "both", True, None),
        (HOME, "both", False, None),
        (HOME, HOME, False, None),
        (AWAY, AWAY, False, None),
        (HOME, "both", False, "--last"),
    ],
)
def test_clone_neither_displaces_nor_silences_its_original(scene: Scene, region, dialer, is_older, release) -> None:  # noqa: F811
    if release:
        scene.away.binary = previous_executable(release)
    scene.start(dialer)
    original = scene.home if region == HOME else scene.away
    # A restart ends with a checkpoint, after which an idle cluster's image stays current.
    command_output(original, "region", "compare", AWAY if region == HOME else HOME)
    original.kill()
    original.start(same_port=True)
    command_output(original, "region", "compare", AWAY if region == HOME else HOME)
    clone = scene.add_node(region)
    save_images({original: clone.data})
    if is_older:
        original.kill()
        scene.assert_replicates(original.start(same_port=True))
    value = secret_value(scene.away, "db")
    clone.start()
    if region == HOME:
        put(clone, "test")

    assert "Another cluster" in wait_for_finding(clone, REVERTED)["text"]
    assert "still answers" in refusal(clone, "operator", "resume", "--accept-data-loss")
    assert secret_value(scene.away, "db") == value
    scene.assert_replicates(scene.home)
    assert not warnings(original)


@LONG
def test_clone_with_memory_yields_to_its_original(scene: Scene) -> None:  # noqa: F811
    def start_with_standby(primary: Node) -> None:
        load_image(away, image)
        away.start(same_port=True)
        command_output(primary.start(), "region", "compare", AWAY)

    scene.start(HOME)
    original, away, clone, image = scene.home, scene.away, scene.add_node(HOME), scene.directory / "image"
    original.kill()
    save_images({original: clone.data, away: image})
    # Both take the same steps, so the frozen one is past its start, has the current counter, and has lost its link.
    start_with_standby(clone)
    away.kill()
    put(clone, "test")
    freeze(clone)
    start_with_standby(original)
    clone.resume()

    assert "Another cluster" in wait_for_finding(clone, REVERTED)["text"]
    assert secret_value(away, "db") == "1"
    scene.assert_replicates(original)
    assert not warnings(original)


@LONG
@pytest.mark.parametrize("does_clone_run", [True, False])
def test_original_takes_its_region_back_from_a_clone_that_started_in_its_absence(scene: Scene, does_clone_run) -> None:  # noqa: F811
    scene.start()
    scene.home.kill()
    clone = scene.add_node(HOME)
    save_images({scene.home: clone.data})
    put(clone.start(), "test")
    wait_for_value(scene.away, "db", "test")
    if not does_clone_run:
        clone.kill()
    finding = wait_for_finding(scene.home.start(same_port=True), REVERTED)
    for text in (finding["text"], command_output(scene.home, "operator", "resume", "--dry-run")):
        assert "down or cut off" in text and "--keep-restored" in text
    if does_clone_run:
        clone.kill()
    resume(scene.home, "--accept-data-loss", "--keep-restored")
    wait_for_value(scene.away, "db", "1")
    assert "test" in secret_history(scene.away, "db")
    put(scene.home, "real")
    wait_for_value(scene.away, "db", "real")


@LONG
def test_revert_to_before_an_upgrade_is_resumed_after_it(tmp_path: Path) -> None:
    with standbys(tmp_path, home_binary=previous_executable("--last")) as regions:
        home = regions.home
        write(home, "app", "old")
        regions.wait_until_delivered(home)
        home.kill()
        home.binary = regions.away.binary
        command_output(home, "cluster", "upgrade", "--hold")
        regions.start(home)
        regions.region_command(home, "compare", AWAY)
        with reverted(regions, home):
            write(home, "app", "new")
        regions.start(home)
        finding = wait_for_finding(home, "region-differs")
        assert finding["severity"] == "critical" and "--activate" in finding["advice"]
        assert "older disks" in refusal(home, "region", "compare", AWAY, "--accept-data-loss")

        command_output(home, "cluster", "upgrade", "--activate")
        wait_for_finding(home, REVERTED)
        resume(home, "--yes")
        assert values(home, "app") == {"new"}


@LONG
@pytest.mark.parametrize("evidence", ["region", "backup"])
def test_deletion_that_is_overdue_in_the_image_waits_for_the_evidence(regions: Regions, evidence: str) -> None:
    def put_parameter(policies: str) -> None:
        home.client(service="ssm").put_parameter(
            Name="kept", Value="x", Type="String", Tier="Advanced", Policies=policies, Overwrite=True
        )

    home = regions.home
    if evidence == "backup":
        regions.region_command(home, "pause", AWAY)
        start_backups(regions, home)
    due = datetime.now(UTC) + timedelta(seconds=10)
    put_parameter(expiration(due))
    save_images({home: regions.directory / "image"})
    put_parameter("[]")
    wait_for(lambda: datetime.now(UTC) > due, 20, "the expiry")
    if evidence == "backup":
        wait_until_shipped(home)
    load_image(home, regions.directory / "image")
    wait_for_revert(regions)
    assert home.client(service="ssm").get_parameter(Name="kept")


@LONG
@pytest.mark.parametrize("event", ["promotion", "succession"])
def test_reverted_cluster_learns_that_it_was_replaced(regions: Regions, event: str) -> None:
    home = regions.home
    with reverted(regions, home):
        write(home, "app", "new")
        snapshot = OldSnapshot(home, regions.directory / "saved")
    wait_for_revert(regions)
    home.kill()
    try:
        if event == "promotion":
            regions.region_command(regions.away, "promote", "--from", HOME, "--accept-data-loss")
        else:
            resume(snapshot.restore().start(), "--yes")
        regions.start(home)
        read = home.client().get_secret_value
        wait_for(lambda: outcome(read, SecretId="app") != "ok", ARRIVES_SECONDS, "the refusal", every=0.5)
        if event == "promotion":
            resume(home, "--accept-data-loss")
            wait_for_finding(home, "region-rejoin-needed")
            regions.region_command(home, "rejoin", AWAY, "--accept-data-loss")
            wait_for(lambda: outcome(read, SecretId="app") == "ok", ARRIVES_SECONDS, "the rejoin", every=0.5)
            wait_for_value(home, "app", "new")
        else:
            wait_for_finding(home, "cluster-superseded")
    finally:
        snapshot.end()


@LONG
@pytest.mark.parametrize("has_rejoined", [False, True])
@pytest.mark.parametrize("has_backup", [False, True])
def test_reverted_cluster_learns_of_a_promotion_that_it_had_acknowledged(
    regions: Regions, has_backup, has_rejoined
) -> None:
    def rejoin() -> None:
        regions.region_command(home, "rejoin", AWAY, "--accept-data-loss")
        wait_for_health(home, 200)

    home, away = regions.home, regions.away
    if has_backup:
        start_backups(regions, home)
    regions.wait_until_delivered(home)
    save_images({home: regions.directory / "image"})
    regions.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    write(away, "app", "new")
    regions.wait_until_delivered(away)
    if has_rejoined:
        rejoin()
    if has_backup:
        wait_until_shipped(home)
    away.kill()
    load_image(home, regions.directory / "image")
    regions.start(home)
    if has_backup:
        wait_for_finding(home, REVERTED)
    wait_for_health(home, 200)
    regions.start(away)

    wait_for_health(home, 503)
    calls = (
        lambda: home.client().get_secret_value(SecretId="app"),
        lambda: home.client(service="ssm").get_parameter(Name="app"),
        lambda: home.client().create_secret(Name="other"),
    )
    assert_unavailable(*calls)
    if has_backup:
        wait_for(lambda: f"rejoin {AWAY}" in wait_for_finding(home, REVERTED)["text"], 30, "the advice", every=0.5)
        resume(home, "--accept-data-loss")
        assert_unavailable(*calls)
    wait_for(
        lambda: "1 secret and 1 parameter" in wait_for_finding(home, "region-rejoin-needed")["text"],
        60,
        "the claims",
        every=0.5,
    )
    rejoin()
    assert values(home, "app") == values(away, "app") == {"new"}
    # The logs may lack these findings: only a backup shows a loss, and the rejoin can precede the standby's check.
    wait_for(lambda: not findings_with_code(home, REVERTED), 30, "the end of the revert", every=0.5)
    wait_for(lambda: not findings_with_code(away, "region-not-rejoined"), 30, "the rejoin", every=0.5)


@LONG
def test_pairing_again_after_a_one_sided_removal_is_no_revert(regions: Regions) -> None:
    home, away = regions.nodes
    regions.region_command(home, "compare", AWAY)
    regions.region_command(home, "remove", AWAY)
    home.client().delete_secret(SecretId="app", ForceDeleteWithoutRecovery=True)
    regions.pair(home, away)
    regions.create_replicated("later", "1")
    assert not findings_with_code(home, REVERTED)


@LONG
def test_unmounted_backup_needs_consent_and_is_compared_after_the_mount(regions: Regions) -> None:
    home, backups = regions.home, regions.directory / "backups"
    start_backups(regions, home)
    with reverted(regions, home):
        write(home, "app", "delivered")
        regions.wait_until_delivered(home)
        regions.away.kill()
        write(home, "app", "only shipped")
        wait_until_shipped(home)
    volume = backups.rename(regions.directory / "volume")
    backups.mkdir()
    regions.start(regions.away)
    wait_for_revert(regions)
    done = run(home, "operator", "resume", "--yes")
    assert done.returncode == 1 and "has not been compared" in done.stdout

    backups.rename(regions.directory / "hidden")
    volume.rename(backups)
    report = wait_for(lambda: resume(home, "--dry-run").get("newer_backup"), 120, "the backup's evidence", every=1)
    assert item_names(report["lost"]) == ["app"]


@LONG
def test_foreign_files_in_the_backup_need_consent(regions: Regions) -> None:
    home = regions.home
    start_backups(regions, home)
    with reverted(regions, home):
        write(home, "app", "new")
        wait_until_shipped(home)
    # The lost files can no longer be authenticated, so they prove no revert.
    for segment in (regions.directory / "backups").rglob("*-log-*"):
        segment.write_bytes(bytes(segment.stat().st_size))
    wait_for_revert(regions)
    series = wait_for_finding(home, "backup-foreign-writer")["text"].split("'")[1]
    done = run(home, "operator", "resume", "--yes")
    assert done.returncode == 1 and series in done.stdout
