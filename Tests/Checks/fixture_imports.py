"""Checks that pytest itself finds every fixture, so that no file imports one. ./Tests/lint runs this.

An imported fixture is a second definition with an instance of its own, and ruff reports it as unused and redefined.
"""

from __future__ import annotations

import ast
import sys
from collections.abc import Iterator
from pathlib import Path

from isolation import ROOT, read_tests

PLUGIN = "Tests/Clients/support/fixtures.py"
ADVICE = f"define it in the folder's conftest.py, or in {PLUGIN} if several folders use it"


def fixtures(tree: ast.Module) -> dict[str, int]:
    """Returns the line of each fixture that the module defines at its top level."""
    return {
        function.name: function.lineno
        for function in tree.body
        if isinstance(function, ast.FunctionDef)
        and any(
            ast.unparse(each).partition("(")[0] in ("pytest.fixture", "fixture") for each in function.decorator_list
        )
    }


def imported_names(tree: ast.Module) -> Iterator[tuple[int, str, str]]:
    """Yields the line, the module's last name and the member for each `from MODULE import NAME` and `MODULE.NAME`."""
    modules = {}
    attributes = []
    for node in ast.walk(tree):
        if isinstance(node, (ast.Import, ast.ImportFrom)):
            modules.update({alias.asname or alias.name: alias.name.rpartition(".")[2] for alias in node.names})
        if isinstance(node, ast.ImportFrom) and node.module:
            yield from ((node.lineno, node.module.rpartition(".")[2], alias.name) for alias in node.names)
        if isinstance(node, ast.Attribute):
            attributes.append(node)
    for node in attributes:
        if isinstance(node.value, ast.Name) and node.value.id in modules:
            yield node.lineno, modules[node.value.id], node.attr


def misplaced_fixtures(sources: dict[str, str]) -> Iterator[str]:
    defined = set()
    imports = {}
    for path, source in sources.items():
        tree = ast.parse(source)
        imports[path] = list(imported_names(tree))
        for name, line in fixtures(tree).items():
            defined.add((Path(path).stem, name))
            if path != PLUGIN and not Path(path).name.startswith(("test_", "conftest.")):
                yield f"{path}:{line}: pytest does not find the fixture {name} here; {ADVICE}"
    for path, names in imports.items():
        for line, module, name in names:
            if (module, name) in defined:
                yield f"{path}:{line}: the fixture {name} is imported; only name it as an argument, and {ADVICE}"


if __name__ == "__main__":
    sys.exit("\n".join(misplaced_fixtures(read_tests(ROOT, "py"))) or None)
