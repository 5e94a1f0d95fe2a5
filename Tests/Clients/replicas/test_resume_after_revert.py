"""The resume of a reverted region counts what only its backup has."""

from __future__ import annotations

import pytest

from harness.images import load_image, save_images
from support.copies import run
from support.findings import findings_with_code, wait_for_finding, wait_for_no_finding
from support.identities import document
from support.keys import user
from support.marks import LONG
from support.regions import ARRIVES_SECONDS, Regions
from support.resume import (
    item_names,
    resume,
    values,
    wait_for_values,
    wait_until_green,
    write,
)
from support.reverted_regions import REVERTED, reverted, start_backups, wait_for_revert, wait_until_shipped
from support.succession import refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


@LONG
def test_backup_that_is_newer_than_the_standby_needs_consent(app_regions: Regions) -> None:
    home = app_regions.home
    start_backups(app_regions, home)
    app_regions.wait_until_delivered(home)
    save_images({home: app_regions.directory / "image"})
    write(home, "app", "delivered")
    app_regions.wait_until_delivered(home)
    # A cut link would deliver its last batch when it heals.
    app_regions.away.kill()
    write(home, "app", "only shipped")
    wait_until_shipped(home)
    load_image(home, app_regions.directory / "image")
    app_regions.start(app_regions.away)
    wait_for_revert(app_regions)

    assert "--accept-data-loss" in refusal(home, "operator", "resume", "--yes")
    assert item_names(resume(home, "--dry-run")["newer_backup"]["lost"]) == ["app"]
    resume(home, "--accept-data-loss")
    assert values(home, "app") == {"delivered"}
    wait_for(lambda: not findings_with_code(home, REVERTED), ARRIVES_SECONDS, "the finding's end", every=0.5)


@LONG
@pytest.mark.parametrize("later", [None, "narrowed", "removed"])
def test_plan_lists_a_revocation_that_only_the_backup_has(app_regions: Regions, later: str | None) -> None:
    def grant(action: str) -> None:
        iam.put_user_policy(UserName="app", PolicyName="own", PolicyDocument=document(action, Resource="*"))
        policy = document(action, Resource="*", Principal={"AWS": arn})
        secrets.put_resource_policy(SecretId="app", ResourcePolicy=policy)
        ssm.add_tags_to_resource(ResourceType="Parameter", ResourceId="app", Tags=[{"Key": "may", "Value": action}])

    home = app_regions.home
    start_backups(app_regions, home)
    secrets, iam, ssm = home.client(), home.client(service="iam"), home.client(service="ssm")
    arn = iam.create_user(UserName="app")["User"]["Arn"]
    with reverted(app_regions, home):
        grant("secretsmanager:GetSecretValue")
        if later == "narrowed":
            iam.create_user(UserName="delivered")
        app_regions.wait_until_delivered(home)
        app_regions.away.kill()
        if later == "narrowed":
            grant("secretsmanager:DescribeSecret")
        elif later == "removed":
            iam.delete_user_policy(UserName="app", PolicyName="own")
            secrets.delete_resource_policy(SecretId="app")
            ssm.remove_tags_from_resource(ResourceType="Parameter", ResourceId="app", TagKeys=["may"])
        wait_until_shipped(home)
    wait_for_revert(app_regions)
    app_regions.start(app_regions.away)

    lost = resume(home, "--dry-run")["newer_backup"]["lost"]
    assert sorted(row["type"] for row in lost) == (["parameter", "secret", "user"] if later else [])
    if later:
        assert "nothing was changed" in refusal(home, "operator", "resume", "--yes")
        assert "ResourcePolicy" not in home.client().get_resource_policy(SecretId="app")
    resume(home, "--accept-data-loss" if later else "--yes")
    wait_for_no_finding(home, REVERTED)


@LONG
def test_backup_that_cannot_be_read_needs_consent(app_regions: Regions) -> None:
    home, backups = app_regions.home, app_regions.directory / "backups"
    start_backups(app_regions, home)
    with reverted(app_regions, home):
        write(home, "app", "new")
        wait_until_shipped(home)
    moved = backups.rename(app_regions.directory / "moved")
    wait_for_revert(app_regions)
    done = run(home, "operator", "resume", "--yes")
    assert done.returncode == 1 and "has not been compared" in done.stdout
    moved.rename(backups)
    wait_for(lambda: "newer_backup" in resume(home, "--dry-run"), 120, "the backup's evidence", every=1)
    resume(home, "--yes")


@LONG
def test_reverted_standby_with_a_backup_goes_on_by_itself(app_regions: Regions) -> None:
    start_backups(app_regions, app_regions.away)
    with reverted(app_regions, app_regions.away):
        write(app_regions.home, "app", "new")
        user(app_regions.home)
        app_regions.wait_until_delivered(app_regions.home)
        wait_until_shipped(app_regions.away)
    app_regions.start(app_regions.away)
    wait_for_values(app_regions.away, "app", "new")
    wait_until_shipped(app_regions.away)
    wait_until_green(app_regions)


@LONG
def test_unmounted_backup_needs_consent_and_is_compared_after_the_mount(app_regions: Regions) -> None:
    home, backups = app_regions.home, app_regions.directory / "backups"
    start_backups(app_regions, home)
    with reverted(app_regions, home):
        write(home, "app", "delivered")
        app_regions.wait_until_delivered(home)
        app_regions.away.kill()
        write(home, "app", "only shipped")
        wait_until_shipped(home)
    volume = backups.rename(app_regions.directory / "volume")
    backups.mkdir()
    app_regions.start(app_regions.away)
    wait_for_revert(app_regions)
    done = run(home, "operator", "resume", "--yes")
    assert done.returncode == 1 and "has not been compared" in done.stdout

    backups.rename(app_regions.directory / "hidden")
    volume.rename(backups)
    report = wait_for(lambda: resume(home, "--dry-run").get("newer_backup"), 120, "the backup's evidence", every=1)
    assert item_names(report["lost"]) == ["app"]


@LONG
def test_foreign_files_in_the_backup_need_consent(app_regions: Regions) -> None:
    home = app_regions.home
    start_backups(app_regions, home)
    with reverted(app_regions, home):
        write(home, "app", "new")
        wait_until_shipped(home)
    # The lost files can no longer be authenticated, so they prove no revert.
    for segment in (app_regions.directory / "backups").rglob("*-log-*"):
        segment.write_bytes(bytes(segment.stat().st_size))
    wait_for_revert(app_regions)
    series = wait_for_finding(home, "backup-foreign-writer")["text"].split("'")[1]
    done = run(home, "operator", "resume", "--yes")
    assert done.returncode == 1 and series in done.stdout
