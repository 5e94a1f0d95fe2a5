"""`conclave import aws` drops no resource policy and no KMS key without `--drop-protection`."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from support.functions import policy
from support.importer import from_aws, stored_values
from support.keys import allow_statement, make_key, user
from support.marks import LONG
from support.node import ACCOUNT, Node
from support.operator import conclave

pytestmark = [pytest.mark.about("import"), LONG]

DROP = "--drop-protection"
ALLOW = allow_statement(ACCOUNT, "secretsmanager:GetSecretValue")
DENY = {**ALLOW, "Effect": "Deny", "Action": "secretsmanager:RotateSecret"}


class Migration:
    def __init__(self, source: Node, target: Node, folder: Path) -> None:
        self.source, self.target = source, target
        self.arguments, self.environment = from_aws(source, folder)

    def entries(self, *options: str) -> dict[str, dict]:
        """Also checks that a dry run predicts the report."""
        environment = self.target.client_environment() | self.environment
        words = ("import", *self.arguments, "--format=json", *options)
        dry, real = conclave(*words, "--dry-run", **environment), conclave(*words, **environment)
        kind = "parameters" if "--parameters" in options else "secrets"
        entries = json.loads(real.stdout)[kind]
        assert json.loads(dry.stdout)[kind] == entries
        assert dry.returncode == real.returncode == any(entry["result"] == "refused" for entry in entries)
        return {entry["name"]: entry for entry in entries}

    def refused(self, *options: str) -> set[str]:
        refusals = {name: entry for name, entry in self.entries(*options).items() if entry["result"] == "refused"}
        assert all(DROP in entry["reason"] for entry in refusals.values())
        return set(refusals)


@pytest.fixture
def migration(make_node, own_node: Node, tmp_path: Path) -> Migration:
    source = make_node()
    source.start()
    return Migration(source, own_node, tmp_path)


def test_a_secret_needs_protection_of_its_own_or_the_flag(migration: Migration) -> None:
    source, target, key = migration.source.client(), migration.target.client(), make_key(migration.source)
    source.create_secret(Name="plain", SecretString="1", KmsKeyId="alias/aws/secretsmanager")
    for folder in ("prepared/", "bare/"):
        source.create_secret(Name=folder + "key", SecretString="1", KmsKeyId=key)
        for name, statement in [("allows", ALLOW), ("denies", DENY)]:
            source.create_secret(Name=folder + name, SecretString="1")
            source.put_resource_policy(SecretId=folder + name, ResourcePolicy=policy(statement))
    target.create_secret(Name="prepared/key", KmsKeyId=make_key(migration.target))
    for name in ("prepared/allows", "prepared/denies"):
        target.create_secret(Name=name)
        target.put_resource_policy(SecretId=name, ResourcePolicy=policy(ALLOW))
    bare = {"bare/key", "bare/allows", "bare/denies"}
    assert migration.refused() == bare | {"prepared/denies"}
    assert stored_values(migration.target, "bare/") == {}
    for other in ({"Action": "secretsmanager:DeleteSecret"}, {"Resource": "arn:aws:secretsmanager:*:*:secret:other"}):
        target.put_resource_policy(SecretId="prepared/denies", ResourcePolicy=policy(DENY | other))
        assert "prepared/denies" in migration.refused()
    same = {"Sid": "Same", **DENY, "Action": [DENY["Action"]]}
    target.put_resource_policy(SecretId="prepared/denies", ResourcePolicy=policy(ALLOW, same))
    assert migration.refused() == bare
    assert {name: entry["skipped"] for name, entry in migration.entries(DROP).items() if "skipped" in entry} == {
        "bare/key": [f"its KMS key {key}"],
        "bare/allows": ["its resource policy (no Deny)"],
        "bare/denies": ["its resource policy (with a Deny)"],
    }
    assert migration.refused() == set()
    for name in bare:
        source.put_secret_value(SecretId=name, SecretString="2")
    assert migration.refused("--overwrite") == {"bare/key", "bare/denies"}


def test_a_policy_that_cannot_be_read_counts_as_one(migration: Migration) -> None:
    migration.source.client().create_secret(Name="x", SecretString="1")
    key = user(migration.source, "secretsmanager:ListSecrets", "secretsmanager:GetSecretValue").credentials
    Path(migration.environment["AWS_SHARED_CREDENTIALS_FILE"]).write_text(
        f"[old]\naws_access_key_id = {key['AccessKeyId']}\naws_secret_access_key = {key['SecretAccessKey']}\n"
    )
    assert "GetResourcePolicy: AccessDenied" in migration.entries()["x"]["reason"]
    assert migration.entries(DROP)["x"]["result"] == "created"


def test_no_version_of_a_parameter_loses_its_key(migration: Migration) -> None:
    source, target = (node.client(service="ssm") for node in (migration.source, migration.target))
    key, own_key = make_key(migration.source), make_key(migration.target)
    source.put_parameter(Name="default", Value="1", Type="SecureString")
    for name in ("key", "earlier", "prepared"):
        source.put_parameter(Name=name, Value="1", Type="SecureString", KeyId=key)
    source.put_parameter(Name="earlier", Value="2", KeyId="alias/aws/ssm", Overwrite=True)
    target.put_parameter(Name="prepared", Value="placeholder", Type="SecureString", KeyId=own_key)
    assert migration.refused("--parameters", "--overwrite") == {"key", "earlier"}
    newest = target.get_parameter_history(Name="prepared", WithDecryption=True)["Parameters"][-1]
    assert (newest["Value"], newest["KeyId"]) == ("1", own_key)
    assert migration.entries("--parameters", DROP)["earlier"]["skipped"] == [f"its KMS key {key}"]
    assert migration.refused("--parameters") == set()
