"""Programs that read `.env` files, each wrapped as a function from files to variables. A rejected file yields no
variables.
"""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from support.programs import conda

Variables = dict[str, str]
# The programs' entire environment. A value that depends on it must be refused.
OUTSIDE = {"HOME": "/home/outside", "OUTSIDE": "outside", "LC_ALL": "C.UTF-8"}


def output(command: list, folder: Path, **more: str) -> str:
    done = subprocess.run(
        list(map(str, command)),
        cwd=folder,
        env={**OUTSIDE, **more},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        timeout=120,
    )
    return done.stdout.decode(errors="replace")


def shell(files: list[Path]) -> list[Variables]:
    """Sources the files in a restricted bash without a usable PATH, so that no line can start a program or write a
    file.
    """
    script = 'set -a; source "$0" >&-; set +eu; for n in $(compgen -e); do printf "%s\\0%s\\0" "$n" "${!n}"; done'

    def read(file: Path) -> Variables:
        words = output(
            [shutil.which("bash"), "--norc", "--restricted", "-c", script, file.name],
            file.parent,
            PATH=str(file.parent),
        ).split("\0")
        return {
            name: value
            for name, value in zip(words[::2], words[1::2])
            if name not in {*OUTSIDE, "PATH", "PWD", "SHLVL", "_"}
        }

    return [read(file) for file in files]


def python_dotenv(files: list[Path]) -> list[Variables]:
    script = "import dotenv, json, sys; print(json.dumps([dotenv.dotenv_values(file) for file in sys.argv[1:]]))"
    return json.loads(output([sys.executable, "-c", script, *files], files[0].parent))


def node(files: list[Path]) -> list[Variables]:
    program = shutil.which("node")
    if not program or output([program, "-p", "typeof util.parseEnv"], files[0].parent).strip() != "function":
        program = conda("nodejs=20") / "bin" / "node"
    script = "JSON.stringify(process.argv.slice(1).map(file => util.parseEnv(fs.readFileSync(file, 'utf8'))))"
    return json.loads(output([program, "-p", script, *files], files[0].parent))


def compose(files: list[Path]) -> list[Variables]:
    program = conda("docker-compose") / "bin" / "docker-compose"

    def read(file: Path) -> Variables:
        project = file.with_suffix(".yaml")
        project.write_text(json.dumps({"services": {"app": {"image": "none", "env_file": [file.name]}}}))
        # `config` needs no Docker engine. It doubles each dollar sign in its output.
        printed = output(
            [program, "--project-name", "test", "--file", project, "config", "--format", "json"],
            file.parent,
            DOCKER_HOST=f"unix://{file.parent}/none.sock",
            DOCKER_CONFIG=str(file.parent),
        )
        return json.loads(printed.replace("$$", "$"))["services"]["app"].get("environment", {}) if printed else {}

    return [read(file) for file in files]


READERS: dict[str, Callable[[list[Path]], list[Variables]]] = {
    "shell": shell,
    "python-dotenv": python_dotenv,
    "node": node,
    "compose": compose,
}
