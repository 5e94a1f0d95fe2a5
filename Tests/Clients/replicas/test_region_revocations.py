"""Promotions, rejoins and restores revive no access key, and their plans name what else returns."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from support.findings import findings_with_code, wait_for_finding
from support.identities import client_with_credentials, document
from support.marks import LONG
from support.node import ACCESS_KEY_ID, ACCOUNT, Node, new_name
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, THIRD, Regions, share_accounts
from support.running import running_regions
from support.standby import secret_value, stale_client, wait_for_value
from support.waiting import wait_for

pytestmark = [pytest.mark.about("replicas"), LONG]


@pytest.fixture
def three_regions(tmp_path: Path) -> Iterator[Regions]:
    with running_regions(tmp_path, (HOME, AWAY, THIRD)) as regions:
        for node in regions.nodes[1:]:
            share_accounts(regions, node)
        yield regions


def operator(node: Node, *arguments: object) -> str:
    done = conclave("operator", *arguments, "--data-dir", node.data)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def new_user_key(node: Node) -> dict:
    iam = node.client(service="iam")
    return iam.create_access_key(UserName=iam.create_user(UserName=new_name("user-"))["User"]["UserName"])["AccessKey"]


def new_root_key(node: Node) -> dict:
    key = json.loads(operator(node, "account", "root-key", ACCOUNT, "--format", "json"))
    return {"AccessKeyId": key["access_key_id"], "SecretAccessKey": key["secret_access_key"]}


def set_status(node: Node, key: dict, status: str) -> None:
    node.client(service="iam").update_access_key(
        UserName=key["UserName"], AccessKeyId=key["AccessKeyId"], Status=status
    )


def disable_root_key(node: Node, key_id: str, *, is_confirmed: bool) -> None:
    done = conclave("operator", "account", "root-key", ACCOUNT, "--disable", key_id, "--data-dir", node.data)
    assert "is deactivated" in done.stdout and done.returncode == (0 if is_confirmed else 1), done


def revoke(node: Node, deleted: dict, deactivated: dict, root: dict, *, is_confirmed: bool = True) -> None:
    node.client(service="iam").delete_access_key(UserName=deleted["UserName"], AccessKeyId=deleted["AccessKeyId"])
    set_status(node, deactivated, "Inactive")
    disable_root_key(node, root["AccessKeyId"], is_confirmed=is_confirmed)


def works(node: Node, key: dict) -> bool:
    try:
        client_with_credentials(node, key, "sts").get_caller_identity()
    except ClientError as error:
        assert error.response["Error"]["Code"] == "InvalidClientTokenId"
        return False
    return True


def wait_for_keys(regions: Regions, keys: list[dict], *, working: bool) -> None:
    for node in regions.nodes:
        for index, key in enumerate(keys):
            goal = f"key {index} to {'work' if working else 'fail'} in {node.region}"
            wait_for(lambda node=node, key=key: works(node, key) == working, ARRIVES_SECONDS, goal, every=0.3)


def promote_and_heal(regions: Regions) -> None:
    regions.region_command(regions.away, "promote", "--from", HOME, "--accept-data-loss")
    regions.heal()
    wait_for_finding(regions.home, "region-rejoin-needed")


def test_keys_that_a_former_home_revoked_stay_revoked_everywhere(three_regions: Regions) -> None:
    regions = three_regions
    home, away, _ = regions.nodes
    keys = [new_user_key(home), new_user_key(home), new_root_key(home)]
    wait_for_keys(regions, keys, working=True)
    regions.cut()
    revoke(home, *keys, is_confirmed=False)
    undelivered = [new_user_key(home), new_root_key(home)]
    promote_and_heal(regions)
    wait_for_keys(regions, keys, working=False)

    plan = conclave("region", "rejoin", AWAY, "--data-dir", home.data).stdout
    assert all(key["AccessKeyId"] in plan and works(home, key) for key in undelivered), plan
    regions.region_command(home, "rejoin", AWAY, "--accept-data-loss")
    wait_for_keys(regions, [new_user_key(away)], working=True)
    wait_for_keys(regions, keys + undelivered, working=False)
    set_status(away, keys[1], "Active")
    wait_for_keys(regions, [keys[1]], working=True)


@pytest.mark.parametrize("takes_newer", [True, False])
def test_keys_revoked_after_a_snapshot_stay_revoked(standby: Regions, tmp_path: Path, takes_newer: bool) -> None:
    home = standby.home
    keys = [new_user_key(home), new_user_key(home), new_root_key(home), new_root_key(home)]
    operator(home, "snapshot", "save", tmp_path / "snapshot")
    revoke(home, *keys[:3])
    # The policies make the account larger than one page.
    for _ in range(3):
        policy = document("*", Resource="*").replace(" ", "\n" * 60_000, 1)
        user = new_user_key(home)["UserName"]
        home.client(service="iam").put_user_policy(UserName=user, PolicyName="long", PolicyDocument=policy)
    newer = [new_user_key(home), new_root_key(home)]
    wait_for_keys(standby, newer, working=True)
    disable_root_key(standby.away, keys[3]["AccessKeyId"], is_confirmed=False)
    own_key = new_root_key(standby.away)
    standby.restore(home, tmp_path / "snapshot")

    plan = operator(home, "resume", "--yes", *([] if takes_newer else ["--keep-restored"]))
    assert all(key["AccessKeyId"] in plan for key in keys + newer), plan
    wait_for_keys(standby, [new_user_key(home)], working=True)
    wait_for_keys(standby, keys, working=False)
    wait_for_keys(standby, newer, working=takes_newer)
    assert works(standby.away, own_key) and not works(home, own_key)
    assert len(home.client(service="iam").list_users()["Users"]) == (7 if takes_newer else 3)


@pytest.mark.parametrize("options", [(), ("--keep-home-keys",)])
def test_key_deleted_after_leaving_returns_only_on_request(standby: Regions, options: tuple[str, ...]) -> None:
    home, away = standby.nodes
    key = new_user_key(home)
    wait_for_keys(standby, [key], working=True)
    standby.region_command(away, "accounts", "leave")
    away.client(service="iam").delete_access_key(UserName=key["UserName"], AccessKeyId=key["AccessKeyId"])
    standby.region_command(away, "accounts", "follow", HOME)
    wait_for(lambda: "contested" in standby.region_command(away, "accounts", "show"), 30, "the account", every=0.5)
    plan = conclave("region", "accounts", "replace", ACCOUNT, *options, "--data-dir", away.data)
    assert key["AccessKeyId"] in plan.stderr and works(home, key) and not works(away, key)
    standby.region_command(away, "accounts", "replace", ACCOUNT, "--accept-data-loss", *options)
    wait_for_keys(standby, [new_user_key(home)], working=True)
    wait_for_keys(standby, [key], working=bool(options))


def test_rejoin_names_policies_and_deletions_before_it_reverts_them(standby: Regions) -> None:
    home, away = standby.nodes
    secrets, ssm = home.client(), home.client(service="ssm")
    standby.region_command(home, "standby", "add", AWAY, "--prefix", "ruled")
    ssm.put_parameter(Name="ruled-parameter", Value="1", Type="String")
    for name in ("ruled-denied", "ruled-deleted", "ruled-busy"):
        secrets.create_secret(Name=name, SecretString="1")
    standby.create_replicated("requested", "1")
    standby.wait_until_delivered(home)
    standby.cut()
    deny = document("secretsmanager:TagResource", Effect="Deny", Principal="*", Resource="*")
    secrets.put_resource_policy(SecretId="ruled-denied", ResourcePolicy=deny)
    secrets.remove_regions_from_replication(SecretId="requested", RemoveReplicaRegions=[AWAY])
    for name in ("ruled-deleted", "requested"):
        secrets.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    ssm.delete_parameter(Name="ruled-parameter")
    promote_and_heal(standby)
    standby.wait_until_delivered(away)

    def has_returned() -> list[bool]:
        found = [secret_value(home, name, is_stale=True) for name in ("ruled-deleted", "requested")]
        parameters = stale_client(home, "ssm").get_parameters(Names=["ruled-parameter"])["Parameters"]
        return [bool(item) for item in (*found, parameters)]

    assert not any(has_returned())
    plan = standby.region_json(home, "rejoin", AWAY, "--dry-run")
    expected = dict.fromkeys(("ruled-deleted", "requested", "ruled-parameter"), "deletion-reverted")
    for name, effect in {**expected, "ruled-denied": "access-may-widen"}.items():
        assert [row["effects"] for row in plan["differences"] if name in row["name"]] == [[effect]], plan
    for node in standby.nodes:
        check = conclave("region", "standby", "check", "--data-dir", node.data).stdout
        assert "is not ready" in check and "standby-accounts-not-shared" not in check, check

    # Ordinary writes in the new primary do not outdate the plan.
    away.client().put_secret_value(SecretId="ruled-busy", SecretString="2")
    standby.region_command(home, "rejoin", AWAY, "--accept-data-loss", "--plan", plan["plan"])
    wait_for(lambda: all(has_returned()), ARRIVES_SECONDS, "the deleted items to return")
    wait_for_value(home, "ruled-busy", "2")


def test_rejoin_says_that_no_root_key_remains(standby: Regions) -> None:
    standby.cut()
    disable_root_key(standby.home, ACCESS_KEY_ID, is_confirmed=False)
    promote_and_heal(standby)
    plan = conclave("region", "rejoin", AWAY, "--data-dir", standby.home.data).stdout
    assert "keep no root key" in plan and "0 secrets" not in plan and "NEVER ARRIVED" not in plan


def test_accounts_without_a_home_are_a_finding_until_a_promotion(standby: Regions, tmp_path: Path) -> None:
    home, away = standby.nodes
    code = "region-accounts-without-home"
    operator(away, "snapshot", "save", tmp_path / "snapshot")
    standby.create_replicated("moved", "1")
    standby.region_command(home, "switch-over", "--to", AWAY)
    key = new_user_key(away)
    wait_for_keys(standby, [key], working=True)
    standby.restore(away, tmp_path / "snapshot")
    standby.region_command(away, "resume", HOME)
    for node in standby.nodes:
        assert f"promote --from {AWAY}" in wait_for_finding(node, code)["advice"]
    standby.region_command(home, "promote", "--from", AWAY, "--accept-data-loss")
    wait_for_keys(standby, [key], working=True)
    wait_for(lambda: not any(findings_with_code(node, code) for node in standby.nodes), 20, "the findings to end")


def test_promotion_names_what_a_follower_loses_after_both_regions_were_restored(
    standby: Regions, tmp_path: Path
) -> None:
    home, away = standby.nodes
    standby.create_replicated("moved", "1")
    operator(home, "snapshot", "save", tmp_path / "home")
    key = new_user_key(home)
    home.client().put_secret_value(SecretId="moved", SecretString="2")
    wait_for_value(away, "moved", "2")
    wait_for_keys(standby, [key], working=True)
    operator(away, "snapshot", "save", tmp_path / "away")
    standby.region_command(home, "switch-over", "--to", AWAY)
    standby.restore(home, tmp_path / "home")
    standby.region_command(home, "resume", AWAY)
    wait_for_finding(home, "region-rejoin-needed")
    away.kill()
    standby.region_command(home, "rejoin", AWAY, "--accept-data-loss")
    promote = ("region", "promote", "--from", AWAY, "--data-dir", home.data)
    assert "the regions were not compared" in conclave(*promote).stdout
    uncompared = standby.region_json(home, "promote", "--from", AWAY, "--dry-run")["plan"]

    standby.restore(away, tmp_path / "away")
    standby.region_command(away, "resume", HOME)
    wait_for_finding(home, "region-accounts-without-home")
    assert "not the one that you agreed to" in conclave(*promote, "--accept-data-loss", "--plan", uncompared).stderr
    plan = conclave(*promote).stdout
    assert "secret:moved" in plan and key["AccessKeyId"] in plan and f"region promote --from {HOME}" in plan, plan

    alternative = standby.region_json(away, "promote", "--from", HOME, "--dry-run")
    assert alternative["is_compared"] and not alternative["differences"] and "alternative_command" not in alternative
    standby.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    wait_for_value(home, "moved", "2")
    wait_for_keys(standby, [key], working=True)


def test_resume_of_a_standby_names_what_its_restored_primary_lacks(standby: Regions, tmp_path: Path) -> None:
    home, away = standby.nodes
    for name in ("changed", "unchanged"):
        standby.create_replicated(name, "1")
    operator(home, "snapshot", "save", tmp_path / "home")
    home.client().put_secret_value(SecretId="changed", SecretString="2")
    wait_for_value(away, "changed", "2")
    operator(away, "snapshot", "save", tmp_path / "away")
    standby.restore(home, tmp_path / "home")
    operator(home, "resume", "--keep-restored", "--yes")
    standby.restore(away, tmp_path / "away")
    plan = operator(away, "resume", "--dry-run")
    assert "secret:changed" in plan and "secret:unchanged" not in plan and "Nothing is lost" not in plan, plan
    home.kill()
    assert "could not be asked whether it was restored too" in operator(away, "resume", "--dry-run")
    standby.start(home)
    wait_for(lambda: "secret:changed" in operator(away, "resume", "--dry-run"), 60, "the primary to answer")
    assert "secret:changed" in conclave("region", "resume", HOME, "--data-dir", away.data).stderr
