"""Cross-region replication of secrets, tested with boto3 against two paired clusters (behaviour 3.15)."""

from __future__ import annotations

import json
from typing import Any

import pytest

from support.files import files_containing
from support.findings import run_advice, wait_for_finding, wait_for_no_finding
from support.functions import policy
from support.importer import run_import
from support.keys import NOT_ALLOWED, allow_statement, make_key, new_account_root, user
from support.marks import LONG
from support.node import ACCOUNT, new_name, new_value
from support.operator import conclave
from support.refusals import refusal
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.terminal import run_in_terminal
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")

READ_ONLY = "Operation not permitted on a replica secret. Call must be made in primary secret's region."


@pytest.fixture(scope="module")
def regions(paired_regions: Regions) -> Regions:
    return paired_regions


@pytest.fixture
def home(regions: Regions) -> Any:
    return regions.home.client()


@pytest.fixture
def away(regions: Regions) -> Any:
    return regions.away.client()


def value_of(client: Any, name: str) -> Any:
    try:
        return client.get_secret_value(SecretId=name)["SecretString"]
    except client.exceptions.ResourceNotFoundException:
        return None


@LONG
def test_import_refuses_a_replica_even_in_a_dry_run(regions, home, name, value, tmp_path):
    home.create_secret(Name=name, SecretString=value, AddReplicaRegions=[{"Region": AWAY}])
    regions.wait_for_status(name, "InSync")
    (tmp_path / "file").write_text(json.dumps({name: new_value()}))
    for options in (["--dry-run"], []):
        assert run_import(regions.away, "json", tmp_path / "file", "--overwrite", *options) == (
            1,
            {name: f"refused is a replica in this cluster; import it into its primary region, {HOME}"},
        )


def test_writes_to_the_primary_reach_the_replica(regions, home, away, name, value):
    made = home.create_secret(
        Name=name,
        SecretString=value,
        Description="d",
        Tags=[{"Key": "a", "Value": "b"}],
        AddReplicaRegions=[{"Region": AWAY}],
    )
    assert made["ReplicationStatus"] == [
        {"Region": AWAY, "KmsKeyId": "alias/aws/secretsmanager", "Status": "InProgress"}
    ]
    row = regions.wait_for_status(name, "InSync")
    assert row["StatusMessage"] == "Replication succeeded"

    read = away.get_secret_value(SecretId=name)
    assert (read["SecretString"], read["VersionId"], read["VersionStages"]) == (
        value,
        made["VersionId"],
        ["AWSCURRENT"],
    )
    assert read["ARN"] == made["ARN"].replace(HOME, AWAY) and f":{ACCOUNT}:" in read["ARN"]
    replica = away.describe_secret(SecretId=read["ARN"])
    primary = home.describe_secret(SecretId=name)
    assert replica["PrimaryRegion"] == primary["PrimaryRegion"] == HOME and "ReplicationStatus" not in replica
    assert (replica["Description"], replica["Tags"], replica["VersionIdsToStages"]) == (
        primary["Description"],
        primary["Tags"],
        primary["VersionIdsToStages"],
    )

    policy = {
        "Version": "2012-10-17",
        "Statement": [
            {
                "Effect": "Allow",
                "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"},
                "Action": "secretsmanager:GetSecretValue",
                "Resource": "*",
            }
        ],
    }
    home.put_resource_policy(SecretId=name, ResourcePolicy=json.dumps(policy))
    home.untag_resource(SecretId=name, TagKeys=["a"])
    newer = new_value()
    home.put_secret_value(SecretId=name, SecretString=newer)
    wait_for(lambda: value_of(away, name) == newer, ARRIVES_SECONDS, "the new value to arrive")
    assert away.get_secret_value(SecretId=name, VersionStage="AWSPREVIOUS")["SecretString"] == value
    assert json.loads(away.get_resource_policy(SecretId=name)["ResourcePolicy"]) == policy
    assert away.describe_secret(SecretId=name)["Tags"] == []
    found = away.list_secrets(Filters=[{"Key": "primary-region", "Values": [HOME]}, {"Key": "name", "Values": [name]}])
    assert [secret["Name"] for secret in found["SecretList"]] == [name]


def test_the_primary_shows_when_a_replica_was_last_read(regions, home, away, name, value):
    regions.create_replicated(name, value)
    assert "LastAccessedDate" not in regions.status(name)
    assert value_of(away, name) == value
    day = wait_for(
        lambda: regions.status(name).get("LastAccessedDate"), ARRIVES_SECONDS, "the day of the read to arrive"
    )
    assert day == away.describe_secret(SecretId=name)["LastAccessedDate"]
    assert regions.status(name)["Status"] == "InSync" and "LastAccessedDate" not in home.describe_secret(SecretId=name)


def test_large_binary_values_replicate_unchanged(regions, home, away, name):
    binary = bytes(range(256)) * 250
    home.create_secret(Name=name, SecretBinary=binary, AddReplicaRegions=[{"Region": AWAY}])
    for number in range(8):
        home.put_secret_value(SecretId=name, SecretBinary=binary + bytes([number]), VersionStages=[f"L{number}"])
    regions.wait_for_status(name, "InSync")
    for number in range(8):
        assert away.get_secret_value(SecretId=name, VersionStage=f"L{number}")["SecretBinary"] == binary + bytes(
            [number]
        )
    assert away.get_secret_value(SecretId=name)["SecretBinary"] == binary


def test_a_replica_is_read_only(regions, away, name, value):
    regions.create_replicated(name, value)
    for change in (
        lambda: away.put_secret_value(SecretId=name, SecretString="x"),
        lambda: away.update_secret(SecretId=name, Description="x"),
        lambda: away.tag_resource(SecretId=name, Tags=[{"Key": "a", "Value": "b"}]),
        lambda: away.delete_secret(SecretId=name),
        lambda: away.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True),
        lambda: away.delete_resource_policy(SecretId=name),
        lambda: away.replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": HOME}]),
    ):
        with refusal("InvalidParameterException", READ_ONLY):
            change()
    assert value_of(away, name) == value


@LONG
def test_broken_link_is_reported_and_loses_no_changes(regions, home, away, name, value):
    regions.create_replicated(name, value)
    others = [new_name() for _ in range(5)]
    regions.cut()
    try:
        values = {each: new_value() for each in [name, *others]}
        home.put_secret_value(SecretId=name, SecretString=values[name])
        for other in others:
            home.create_secret(Name=other, SecretString=values[other], AddReplicaRegions=[{"Region": AWAY}])
        assert regions.status(name)["Status"] == "InProgress"
        assert "has not taken the last change yet" in regions.wait_for_status(name, "Failed")["StatusMessage"]
        assert value_of(away, name) == value, "the replica is read all the same"
        unreachable = wait_for_finding(regions.home, "region-unreachable", f"region {AWAY}")
        assert "waits" in run_advice(unreachable) and "pair again" in unreachable["advice"]
        assert wait_for_finding(regions.home, "region-lagging", f"region {AWAY}")["advice"] == unreachable["advice"]
    finally:
        regions.heal()
    for each in values:
        regions.wait_for_status(each, "InSync", 60)
    assert {each: value_of(away, each) for each in values} == values
    for code in ("region-unreachable", "region-lagging"):
        wait_for_no_finding(regions.home, code)


@LONG
@pytest.mark.parametrize("which", ["home", "away"])
def test_replication_resumes_after_a_node_is_killed(regions, home, away, which):
    values = {new_name(): new_value() for _ in range(20)}
    for number, (name, value) in enumerate(values.items()):
        home.create_secret(Name=name, SecretString=value, AddReplicaRegions=[{"Region": AWAY}])
        if number == 10:
            node = getattr(regions, which)
            node.kill()
            regions.start(node)
    for name in values:
        regions.wait_for_status(name, "InSync", 60)
    assert {name: value_of(away, name) for name in values} == values


def test_name_conflict_fails_replication_unless_forced(regions, home, away, name, value):
    theirs = away.create_secret(Name=name, SecretString="theirs")
    home.create_secret(Name=name, SecretString=value, AddReplicaRegions=[{"Region": AWAY}])
    row = regions.wait_for_status(name, "Failed")
    assert row["StatusMessage"] == f"Replication failed: Secret name {name} already exists in region {AWAY}."
    kept = away.get_secret_value(SecretId=name)
    assert (kept["SecretString"], kept["ARN"]) == ("theirs", theirs["ARN"])
    home.replicate_secret_to_regions(
        SecretId=name, AddReplicaRegions=[{"Region": AWAY}], ForceOverwriteReplicaSecret=True
    )
    regions.wait_for_status(name, "InSync")
    assert value_of(away, name) == value


@LONG
def test_missing_kms_key_in_the_replica_region_fails_replication(regions, home, away, name, value):
    home.create_secret(Name=name, SecretString=value, AddReplicaRegions=[{"Region": AWAY, "KmsKeyId": "alias/own"}])
    row = regions.wait_for_status(name, "Failed")
    assert (
        row["KmsKeyId"] == "alias/own"
        and f"Alias arn:aws:kms:{AWAY}:{ACCOUNT}:alias/own is not found." in row["StatusMessage"]
    )
    assert "Error Code: NotFoundException; Request ID: " in row["StatusMessage"]
    assert value_of(away, name) is None
    arn = home.describe_secret(SecretId=name)["ARN"]
    finding = wait_for_finding(regions.home, "replica-failed", arn)
    assert "alias/own is not found" in finding["text"]
    assert finding["advice"] == (
        f"conclave with aws --region {regions.home.region} secretsmanager replicate-secret-to-regions "
        f"--secret-id {arn} --add-replica-regions Region={AWAY},KmsKeyId=KEY"
    )
    home.replicate_secret_to_regions(
        SecretId=arn, AddReplicaRegions=[{"Region": AWAY, "KmsKeyId": make_key(regions.away)}]
    )
    wait_for_no_finding(regions.home, "replica-failed", arn)
    home.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[AWAY])
    home.replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": AWAY}])
    regions.wait_for_status(name, "InSync")


def new_key(node: Any) -> tuple[Any, str]:
    return node.client(service="kms"), make_key(node)


def test_replication_needs_the_kms_keys_of_both_regions_enabled(regions, home, away, name, value):
    (home_kms, home_key) = new_key(regions.home)
    (away_kms, away_key) = new_key(regions.away)
    home.create_secret(Name=name, SecretString=value, KmsKeyId=home_key)
    home_kms.disable_key(KeyId=home_key)
    home.replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": AWAY, "KmsKeyId": away_key}])
    assert "can't decrypt the secret value" in regions.wait_for_status(name, "Failed")["StatusMessage"]
    home_kms.enable_key(KeyId=home_key)
    assert (
        regions.wait_for_status(name, "InSync")["KmsKeyId"]
        == away.describe_secret(SecretId=name)["KmsKeyId"]
        == away_key
    )
    assert value_of(away, name) == value

    away_kms.disable_key(KeyId=away_key)
    with refusal("DecryptionFailure"):
        value_of(away, name)
    home.put_secret_value(SecretId=name, SecretString="newer")
    assert f"{away_key} is disabled." in regions.wait_for_status(name, "Failed")["StatusMessage"]
    away_kms.enable_key(KeyId=away_key)
    regions.wait_for_status(name, "InSync")
    assert value_of(away, name) == "newer"


def test_all_versions_of_a_replica_move_to_its_new_key(regions, home, away, name):
    """The versions are too large to fit in one replication batch."""
    values = {f"L{number}": str(number) * 60_000 for number in range(5)}
    regions.create_replicated(name, "first")
    for label, value in values.items():
        home.put_secret_value(SecretId=name, SecretString=value, VersionStages=[label])
    kms, key = new_key(regions.away)
    home.replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": AWAY, "KmsKeyId": key}])
    regions.wait_for_status(name, "InSync")
    kms.schedule_key_deletion(KeyId=key)
    for label in [*values, "AWSCURRENT"]:
        with refusal("DecryptionFailure"):
            away.get_secret_value(SecretId=name, VersionStage=label)
    home.update_secret(SecretId=name, Description="other")
    assert f"{key} is pending deletion." in regions.wait_for_status(name, "Failed")["StatusMessage"]
    home.replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": AWAY}])
    regions.wait_for_status(name, "InSync")
    assert {
        label: away.get_secret_value(SecretId=name, VersionStage=label)["SecretString"] for label in values
    } == values


def test_replicating_a_secret_needs_permission_to_decrypt_it(regions, home, name, value):
    home.create_secret(Name=name, SecretString=value, KmsKeyId=make_key(regions.home))
    somebody = user(regions.home, "secretsmanager:*").sm
    with refusal(*NOT_ALLOWED):
        somebody.replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": AWAY}])
    assert regions.status(name) is None


def test_secret_with_a_cross_account_replica_is_not_overwritten(regions, home, away, name, value):
    other = new_account_root(regions.away)
    primary = away.create_secret(Name=name, SecretString=value)["ARN"]
    key = other.kms.create_key(
        Policy=policy(allow_statement(other.arn, "kms:*"), allow_statement(ACCOUNT, "kms:Encrypt"))
    )["KeyMetadata"]["Arn"]
    replica = other.sm.create_secret(Name=name, KmsKeyId=key, CrossAccountPrimaryARN=primary)["ARN"]
    away.associate_cross_account_replica(SecretId=name, CrossAccountReplicaARN=replica)
    home.create_secret(
        Name=name, SecretString="other", AddReplicaRegions=[{"Region": AWAY}], ForceOverwriteReplicaSecret=True
    )
    assert "already exists" in regions.wait_for_status(name, "Failed")["StatusMessage"]
    assert value_of(away, name) == value


def test_promoted_replica_becomes_independent(regions, home, away, name, value):
    made = regions.create_replicated(name, value)
    with refusal(
        "InvalidParameterException",
        "Operation not permitted on a primary secret. Call must be made in replica secret's region.",
    ):
        home.stop_replication_to_replica(SecretId=name)
    stopped = away.stop_replication_to_replica(SecretId=name)
    assert stopped["ARN"] == made["ARN"].replace(HOME, AWAY)
    away.put_secret_value(SecretId=name, SecretString="away")
    home.put_secret_value(SecretId=name, SecretString="home")
    wait_for(lambda: regions.status(name) is None, ARRIVES_SECONDS, "the former primary to hear of it")
    assert (value_of(home, name), value_of(away, name)) == ("home", "away")
    with refusal("InvalidParameterException", "Operation not permitted on a primary/standalone secret."):
        away.stop_replication_to_replica(SecretId=name)
    away.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    assert value_of(home, name) == "home"


@LONG
def test_former_primary_region_turns_read_only_and_follows_after_rejoin(regions, home, away, name, value):
    key = make_key(regions.home)
    kept = regions.create_replicated(new_name(), value, KmsKeyId=key)["Name"]
    regions.create_replicated(name, value, KmsKeyId=key)
    regions.cut()
    try:
        late = home.put_secret_value(SecretId=name, SecretString="never arrived")["VersionId"]
        plan = json.loads(
            regions.region_command(regions.away, "promote", "--from", HOME, "--dry-run", "--format", "json")
        )
        assert plan["replicas"] > 0 and not plan["is_promoted"]
        regions.region_command(regions.away, "promote", "--from", HOME, "--accept-data-loss")
        away.put_secret_value(SecretId=name, SecretString="newer")
    finally:
        regions.heal()
    wait_for(
        lambda: home.describe_secret(SecretId=name).get("PrimaryRegion") == AWAY, 60, "the former primary to hear of it"
    )
    with refusal("InvalidParameterException", READ_ONLY):
        home.put_secret_value(SecretId=name, SecretString="x")
    assert value_of(home, name) == "never arrived"
    finding = wait_for_finding(regions.home, "region-rejoin-needed", f"region {AWAY}")
    assert finding["severity"] == "critical" and "This is plan" in run_advice(finding)
    assert (
        f"conclave region rejoin {AWAY}"
        in wait_for_finding(regions.away, "region-not-rejoined", f"region {HOME}")["advice"]
    )
    assert f"Run: conclave region rejoin {AWAY}" in regions.region_command(regions.home, "list")
    assert "\x1b[31mrejoin\x1b[0m" in run_in_terminal(
        "region", "list", "--data-dir", regions.home.data, TERM="xterm", NO_COLOR=""
    )
    plan = json.loads(regions.region_command(regions.home, "rejoin", AWAY, "--dry-run", "--format", "json"))
    assert [row["lost_versions"] for row in plan["secrets"] if row["name"] == name] == [[late]]
    regions.wait_until_delivered(regions.away)
    home.stop_replication_to_replica(SecretId=kept)
    regions.region_command(regions.home, "rejoin", AWAY, "--accept-data-loss")
    wait_for(lambda: value_of(home, name) == "newer", ARRIVES_SECONDS, "the former primary to follow")
    assert home.describe_secret(SecretId=name)["KmsKeyId"] == key

    regions.wait_until_delivered(regions.home)
    away.put_secret_value(SecretId=kept, SecretString="forced")
    away.replicate_secret_to_regions(
        SecretId=kept, AddReplicaRegions=[{"Region": HOME}], ForceOverwriteReplicaSecret=True
    )
    wait_for(lambda: value_of(home, kept) == "forced", ARRIVES_SECONDS, "the secret that was kept to be overwritten")
    wait_for_no_finding(regions.home, "region-rejoin-needed")
    wait_for_no_finding(regions.away, "region-not-rejoined")
    assert not regions.region_json(regions.home, "list")["regions"][0]["needs_rejoin"]


def test_replicas_must_be_removed_before_their_primary_is_deleted(regions, home, away, name, value):
    made = regions.create_replicated(name, value)
    for options in ({}, {"ForceDeleteWithoutRecovery": True}):
        with refusal(
            "InvalidParameterException",
            f"You can't delete secret {made['ARN']} that still has replica regions [{AWAY}].",
        ):
            home.delete_secret(SecretId=name, **options)
    # Terraform makes these two calls back to back, without waiting in between.
    assert home.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[AWAY])["ReplicationStatus"] == []
    home.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    wait_for(lambda: value_of(away, name) is None, ARRIVES_SECONDS, "the replica to go")


def test_no_plaintext_value_is_written_to_disk(regions, name):
    value = new_value()
    regions.create_replicated(name, value)
    assert not files_containing(value.encode(), regions.directory)


def test_restored_region_catches_up_and_deletes_nothing(regions, home, away, tmp_path):
    same, changed, removed, moved, added = (new_name() for _ in range(5))
    for name in (same, changed, removed, moved):
        regions.create_replicated(name, "old")
    assert (
        conclave("operator", "snapshot", "save", tmp_path / "snapshot", "--data-dir", regions.away.data).returncode == 0
    )
    home.put_secret_value(SecretId=changed, SecretString="new")
    home.remove_regions_from_replication(SecretId=removed, RemoveReplicaRegions=[AWAY])
    regions.create_replicated(added, "new")
    wait_for(lambda: value_of(away, removed) is None, ARRIVES_SECONDS, "the replica to go")
    # After these calls, the snapshot holds the only copy of the secret `moved`.
    away.stop_replication_to_replica(SecretId=moved)
    wait_for(lambda: regions.status(moved) is None, ARRIVES_SECONDS, "the primary to hear of the promotion")
    home.delete_secret(SecretId=moved, ForceDeleteWithoutRecovery=True)
    regions.wait_until_delivered(regions.home)

    regions.restore(regions.away, tmp_path / "snapshot")
    wait_for_finding(regions.away, "region-paused", f"region {HOME}")
    regions.region_command(regions.away, "resume", HOME)
    wait_for_no_finding(regions.away, "region-paused")
    regions.wait_until_delivered(regions.away)
    assert (value_of(away, moved), value_of(away, removed)) == ("old", "old")
    wait_for(lambda: "have no primary any more" in regions.away.log_tail(50), ARRIVES_SECONDS, "the warning")
    away.stop_replication_to_replica(SecretId=moved)
    away.put_secret_value(SecretId=moved, SecretString="own")
    home.put_secret_value(SecretId=removed, SecretString="new")
    home.replicate_secret_to_regions(SecretId=removed, AddReplicaRegions=[{"Region": AWAY}])
    expected = {same: "old", changed: "new", removed: "new", moved: "own", added: "new"}
    wait_for(
        lambda: {name: value_of(away, name) for name in expected} == expected,
        60,
        "the replicas to be as their primaries",
    )
