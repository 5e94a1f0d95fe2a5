"""`conclave import aws --parameters`, from a moto server that stands in for AWS and from another account of the
cluster.
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from botocore.config import Config

from harness.sessions import new_client
from support.identities import client_with_credentials
from support.keys import new_account_root, outcome
from support.marks import LONG
from support.moto import moto_server
from support.node import MARKER, Node
from support.operator import conclave
from support.parameters import (
    User,
    describe_parameter,
    get,
    history,
    new_path,
    parameter_policy,
    put,
    statement,
    tag_list,
    tags,
)

pytestmark = pytest.mark.about("import", "parameterstore")


@dataclass
class Source:
    node: Node
    ssm: Any
    endpoint: str
    ca_file: str
    keys: Path

    def run_import(self, *options: str, **variables: str) -> dict[str, str]:
        """Runs the import. Returns each parameter's result, keyed by the last segment of its name."""
        done = conclave(
            "import",
            "aws",
            "--parameters",
            "--from-endpoint-url",
            self.endpoint,
            "--from-region",
            self.node.region,
            "--from-profile",
            "old",
            "--from-ca-bundle",
            self.ca_file,
            "--format",
            "json",
            *options,
            **{**self.node.client_environment(), "AWS_SHARED_CREDENTIALS_FILE": str(self.keys), **variables},
        )
        assert done.stdout and not done.stderr and MARKER not in done.stdout, done.stderr
        entries = json.loads(done.stdout)["parameters"]
        assert done.returncode == any(entry["result"] in ("different", "refused") for entry in entries)
        return {
            entry["name"].rpartition("/")[2]: f"{entry['result']} {entry.get('reason', '')}".strip()
            for entry in entries
        }


def profile(folder: Path, key_id: str, secret: str) -> Path:
    file = folder / "credentials"
    file.write_text(f"[old]\naws_access_key_id = {key_id}\naws_secret_access_key = {secret}\n")
    file.chmod(0o600)
    return file


@pytest.fixture
def ssm(node: Node) -> Any:
    return node.client(service="ssm")


@pytest.fixture
def source(node: Node, tmp_path: Path) -> Source:
    key = new_account_root(node).credentials
    return Source(
        node,
        client_with_credentials(node, key, "ssm"),
        node.endpoint,
        node.ca_file,
        profile(tmp_path, key["AccessKeyId"], key["SecretAccessKey"]),
    )


def contents(ssm: Any, name: str) -> list[tuple]:
    return [
        (
            one["Version"],
            one["Type"],
            one["Value"],
            sorted(one.get("Labels", [])),
            one.get("Description") or None,
            one.get("AllowedPattern"),
        )
        for one in history(ssm, name)
    ]


@LONG
def test_history_labels_and_tags_are_imported_from_moto(node, ssm, tmp_path):
    path = new_path()
    with moto_server(tmp_path) as (endpoint, ca_file):
        aws = new_client(
            "ssm",
            endpoint_url=endpoint,
            verify=ca_file,
            region_name=node.region,
            aws_access_key_id="AKIAMOTO",
            aws_secret_access_key="moto",
            config=Config(proxies={}, retries={"total_max_attempts": 1}, read_timeout=150),
        )
        names = [f"{path}/db", f"{path}/large", *(f"{path}/list{number}" for number in range(10))]
        put(aws, names[0], Type="SecureString", Description="first", Tags=tag_list(team="blue"))
        for number in range(12):
            put(aws, names[0], Type="SecureString", Description=f"number {number}")
        aws.label_parameter_version(Name=names[0], ParameterVersion=2, Labels=["old", "stable"])
        aws.label_parameter_version(Name=names[0], Labels=["live"])
        put(aws, names[1], Value="€" * 5000, Tier="Advanced")
        for name in names[2:]:
            put(aws, name, Type="StringList", Value="a,b", AllowedPattern="[a-z,]+")
        source = Source(node, aws, endpoint, ca_file, profile(tmp_path, "AKIAMOTO", "moto"))

        assert (
            list(source.run_import("--dry-run").values()) == ["created"] * 12
            and outcome(ssm.get_parameter, Name=names[0]) == "ParameterNotFound"
        )
        assert list(source.run_import().values()) == ["created"] * 12
        for name in names[:3]:
            assert (contents(ssm, name), tags(ssm, name)) == (contents(aws, name), tags(aws, name))
        assert (
            get(ssm, f"{names[0]}:stable")["Version"] == 2 and describe_parameter(ssm, names[1])["Tier"] == "Advanced"
        )
        assert list(source.run_import().values()) == ["equal"] * 12


def test_second_run_imports_new_versions_and_labels(ssm, source):
    name = f"{new_path()}/a"
    there = source.ssm
    policies = json.dumps([parameter_policy("Expiration", Timestamp="2099-01-01T00:00:00Z")])
    put(
        there,
        name,
        Value="1",
        DataType="integer",
        AllowedPattern="[0-9]",
        Description="d",
        Tier="Advanced",
        Policies=policies,
    )
    there.label_parameter_version(Name=name, Labels=["live"])
    assert source.run_import() == {"a": "created"}
    assert all(
        describe_parameter(ssm, name)[member] == describe_parameter(there, name)[member]
        for member in ("Policies", "DataType", "Tier")
    )

    put(there, name, Type="SecureString", DataType="text", AllowedPattern="", Description="", Policies="[{}]")
    there.label_parameter_version(Name=name, Labels=["next"])
    assert source.run_import() == {"a": "completed"}
    assert contents(ssm, name) == contents(there, name) and describe_parameter(ssm, name)["Policies"] == []

    there.label_parameter_version(Name=name, Labels=["live"])
    assert source.run_import()["a"].startswith("different has another value in the cluster (label live)")
    assert source.run_import("--overwrite") == {"a": "overwritten"} and contents(ssm, name) == contents(there, name)


def test_string_list_is_imported_with_its_item_pattern(ssm, source):
    name = f"{new_path()}/ports"
    put(source.ssm, name, Type="StringList", Value="80,443", AllowedPattern="^[0-9]+$")
    assert source.run_import() == {"ports": "created"} and contents(ssm, name) == contents(source.ssm, name)


def test_parameter_with_its_own_history_is_kept_unless_overwritten(ssm, source):
    path = new_path()
    there = source.ssm
    old = put(there, f"{path}/other")
    new = put(there, f"{path}/other")
    there.label_parameter_version(Name=f"{path}/other", ParameterVersion=1, Labels=["old"])
    own = put(ssm, f"{path}/other")
    put(there, f"{path}/same")
    put(ssm, f"{path}/same", Value=put(there, f"{path}/same"))
    found = source.run_import()
    assert found["same"] == "equal" and found["other"].startswith(
        "different has another value in the cluster (newest version, label old)"
    )
    assert get(ssm, f"{path}/other")["Value"] == own
    assert source.run_import("--overwrite") == {"other": "overwritten", "same": "equal"}
    assert [(one["Value"], one["Labels"]) for one in history(ssm, f"{path}/other")] == [
        (own, []),
        (old, ["old"]),
        (new, []),
    ]
    assert set(source.run_import().values()) == {"equal"}


def test_dry_run_predicts_missing_permissions_and_a_later_run_completes(node, ssm, source):
    name = f"{new_path()}/a"
    put(source.ssm, name)
    put(source.ssm, name)
    source.ssm.label_parameter_version(Name=name, Labels=["live"])
    no_labels = User(node, statement("Allow", "GetParameterHistory PutParameter"))
    assert "ssm:LabelParameterVersion" in source.run_import("--dry-run", **no_labels.variables)["a"]
    no_overwrite = User(
        node, statement("Allow", "*"), statement("Deny", "PutParameter", StringEquals={"ssm:Overwrite": "true"})
    )
    assert "ssm:PutParameter" in source.run_import("--dry-run", **no_overwrite.variables)["a"]
    assert outcome(ssm.get_parameter, Name=name) == "ParameterNotFound"
    assert source.run_import(**no_overwrite.variables)["a"].startswith(
        "refused is left with an old value as its newest"
    )
    assert source.run_import() == {"a": "completed"} and contents(ssm, name) == contents(source.ssm, name)


@LONG
def test_version_numbers_are_kept_when_the_source_dropped_old_versions(ssm, source):
    name = f"{new_path()}/a"
    for _ in range(105):
        put(source.ssm, name)
    source.ssm.label_parameter_version(Name=name, ParameterVersion=6, Labels=["oldest"])
    assert source.run_import() == {"a": "created"} and contents(ssm, name) == contents(source.ssm, name)
    assert source.run_import() == {"a": "equal"}
