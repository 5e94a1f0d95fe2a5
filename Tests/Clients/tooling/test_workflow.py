"""The GitHub Actions workflow, as far as it can be checked without GitHub."""

from __future__ import annotations

import os
import re
import subprocess

import pytest
import yaml

from support.node import REPOSITORY
from support.programs import conda

pytestmark = pytest.mark.about("kernel")

WORKFLOW = REPOSITORY / ".github/workflows/ci.yaml"


def test_workflow_passes_actionlint_and_shellcheck() -> None:
    programs = conda("actionlint=1.7", "shellcheck") / "bin"
    done = subprocess.run(
        [programs / "actionlint", "-shellcheck", programs / "shellcheck", WORKFLOW],
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert done.returncode == 0, done.stdout + done.stderr


def test_workflow_scripts_exist() -> None:
    scripts = re.findall(r"\./([\w/]+)", WORKFLOW.read_text())
    assert len(set(scripts)) == 4 and all(os.access(REPOSITORY / script, os.X_OK) for script in scripts)


def test_packages_are_built_before_any_other_script_runs() -> None:
    prepare = yaml.safe_load((REPOSITORY / ".github/prepare/action.yaml").read_text())["runs"]["steps"]
    steps = prepare + yaml.safe_load(WORKFLOW.read_text())["jobs"]["build"]["steps"]
    assert re.findall(r"\./([\w/]+)", "\n".join(step.get("run", "") for step in steps))[0] == "Deploy/build"


def test_publishing_waits_for_every_part_of_the_test_run() -> None:
    jobs = yaml.safe_load(WORKFLOW.read_text())["jobs"]
    usage = subprocess.run([REPOSITORY / "Tests/run", "--help"], capture_output=True, text=True, check=True).stdout
    parts = set(re.findall(r"^  (--\w+)", usage, flags=re.M)) - {"--long"}
    assert parts == {
        word for part in jobs["all"]["strategy"]["matrix"]["part"] for word in part.partition(" -- ")[0].split()
    }
    assert "all" in jobs["publish"]["needs"]


def test_every_action_runs_on_node_24() -> None:
    first_versions = {"checkout": 5, "cache": 5, "upload-artifact": 6, "download-artifact": 7, "setup-micromamba": 3}
    text = "".join(file.read_text() for file in REPOSITORY.glob(".github/*/*.yaml"))
    actions = re.findall(r"uses: [\w-]+/([\w-]+)@v(\d+)", text)
    assert actions and all(int(version) >= first_versions[name] for name, version in actions)
