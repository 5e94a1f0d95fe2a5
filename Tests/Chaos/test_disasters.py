"""The scripts and seeds of ./Cluster/chaos --disasters."""

from __future__ import annotations

import subprocess
from itertools import product
from pathlib import Path

import pytest

from harness.disasters.__main__ import parse_arguments
from harness.disasters.coverage import Coverage
from harness.disasters.generator import generate
from harness.disasters.guard_scripts import STATES
from harness.disasters.ledger.records import ACCESS, VALUE, Fact
from harness.disasters.plans import named_losses
from harness.disasters.script import GRAMMAR, OPTIONS, Script
from harness.program import REPOSITORY
from support.marks import LONG
from support.release import previous_executable
from support.sandbox import require_sandbox

pytestmark = [pytest.mark.about("replicas", "backups", "rotation"), pytest.mark.timeout(900)]

SCRIPTS = sorted(Path(__file__).with_name("disasters").glob("*.steps"))
SHORT_SEED, SHORT_STEPS = 2479, 6


def run_disasters(*options):
    require_sandbox()
    with subprocess.Popen(
        [REPOSITORY / "Cluster/chaos", "--disasters", *map(str, options)],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as run:
        try:
            output, _ = run.communicate()
        finally:
            # SIGKILL would leave the database and the runners behind.
            run.terminate()
    assert run.returncode == 0, output
    return output


def test_short_seed_recovers_from_a_lost_primary(tmp_path):
    # Omits the practice restore that follows `settle`, since it mostly waits for the backup.
    steps, settle, _ = str(generate(SHORT_SEED, SHORT_STEPS)).partition("settle\n")
    script = tmp_path / "short-seed.steps"
    script.write_text(steps + settle)
    output = run_disasters("--replay", script)
    assert "destroy primary" in output and "$ conclave operator resume" in output, "choose another SHORT_SEED"
    assert "Ended early" not in output, output


@LONG
@pytest.mark.parametrize("script", SCRIPTS, ids=lambda script: script.stem)
def test_script_passes(script):
    output = run_disasters("--replay", script)
    assert "Ended early" not in output, output


@LONG
@pytest.mark.parametrize("role", ["primary", "standby"])
def test_short_seed_passes_with_a_region_of_the_last_release(role):
    run_disasters("--seed", SHORT_SEED, "--previous", previous_executable(), "--previous-in", role)


@pytest.mark.parametrize(
    ("row", "aspects"),
    [
        ({}, set()),
        ({"lost_versions": ["1"]}, {VALUE}),
        ({"change": "changed", "effects": ["setting-reverted", "primary-differs"]}, set()),
        ({"change": "changed", "effects": ["setting-reverted"], "attributes": ["labels"]}, {VALUE}),
        ({"change": "changed", "effects": ["access-may-widen"]}, {ACCESS}),
        ({"change": "changed", "effects": ["value-lost", "access-may-widen"]}, {VALUE, ACCESS}),
    ],
)
def test_plan_names_only_the_losses_that_it_states(row, aspects):
    plan = {"differences": [{"type": "secret", "name": "app/plain", **row}]}
    assert set(named_losses(plan)) == {Fact("app/plain", aspect) for aspect in aspects}


def test_seeds_repeat_and_draw_every_step():
    scripts = [generate(seed, 50) for seed in range(100)]
    assert scripts[7] == generate(7, 50)
    assert all(Script.parse(str(script)) == script for script in scripts)
    assert {step.name for script in scripts for step in script.steps} == GRAMMAR.keys() - {"await"}
    assert {len(script.sizes) for script in scripts} == {2, 3}


@pytest.mark.parametrize("command", ["recover", "salvage"])
def test_seeds_draw_each_fate_of_the_other_nodes_with_and_without_a_lag(command):
    drawn = set()
    for seed in range(500):
        steps = generate(seed, 20).steps
        for index, step in enumerate(steps):
            if step.name == command:
                drawn.add((step["others"], any(earlier.name == "kill" for earlier in steps[:index][-7:])))
    assert drawn == set(product(OPTIONS["others"][0].split("|"), (False, True)))


def test_seeds_draw_each_guarded_command_with_and_without_confirmation_and_then_settle():
    drawn = set()
    for script in (generate(seed, 50) for seed in range(100)):
        names = [step.name for step in script.steps]
        for index, step in enumerate(script.steps):
            if step.name in STATES:
                drawn.add((step.name, step["confirm"]))
                assert len(script.sizes) == 2 and "settle" in names[index : index + 4]
    assert drawn == set(product(STATES, ("no", "yes")))


def test_seeds_restore_no_moment_of_an_earlier_pairing():
    for seed in range(300):
        moments = {"start", "latest"}
        for step in generate(seed, 50).steps:
            if step.name in ("remove-region", "replace-primary"):
                moments = {"latest"}
            elif step.name == "mark":
                moments.add(step.target)
            elif step.name in ("restore", "practice", "undo"):
                assert step.target in moments, seed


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
        ("--previous missing", "missing: no such executable"),
        ("--previous-in primary", "needs --previous"),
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
    assert "2 of 272 pairs" in str(coverage)
