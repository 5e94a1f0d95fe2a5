"""Replication must not bypass permissions in another region, hold back a revocation, or destroy a former primary's
history.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from support.functions import policy
from support.identities import client_with_credentials
from support.keys import Identity, allow_statement, make_key, outcome, user
from support.marks import LONG
from support.metrics import metrics
from support.node import ACCOUNT, Node, new_name
from support.operator import conclave, refusal
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.running import running_regions
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")

ALLOW_ALL = {"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*"}
ALLOW_HOME_REGION = {**ALLOW_ALL, "Resource": f"arn:aws:secretsmanager:{HOME}:{ACCOUNT}:secret:*"}
FORCED_REPLICA = {"AddReplicaRegions": [{"Region": AWAY}], "ForceOverwriteReplicaSecret": True}


def deny(action: str = "secretsmanager:*", **more: Any) -> dict:
    return {"Effect": "Deny", "Action": action, "Resource": "*", **more}


@pytest.fixture(scope="module")
def regions(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Regions]:
    """Two paired regions that share their accounts."""
    with running_regions(tmp_path_factory.mktemp("guards")) as made:
        made.region_command(made.away, "accounts", "follow", HOME)
        made.region_command(made.home, "accounts", "share", AWAY)
        yield made


@pytest.fixture
def separate_regions(tmp_path: Path) -> Iterator[Regions]:
    """Two paired regions, each with its own accounts."""
    with running_regions(tmp_path) as made:
        yield made


def user_with_policy(node: Node, *statements: dict) -> Identity:
    somebody = user(node)
    node.client(service="iam").put_user_policy(
        UserName=somebody.credentials["UserName"], PolicyName="own", PolicyDocument=policy(*statements)
    )
    return somebody


def read(node: Node, name: str, **members: str) -> str | None:
    client = node.client()
    try:
        return client.get_secret_value(SecretId=name, **members)["SecretString"]
    except client.exceptions.ResourceNotFoundException:
        return None


def settled_status(node: Node, name: str) -> dict:
    """Waits until the other region has answered, then returns the status of the secret's only replica."""

    def answered() -> dict | None:
        row = node.client().describe_secret(SecretId=name)["ReplicationStatus"][0]
        return row if row["Status"] != "InProgress" and "has not taken" not in row["StatusMessage"] else None

    return wait_for(answered, ARRIVES_SECONDS, "the other region to answer")


def version_ids(node: Node, name: str) -> set[str]:
    return {
        row["VersionId"]
        for row in node.client().list_secret_version_ids(SecretId=name, IncludeDeprecated=True, MaxResults=100)[
            "Versions"
        ]
    }


@pytest.mark.parametrize(
    ("own", "theirs"),
    [
        pytest.param([ALLOW_HOME_REGION], None, id="no right in that region"),
        pytest.param(
            [ALLOW_ALL, deny(Condition={"StringNotEquals": {"aws:RequestedRegion": HOME}})],
            None,
            id="a Deny of other regions",
        ),
        pytest.param(
            [ALLOW_ALL, deny(Condition={"StringEquals": {"aws:ResourceTag/tier": "gold"}})],
            None,
            id="a Deny by its tags",
        ),
        pytest.param([ALLOW_ALL], "secretsmanager:*", id="its policy denies the caller"),
        pytest.param([ALLOW_ALL], "secretsmanager:DeleteSecret", id="its policy denies deletion"),
        pytest.param([ALLOW_ALL], "secretsmanager:PutSecretValue", id="its policy denies writes"),
    ],
)
def test_forced_replica_needs_permission_to_overwrite_the_existing_secret(regions, name, own, theirs):
    away = regions.away.client()
    caller = user_with_policy(regions.home, *own)
    away.create_secret(Name=name, SecretString="theirs", Tags=[{"Key": "tier", "Value": "gold"}])
    if theirs:
        wait_for(
            lambda: outcome(client_with_credentials(regions.away, caller.credentials).list_secrets) == "ok",
            ARRIVES_SECONDS,
            "the user to arrive",
        )
        away.put_resource_policy(SecretId=name, ResourcePolicy=policy(deny(theirs, Principal={"AWS": caller.arn})))
    caller.sm.create_secret(Name=name, SecretString="mine", **FORCED_REPLICA)
    row = settled_status(regions.home, name)
    assert (row["Status"], read(regions.away, name)) == ("Failed", "theirs")
    assert row["StatusMessage"].endswith(
        f"already exists in region {AWAY}. The caller is not authorized to overwrite it."
    )
    caller.sm.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[AWAY])
    regions.wait_until_delivered(regions.home)
    assert read(regions.away, name) == "theirs"


def test_forced_replica_needs_no_extra_permission_if_the_name_is_free(regions, name):
    user_with_policy(regions.home, ALLOW_HOME_REGION).sm.create_secret(Name=name, SecretString="mine", **FORCED_REPLICA)
    assert (settled_status(regions.home, name)["Status"], read(regions.away, name)) == ("InSync", "mine")


def test_forced_replica_honors_the_session_policy_of_its_caller(regions, name):
    iam = regions.home.client(service="iam")
    role = new_name("role")
    trust = policy({"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"})
    arn = iam.create_role(RoleName=role, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName=role, PolicyName="own", PolicyDocument=policy(ALLOW_ALL))
    sts = client_with_credentials(regions.home, user(regions.home, "sts:AssumeRole").credentials, "sts")
    regions.away.client().create_secret(Name=name, SecretString="theirs")
    regions.home.client().create_secret(Name=name, SecretString="mine")
    for limit, expected in ((ALLOW_HOME_REGION, ("Failed", "theirs")), (ALLOW_ALL, ("InSync", "mine"))):
        session = sts.assume_role(RoleArn=arn, RoleSessionName="job", Policy=policy(limit))["Credentials"]
        client_with_credentials(regions.home, session).replicate_secret_to_regions(SecretId=name, **FORCED_REPLICA)
        assert (settled_status(regions.home, name)["Status"], read(regions.away, name)) == expected


def test_pending_forced_replica_fails_once_the_callers_key_is_deactivated(regions, name):
    caller = user_with_policy(regions.home, ALLOW_ALL)
    regions.away.client().create_secret(Name=name, SecretString="theirs")
    regions.region_command(regions.home, "pause", AWAY)
    try:
        caller.sm.create_secret(Name=name, SecretString="mine", **FORCED_REPLICA)
        key = {member: caller.credentials[member] for member in ("UserName", "AccessKeyId")}
        regions.home.client(service="iam").update_access_key(Status="Inactive", **key)
    finally:
        regions.region_command(regions.home, "resume", AWAY)
    assert (settled_status(regions.home, name)["Status"], read(regions.away, name)) == ("Failed", "theirs")
    # The refusal is final: reactivating the key does not revive the overwrite.
    regions.home.client(service="iam").update_access_key(Status="Active", **key)
    regions.home.client().put_secret_value(SecretId=name, SecretString="later")
    regions.wait_until_delivered(regions.home)
    assert read(regions.away, name) == "theirs"


@LONG
def test_overwritten_secret_is_restorable_after_replica_removal_and_key_rotation(separate_regions, name):
    away = separate_regions.away.client()
    caller = user_with_policy(separate_regions.home, ALLOW_ALL)
    first = away.create_secret(Name=name, SecretString="0", Description="theirs", Tags=[{"Key": "a", "Value": "b"}])
    for number in range(1, 4):
        away.put_secret_value(SecretId=name, SecretString=str(number))
    away.put_resource_policy(
        SecretId=name, ResourcePolicy=policy(allow_statement(ACCOUNT, "secretsmanager:GetSecretValue"))
    )

    def secret_state() -> tuple:
        described = away.describe_secret(SecretId=name)
        facts = [described[member] for member in ("ARN", "Description", "Tags", "VersionIdsToStages")]
        return (
            facts,
            away.get_resource_policy(SecretId=name)["ResourcePolicy"],
            version_ids(separate_regions.away, name),
        )

    before = secret_state()
    caller.sm.create_secret(Name=name, SecretString="mine", **FORCED_REPLICA)
    assert (
        settled_status(separate_regions.home, name)["Status"],
        read(separate_regions.away, name),
        read(separate_regions.away, first["ARN"]),
    ) == ("InSync", "mine", None)
    assert [
        (row["arn"], row["replaced_by"])
        for row in separate_regions.region_json(separate_regions.away, "replaced", "list")["secrets"]
    ] == [(first["ARN"], HOME)]
    restore = ("region", "replaced", "restore", first["ARN"], "--data-dir", separate_regions.away.data)
    assert "another secret has the name" in refusal(conclave(*restore))

    caller.sm.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[AWAY])
    wait_for(lambda: read(separate_regions.away, name) is None, ARRIVES_SECONDS, "the replica to go")
    rotated = conclave("operator", "rotate-keys", "--data-dir", separate_regions.away.data)
    assert rotated.returncode == 0, rotated.stderr
    assert conclave(*restore).returncode == 0
    assert secret_state() == before
    assert (read(separate_regions.away, name), read(separate_regions.away, name, VersionId=first["VersionId"])) == (
        "3",
        "0",
    )
    assert "no replaced secret has that ARN" in refusal(conclave(*restore))


@LONG
@pytest.mark.parametrize("size", [10, 60_000], ids=["one batch", "several batches"])
@pytest.mark.parametrize("side", ["home", "away"])
def test_a_revocation_reaches_a_replica_whose_value_is_stuck(regions, name, side, size):
    home = regions.home.client()
    away = regions.away.client()
    reader = user(regions.home)
    node = getattr(regions, side)
    key = make_key(node)
    kms = node.client(service="kms")
    home.create_secret(
        Name=name,
        SecretString="old",
        Tags=[{"Key": "team", "Value": "red"}],
        **({"KmsKeyId": key} if side == "home" else {}),
        AddReplicaRegions=[{"Region": AWAY, **({"KmsKeyId": key} if side == "away" else {})}],
    )
    home.put_resource_policy(
        SecretId=name, ResourcePolicy=policy(allow_statement(reader.arn, "secretsmanager:DescribeSecret"))
    )
    describe = client_with_credentials(regions.away, reader.credentials).describe_secret
    wait_for(lambda: outcome(describe, SecretId=name) == "ok", ARRIVES_SECONDS, "the right to arrive")

    regions.region_command(regions.home, "pause", AWAY)
    try:
        for number in range(5):
            home.put_secret_value(SecretId=name, SecretString=str(number) * size, VersionStages=[f"L{number}"])
        kms.disable_key(KeyId=key)
        home.delete_resource_policy(SecretId=name)
        home.untag_resource(SecretId=name, TagKeys=["team"])
    finally:
        regions.region_command(regions.home, "resume", AWAY)
    try:
        assert settled_status(regions.home, name)["Status"] == "Failed"
        assert (outcome(describe, SecretId=name), away.describe_secret(SecretId=name)["Tags"]) == (
            "AccessDeniedException",
            [],
        )
    finally:
        kms.enable_key(KeyId=key)
    regions.wait_for_status(name, "InSync")
    assert read(regions.away, name, VersionStage="L4") == "4" * size


@LONG
def test_changes_of_accounts_count_as_lag_while_a_region_is_paused(tmp_path):
    with running_regions(tmp_path) as regions:
        home = regions.home
        home.kill()
        home.options += ["--ops-listen", "127.0.0.1:0"]
        regions.start(home)
        regions.region_command(regions.away, "accounts", "follow", HOME)
        shared = conclave("region", "accounts", "share", AWAY, "--data-dir", home.data)
        assert shared.returncode == 0 and "every access key, root keys included" in shared.stderr
        somebody = user(home, "secretsmanager:ListSecrets")
        list_in_away_region = client_with_credentials(regions.away, somebody.credentials).list_secrets
        wait_for(lambda: outcome(list_in_away_region) == "ok", ARRIVES_SECONDS, "the key to arrive")
        regions.wait_until_delivered(home)

        regions.region_command(home, "pause", AWAY)
        # KMS keys are local to a region, so creating one adds no pending change.
        make_key(home)
        assert regions.region_json(home, "list")["regions"][0]["pending_changes"] == 0
        home.client(service="iam").delete_access_key(
            UserName=somebody.credentials["UserName"], AccessKeyId=somebody.credentials["AccessKeyId"]
        )
        row = regions.region_json(home, "list")["regions"][0]
        assert row["pending_changes"] == 1 and row["pending_accounts"] == 1 and row["lag_seconds"] > 0
        assert f"Changes of accounts wait for {AWAY}" in regions.region_command(home, "list")
        samples = metrics(home)
        assert (
            samples[f'conclave_region_waiting_changes{{region="{AWAY}"}}'] == 1
            and samples[f'conclave_region_lag_seconds{{region="{AWAY}"}}'] > 0
        )

        regions.region_command(home, "resume", AWAY)
        regions.wait_until_delivered(home)
        assert outcome(list_in_away_region) == "UnrecognizedClientException"
        regions.region_command(home, "pause", AWAY)
        user(home)
        removed = conclave("region", "remove", AWAY, "--data-dir", home.data)
        assert "that it will never get: 1" in removed.stdout and "keeps the shared access keys" in removed.stderr
        removed = conclave("region", "remove", HOME, "--data-dir", regions.away.data)
        assert removed.returncode == 0 and "keeps the shared access keys" in removed.stderr


def create_with_history(regions: Regions, name: str) -> dict[str, str]:
    """Creates a replicated secret with six versions, and returns their values by version ID."""
    values = {regions.create_replicated(name, "0")["VersionId"]: "0"}
    for number in range(1, 6):
        values[regions.home.client().put_secret_value(SecretId=name, SecretString=str(number))["VersionId"]] = str(
            number
        )
    regions.wait_until_delivered(regions.home)
    return values


def promote_away_region(regions: Regions) -> None:
    regions.region_command(regions.away, "promote", "--from", HOME, "--accept-data-loss")
    regions.wait_until_delivered(regions.away)


@LONG
def test_a_former_primary_keeps_its_history_when_it_rejoins(separate_regions, name):
    values = create_with_history(separate_regions, name)
    promote_away_region(separate_regions)
    plan = separate_regions.region_json(separate_regions.home, "rejoin", AWAY, "--dry-run")
    separate_regions.region_command(separate_regions.home, "rejoin", AWAY, "--accept-data-loss")
    for value in ("6", "7", "8"):
        separate_regions.away.client().put_secret_value(SecretId=name, SecretString=value)
        wait_for(
            lambda value=value: read(separate_regions.home, name) == value,
            ARRIVES_SECONDS,
            "the former primary to follow",
        )
    assert {version: read(separate_regions.home, name, VersionId=version) for version in values} == values
    assert len(version_ids(separate_regions.home, name)) == 8, "of the new primary's versions, only those with labels"
    assert [(row["kept_version_count"], row["removed_versions"]) for row in plan["secrets"]] == [(6, [])]

    # The history exists only in this region, so removing the replica leaves a recovery window.
    separate_regions.away.client().remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[HOME])
    wait_for(lambda: read(separate_regions.home, name) is None, ARRIVES_SECONDS, "the replica to go")
    separate_regions.region_command(
        separate_regions.home,
        "replaced",
        "restore",
        separate_regions.region_json(separate_regions.home, "replaced", "list")["secrets"][0]["arn"],
    )
    assert version_ids(separate_regions.home, name) >= set(values)


def test_rejoin_does_exactly_what_its_plan_listed(separate_regions, name):
    values = create_with_history(separate_regions, name)
    promotion = separate_regions.region_json(separate_regions.away, "promote", "--from", HOME, "--dry-run")["plan"]
    separate_regions.create_replicated("second", "x")
    stale = conclave(
        "region",
        "promote",
        "--from",
        HOME,
        "--accept-data-loss",
        "--plan",
        promotion,
        "--data-dir",
        separate_regions.away.data,
    )
    assert "not the one that you agreed to" in refusal(stale)
    promote_away_region(separate_regions)

    rejoin = ("rejoin", AWAY, "--discard-history")
    earlier = separate_regions.region_json(separate_regions.home, *rejoin, "--dry-run")["plan"]
    separate_regions.create_replicated("third", "x")
    promote_away_region(separate_regions)
    stale = conclave(
        "region", *rejoin, "--accept-data-loss", "--plan", earlier, "--data-dir", separate_regions.home.data
    )
    assert "not the one that you agreed to" in refusal(stale)

    plan = separate_regions.region_json(separate_regions.home, *rejoin, "--dry-run")
    text = separate_regions.region_command(separate_regions.home, *rejoin, "--dry-run")
    assert [row["removed_versions"] for row in plan["secrets"] if row["name"] == name] == [list(values)]
    assert all(version in text for version in values) and plan["plan"] in text
    assert json.loads(
        separate_regions.region_command(
            separate_regions.home, *rejoin, "--accept-data-loss", "--plan", plan["plan"], "--format", "json"
        )
    )["is_done"]
    wait_for(
        lambda: version_ids(separate_regions.home, name) == set(list(values)[-2:]), ARRIVES_SECONDS, "the history to go"
    )
