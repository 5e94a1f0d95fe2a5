"""The scripts and expected failures of ./Cluster/chaos --disasters."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from harness.disasters.__main__ import parse_arguments
from harness.disasters.coverage import Coverage
from harness.disasters.expected import KNOWN_FAULTS, OPEN_FAULTS, Expectations
from harness.disasters.generator import generate
from harness.disasters.ledger.records import Check, Violation
from harness.disasters.script import GRAMMAR, Script
from harness.program import REPOSITORY
from support.marks import LONG

pytestmark = pytest.mark.about("replicas", "backups", "rotation")

SCRIPTS = sorted(Path(__file__).with_name("disasters").glob("*.steps"))


@LONG
@pytest.mark.timeout(900)
@pytest.mark.parametrize("script", SCRIPTS, ids=lambda script: script.stem)
def test_script_shows_its_expected_failure_and_no_unknown_one(script):
    command = [REPOSITORY / "Cluster/chaos", "--disasters", "--replay", script]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as run:
        try:
            output, _ = run.communicate()
        finally:
            # SIGKILL would leave the database and the runners behind.
            run.terminate()
    assert run.returncode == 0, output
    if script.stem in OPEN_FAULTS:
        assert f"Expected failure {script.stem}:" in output, output


def test_every_known_fault_has_a_valid_script():
    valid = {script.stem for script in SCRIPTS if Script.parse(script.read_text()).steps}
    assert valid >= KNOWN_FAULTS


def test_expected_failure_needs_its_cause_or_details():
    assert not any(Expectations("0.10.0").name_of(Violation(check, "item", "details")) for check in Check)


def test_fixed_fault_is_expected_only_of_its_release():
    name = "stalled-node-applies-abandoned-write"
    violation = Violation(Check.LATE_EFFECT, "item", "details", frozenset({"stall"}))
    old, new = Expectations("0.10.0"), Expectations("0.11.0")
    assert (old.name_of(violation), new.name_of(violation)) == (name, None)
    assert old.is_missing(name, []) and not old.is_missing(name, [violation]) and not new.is_missing(name, [])


def test_seeds_repeat_and_draw_every_step():
    scripts = [generate(seed, 50) for seed in range(30)]
    assert scripts[7] == generate(7, 50)
    assert all(Script.parse(str(script)) == script for script in scripts)
    assert {step.name for script in scripts for step in script.steps} == GRAMMAR.keys() - {"await"}
    assert {len(script.sizes) for script in scripts} == {2, 3}


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("explode", "the steps are"),
        ("put db/login", "put takes"),
        ("heal node=1", "no option"),
        ("kill primary node=4", "node takes"),
        ("undo latest", "no earlier step"),
        ("restore noon", "no earlier step"),
    ],
)
def test_invalid_step_is_refused(line, message):
    with pytest.raises(ValueError, match=message):
        Script.parse(f"regions 1 1\n{line}")


def test_script_may_have_a_bom_and_crlf(tmp_path, monkeypatch):
    file = tmp_path / "windows.steps"
    file.write_text("regions 1 1\r\nrotate\r\n", encoding="utf-8-sig")
    monkeypatch.setattr("sys.argv", ["chaos", "--replay", str(file)])
    _, scripts = parse_arguments()
    assert str(scripts["windows"]) == "regions 1 1\nrotate\n"


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("--seeds 5..1", "ascending range"),
        ("--seeds 1-3", "such as 1..20"),
        ("--replay missing", "missing: No such file"),
        ("--replay utf-16", "utf-16: save the script as UTF-8"),
        ("--replay utf-8 empty", "empty: a script begins"),
        ("--replay utf-8 utf-8", "also named 'utf-8'"),
    ],
)
def test_invalid_argument_is_explained(arguments, message, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("empty").touch()
    for encoding in ("utf-8", "utf-16"):
        Path(encoding).write_text("regions 1 1\n", encoding=encoding)
    monkeypatch.setattr("sys.argv", ["chaos", *arguments.split()])
    with pytest.raises(SystemExit):
        parse_arguments()
    assert message in capsys.readouterr().err


def test_pair_counts_only_while_a_fault_with_an_effect_is_in_force():
    coverage = Coverage()
    coverage.fault_took_effect("cut")
    coverage.command_ran("promote", -9)
    coverage.fault_took_effect("cut")
    coverage.command_ran("undo", 0)
    coverage.retract("cut")
    coverage.in_force.clear()
    coverage.command_ran("rejoin", 0)
    assert set(coverage.pairs) == {("promote", "cut"), ("promote", "interrupt"), ("rejoin", "none")}
    assert "2 of 80 pairs" in str(coverage)
