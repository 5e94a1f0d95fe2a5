"""An import without a folder warns, and prints the commands that undo it."""

from __future__ import annotations

import json

import pytest

from support.manual import Terminal
from support.node import new_name
from support.operator import conclave

pytestmark = pytest.mark.about("import")

WARNING = "secrets without a folder"


def test_the_printed_commands_undo_only_this_import(node, sm, tmp_path):
    names = {role: new_name(role) for role in ("new", "-dash", "equal", "changed", "unfilled")}
    sm.create_secret(Name=names["equal"], SecretString="imported")
    sm.create_secret(Name=names["changed"], SecretString="old")
    sm.create_secret(Name=names["unfilled"])
    (tmp_path / "file").write_text(json.dumps(dict.fromkeys(names.values(), "imported")))
    # Only the option names the cluster, so the printed commands must repeat it.
    shell = Terminal(tmp_path, **{name: text for name, text in node.client_environment().items() if "AWS_" in name})
    shell.environment["AWS_ENDPOINT_URL"] = "https://127.0.0.1:1"
    command = f"conclave import json file --overwrite --endpoint-url {node.endpoint}"

    preview = shell.attempt(f"{command} --dry-run")
    assert preview.returncode == 0 and f"would store {WARNING}" in preview.stderr and "undo" not in preview.stderr
    done = shell.attempt(command)
    warning, _, undo = done.stderr.partition("To undo this import, run:\n")
    assert done.returncode == 0 and WARNING in warning and f"keep the imported one: {names['unfilled']}." in warning
    assert shell.attempt(command).stderr == ""

    shell.run(undo)
    deleted = [role for role, name in names.items() if "DeletedDate" in sm.describe_secret(SecretId=name)]
    assert deleted == ["new", "-dash"]
    values = [sm.get_secret_value(SecretId=names[role])["SecretString"] for role in ("equal", "changed")]
    assert values == ["imported", "old"]
    assert shell.attempt(f"{command} --prefix {new_name()}/").stderr == ""

    sm.delete_secret(SecretId=names["new"], ForceDeleteWithoutRecovery=True)
    sm.create_secret(Name=names["new"], SecretString="another secret")
    shell.attempt(undo)
    assert sm.get_secret_value(SecretId=names["new"])["SecretString"] == "another secret"


@pytest.mark.parametrize(
    "kind, text", [("env", "KEY=1"), ("json", '{"KEY": "1"}'), ("yaml", "KEY: a"), ("properties", "KEY=1")]
)
def test_each_format_warns_unless_a_folder_or_secret_is_named(node, tmp_path, kind, text):
    (tmp_path / "file").write_text(text.replace("KEY", new_name("KEY")))

    def run_import(*options):
        done = conclave("import", kind, tmp_path / "file", *options, **node.client_environment())
        assert done.returncode == 0, done.stderr
        return done

    assert WARNING in run_import("--dry-run").stderr
    for options in (["--prefix", "dev/shop/"], ["--secret", new_name("whole")]):
        assert WARNING not in run_import(*options, "--dry-run").stderr
    done = run_import("--format", "json")
    warning = json.loads(done.stdout)["warning"]
    assert WARNING in warning["message"] and "conclave secret delete" in warning["undo"][0] and done.stderr == ""
