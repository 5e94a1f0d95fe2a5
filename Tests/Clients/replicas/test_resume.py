"""`conclave operator resume` makes a restored cluster the successor, and loses nothing that its plan does not name."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from support.copies import command_output, run
from support.databases import Login, PostgreSQL, running_database
from support.findings import findings_with_code
from support.functions import command, policy, wait_for_event
from support.identities import client_with_credentials
from support.keys import outcome, user
from support.marks import LONG, long_cases
from support.node import Node, new_name
from support.regions import AWAY, HOME, THIRD, Regions
from support.resume import (
    item_names,
    resume,
    secret_history,
    standbys,
    values,
    wait_for_values,
    wait_until_green,
    write,
)
from support.runner import running_runner
from support.samples.nodes import restore
from support.standby import secret_value, wait_for_value
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas", "backups")

DENY = policy({"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:RotateSecret", "Resource": "*"})
TAGS = [{"Key": "team", "Value": "shop"}]


def delete(node: Node, name: str) -> None:
    node.client().delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    node.client(service="ssm").delete_parameter(Name=name)


@contextmanager
def missing_from_backup(regions: Regions) -> Iterator[None]:
    """Delivers the block's changes to the standbys, and then restores the primary to the time before them."""
    snapshot = regions.directory / new_name("snapshot")
    regions.wait_until_delivered(regions.home)
    command_output(regions.home, "operator", "snapshot", "save", snapshot)
    yield
    regions.wait_until_delivered(regions.home)
    regions.restore(regions.home, snapshot)


@pytest.mark.parametrize("takes_newer", [True, False])
def test_every_pair_of_changes_before_and_after_the_loss(regions: Regions, takes_newer: bool) -> None:
    home, away = regions.home, regions.away
    cases = [
        (f"{before}.{after}", before, after)
        for before in ("untouched", "written", "created", "deleted", "recreated", "absent")
        for after in ("untouched", "written", "deleted")
        if not (before in ("created", "absent") and after == "deleted")
    ]
    for name, before, _ in cases:
        if before not in ("created", "absent"):
            write(home, name, "backup")
    with missing_from_backup(regions):
        for name, before, _ in cases:
            if before in ("deleted", "recreated"):
                delete(home, name)
            if before in ("written", "created", "recreated"):
                write(home, name, "standby")
    for name, _, after in cases:
        if after == "written":
            write(home, name, "restored")
        elif after == "deleted":
            delete(home, name)

    options = () if takes_newer else ("--keep-restored",)
    taken = ["created.untouched", "recreated.untouched", "written.untouched"] if takes_newer else []
    newer = {name for name, before, _ in cases if before not in ("untouched", "absent")} - {"deleted.deleted"}
    expected = {name: "standby" if name in taken else values(home, name).pop() for name, _, _ in cases}
    unconfirmed = run(home, "operator", "resume", *options)
    assert unconfirmed.returncode == 1 and all(name in unconfirmed.stdout for name in newer), unconfirmed.stdout
    assert resume(home, "--dry-run")["is_copy"] and values(away, "written.written") == {"standby"}

    (plan,) = resume(home, "--yes", *options)["regions"]
    assert item_names(plan["taken"]) == taken
    assert item_names(plan["lost"]) == sorted(newer - set(taken))
    regions.wait_until_delivered(home)
    orphans = {"recreated.deleted", "created.untouched"}
    for name, value in expected.items():
        assert values(home, name) == {value}, name
        assert values(away, name) == {"standby" if name in orphans else value}, name
    assert "backup" in secret_history(home, "written.untouched")
    assert "standby" in secret_history(away, "written.written") & secret_history(away, "written.untouched")
    assert "nothing to resume" in command_output(home, "operator", "resume")


def test_takes_policies_tags_and_identities_and_revives_no_key(regions: Regions) -> None:
    home = regions.home
    write(home, "db", "1")
    leaver = user(home, "secretsmanager:ListSecrets").credentials
    with missing_from_backup(regions):
        home.client().put_resource_policy(SecretId="db", ResourcePolicy=DENY)
        home.client().tag_resource(SecretId="db", Tags=TAGS)
        home.client(service="ssm").add_tags_to_resource(ResourceType="Parameter", ResourceId="db", Tags=TAGS)
        home.client(service="iam").delete_access_key(UserName=leaver["UserName"], AccessKeyId=leaver["AccessKeyId"])
        joiner = user(home, "secretsmanager:ListSecrets").credentials
        regions.create_replicated("requested", "1")
    assert leaver["AccessKeyId"] in command_output(home, "operator", "resume", "--yes")
    regions.wait_until_delivered(home)
    for node in regions.nodes:
        assert json.loads(node.client().get_resource_policy(SecretId="db")["ResourcePolicy"]) == json.loads(DENY)
        assert node.client().describe_secret(SecretId="db")["Tags"] == TAGS
        ssm = node.client(service="ssm")
        assert ssm.list_tags_for_resource(ResourceType="Parameter", ResourceId="db")["TagList"] == TAGS
        assert outcome(client_with_credentials(node, leaver).list_secrets) == "UnrecognizedClientException"
        assert outcome(client_with_credentials(node, joiner).list_secrets) == "ok"
    regions.wait_for_status("requested", "InSync")
    wait_until_green(regions)


def test_a_write_after_the_dry_run_voids_its_plan(regions: Regions) -> None:
    home = regions.home
    name = user(home, "secretsmanager:ListSecrets").credentials["UserName"]
    with missing_from_backup(regions):
        home.client(service="iam").delete_user_policy(UserName=name, PolicyName="work")
    plan = resume(home, "--dry-run")["plan"]
    user(home)
    assert "the plan has changed" in run(home, "operator", "resume", "--yes", "--plan", plan).stderr
    done = run(home, "operator", "resume", "--yes")
    assert name in done.stdout.split("NOT taken")[1] and "repeat the revocations" in done.stderr
    assert "may give somebody access back" in done.stderr


@LONG
def test_a_resume_after_a_promotion_advises_the_rejoin(regions: Regions) -> None:
    write(regions.home, "db", "1")
    with missing_from_backup(regions):
        pass
    regions.region_command(regions.away, "promote", "--from", HOME, "--accept-data-loss")
    plan = command_output(regions.home, "operator", "resume", "--dry-run")
    assert f"conclave region rejoin {AWAY}" in plan and "Nothing is lost" not in plan


@LONG
def test_names_a_deletion_whose_name_the_standby_has_reused(regions: Regions) -> None:
    home, away = regions.nodes
    write(home, "db", "1")
    with missing_from_backup(regions):
        delete(home, "db")
    write(away, "db", "own")
    assert item_names(resume(home, "--dry-run")["regions"][0]["lost"]) == ["db"]

    delete(away, "db")
    restore = ("region", "replaced", "restore")
    for name, error in {"d": "no replaced secret or parameter", "db": "several replaced items"}.items():
        assert error in run(away, *restore, name).stderr
    assert "The parameter is back" in command_output(away, *restore, "/db")
    assert "The secret is back" in command_output(away, *restore, "db")
    assert values(away, "db") == {"1"}


@LONG
def test_takes_items_that_exceed_one_message(regions: Regions) -> None:
    home = regions.home
    secrets = {f"label{number}": str(number).ljust(65_000, "x") for number in range(18)}
    parameters = [str(number).ljust(4_000, "x") for number in range(60)]
    with missing_from_backup(regions):
        home.client().create_secret(Name="large", SecretString="current")
        for label, value in secrets.items():
            home.client().put_secret_value(SecretId="large", SecretString=value, VersionStages=[label])
        ssm = home.client(service="ssm")
        for value in parameters:
            ssm.put_parameter(Name="large", Value=value, Type="String", Overwrite=True)
        for number in range(300):
            ssm.put_parameter(Name=f"many{number}", Value="1", Type="String")
    assert len(resume(home, "--yes")["regions"][0]["taken"]) == 302
    for label, value in {**secrets, "AWSCURRENT": "current"}.items():
        assert home.client().get_secret_value(SecretId="large", VersionStage=label)["SecretString"] == value
    ssm = home.client(service="ssm")
    pages = ssm.get_paginator("get_parameter_history").paginate(Name="large")
    assert list(pages.search("Parameters[].Value")) == parameters
    assert len(list(ssm.get_paginator("describe_parameters").paginate().search("Parameters[]"))) == 301


@LONG
def test_an_item_without_its_key_holds_the_region_until_the_key_exists(regions: Regions) -> None:
    def create_key(node: Node) -> None:
        kms = node.client(service="kms")
        kms.create_alias(AliasName="alias/prod", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])

    home = regions.home
    create_key(regions.away)
    with missing_from_backup(regions):
        create_key(home)
        home.client().create_secret(Name="guarded", SecretString="1", KmsKeyId="alias/prod")
        home.client(service="ssm").put_parameter(Name="guarded", Value="1", Type="SecureString", KeyId="alias/prod")
        write(home, "plain", "1")
    (plan,) = resume(home, "--dry-run")["regions"]
    missing = [row for row in plan["notes"] if row["effects"] == ["kms-key-missing"]]
    assert item_names(missing) == ["guarded"] and all(row["attributes"] == ["alias/prod"] for row in missing)
    assert "kms-key-missing" not in str(resume(home, "--dry-run", "--keep-restored"))
    done = run(home, "operator", "resume", "--yes")
    assert done.returncode == 1 and "guarded" in done.stderr and "KMS key" in done.stderr
    assert secret_value(home, "guarded") is None and values(home, "plain") == {"1"}
    create_key(home)
    result = resume(home, "--yes")
    assert len(result["regions"][0]["taken"]) == 2 and result["rotation"]["done"]
    assert "kms-key-missing" not in str(result)
    assert secret_value(home, "guarded") == "1"
    assert home.client().describe_secret(SecretId="guarded")["KmsKeyId"] == "alias/prod"


@pytest.mark.parametrize("has_newer", [*long_cases(False), True])
def test_an_unreachable_region_is_held_until_it_is_compared(regions: Regions, has_newer: bool) -> None:
    home, away = regions.home, regions.away
    write(home, "db", "1")
    with missing_from_backup(regions):
        if has_newer:
            write(home, "db", "2")
    away.kill()
    result = resume(home, "--yes")
    assert result["held_regions"] == [AWAY] and result["rotation"]["done"]
    write(home, "later", "3")
    home.kill()
    regions.start(home)
    regions.start(away)
    if has_newer:
        wait_for(
            lambda: any("operator resume" in row["advice"] for row in findings_with_code(home, "region-paused")),
            60,
            "the finding to ask",
            every=0.5,
        )
        assert (values(home, "db"), values(away, "db"), values(away, "later")) == ({"1"}, {"2"}, {None})
        resume(home, "--yes")
        assert values(home, "db") == {"2"}
    wait_for_values(away, "later", "3")


@LONG
@pytest.mark.parametrize("has_newer", [False, True])
def test_the_commands_of_0_10_0_work_unattended_unless_they_lose_something(regions: Regions, has_newer: bool) -> None:
    home, away = regions.home, regions.away
    write(home, "db", "1")
    with missing_from_backup(regions):
        if has_newer:
            write(home, "db", "2")
    write(home, "db", "3")
    command_output(home, "rotation", "resume")
    done = run(home, "region", "resume", AWAY, "--format", "json")
    if has_newer:
        assert done.returncode == 1 and "conclave operator resume" in done.stderr
        assert values(away, "db") == {"2"}
    else:
        assert (done.returncode, done.stdout, done.stderr) == (0, '{"done":true}\n', "")
        wait_for_values(away, "db", "3")
        wait_until_green(regions)


@LONG
@pytest.mark.parametrize("lagging", [AWAY, THIRD])
def test_the_newest_of_two_standbys_wins(tmp_path: Path, lagging: str) -> None:
    with standbys(tmp_path, names=(HOME, AWAY, THIRD)) as regions:
        home = regions.home
        write(home, "db", "1")
        command_output(home, "operator", "snapshot", "save", tmp_path / "snapshot")
        write(home, "db", "2")
        user(home)
        regions.wait_until_delivered(home)
        regions.region_command(home, "pause", lagging)
        write(home, "new", "3")
        write(home, "db", "3")
        wait_for_values(next(node for node in regions.nodes[1:] if node.region != lagging), "db", "3")
        regions.restore(home, tmp_path / "snapshot")
        assert resume(home, "--yes")["held_regions"] == []
        for node in regions.nodes:
            wait_for_values(node, "db", "3")
            wait_for_values(node, "new", "3")


@LONG
@pytest.mark.parametrize("has_backup", [True, False])
def test_a_second_loss_keeps_the_writes_of_the_first_successor(regions: Regions, has_backup: bool) -> None:
    """Those writes are either only in its backup, or only in the standby."""
    home = regions.home
    write(home, "db", "1")
    with missing_from_backup(regions):
        write(home, "db", "2")
    (snapshot,) = regions.directory.glob("snapshot*")
    command_output(home, *(("rotation", "resume") if has_backup else ("operator", "resume", "--yes")))
    write(home, "db", "3")
    if has_backup:
        snapshot = regions.directory / "second"
        command_output(home, "operator", "snapshot", "save", snapshot)
    else:
        wait_for_values(regions.away, "db", "3")
    regions.restore(home, snapshot)
    (plan,) = resume(home, "--yes")["regions"]
    assert item_names(plan["lost" if has_backup else "taken"]) == ["db"]
    for node in regions.nodes:
        wait_for_values(node, "db", "3")


@LONG
def test_a_replica_from_before_the_upgrade_is_taken_only_if_it_is_newer(stored_case) -> None:
    home, away = stored_case("old-replicas").nodes
    restore(home, home, home.directory / "late")
    assert resume(home.start(), "--dry-run")["regions"][0]["state"] == "unreachable"
    away.start()
    wait_for(lambda: resume(home, "--dry-run")["regions"][0]["state"] == "compared", 60, "the upgrade")
    assert resume(home, "--dry-run")["regions"][0]["taken"] == []
    home.kill()
    restore(home, home, home.directory / "early")
    assert item_names(resume(home.start(), "--yes")["regions"][0]["taken"]) == ["ahead", "tagged"]


@LONG
def test_a_job_does_not_repeat_a_refused_succession(regions: Regions, tmp_path: Path) -> None:
    home = regions.home
    command_output(home, "operator", "snapshot", "save", tmp_path / "snapshot")
    copy = Node(tmp_path / "copy")
    copy.secret_access_key = home.secret_access_key
    command_output(
        copy, "operator", "snapshot", "restore", tmp_path / "snapshot", "--seal-key-file", home.data / "seal.key"
    )
    shutil.copy(home.data / "seal.key", copy.data)
    regions.nodes.append(copy)
    regions.start(copy)
    assert "still answers" in run(copy, "operator", "resume", "--yes", "--once").stderr
    home.kill()
    assert "without --once" in run(copy, "operator", "resume", "--yes", "--once").stderr
    assert resume(copy, "--dry-run")["is_copy"]


@LONG
def test_two_total_losses_take_three_commands_each(regions: Regions, tmp_path: Path) -> None:
    def rotate(**members: str) -> None:
        version = home.client().rotate_secret(SecretId="db", **members)["VersionId"]
        event = wait_for_event(home, "db", version, "succeeded", "stepFailed")
        assert event["Kind"] == "succeeded", event["Detail"]
        wait_for_value(regions.away, "db", secret_value(home, "db"))
        regions.wait_until_delivered(home)

    def is_shipped() -> bool:
        schedule = json.loads(command_output(home, "operator", "snapshot", "schedule", "--format", "json"))
        return (
            schedule.get("lag", {}).get("seconds") == 0 and run(home, "operator", "snapshot", "drill").returncode == 0
        )

    home = regions.home
    backups = tmp_path / "backups"
    backups.mkdir()
    home.kill()
    home.options[:0] = ["--snapshot-directory", str(backups)]
    regions.start(home)
    command_output(home, "operator", "snapshot", "schedule", "--every", "6h", "--keep", "4")
    with running_database(PostgreSQL) as database:
        trust = ("--trust-file", database.authority.file)
        home.client().create_secret(Name="db", SecretString=json.dumps(database.new_user()))
        created = command(home, "function", "create", "f", "--kind", "postgresql-single-user", "--secret", "db")
        assert created.returncode == 0, created.stderr
        with running_runner(home, tmp_path / "runner", *trust):
            for loss in range(2):
                wait_for(is_shipped, 60, "the backup", every=0.5)
                # The backup ends here, so that only the standby has the working password.
                shutil.copytree(backups, tmp_path / "surviving")
                rotate(RotationLambdaARN=created.stdout.strip())
                home.kill()
                shutil.rmtree(backups)
                (tmp_path / "surviving").rename(backups)

                regions.restore(home, backups, "--at", "latest")
                assert not database.accepts(Login(json.loads(secret_value(home, "db"))))
                result = resume(home, "--yes")
                assert result["backup_schedule"] == "--every 6h --keep 4", loss
                assert result["rotation"]["login_problems"] == []
                assert database.accepts(Login(json.loads(secret_value(home, "db"))))
            rotate()
            wait_for(is_shipped, 60, "the backup", every=0.5)


@LONG
def test_disabled_kms_key_is_no_change(regions: Regions) -> None:
    home = regions.home
    for node in (regions.away, home):
        kms = node.client(service="kms")
        key = kms.create_key()["KeyMetadata"]["KeyId"]
        kms.create_alias(AliasName="alias/app", TargetKeyId=key)
    home.client().create_secret(Name="db", SecretString="1", KmsKeyId="alias/app")
    home.client(service="ssm").put_parameter(Name="db", Value="1", Type="SecureString", KeyId="alias/app")
    wait_for_values(regions.away, "db", "1")
    kms.disable_key(KeyId=key)
    snapshot = regions.directory / "snapshot"
    command_output(home, "operator", "snapshot", "save", snapshot)
    # These deliveries move the replicas' positions past the snapshot, as a retry does.
    home.client().tag_resource(SecretId="db", Tags=TAGS)
    wait_for(lambda: regions.away.client().describe_secret(SecretId="db").get("Tags"), 60, "the tag")
    home.client().untag_resource(SecretId="db", TagKeys=["team"])
    wait_for(lambda: not regions.away.client().describe_secret(SecretId="db").get("Tags"), 60, "the tag's removal")
    regions.restore(home, snapshot)

    result = resume(home, "--yes")
    assert result["done"] and result["regions"][0]["taken"] == result["regions"][0]["lost"] == []
