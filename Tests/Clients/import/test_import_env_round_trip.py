"""A `.env` file comes back unchanged through `conclave import env` and the `conclave run` command that it prints."""

from __future__ import annotations

import json
import shlex
from pathlib import Path
from typing import Any

import pytest

from support.importer import run_import
from support.launched import program_variables
from support.node import MARKER, Node
from support.operator import conclave

pytestmark = pytest.mark.about("import", "launcher")

VARIABLES = {
    "TF_VAR_db_password": MARKER,
    "ConnectionStrings__Default": 'Host=db; Name="ü"\n\\',
    "spring.datasource.user-name": "app",
    "token": "lower",
    "TOKEN": "upper",
    "NOTHING": "null",
    "AWS_DEFAULT_REGION": "us-west-2",
    "AWS_ACCESS_KEY_ID": "for-s3",
}
WITHHELD = {"NODE_OPTIONS": "--no-warnings", "https_proxy": "http://127.0.0.1:1"}


def write_env(file: Path, variables: dict[str, str]) -> Path:
    file.write_text("".join(f"{variable}='{value}'\n" for variable, value in variables.items()))
    return file


@pytest.mark.parametrize("option, ending, more", [("--secret", "", {"SENTRY_DSN": ""}), ("--prefix", "/", {})])
def test_printed_command_gives_the_variables_back(
    node: Node, name: str, tmp_path: Path, option: str, ending: str, more: dict
) -> None:
    variables = {**VARIABLES, **WITHHELD, **more}
    words = ["import", "env", write_env(tmp_path / ".env", variables), option, name + ending, "--region", node.region]
    done = conclave(*words, **node.client_environment())
    assert done.returncode == 0 and MARKER not in done.stdout + done.stderr, done.stderr
    assert done.stdout.endswith(" created.\n")
    advice = json.loads(conclave(*words, "--format", "json", **node.client_environment()).stdout)["run"]
    assert f"  {advice['command']}\n" in done.stderr and f"--region {node.region}" in advice["command"]
    assert [entry["variable"] for entry in advice["withheld"]] == list(WITHHELD)
    assert all(f"{entry['variable']}: {entry['option']}\n" in done.stderr for entry in advice["withheld"])

    options = shlex.split(advice["command"])[2:-2]
    got, _ = program_variables(node, *options)
    assert [variable for variable, value in variables.items() if got.get(variable) != value] == list(WITHHELD)
    assert not {"AWS_ENDPOINT_URL", "AWS_CA_BUNDLE"} & set(got)
    additions = [word for entry in advice["withheld"] for word in shlex.split(entry["option"])]
    got, warnings = program_variables(node, *options, *additions)
    assert variables.items() <= got.items() and not warnings


def test_one_refused_line_leaves_the_json_secret_alone(node: Node, sm: Any, name: str, tmp_path: Path) -> None:
    sm.create_secret(Name=name, SecretString='{"A": "1", "B": "2"}')
    (tmp_path / ".env").write_text("A=3\nB=$(command)\n")
    status, results = run_import(node, "env", tmp_path / ".env", "--secret", name, "--overwrite")
    assert status == 1 and list(results) == [f"{name}#B", name] and "all variables or none" in results[name]
    assert sm.get_secret_value(SecretId=name)["SecretString"] == '{"A": "1", "B": "2"}'


def test_advice_for_a_reference_fills_it_in(node: Node, sm: Any, name: str, tmp_path: Path) -> None:
    (tmp_path / ".env").write_text("P=pw12\nU=postgres://app:${P}@db\n")
    words = ["import", "env", tmp_path / ".env", "--prefix", name + "/"]
    done = conclave(*words, **node.client_environment())
    assert done.returncode == 1 and "give --dialect compose" in done.stdout and "Start a program" not in done.stderr
    done = conclave(*words, "--dialect", "compose", **node.client_environment())
    assert done.returncode == 0 and "Start a program" in done.stderr and "Warning" not in done.stderr
    assert sm.get_secret_value(SecretId=name + "/U")["SecretString"] == "postgres://app:pw12@db"
