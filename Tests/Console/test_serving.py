"""The console's static files as a node serves them, tested without a browser."""

import re
from graphlib import CycleError, TopologicalSorter

import pytest

from support.node import REPOSITORY

PAGES = REPOSITORY / "Sources/Capabilities/ConsoleFiles/pages"


def get(node, path):
    return node.send(f"GET {path} HTTP/1.1\r\nHost: {node.host}\r\n\r\n".encode())


def test_every_file_is_served_unchanged_with_a_strict_csp(node):
    files = [file for file in PAGES.rglob("*") if file.is_file()]
    assert files
    for file in files:
        answer = get(node, f"/console/{file.relative_to(PAGES)}")
        assert answer.body == file.read_bytes(), f"{file.name} is not embedded: run Tests/Checks/embed_console.py"
        assert (answer.headers["x-content-type-options"], answer.headers["cache-control"]) == ("nosniff", "no-store")
    rules = dict(rule.split(" ", 1) for rule in get(node, "/console").headers["content-security-policy"].split("; "))
    assert (
        set(rules.values()) == {"'none'", "'self'", "'script'"}
        and rules["default-src"] == rules["frame-ancestors"] == "'none'"
    )


def imports_of(file):
    """Returns the files that a module imports, statically or on demand. An import of a type in a comment loads nothing."""
    code = re.sub(r"/\*\*.*?\*/", "", file.read_text(), flags=re.DOTALL)
    paths = re.findall(r"""(?:\bfrom |\bimport[ (])["'`](\.[^"'`]*)""", code)
    return {(file.parent / path).resolve().relative_to(PAGES.resolve()) for path in paths}


def test_shared_modules_import_no_page():
    for folder, allowed in ("ui", {"ui", "api"}), ("api", {"api"}):
        imports = [(file.name, each) for file in (PAGES / folder).glob("*.js") for each in imports_of(file)]
        assert imports and [(name, each) for name, each in imports if each.parts[0] not in allowed] == []


def test_no_modules_import_each_other_in_a_circle():
    # frame.js imports the pages by a computed path, which names no module.
    graph = {file.relative_to(PAGES): imports_of(file) for file in PAGES.rglob("*.js")}
    assert len(graph) > 100
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        circle = " -> ".join(map(str, reversed(error.args[1])))
        pytest.fail(f"modules import each other: {circle}; move what they share into a module of its own")


def test_nothing_else_is_served(node):
    assert get(node, "/console/?from=mail").body == get(node, "/console").body == (PAGES / "index.html").read_bytes()
    assert {get(node, path).status for path in ("/console/api", "/console/../files.c")} == {404}
    assert get(node, "/consoles").body == get(node, "/other").body
