"""An import writes nothing while a line is refused or in doubt. ImportTests has the single rules."""

from __future__ import annotations

import json

import pytest

from support.importer import import_file, stored_values
from support.node import MARKER, new_name
from support.operator import conclave

pytestmark = pytest.mark.about("import")


def test_a_doubt_stops_the_file_also_in_a_dry_run_unless_forced(node, tmp_path):
    url = f"postgres://{MARKER}@$DB_HOST/shop"
    arguments = (node, "env", tmp_path / ".env", f"A=a\nURL={url}\n")
    done, stored = import_file(*arguments)
    assert (done.returncode, done.stdout, stored) == (1, "", {})
    assert "nothing was stored" in done.stderr and "URL (line 2): has a $NAME" in done.stderr
    preview, _ = import_file(*arguments, "--dry-run")
    assert (preview.returncode, preview.stderr) == (1, done.stderr)
    done, stored = import_file(*arguments, "--force")
    assert (done.returncode, stored) == (0, {"A": "a", "URL": url}) and "Warning" not in done.stderr


def test_a_refused_line_stops_the_file_and_an_empty_value_does_not(node, tmp_path):
    arguments = (node, "env", tmp_path / ".env")
    done, stored = import_file(*arguments, "A=a\nB=$(b)\nC=$A\n")
    assert (done.returncode, stored) == (1, {}) and "B: has ${ or $(" in done.stdout and "C (line 3)" in done.stderr
    for text, options in (("A=a\nB=$(b)\n", ["--force"]), ("A=a\nB=\n", [])):
        done, stored = import_file(*arguments, text, *options)
        assert (done.returncode, stored) == (1, {"A": "a"})


def test_a_deleted_target_or_a_value_that_is_too_long_stops_the_file(node, sm, name, tmp_path):
    sm.create_secret(Name=f"{name}/gone", SecretString="x")
    sm.delete_secret(SecretId=f"{name}/gone")
    (tmp_path / "file").write_text(json.dumps({"first": "a", "gone": "b", "large": "c" * 70_000}))
    done = conclave("import", "json", tmp_path / "file", "--prefix", f"{name}/", **node.client_environment())
    assert done.returncode == 1 and "scheduled for deletion" in done.stdout and "too long" in done.stdout
    assert "nothing was stored" in done.stderr and stored_values(node, f"{name}/") == {}


def test_names_without_a_folder_need_an_empty_prefix(node, sm, tmp_path):
    name = new_name("KEY")
    (tmp_path / "file").write_text(json.dumps({name: "a"}))
    done = conclave("import", "json", tmp_path / "file", **node.client_environment())
    assert done.returncode == 1 and f"{name}: would be in no folder" in done.stderr
    done = conclave("import", "json", tmp_path / "file", "--prefix", "", **node.client_environment())
    assert (done.returncode, done.stdout.split()[:2], done.stderr) == (0, ["created", name], "")


def test_overwrite_removes_no_member_unless_forced(node, sm, name, tmp_path):
    before = {"first": "old", "db": '{"A": "1", "B": "2"}'}
    for key, value in before.items():
        sm.create_secret(Name=f"{name}/{key}", SecretString=value)
    (tmp_path / "file").write_text(json.dumps({"first": "new", "db": {"A": "3"}}))

    def run(*options):
        done = conclave(
            "import", "json", tmp_path / "file", "--prefix", f"{name}/", *options, **node.client_environment()
        )
        return done.returncode, done.stdout + done.stderr

    assert "--overwrite --force replaces it and removes B" in run()[1]
    status, output = run("--overwrite")
    assert status == 1 and f"{name}/db#B: is not in the file" in output and stored_values(node, f"{name}/") == before
    status, output = run("--overwrite", "--force")
    assert status == 0 and "db: it removes B" in output
    assert stored_values(node, f"{name}/") == {"first": "new", "db": '{"A":"3"}'}
