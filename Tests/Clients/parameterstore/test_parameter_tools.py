"""Parameters in `conclave run`, templates, the agent, `conclave secret get` and `conclave secret watch`."""

from __future__ import annotations

import json
import subprocess
from typing import Any

import pytest

from support.launched import IDLE, run_script
from support.manual import Terminal
from support.marks import LONG
from support.node import MARKER, Node, new_value
from support.operator import conclave, refusal
from support.parameters import RawSSM, User, arn, new_level, new_path, put, statement
from support.transcripts import check, checks_transcripts, steps
from support.waiting import wait_for

pytestmark = pytest.mark.about("parameterstore", "launcher", "agent", "everyday")


@pytest.fixture
def ssm(node: Node) -> Any:
    return node.client(service="ssm")


@pytest.fixture
def path() -> str:
    return new_path()


def run_command(node: Node, *words: object, **variables: str) -> subprocess.CompletedProcess:
    done = conclave(*words, **{**node.client_environment(), **variables})
    assert MARKER not in done.stderr
    return done


# Returns the environment variables that a program gets from `conclave run` with these options.
def run_environment(node: Node, *options: str, **variables: str) -> dict[str, str]:
    done = run_command(node, "run", *options, "--", "env", "-0", **variables)
    assert done.returncode == 0, done.stderr
    return dict(entry.split("=", 1) for entry in done.stdout.split("\0") if entry)


def test_run_accepts_every_reference_form_together_with_a_secret(node, ssm, path, secret, value):
    flat = new_level()
    old = put(ssm, f"{path}/a")
    ssm.label_parameter_version(Name=f"{path}/a", Labels=["old"])
    new = put(ssm, f"{path}/a", Type="SecureString")
    password = new_value()
    put(ssm, flat, Value=json.dumps({"db-password": password, "port": 5432}))
    references = {
        "NEW": (f"ssm:{path}/a", new),
        "FIRST": (f"ssm:{path}/a:1", old),
        "OLD": (f"ssm:{path}/a:old", old),
        "ECS": (arn(node, f"{path}/a"), new),
        "PINNED": (arn(node, f"{path}/a:1"), old),
        "MEMBER": (f"ssm:/{flat}:1#port", "5432"),
        "SECRET": (secret["Name"], value),
    }
    found = run_environment(
        node, *(f"--env={variable}={text}" for variable, (text, _) in references.items()), "--secret", f"ssm:{flat}"
    )
    assert {variable: found[variable] for variable in references} == {
        variable: expected for variable, (_, expected) in references.items()
    }
    assert (found["DB_PASSWORD"], found["PORT"]) == (password, "5432")


def test_run_prefix_needs_permission_only_on_that_path(node, ssm, path):
    RawSSM(node).put_all([f"{path}/n{number}" for number in range(12)])
    key = put(ssm, f"{path}/mail/api-key", Type="SecureString")
    put(ssm, f"{path}/ld_preload")
    put(ssm, f"{path}x/outside")
    user = User(node, statement("Allow", "GetParametersByPath", arn(node, path)))
    found = run_environment(node, "--prefix", f"ssm:{path}/", **user.variables)
    assert (found["MAIL_API_KEY"], found["N0"], found["N11"]) == (key, "v", "v") and not {
        "LD_PRELOAD",
        "OUTSIDE",
    } & found.keys()


def test_run_does_not_start_without_its_parameters(node, ssm, path):
    put(ssm, f"{path}/a")
    for option, words in [
        (
            f"--env=A=ssm:{path}/none",
            f"cannot read the parameter '{path}/none': the cluster refuses: ParameterNotFound",
        ),
        (f"--env=A=ssm:{path}/a:9", "could not find version 9"),
        (f"--env=A=ssm:{path}/a#x", f"the parameter '{path}/a' has no members"),
        ("--env=A=ssm:prod/a", "begins with a slash"),
        ("--env=A=ssm:/aws/reference/secretsmanager/a", "stands for a secret"),
        (f"--prefix=ssm:{path}/none/", "found no parameter below"),
        ("--prefix=ssm:prod/", "is not a path of parameters"),
    ]:
        done = run_command(node, "run", option, "--", "echo", "started")
        assert done.returncode == 125 and words in refusal(done)


def test_run_restarts_when_a_parameter_changes_or_is_added(node, ssm, path, tmp_path):
    put(ssm, f"{path}/named", Value="one")
    put(ssm, f"{path}/folder/b", Value="one")
    options = ["--env", f"A=ssm:{path}/named", "--prefix", f"ssm:{path}/folder/", "--restart"]
    with run_script(node, tmp_path, *options, script=f'echo "$A $B $C"; {IDLE}') as program:
        program.wait_for("one one ")
        put(ssm, f"{path}/named", Value="two")
        program.wait_for("two one ")
        put(ssm, f"{path}/folder/c", Value="three")
        program.wait_for("two one three")
        assert "polling" not in program.log


def test_templates_accept_cloudformation_syntax_and_check_the_parameter_type(node, ssm, path, tmp_path):
    def render(text: str) -> subprocess.CompletedProcess:
        (tmp_path / "template").write_text(text.replace("PATH", path))
        return run_command(node, "render", tmp_path / "template")

    put(ssm, f"{path}/plain", Value='{"host": "old"}')
    put(ssm, f"{path}/plain", Value="it's")
    password = put(ssm, f"{path}/secure", Type="SecureString")
    text = (
        "{{resolve:ssm:PATH/plain}} {{resolve:ssm-secure:PATH/secure:1|json}} {{ "
        "ssm:PATH/plain:1#host }} {{ssm:PATH/secure}} {{\\ssm:x}}"
    )
    assert render(text).stdout == f'it\'s "{password}" old {password} ' + "{{ssm:x}}"
    for text, words in [
        ("{{resolve:ssm:PATH/secure}}", "is a SecureString; use 'resolve:ssm-secure:'"),
        ("{{resolve:ssm-secure:PATH/plain}}", "use 'resolve:ssm:'"),
        ("{{ssm:PATH/none}}", "ParameterNotFound"),
        ("{{ssm-secure:PATH/secure}}", "begins with neither"),
        ("{{ssm:PATH/a:1:2}}", "one version or label"),
    ]:
        assert words in (error := refusal(render("\n" + text))) and "line 2" in error


def test_agent_follows_new_values_moved_labels_and_new_parameters(node, ssm, path, tmp_path, watch):
    def wait_for_content(file: str, text: str) -> None:
        wait_for(
            lambda: (tmp_path / file).exists() and (tmp_path / file).read_text() == text,
            30,
            f"the new content of '{file}'",
        )

    flat = new_level()
    first = put(ssm, path, Type="SecureString")
    ssm.label_parameter_version(Name=path, Labels=["live"])
    (tmp_path / "template").write_text(f"{{{{resolve:ssm-secure:{path}:live}}}}")
    files = ["--secret", f"{arn(node, path)}={tmp_path}/newest", "--secret", f"ssm:/{flat}={tmp_path}/later"]
    files += ["--template", f"{tmp_path}/template={tmp_path}/live"]
    agent = watch(node, "--listen", "none", *files, command="agent", ready="wrote the result of a template")
    second = put(ssm, path, Type="SecureString")
    wait_for_content("newest", second)
    wait_for_content("live", first)
    ssm.label_parameter_version(Name=path, Labels=["live"])
    wait_for_content("live", second)
    wait_for_content("later", put(ssm, flat))
    assert "polling" not in agent.log.read_text()


def test_watch_reports_parameters_and_secrets_under_names_that_get_accepts(node, sm, ssm, path, name, watch):
    flat = new_level()
    running = watch(node, name, f"ssm:/{flat}", "--prefix", f"ssm:{path}")
    assert "there is no such parameter yet" in running.log.read_text()
    put(ssm, f"{path}x/outside")
    value = put(ssm, f"{path}/deep/a", Type="SecureString")
    [event] = running.events(1)
    assert event.pop("time") and event == {
        "event": "changed",
        "name": f"ssm:{path}/deep/a",
        "arn": arn(node, f"{path}/deep/a"),
        "version_id": "1",
        "labels": {},
    }
    assert run_command(node, "secret", "get", event["name"]).stdout == value
    for count, (change, expected) in enumerate(
        [
            (lambda: ssm.label_parameter_version(Name=f"{path}/deep/a", Labels=["live"]), {"labels": {"live": "1"}}),
            (lambda: put(ssm, flat), {"name": f"ssm:{flat}"}),
            (lambda: sm.create_secret(Name=name, SecretString=new_value()), {"name": name}),
            (lambda: ssm.delete_parameter(Name=flat), {"name": f"ssm:{flat}", "event": "deleted"}),
        ],
        start=2,
    ):
        change()
        assert running.events(count)[-1].items() >= expected.items()
    assert MARKER not in running.output.read_text()


def test_unsupported_parameter_arguments_get_a_clear_error(node):
    assert "for a parameter, use 'conclave with aws ssm'" in run_command(node, "secret", "delete", "ssm:/a").stderr
    assert "only a whole parameter can be watched" in run_command(node, "secret", "watch", "ssm:/a:1").stderr


@LONG
@checks_transcripts("docs/use/parameters.md")
def test_documented_commands_work(node, tmp_path):
    variables = {name: text for name, text in node.client_environment().items() if name.startswith("AWS_")}
    terminal, path = Terminal(tmp_path, **variables), new_path()
    for step in steps("docs/use/parameters.md"):
        check(terminal, step.rewritten(lambda text: text.replace("/prod/", f"{path}/")))
