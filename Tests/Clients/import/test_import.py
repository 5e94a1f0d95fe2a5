"""`conclave import` into a running node: from files, and from another cluster that stands in for AWS."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path

import pytest

from support.importer import run_import
from support.marks import LONG
from support.node import MARKER, Node, new_value
from support.operator import conclave, refusal
from support.stages import versions

pytestmark = pytest.mark.about("import")


def values(node: Node) -> dict[str, str]:
    client = node.client()
    names = [secret["Name"] for secret in client.list_secrets()["SecretList"]]
    return {name: client.get_secret_value(SecretId=name)["SecretString"] for name in names}


def test_import_from_an_env_file(own_node: Node, tmp_path: Path) -> None:
    file = tmp_path / ".env"
    password = new_value()
    key = new_value("\nsecond line")
    text = f"# of the app\r\nexport DB_PASSWORD={password}\r\nKEY='{key}'\r\nEMPTY=\r\n{MARKER} is lost\r\n"
    file.write_bytes(text.encode("utf-16"))
    refused = {"p/EMPTY": "refused is empty", "line 6": "refused is not NAME=VALUE"}

    def results(*options: str) -> dict[str, str]:
        status, secrets = run_import(own_node, "env", file, "--prefix", "p/", "--force", *options)
        assert status == 1 and all(secrets.pop(name).startswith(reason) for name, reason in refused.items())
        return secrets

    assert results("--dry-run") == {"p/DB_PASSWORD": "created", "p/KEY": "created"} and values(own_node) == {}
    assert results() == {"p/DB_PASSWORD": "created", "p/KEY": "created"}
    assert values(own_node) == {"p/DB_PASSWORD": password, "p/KEY": key}
    assert results() == {"p/DB_PASSWORD": "equal", "p/KEY": "equal"}

    own_node.client().put_secret_value(SecretId="p/KEY", SecretString="newer")
    assert (
        results()["p/KEY"].startswith("different has another value in the cluster (AWSCURRENT)")
        and values(own_node)["p/KEY"] == "newer"
    )
    assert (
        results("--overwrite") == {"p/DB_PASSWORD": "equal", "p/KEY": "overwritten"}
        and values(own_node)["p/KEY"] == key
    )


@LONG
def test_import_from_a_json_file(own_node: Node, tmp_path: Path) -> None:
    file = tmp_path / "secrets.json"
    value = new_value()
    file.write_text(json.dumps({"a": value, "b": {"user": value}, "c d": value, "e": value * 2_000, "gone": value}))
    client = own_node.client()
    client.create_secret(Name="a")
    client.create_secret(Name="gone", SecretString="x")
    client.delete_secret(SecretId="gone")
    status, secrets = run_import(own_node, "json", file, "--prefix", "", "--force")
    assert status == 1 and (secrets["a"], secrets["b"]) == ("completed", "created")
    assert (
        "cannot be the name" in secrets["c d"]
        and "too long" in secrets["e"]
        and "scheduled for deletion" in secrets["gone"]
    )
    assert values(own_node) == {"a": value, "b": json.dumps({"user": value}, separators=(",", ":"))}

    own = own_node.client_environment()
    done = conclave("import", "json", file, "--prefix", "", "--force", "--dry-run", **own)
    assert done.stdout.splitlines()[0].split() == ["equal", "a"] and done.stdout.splitlines()[-1].endswith(
        "2 equal, 3 refused."
    )
    file.write_text(f'{{"a": "{value}"\n"b"}}')
    message = refusal(conclave("import", "json", file, **own))
    assert "line 2" in message and MARKER not in message
    file.write_bytes('{"a": "ü"}'.encode("latin-1"))
    assert "save it as UTF-8" in refusal(conclave("import", "json", file, **own))
    file.write_text("# nothing yet\n")
    assert conclave("import", "env", file, **own).stdout == "There is nothing to import.\n"
    assert "cannot open" in refusal(conclave("import", "env", tmp_path / "missing", **own))


@LONG
def test_import_from_another_cluster_through_the_aws_api(
    own_node: Node, make_node: Callable[..., Node], tmp_path: Path
) -> None:
    """Covers all of a secret's versions and metadata, and resuming an interrupted import."""
    source = make_node().start()
    there = source.client()
    here = own_node.client()
    there.create_secret(
        Name="db", SecretString=new_value(), Description="the database", Tags=[{"Key": "team", "Value": "a"}]
    )
    for _ in range(2):
        there.put_secret_value(SecretId="db", SecretString=new_value())
    there.put_secret_value(SecretId="db", SecretBinary=b"\0\xff", VersionStages=["NEXT"])
    current = there.get_secret_value(SecretId="db")
    there.update_secret_version_stage(SecretId="db", VersionStage="LIVE", MoveToVersionId=current["VersionId"])
    there.create_secret(Name="none")
    for number in range(30):
        there.create_secret(Name=f"many/{number}", SecretString=new_value())
    keys = tmp_path / "keys"
    keys.write_text(
        f"[old]\naws_access_key_id = {source.access_key_id}\naws_secret_access_key = {source.secret_access_key}\n"
    )
    keys.chmod(0o600)

    def import_all(*options: str) -> dict[str, str]:
        status, secrets = run_import(
            own_node,
            "aws",
            "--from-endpoint-url",
            source.endpoint,
            "--from-region",
            source.region,
            "--from-profile",
            "old",
            "--from-ca-bundle",
            source.ca_file,
            *options,
            AWS_SHARED_CREDENTIALS_FILE=str(keys),
        )
        assert len(secrets) == 32 and status == any(result.startswith("different") for result in secrets.values())
        return secrets

    def has_same_metadata() -> bool:
        old = there.describe_secret(SecretId="db")
        new = here.describe_secret(SecretId="db")
        return all(old[member] == new[member] for member in ("VersionIdsToStages", "Description", "Tags"))

    assert set(import_all().values()) == {"created"}
    assert (
        has_same_metadata() and here.get_secret_value(SecretId="db", VersionStage="NEXT")["SecretBinary"] == b"\0\xff"
    )
    assert set(import_all().values()) == {"equal"}

    assert [import_all("--history", *more)["db"] for more in (["--dry-run"], [], [])] == [
        "completed",
        "completed",
        "equal",
    ]
    assert (
        has_same_metadata()
        and versions(here, "db", IncludeDeprecated=True).keys() == versions(there, "db", IncludeDeprecated=True).keys()
    )

    # Simulate an import that was interrupted after the first version.
    here.delete_secret(SecretId="db", ForceDeleteWithoutRecovery=True)
    here.create_secret(Name="db", SecretString=current["SecretString"], ClientRequestToken=current["VersionId"])
    assert import_all()["db"] == "completed" and import_all()["db"] == "equal"

    # The source gets a new version, and then rolls back to the old one.
    there.put_secret_value(SecretId="db", SecretString=new_value())
    assert (
        import_all()["db"].startswith("different")
        and import_all("--overwrite")["db"] == "overwritten"
        and import_all()["db"] == "equal"
    )
    there.update_secret_version_stage(
        SecretId="db",
        VersionStage="AWSCURRENT",
        MoveToVersionId=current["VersionId"],
        RemoveFromVersionId=there.get_secret_value(SecretId="db")["VersionId"],
    )
    assert import_all("--overwrite")["db"] == "overwritten" and import_all()["db"] == "equal"
    assert here.get_secret_value(SecretId="db")["SecretString"] == current["SecretString"]
