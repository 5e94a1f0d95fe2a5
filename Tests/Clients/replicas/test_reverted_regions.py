"""A region that starts from older disks recovers like a restored one."""

from __future__ import annotations

import json
import uuid
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from harness.images import load_image, save_images
from support.copies import OldSnapshot, command_output, run
from support.databases import Login, PostgreSQL, running_database
from support.deletions import expiration
from support.findings import findings_with_code, wait_for_finding, wait_for_no_finding
from support.functions import command, wait_for_event
from support.keys import outcome, user
from support.marks import LONG
from support.notifications import running_receiver
from support.outdated_data import assert_unavailable, wait_for_health
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.resume import (
    item_names,
    resume,
    secret_history,
    values,
    wait_for_values,
    wait_until_green,
    write,
)
from support.reverted_regions import REVERTED, reverted, start_backups, wait_for_revert, wait_until_shipped
from support.runner import running_runner
from support.standby import secret_value, wait_for_value
from support.succession import refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


def test_resume_takes_back_what_the_standby_has(app_regions: Regions) -> None:
    home, away = app_regions.home, app_regions.away
    reader = user(home, "secretsmanager:GetSecretValue")
    with reverted(app_regions, home):
        write(home, "app", "new")
        home.client(service="iam").delete_user_policy(UserName=reader.arn.split("/")[-1], PolicyName="work")
    finding = wait_for_revert(app_regions)
    assert finding["severity"] == "critical" and "operator resume" in finding["advice"]
    assert not findings_with_code(home, "cluster-is-copy")

    for other in ("rotation resume", f"region resume {AWAY}", "operator resume --once --yes"):
        assert "older disks" in refusal(home, *other.split())
    refusal(home, "region", "compare", AWAY, "--accept-data-loss")
    assert (values(home, "app"), values(away, "app")) == ({"old"}, {"new"})

    resume(home, "--yes")
    assert values(home, "app") == {"new"}
    assert outcome(reader.sm.get_secret_value, SecretId="app") == "AccessDeniedException"
    write(home, "app", "newest")
    wait_for_values(away, "app", "newest")


@LONG
@pytest.mark.parametrize("has_backup", [False, True])
def test_revert_is_announced_and_the_rotated_password_returns(app_regions: Regions, tmp_path: Path, has_backup) -> None:
    def rotate() -> None:
        version = str(uuid.uuid4())
        request = {"SecretId": "db", "RotationLambdaARN": created.stdout.strip(), "ClientRequestToken": version}
        # A restarted primary refuses until its standby has confirmed that it has not taken over.
        wait_for(lambda: outcome(home.client().rotate_secret, **request) == "ok", 30, "the rotation to start")
        assert wait_for_event(home, "db", version, "succeeded", "stepFailed")["Kind"] == "succeeded"

    home = app_regions.home
    if has_backup:
        start_backups(app_regions, home)
    with running_database(PostgreSQL) as database, running_receiver(tmp_path / "receiver") as receiver:
        receiver.add_to(home)
        home.client().create_secret(Name="db", SecretString=json.dumps(database.new_user()))
        created = command(home, "function", "create", "f", "--kind", "postgresql-single-user", "--secret", "db")
        with running_runner(home, tmp_path / "runner", "--trust-file", database.authority.file):
            rotate()
            with reverted(app_regions, home):
                rotate()
                write(home, "app", "new")
                if has_backup:
                    wait_until_shipped(home)
            wait_for_revert(app_regions)
            receiver.wait_for_event("finding.began", REVERTED)
            assert not database.accepts(Login(json.loads(secret_value(home, "db"))))

            result = resume(home, "--yes")
            assert ("newer_backup" in result) == has_backup
            assert result["rotation"]["login_problems"] == []
            for node in app_regions.nodes:
                assert database.accepts(Login(json.loads(secret_value(node, "db"))))
            rotate()
            wait_for_no_finding(home, REVERTED)


@LONG
def test_what_both_sides_changed_needs_consent(app_regions: Regions) -> None:
    home, away = app_regions.home, app_regions.away
    write(home, "both", "old")
    home.client(service="iam").create_user(UserName="leaver")
    with reverted(app_regions, home):
        write(home, "app", "new")
        write(home, "both", "there")
        home.client(service="iam").delete_user(UserName="leaver")
    # These writes precede the evidence, and even a restart.
    app_regions.cut()
    app_regions.start(home)
    for _ in range(20):
        write(home, "both", "here")
    home.client(service="iam").create_user(UserName="joiner")
    home.kill()
    app_regions.heal()
    wait_for_revert(app_regions)

    app_regions.cut()
    assert "--accept-data-loss" in refusal(home, "operator", "resume", "--yes")
    app_regions.heal()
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
def test_user_created_since_the_revert_is_no_lost_revocation(app_regions: Regions) -> None:
    home = app_regions.home
    home.client(service="iam").create_user(UserName="leaver")
    with reverted(app_regions, home):
        write(home, "app", "new")
        home.client(service="iam").delete_user(UserName="leaver")
    wait_for_revert(app_regions)
    iam = home.client(service="iam")
    iam.create_user(UserName="joiner")
    iam.tag_user(UserName="leaver", Tags=[{"Key": "changed", "Value": "here"}])

    plan = command_output(home, "operator", "resume", "--dry-run")
    assert "user/leaver: deleted" in plan and "joiner" not in plan and "restore again" not in plan
    resume(home, "--accept-data-loss")
    assert iam.get_user(UserName="joiner")


@LONG
def test_revert_of_a_kms_key_alone_needs_consent(app_regions: Regions) -> None:
    home = app_regions.home
    key = home.client(service="kms").create_key()["KeyMetadata"]["KeyId"]
    with reverted(app_regions, home):
        home.client(service="kms").disable_key(KeyId=key)
        app_regions.region_command(home, "compare", AWAY)
    wait_for_revert(app_regions)
    done = run(home, "operator", "resume", "--yes")
    assert done.returncode == 1 and "KMS keys are not compared" in done.stdout


@LONG
def test_primary_that_lost_only_a_key_revocation_goes_on_and_repeats_it(app_regions: Regions) -> None:
    home = app_regions.home
    reader = user(home, "secretsmanager:GetSecretValue")
    with reverted(app_regions, home):
        key = reader.credentials
        home.client(service="iam").delete_access_key(UserName=key["UserName"], AccessKeyId=key["AccessKeyId"])
    app_regions.start(home)
    write(home, "app", "new")
    wait_for_values(app_regions.away, "app", "new")
    wait_for(lambda: outcome(reader.sm.get_secret_value, SecretId="app") != "ok", ARRIVES_SECONDS, "the revocation")
    wait_until_green(app_regions)


@LONG
@pytest.mark.parametrize("evidence", ["region", "backup"])
def test_deletion_that_is_overdue_in_the_image_waits_for_the_evidence(app_regions: Regions, evidence: str) -> None:
    def put_parameter(policies: str) -> None:
        home.client(service="ssm").put_parameter(
            Name="kept", Value="x", Type="String", Tier="Advanced", Policies=policies, Overwrite=True
        )

    home = app_regions.home
    if evidence == "backup":
        app_regions.region_command(home, "pause", AWAY)
        start_backups(app_regions, home)
    due = datetime.now(UTC) + timedelta(seconds=10)
    put_parameter(expiration(due))
    save_images({home: app_regions.directory / "image"})
    put_parameter("[]")
    wait_for(lambda: datetime.now(UTC) > due, 20, "the expiry")
    if evidence == "backup":
        wait_until_shipped(home)
    load_image(home, app_regions.directory / "image")
    wait_for_revert(app_regions)
    assert home.client(service="ssm").get_parameter(Name="kept")


@LONG
@pytest.mark.parametrize("event", ["promotion", "succession"])
def test_reverted_cluster_learns_that_it_was_replaced(app_regions: Regions, event: str) -> None:
    home = app_regions.home
    with reverted(app_regions, home):
        write(home, "app", "new")
        snapshot = OldSnapshot(home, app_regions.directory / "saved")
    wait_for_revert(app_regions)
    home.kill()
    try:
        if event == "promotion":
            app_regions.region_command(app_regions.away, "promote", "--from", HOME, "--accept-data-loss")
        else:
            resume(snapshot.restore().start(), "--yes")
        app_regions.start(home)
        read = home.client().get_secret_value
        wait_for(lambda: outcome(read, SecretId="app") != "ok", ARRIVES_SECONDS, "the refusal", every=0.5)
        if event == "promotion":
            resume(home, "--accept-data-loss")
            wait_for_finding(home, "region-rejoin-needed")
            app_regions.region_command(home, "rejoin", AWAY, "--accept-data-loss")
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
    app_regions: Regions, has_backup, has_rejoined
) -> None:
    def rejoin() -> None:
        app_regions.region_command(home, "rejoin", AWAY, "--accept-data-loss")
        wait_for_health(home, 200)

    home, away = app_regions.home, app_regions.away
    if has_backup:
        start_backups(app_regions, home)
    app_regions.wait_until_delivered(home)
    save_images({home: app_regions.directory / "image"})
    app_regions.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    write(away, "app", "new")
    app_regions.wait_until_delivered(away)
    if has_rejoined:
        rejoin()
    if has_backup:
        wait_until_shipped(home)
    away.kill()
    load_image(home, app_regions.directory / "image")
    app_regions.start(home)
    if has_backup:
        wait_for_finding(home, REVERTED)
    wait_for_health(home, 200)
    app_regions.start(away)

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
def test_pairing_again_after_a_one_sided_removal_is_no_revert(app_regions: Regions) -> None:
    home, away = app_regions.nodes
    app_regions.region_command(home, "compare", AWAY)
    app_regions.region_command(home, "remove", AWAY)
    home.client().delete_secret(SecretId="app", ForceDeleteWithoutRecovery=True)
    app_regions.pair(home, away)
    app_regions.create_replicated("later", "1")
    assert not findings_with_code(home, REVERTED)
