"""Restoring a replaced item ends the rules of its primary's KMS key only with consent."""

from __future__ import annotations

import pytest

from support.marks import LONG
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, Regions
from support.standby import wait_for_value
from support.standby_access import create_key, policy, wait_for_decryption
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")

ALLOW = {"Effect": "Allow", "Action": "kms:*", "Resource": "*", "Principal": {"AWS": "arn:aws:iam::123456789012:root"}}
DENY = {**ALLOW, "Effect": "Deny", "Action": "kms:Decrypt"}


@LONG
def test_only_an_item_whose_key_differs_needs_consent(standby: Regions) -> None:
    home, away = standby.nodes
    secrets, ssm = home.client(), home.client(service="ssm")
    keys = {name: [create_key(node, f"alias/{name}") for node in standby.nodes] for name in ("equal", "denied")}
    standby.region_command(home, "standby", "add", AWAY)
    for name in keys:
        secrets.create_secret(Name=name, SecretString="1", KmsKeyId=f"alias/{name}")
        ssm.put_parameter(Name=f"/p/{name}", Value="1", Type="SecureString", KeyId=f"alias/{name}")
        wait_for_value(away, name, "1")
        wait_for_decryption(away, f"/p/{name}", None)
    home.client(service="kms").put_key_policy(KeyId=keys["denied"][0], Policy=policy(ALLOW, DENY))
    for name in keys:
        secrets.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
        ssm.delete_parameter(Name=f"/p/{name}")

    def restore(*arguments: str):
        return conclave("region", "replaced", "restore", *arguments, "--data-dir", away.data)

    for name in ("equal", "/p/equal", "denied", "/p/denied"):
        wait_for(lambda name=name: "different policy" in restore(name, "--dry-run").stderr, ARRIVES_SECONDS, name)
        done = restore(name)
        if "denied" in name:
            assert done.returncode == 1 and "add --yes" in done.stderr
            done = restore(name, "--yes")
        assert done.returncode == 0 and "is back" in done.stdout, done.stderr


@LONG
def test_a_key_that_is_no_longer_compared_needs_consent(standby: Regions) -> None:
    home, away = standby.nodes
    for node in standby.nodes:
        create_key(node, "alias/db")
    standby.region_command(home, "standby", "add", AWAY)
    home.client().create_secret(Name="db", SecretString="1", KmsKeyId="alias/db")
    wait_for_value(away, "db", "1")
    home.client().delete_secret(SecretId="db", ForceDeleteWithoutRecovery=True)
    restore = ("region", "replaced", "restore", "db", "--data-dir", away.data)
    wait_for(lambda: conclave(*restore, "--dry-run").returncode == 0, ARRIVES_SECONDS, "the deletion")
    home.client(service="kms").delete_alias(AliasName="alias/db")
    wait_for(lambda: "may differ" in conclave(*restore, "--dry-run").stderr, ARRIVES_SECONDS, "the warning")
    assert "add --yes" in conclave(*restore).stderr
