"""The tests' search for plaintext in the files of a running node."""

from __future__ import annotations

import ast
from pathlib import Path

import pytest

from support.files import read_files

pytestmark = pytest.mark.about("kernel")

CLIENT_TESTS = Path(__file__).resolve().parents[1]


@pytest.mark.parametrize("new_name", ["nodes", "audit/first"], ids=["unused name", "replaces a file that was read"])
def test_a_file_renamed_during_the_scan_is_read_under_its_new_name(tmp_path, new_name):
    (tmp_path / "audit").mkdir()
    for name in ("audit/first", "nodes.partial", "removed"):
        (tmp_path / name).write_text(name)
    scan = read_files(tmp_path)
    assert next(scan) == (tmp_path / "audit/first", b"audit/first")
    (tmp_path / "nodes.partial").rename(tmp_path / new_name)
    (tmp_path / "removed").unlink()
    assert (tmp_path / new_name, b"nodes.partial") in list(scan)


def test_a_scan_without_files_fails(tmp_path):
    with pytest.raises(AssertionError, match="no file"):
        list(read_files(tmp_path / "mistyped"))


def test_every_scan_uses_read_files():
    def has_own_scan(file):
        functions = (node for node in ast.walk(ast.parse(file.read_text())) if isinstance(node, ast.FunctionDef))
        return any(".rglob('*')" in text and ".read_bytes(" in text for text in map(ast.unparse, functions))

    found = {file.name for file in CLIENT_TESTS.rglob("*.py") if ".rglob(" in file.read_text() and has_own_scan(file)}
    # These two scan while no node runs.
    assert found - {Path(__file__).name} == {"conftest.py", "test_operator.py"}
