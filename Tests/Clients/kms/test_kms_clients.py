"""Unmodified third-party tools that use KMS."""

from __future__ import annotations

import base64
import os
import shutil
import subprocess

import aws_encryption_sdk
import botocore.session
import pytest
from aws_encryption_sdk.exceptions import DecryptKeyError

from support.keys import make_key
from support.marks import LONG
from support.programs import conda
from support.terraform_cli import terraform_for
from test_awscli import AWS

pytestmark = pytest.mark.about("kms")


@pytest.fixture
def environment(node, tmp_path):
    return {**node.client_environment(), "HOME": str(tmp_path), "AWS_EC2_METADATA_DISABLED": "true"}


@pytest.fixture
def run(environment, tmp_path):
    def printed(*arguments):
        done = subprocess.run(
            arguments,
            env=environment,
            cwd=tmp_path,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    return printed


@LONG
def test_aws_cli_encrypts_and_decrypts(run, tmp_path, value):
    def kms(member, *arguments):
        return run(AWS, "kms", *arguments, "--output", "text", "--query", member).strip()

    (tmp_path / "plain").write_text(value)
    blob = kms(
        "CiphertextBlob", "encrypt", "--key-id", kms("KeyMetadata.KeyId", "create-key"), "--plaintext", "fileb://plain"
    )
    (tmp_path / "blob").write_bytes(base64.b64decode(blob))
    assert base64.b64decode(kms("Plaintext", "decrypt", "--ciphertext-blob", "fileb://blob")) == value.encode()


def test_encryption_sdk_encrypts_and_decrypts(node, environment, monkeypatch, value):
    monkeypatch.setattr(os, "environ", environment)

    def keys(*arns):
        return aws_encryption_sdk.StrictAwsKmsMasterKeyProvider(
            key_ids=arns, botocore_session=botocore.session.Session()
        )

    first = make_key(node)
    second = make_key(node)
    sdk = aws_encryption_sdk.EncryptionSDKClient()
    message, _ = sdk.encrypt(source=value, key_provider=keys(first, second), encryption_context={"app": "shop"})
    assert {sdk.decrypt(source=message, key_provider=keys(key))[0] for key in (first, second)} == {value.encode()}
    node.client(service="kms").disable_key(KeyId=first)
    with pytest.raises(DecryptKeyError):
        sdk.decrypt(source=message, key_provider=keys(first))


@LONG
def test_sops_encrypts_and_decrypts(node, run, tmp_path, value):
    sops = shutil.which("sops") or str(conda("go-sops=3.13.1") / "bin/sops")
    file = tmp_path / "settings.yaml"
    file.write_text(f"password: {value}\n")
    run(sops, "encrypt", "--in-place", "--kms", make_key(node), "--encryption-context", "app:shop", file)
    assert value not in file.read_text() and run(sops, "decrypt", file) == f"password: {value}\n"


@pytest.mark.timeout(600)
@pytest.mark.real
def test_terraform_creates_and_destroys_a_key(node, sm, tmp_path, name):
    terraform = terraform_for(node, "kms.tf", tmp_path)
    kms = node.client(service="kms")
    terraform("init")
    terraform("apply", "-auto-approve", name=name)
    key = kms.describe_key(KeyId=f"alias/{name}")["KeyMetadata"]["Arn"]
    assert (
        sm.describe_secret(SecretId=name)["KmsKeyId"] == key
        and kms.get_key_rotation_status(KeyId=key)["KeyRotationEnabled"]
    )
    terraform("plan", "-detailed-exitcode", name=name)
    terraform("destroy", "-auto-approve", name=name)
    assert kms.describe_key(KeyId=key)["KeyMetadata"]["KeyState"] == "PendingDeletion"
    assert kms.list_aliases(KeyId=key)["Aliases"] == kms.list_grants(KeyId=key)["Grants"] == []
