"""What replicas must not get around or destroy: the rights of a secret in another region, a revocation, and the history of a former primary."""
from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from support import audit
from support.functions import policy
from support.identities import as_somebody
from support.keys import Somebody, let, make_key, outcome, user
from support.marks import LONG
from support.node import ACCOUNT, Node, new_name
from support.operator import conclave, refusal
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.release import previous
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")

EVERYTHING = {"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*"}
ONLY_AT_HOME = {**EVERYTHING, "Resource": f"arn:aws:secretsmanager:{HOME}:{ACCOUNT}:secret:*"}
FORCED = {"AddReplicaRegions": [{"Region": AWAY}], "ForceOverwriteReplicaSecret": True}


def deny(action: str = "secretsmanager:*", **more: Any) -> dict:
    return {"Effect": "Deny", "Action": action, "Resource": "*", **more}


@contextmanager
def paired(directory: Path, **options: Any) -> Iterator[Regions]:
    made = Regions(directory, **options)
    try:
        yield made
    finally:
        # A node that is asked to stop waits for the connections that clients keep.
        for node in made.nodes:
            node.kill()
        made.end()


@pytest.fixture(scope="module")
def regions(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Regions]:
    """They share their accounts."""
    with paired(tmp_path_factory.mktemp("guards")) as made:
        made.operate(made.away, "accounts", "follow", HOME)
        made.operate(made.home, "accounts", "share", AWAY)
        yield made


@pytest.fixture
def apart(tmp_path: Path) -> Iterator[Regions]:
    """Each has its own accounts."""
    with paired(tmp_path) as made:
        yield made


@pytest.fixture
def mixed(tmp_path: Path) -> Iterator[Regions]:
    """The second runs the last release."""
    last = previous("--0.8")
    with paired(tmp_path, away_binary=last) as made:
        yield made


def allowed(node: Node, *statements: dict) -> Somebody:
    somebody = user(node)
    node.client(service="iam").put_user_policy(UserName=somebody.credentials["UserName"], PolicyName="own", PolicyDocument=policy(*statements))
    return somebody


def read(node: Node, name: str, **members: str) -> str | None:
    client = node.client()
    try:
        return client.get_secret_value(SecretId=name, **members)["SecretString"]
    except client.exceptions.ResourceNotFoundException:
        return None


def settled(node: Node, name: str) -> dict:
    """The status of the secret's one replica, once the other region has answered."""
    def answered() -> dict | None:
        row = node.client().describe_secret(SecretId=name)["ReplicationStatus"][0]
        return row if row["Status"] != "InProgress" and "has not taken" not in row["StatusMessage"] else None

    return wait_for(answered, ARRIVES_SECONDS, "the other region to answer")


def versions(node: Node, name: str) -> set[str]:
    return {row["VersionId"] for row in node.client().list_secret_version_ids(SecretId=name, IncludeDeprecated=True, MaxResults=100)["Versions"]}


@pytest.mark.parametrize(("own", "theirs"), [
    pytest.param([ONLY_AT_HOME], None, id="no right in that region"),
    pytest.param([EVERYTHING, deny(Condition={"StringNotEquals": {"aws:RequestedRegion": HOME}})], None, id="a Deny of other regions"),
    pytest.param([EVERYTHING, deny(Condition={"StringEquals": {"aws:ResourceTag/tier": "gold"}})], None, id="a Deny by its tags"),
    pytest.param([EVERYTHING], "secretsmanager:*", id="its policy denies the caller"),
    pytest.param([EVERYTHING], "secretsmanager:DeleteSecret", id="its policy denies deletion"),
    pytest.param([EVERYTHING], "secretsmanager:PutSecretValue", id="its policy denies writes"),
])
def test_a_forced_replica_does_not_overwrite_what_its_caller_may_not(regions, name, own, theirs):
    away, caller = regions.away.client(), allowed(regions.home, *own)
    away.create_secret(Name=name, SecretString="theirs", Tags=[{"Key": "tier", "Value": "gold"}])
    if theirs:
        wait_for(lambda: outcome(as_somebody(regions.away, caller.credentials).list_secrets) == "ok", ARRIVES_SECONDS, "the user to arrive")
        away.put_resource_policy(SecretId=name, ResourcePolicy=policy(deny(theirs, Principal={"AWS": caller.arn})))
    caller.sm.create_secret(Name=name, SecretString="mine", **FORCED)
    row = settled(regions.home, name)
    assert (row["Status"], read(regions.away, name)) == ("Failed", "theirs")
    assert row["StatusMessage"].endswith(f"already exists in region {AWAY}. The caller is not authorized to overwrite it.")
    caller.sm.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[AWAY])
    regions.wait_until_delivered(regions.home)
    assert read(regions.away, name) == "theirs"


def test_force_needs_no_right_where_the_name_is_free(regions, name):
    allowed(regions.home, ONLY_AT_HOME).sm.create_secret(Name=name, SecretString="mine", **FORCED)
    assert (settled(regions.home, name)["Status"], read(regions.away, name)) == ("InSync", "mine")


def test_a_forced_replica_goes_by_the_session_that_asked_for_it(regions, name):
    iam, role = regions.home.client(service="iam"), new_name("role")
    trust = policy({"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"})
    arn = iam.create_role(RoleName=role, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName=role, PolicyName="own", PolicyDocument=policy(EVERYTHING))
    sts = as_somebody(regions.home, user(regions.home, "sts:AssumeRole").credentials, "sts")
    regions.away.client().create_secret(Name=name, SecretString="theirs")
    regions.home.client().create_secret(Name=name, SecretString="mine")
    for limit, expected in ((ONLY_AT_HOME, ("Failed", "theirs")), (EVERYTHING, ("InSync", "mine"))):
        session = sts.assume_role(RoleArn=arn, RoleSessionName="job", Policy=policy(limit))["Credentials"]
        as_somebody(regions.home, session).replicate_secret_to_regions(SecretId=name, **FORCED)
        assert (settled(regions.home, name)["Status"], read(regions.away, name)) == expected


def test_a_forced_replica_that_waits_ends_with_its_callers_key(regions, name):
    caller = allowed(regions.home, EVERYTHING)
    regions.away.client().create_secret(Name=name, SecretString="theirs")
    regions.operate(regions.home, "pause", AWAY)
    try:
        caller.sm.create_secret(Name=name, SecretString="mine", **FORCED)
        key = {member: caller.credentials[member] for member in ("UserName", "AccessKeyId")}
        regions.home.client(service="iam").update_access_key(Status="Inactive", **key)
    finally:
        regions.operate(regions.home, "resume", AWAY)
    assert (settled(regions.home, name)["Status"], read(regions.away, name)) == ("Failed", "theirs")
    # The refusal is final.
    regions.home.client(service="iam").update_access_key(Status="Active", **key)
    regions.home.client().put_secret_value(SecretId=name, SecretString="later")
    regions.wait_until_delivered(regions.home)
    assert read(regions.away, name) == "theirs"


@LONG
def test_an_overwritten_secret_can_be_restored_after_the_replica_is_gone_and_the_keys_are_rotated(apart, name):
    away, caller = apart.away.client(), allowed(apart.home, EVERYTHING)
    first = away.create_secret(Name=name, SecretString="0", Description="theirs", Tags=[{"Key": "a", "Value": "b"}])
    for number in range(1, 4):
        away.put_secret_value(SecretId=name, SecretString=str(number))
    away.put_resource_policy(SecretId=name, ResourcePolicy=policy(let(ACCOUNT, "secretsmanager:GetSecretValue")))

    def everything() -> tuple:
        described = away.describe_secret(SecretId=name)
        facts = [described[member] for member in ("ARN", "Description", "Tags", "VersionIdsToStages")]
        return facts, away.get_resource_policy(SecretId=name)["ResourcePolicy"], versions(apart.away, name)

    before = everything()
    caller.sm.create_secret(Name=name, SecretString="mine", **FORCED)
    assert (settled(apart.home, name)["Status"], read(apart.away, name), read(apart.away, first["ARN"])) == ("InSync", "mine", None)
    assert [(row["arn"], row["replaced_by"]) for row in apart.ask(apart.away, "replaced", "list")["secrets"]] == [(first["ARN"], HOME)]
    restore = ("region", "replaced", "restore", first["ARN"], "--data-dir", apart.away.data)
    assert "another secret has the name" in refusal(conclave(*restore))

    caller.sm.remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[AWAY])
    wait_for(lambda: read(apart.away, name) is None, ARRIVES_SECONDS, "the replica to go")
    rotated = conclave("operator", "rotate-keys", "--data-dir", apart.away.data)
    assert rotated.returncode == 0, rotated.stderr
    assert conclave(*restore).returncode == 0
    assert everything() == before
    assert (read(apart.away, name), read(apart.away, name, VersionId=first["VersionId"])) == ("3", "0")
    assert "no replaced secret has that ARN" in refusal(conclave(*restore))


@LONG
def test_in_a_region_of_the_last_release_only_the_root_overwrites(mixed, name):
    mixed.away.client().create_secret(Name=name, SecretString="theirs")
    allowed(mixed.home, EVERYTHING).sm.create_secret(Name=name, SecretString="mine", **FORCED)
    assert "only the account's root" in settled(mixed.home, name)["StatusMessage"] and read(mixed.away, name) == "theirs"
    mixed.home.client().replicate_secret_to_regions(SecretId=name, **FORCED)
    assert (settled(mixed.home, name)["Status"], read(mixed.away, name)) == ("InSync", "mine")


@LONG
def test_a_region_of_the_last_release_overwrites_no_secret_with_a_deny(mixed):
    new, old = mixed.home.client(), mixed.away.client()
    statements = {"open": let(ACCOUNT, "secretsmanager:GetSecretValue"), "guarded": deny("secretsmanager:DeleteSecret", Principal="*")}
    for name, statement in statements.items():
        new.create_secret(Name=name, SecretString="ours")
        new.put_resource_policy(SecretId=name, ResourcePolicy=policy(statement))
        old.create_secret(Name=name, SecretString="forced", AddReplicaRegions=[{"Region": HOME}], ForceOverwriteReplicaSecret=True)
        settled(mixed.away, name)
    assert (read(mixed.home, "open"), read(mixed.home, "guarded")) == ("forced", "ours")
    assert len(mixed.ask(mixed.home, "replaced", "list")["secrets"]) == 1


@LONG
def test_while_an_upgrade_is_held_the_callers_own_policies_decide(mixed):
    held = mixed.away
    assert conclave("cluster", "upgrade", "--hold", "--data-dir", held.data).returncode == 0
    held.kill()
    held.binary = mixed.home.binary
    mixed.start(held)
    only_there = {**EVERYTHING, "Resource": f"arn:aws:secretsmanager:{AWAY}:{ACCOUNT}:secret:*"}
    for name, statement, expected in (("refused", only_there, "ours"), ("allowed", EVERYTHING, "forced")):
        mixed.home.client().create_secret(Name=name, SecretString="ours")
        allowed(held, statement).sm.create_secret(
            Name=name, SecretString="forced", AddReplicaRegions=[{"Region": HOME}], ForceOverwriteReplicaSecret=True)
        settled(held, name)
        assert read(mixed.home, name) == expected
    assert not mixed.ask(held, "rejoin", HOME)["keeps_history"]


@LONG
@pytest.mark.parametrize("size", [10, 60_000], ids=["one batch", "several batches"])
@pytest.mark.parametrize("side", ["home", "away"])
def test_a_revocation_reaches_a_replica_whose_value_is_stuck(regions, name, side, size):
    home, away, reader = regions.home.client(), regions.away.client(), user(regions.home)
    node = getattr(regions, side)
    key, kms = make_key(node), node.client(service="kms")
    home.create_secret(
        Name=name, SecretString="old", Tags=[{"Key": "team", "Value": "red"}], **({"KmsKeyId": key} if side == "home" else {}),
        AddReplicaRegions=[{"Region": AWAY, **({"KmsKeyId": key} if side == "away" else {})}])
    home.put_resource_policy(SecretId=name, ResourcePolicy=policy(let(reader.arn, "secretsmanager:DescribeSecret")))
    describe = as_somebody(regions.away, reader.credentials).describe_secret
    wait_for(lambda: outcome(describe, SecretId=name) == "ok", ARRIVES_SECONDS, "the right to arrive")

    regions.operate(regions.home, "pause", AWAY)
    try:
        for number in range(5):
            home.put_secret_value(SecretId=name, SecretString=str(number) * size, VersionStages=[f"L{number}"])
        kms.disable_key(KeyId=key)
        home.delete_resource_policy(SecretId=name)
        home.untag_resource(SecretId=name, TagKeys=["team"])
    finally:
        regions.operate(regions.home, "resume", AWAY)
    try:
        assert settled(regions.home, name)["Status"] == "Failed"
        assert (outcome(describe, SecretId=name), away.describe_secret(SecretId=name)["Tags"]) == ("AccessDeniedException", [])
    finally:
        kms.enable_key(KeyId=key)
    regions.wait_for_status(name, "InSync")
    assert read(regions.away, name, VersionStage="L4") == "4" * size


@LONG
def test_changes_of_accounts_count_as_lag_while_a_region_is_paused(tmp_path):
    with paired(tmp_path) as regions:
        home = regions.home
        home.kill()
        home.options += ["--ops-listen", "127.0.0.1:0"]
        regions.start(home)
        regions.operate(regions.away, "accounts", "follow", HOME)
        regions.operate(home, "accounts", "share", AWAY)
        somebody = user(home, "secretsmanager:ListSecrets")
        there = as_somebody(regions.away, somebody.credentials).list_secrets
        wait_for(lambda: outcome(there) == "ok", ARRIVES_SECONDS, "the key to arrive")
        regions.wait_until_delivered(home)

        regions.operate(home, "pause", AWAY)
        # Keys of KMS are each region's own.
        make_key(home)
        assert regions.ask(home, "list")["regions"][0]["pending_changes"] == 0
        home.client(service="iam").delete_access_key(UserName=somebody.credentials["UserName"], AccessKeyId=somebody.credentials["AccessKeyId"])
        row = regions.ask(home, "list")["regions"][0]
        assert row["pending_changes"] == 1 and row["pending_accounts"] == 1 and row["lag_seconds"] > 0
        assert f"Changes of accounts wait for {AWAY}" in regions.operate(home, "list")
        shown = audit.metrics(home)
        assert shown[f'conclave_region_waiting_changes{{region="{AWAY}"}}'] == 1 and shown[f'conclave_region_lag_seconds{{region="{AWAY}"}}'] > 0

        regions.operate(home, "resume", AWAY)
        regions.wait_until_delivered(home)
        assert outcome(there) == "UnrecognizedClientException"
        regions.operate(home, "pause", AWAY)
        user(home)
        assert "that it will never get: 1" in regions.operate(home, "remove", AWAY)


def with_history(regions: Regions, name: str) -> dict[str, str]:
    """A replicated secret with six versions: their values by id."""
    values = {regions.replicated(name, "0")["VersionId"]: "0"}
    for number in range(1, 6):
        values[regions.home.client().put_secret_value(SecretId=name, SecretString=str(number))["VersionId"]] = str(number)
    regions.wait_until_delivered(regions.home)
    return values


def take_over(regions: Regions) -> None:
    regions.operate(regions.away, "promote", "--from", HOME, "--accept-data-loss")
    regions.wait_until_delivered(regions.away)


@LONG
def test_a_former_primary_keeps_its_history_when_it_rejoins(apart, name):
    values = with_history(apart, name)
    take_over(apart)
    plan = apart.ask(apart.home, "rejoin", AWAY)
    apart.operate(apart.home, "rejoin", AWAY, "--accept-data-loss")
    for value in ("6", "7", "8"):
        apart.away.client().put_secret_value(SecretId=name, SecretString=value)
        wait_for(lambda value=value: read(apart.home, name) == value, ARRIVES_SECONDS, "the former primary to follow")
    assert {version: read(apart.home, name, VersionId=version) for version in values} == values
    assert len(versions(apart.home, name)) == 8, "of the new primary's versions, only those with labels"
    assert [(row["kept_version_count"], row["removed_versions"]) for row in plan["secrets"]] == [(6, [])]

    # The history is nowhere else, so the removal of the replica leaves a recovery window.
    apart.away.client().remove_regions_from_replication(SecretId=name, RemoveReplicaRegions=[HOME])
    wait_for(lambda: read(apart.home, name) is None, ARRIVES_SECONDS, "the replica to go")
    apart.operate(apart.home, "replaced", "restore", apart.ask(apart.home, "replaced", "list")["secrets"][0]["arn"])
    assert versions(apart.home, name) >= set(values)


def test_a_rejoin_does_what_its_plan_listed_and_no_more(apart, name):
    values = with_history(apart, name)
    promotion = apart.ask(apart.away, "promote", "--from", HOME)["plan"]
    apart.replicated("second", "x")
    stale = conclave("region", "promote", "--from", HOME, "--accept-data-loss", "--plan", promotion, "--data-dir", apart.away.data)
    assert "not the one that you agreed to" in refusal(stale)
    take_over(apart)

    rejoin = ("rejoin", AWAY, "--discard-history")
    earlier = apart.ask(apart.home, *rejoin)["plan"]
    apart.replicated("third", "x")
    take_over(apart)
    stale = conclave("region", *rejoin, "--accept-data-loss", "--plan", earlier, "--data-dir", apart.home.data)
    assert "not the one that you agreed to" in refusal(stale)

    plan, text = apart.ask(apart.home, *rejoin), apart.operate(apart.home, *rejoin)
    assert [row["removed_versions"] for row in plan["secrets"] if row["name"] == name] == [list(values)]
    assert all(version in text for version in values) and plan["plan"] in text
    assert json.loads(apart.operate(apart.home, *rejoin, "--accept-data-loss", "--plan", plan["plan"], "--format", "json"))["is_done"]
    wait_for(lambda: versions(apart.home, name) == set(list(values)[-2:]), ARRIVES_SECONDS, "the history to go")
