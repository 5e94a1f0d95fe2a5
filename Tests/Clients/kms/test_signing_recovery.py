"""Signing and HMAC keys in backups, key rotations, salvage and standby regions."""

from __future__ import annotations

import json

import pytest

from harness.state_file import StateFile
from support.copies import command_output
from support.findings import wait_for_finding
from support.keys import outcome
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.regions import AWAY
from support.signing_keys import MAC, SIGN, signing_key
from support.standby import wait_for_value
from support.standby_access import create_key, error_code
from support.waiting import wait_for

pytestmark = pytest.mark.about("kms", "backups", "replicas")


@pytest.fixture
def restore(tmp_path):
    """Returns a function that restores a source and starts the copy. It returns a client of KMS and the report."""
    copy = Node(tmp_path / "copy")

    def run(original, source, *options):
        copy.options = ["--seal-key-file", str(original.data / "seal.key")]
        copy.secret_access_key = original.secret_access_key
        report = conclave(
            "operator",
            "snapshot",
            "restore",
            source,
            *options,
            "--data-dir",
            copy.data,
            *copy.options,
            "--format",
            "json",
        )
        assert report.returncode == 0, report.stderr
        command_output(copy.start(), "cluster", "verify")
        return copy.client(service="kms"), json.loads(report.stdout)

    yield run
    copy.end()


def test_keys_survive_a_key_rotation_and_a_restore(own_node, restore, tmp_path):
    kms = own_node.client(service="kms")
    key, mac_key = signing_key(kms), signing_key(kms, "HMAC_256")
    mac = kms.generate_mac(KeyId=mac_key, **MAC)["Mac"]
    command_output(own_node, "operator", "rotate-keys")
    command_output(own_node, "operator", "snapshot", "save", tmp_path / "snapshot")
    copy, _ = restore(own_node, tmp_path / "snapshot")
    assert kms.verify(KeyId=key, **SIGN, Signature=copy.sign(KeyId=key, **SIGN)["Signature"])["SignatureValid"]
    assert copy.verify_mac(KeyId=mac_key, **MAC, Mac=mac)["MacValid"]


@LONG
@pytest.mark.parametrize("table", ["keyMaterial", "keys"])
def test_salvage_removes_a_damaged_key_and_keeps_the_others(own_node, restore, table):
    kms = own_node.client(service="kms")
    lost, intact = signing_key(kms), signing_key(kms)
    kms.create_alias(AliasName="alias/lost", TargetKeyId=lost)
    signature = kms.sign(KeyId=intact, **SIGN)["Signature"]
    assert own_node.stop() == 0
    file = StateFile(own_node.data)
    file.corrupt_value(file.row(table, lost.split("/")[-1].encode()))
    copy, report = restore(own_node, own_node.data, "--salvage")
    assert [loss["text"] for loss in report["lost"] if loss["subject"] == lost][0].startswith("is lost; create a new")
    assert outcome(copy.sign, KeyId=lost, **SIGN) == "NotFoundException"
    assert "alias/lost" not in [alias["AliasName"] for alias in copy.list_aliases()["Aliases"]]
    assert copy.verify(KeyId=intact, **SIGN, Signature=signature)["SignatureValid"]


@LONG
def test_signing_key_matches_no_alias_of_the_other_region(standby):
    home, away = standby.nodes
    for encrypting, signing, alias in ((home, away, "alias/prod"), (away, home, "alias/release")):
        create_key(encrypting, alias)
        key = create_key(signing, alias, KeySpec="ECC_NIST_P256", KeyUsage="SIGN_VERIFY")
    home.client(service="kms").disable_key(KeyId=key)
    standby.region_command(home, "standby", "add", AWAY)
    home.client().create_secret(Name="db", SecretString="value", KmsKeyId="alias/prod")
    assert "no KMS key with the same alias" in wait_for_finding(home, "standby-replica-failed")["text"]
    assert error_code(away.client().get_secret_value, SecretId="db")

    away.client(service="kms").delete_alias(AliasName="alias/prod")
    create_key(away, "alias/prod")
    wait_for_value(away, "db", "value")

    def check():
        done = conclave("region", "standby", "check", AWAY, "--data-dir", home.data, "--format", "json")
        report = json.loads(done.stdout)["reports"][0]
        return {item["code"]: item["text"] for item in report["items"] + report["warnings"]}

    wait_for(lambda: "standby-kms-signing" in check(), 60, "the warning", every=0.5)
    assert [code for code, text in check().items() if "alias/release" in text] == ["standby-kms-signing"]
