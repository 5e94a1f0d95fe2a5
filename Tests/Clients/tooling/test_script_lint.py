"""./Tests/lint checks new shell scripts and JavaScript with the real linters."""

from __future__ import annotations

import subprocess
import sys

import pytest

from support.marks import LONG
from support.node import REPOSITORY
from support.programs import conda

pytestmark = [pytest.mark.about("kernel"), LONG]

UNTYPED = "export const twice = (number) => 2 * number;\n"
TYPED = f"/** @param {{number}} number */\n{UNTYPED}"
CASES = {
    "clean shell": ("Cluster/new", '#!/bin/sh\nrm -- "$1"\n', ""),
    "shell by its first line": ("Cluster/new", "#!/usr/bin/env bash\nrm $1\n", "SC2086"),
    "shell by its name": ("Tests/new.sh", "# shellcheck shell=bash\nrm $1\n", "SC2086"),
    "another language": ("Cluster/new", "#!/usr/bin/env python3\nrm $1\n", ""),
    "clean source": ("Sources/new.js", TYPED, ""),
    "source without types": ("Sources/a new.mjs", UNTYPED, "TS7006"),
    "wrong type": ("Sources/new.js", f'{TYPED}twice("1");\n', "TS2345"),
    "import of an exempt file": ("Sources/new.js", 'export { twice } from "./old.js";\n', ""),
    "import of a missing name": ("Sources/new.js", 'export { gone } from "./old.js";\n', "TS2305"),
    "test without types": ("Tests/new.js", UNTYPED, ""),
    "test with a mistake": ("Tests/new.js", f"{UNTYPED}const unused = 1;\n", "noUnusedVariables"),
    "long line": ("Tests/new.js", f"export const all = {list(range(50))};\n", "Formatter"),
}


@pytest.mark.parametrize(("name", "text", "error"), CASES.values(), ids=CASES)
def test_new_file_is_checked(tmp_path, name, text, error):
    conda("biome=2.4")
    for path, contents in {"Sources/old.js": UNTYPED, name: text}.items():
        (tmp_path / path).parent.mkdir(exist_ok=True)
        (tmp_path / path).write_text(contents)
    command = [sys.executable, "-B", REPOSITORY / "Tests/Checks/scripts.py", name]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == bool(error) and error in done.stderr, done.stderr
