"""The `conclave run` lines of the console and of `conclave import env` give a program the stored names."""

import json
import subprocess

import pytest

from support.node import executable
from support.operator import conclave

VARIABLES = {"sentry_dsn": "a", "DEBUG": "b", "TF_VAR_region": "c", "log.level": "d", "api-key": "e"}
GROUP_LINE = """async source => (await import("/console/secrets/run-line.js")).groupRunLine([source])"""
VARIABLE_LINES = """async cases => {
    const { variableOf, variableRunLine } = await import("/console/secrets/run-line.js");
    return cases.map(([reference, name, key]) => variableRunLine(variableOf(name, key ?? undefined), reference));
}"""


@pytest.fixture
def variables_from(node, tmp_path):
    """Returns a function that pastes a line into a shell, and returns the variables that its program gets."""
    (tmp_path / "conclave").symlink_to(executable())
    (tmp_path / "app").symlink_to("/usr/bin/env")

    def run(line):
        environment = {**node.client_environment(), "PATH": str(tmp_path)}
        done = subprocess.run(["/bin/sh", "-c", line], cwd=tmp_path, env=environment, capture_output=True, text=True)
        assert done.returncode == 0, f"{line}\n{done.stderr}"
        return dict(each.split("=", 1) for each in done.stdout.splitlines())

    return run


def test_import_and_console_print_one_line_that_keeps_the_names(window, node, name, tmp_path, variables_from):
    page = window().load().page
    (tmp_path / ".env").write_text("".join(f"{key}={value}\n" for key, value in VARIABLES.items()))
    for option, source in ("--prefix", f"{name}/dev/"), ("--secret", f"{name}/prod"), ("--secret", f"-{name}/prod"):
        imported = conclave("import", "env", tmp_path / ".env", f"{option}={source}", **node.client_environment())
        assert imported.returncode == 0, imported.stderr
        line = page.evaluate(GROUP_LINE, [option, source])
        assert f"  {line.replace('./app', 'PROGRAM')}\n" in imported.stdout + imported.stderr
        assert variables_from(line).items() >= VARIABLES.items()


def test_line_for_one_value_sets_its_stored_name(window, node, sm, name, variables_from):
    # `--env` takes only a shell's names.
    expected = {"DEBUG": "DEBUG", "sentry_dsn": "sentry_dsn", "api-key": "API_KEY", "2fa": "_2FA"}
    sm.create_secret(Name=f"{name}/app", SecretString=json.dumps(dict.fromkeys(expected, "stored")))
    cases = []
    for stored, variable in expected.items():
        path = f"{name}/shop/{stored}"
        sm.create_secret(Name=path, SecretString="stored")
        node.client(service="ssm").put_parameter(Name=f"/{path}", Value="stored", Type="String")
        sources = [path, path], [f"ssm:/{path}", f"/{path}"], [f"{name}/app#{stored}", f"{name}/app", stored]
        cases += [(source, variable) for source in sources]
    lines = window().load().page.evaluate(VARIABLE_LINES, [source for source, _ in cases])
    for line, (_, variable) in zip(lines, cases, strict=True):
        assert variables_from(line).get(variable) == "stored", line
