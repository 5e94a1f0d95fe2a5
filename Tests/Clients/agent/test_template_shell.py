"""A misplaced `|shell` refuses the values that a real shell would change, and prints a spelling that works."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from xml.etree import ElementTree

import pytest
import yaml

from support.marks import long_cases
from support.node import MARKER
from support.templates import fill_template
from support.waiting import wait_for

pytestmark = pytest.mark.about("agent")

PLACEHOLDER = "{{secret:NAME|shell}}"
SHELLS = ("sh", "bash")
VALUES = [
    *("plain", "a+/=@%!#~", "a$%", "a b", "it's", "a}b", "x{a,b}", "a$"),
    *("a$(echo RAN)b", "a`echo RAN`b", "Xk$9fQ", "a$unset", "a${unset}", "a$$", "a$?", "a$[1]"),
    *('a";echo RAN;"', "a;echo RAN", "a|echo RAN", "a\\b", "a\\\\b", "a\\$%", "a\\\nb", "a\nEOF\necho RAN"),
]
# Each script prints the value, or the filter's output. The comma in a format shows where a word ends.
PLACES = {
    "ssh": 'ssh() { printf %s, "$2"; }; ssh host "app VALUE"',
    "single quotes": "printf %s, 'Bearer VALUE.'",
    "here-document": "cat <<EOF\nA=VALUE\nEOF",
    "sh -c": 'sh -c "printf %s, VALUE"',
    "eval": "eval printf %s, VALUE",
    "a script's double quotes": "bash -c 'printf %s, \"Bearer 'VALUE\\\"",
}
RARE_PLACES = {
    "a script's single quotes": "sh -c \"printf %s, 'a \"VALUE\\'",
    "a script's closed quotes": "bash -c 'printf %s, \"a\" 'VALUE",
    "a script's substitution": "bash -c 'printf %s, \"$(printf %s, 'VALUE\\)\\\"",
    "option with an operand": "bash -o errexit -c 'printf %s, 'VALUE",
    "options around -c": "bash +x -O extglob -c -eo pipefail 'printf %s, 'VALUE",
    "redirection before -c": "bash 2>&1 -c 'printf %s, 'VALUE",
    "redirections in eval": "eval printf %s, 2>&1 3<&0 VALUE",
    "redirection of both outputs": "bash <<'END'\neval printf %s, &>out VALUE; cat out\nEND",
    "trap": "trap 'printf %s, 'VALUE EXIT",
    "command eval": "command eval printf %s, VALUE",
    "single-quoted assignment": "A='x VALUE.'; printf %s, \"$A\"",
    "backticks": 'a=`printf %s, VALUE`; printf %s "$a"',
    "part of a script": "bash -c 'printf %s, 'VALUE",
    "single-quoted script": "bash -c 'printf %s, VALUE.'",
    "quotes in a script": "bash -c \"printf %s, 'a VALUE.'\"",
    "script in a here-document": "sh <<EOF\nprintf %s, VALUE\nEOF",
    "substitution in a here-document": "cat <<EOF\n$(printf %s, VALUE)\nEOF",
}


def quote(value: str) -> str:
    return "'" + value.replace("'", "'\\''") + "'"


def run_shell(shell: str, script: str, directory: Path) -> str:
    done = subprocess.run([shell], input=script, cwd=directory, capture_output=True, text=True, timeout=30)
    return done.stdout + done.stderr


@pytest.fixture(scope="module")
def values() -> list[str]:
    return VALUES


@pytest.mark.parametrize("place", [*PLACES, *long_cases(*RARE_PLACES)])
def test_value_is_refused_exactly_if_a_shell_would_change_it(render_values, tmp_path, place):
    text = (PLACES | RARE_PLACES)[place] + "\n"
    intact = {value: text.replace("VALUE", quote(value)) for value in VALUES}
    for shell in SHELLS:
        usual = run_shell(shell, intact["plain"], tmp_path)
        for value, script in list(intact.items()):
            expected = usual.replace("'plain'", quote(value)).replace("plain", value)
            if run_shell(shell, script, tmp_path) != expected:
                del intact[value]
    without_shebang, with_shebang = render_values(text, "#!/bin/sh\n" + text, filters="|shell")
    assert without_shebang == intact
    assert with_shebang == {value: "#!/bin/sh\n" + script for value, script in intact.items()}


@pytest.mark.parametrize(
    "text, parse",
    [
        ('run: "printf %s VALUE"', yaml.safe_load),
        ('{"run": "printf %s VALUE"}', json.loads),
        *(
            (start + '"printf %s VALUE"', lambda text: {"run": json.loads(text.partition("=")[2])})
            for start in ("cmd := ", "final String cmd = ")
        ),
    ],
    ids=["yaml", "json", "go", "java"],
)
def test_string_of_another_format_takes_every_value_that_it_can_hold(render_values, tmp_path, text, parse):
    unescaped, escaped = render_values(
        text, text.replace("VALUE", "{{secret:NAME|shell|json-unquoted}}"), filters="|shell"
    )
    assert list(unescaped) == [value for value in VALUES if not set(value) & set("'\"\\\n")]
    assert list(escaped) == VALUES
    for value, result in [*unescaped.items(), *escaped.items()]:
        assert run_shell("sh", parse(result)["run"], tmp_path) == value


@pytest.mark.parametrize(
    "text, parse",
    [
        (r"""sh -c "printf %s 'a "{{secret:NAME|shell|shell}}.\'""" + "\n", str),
        ("""run: "printf %s 'a {{secret:NAME|shell|json-unquoted}}.'" """, lambda text: yaml.safe_load(text)["run"]),
        (
            '<a run="printf %s &apos;a {{secret:NAME|shell|xml}}.&apos;"/>',
            lambda text: ElementTree.XML(text).get("run"),
        ),
    ],
    ids=["shell", "json-unquoted", "xml"],
)
def test_second_filter_keeps_the_check_of_the_inner_command(
    render_values, conclave, make_secret, tmp_path, text, parse
):
    results, direct = render_values(text, "printf %s 'a VALUE.'", filters="|shell")
    assert list(results) == list(direct)
    for value, result in results.items():
        assert run_shell("sh", parse(result), tmp_path) == f"a {value}."
    done = conclave("render", "-", "--strict", input=fill_template(text, make_secret("plain")), status=1)
    assert b"|shell adds the quotes itself" in done.stderr


@pytest.mark.parametrize(
    "text, parse",
    [
        ("sh -c 'printf %s '{{secret:NAME|shell|shell}}", str),
        ("""["sh -c 'printf %s '{{secret:NAME|shell|shell|json-unquoted}}"]""", lambda text: json.loads(text)[0]),
    ],
    ids=["script", "json"],
)
def test_value_quoted_twice_for_a_script_passes_strict(conclave, make_secret, tmp_path, text, parse):
    value = " ".join(VALUES)
    result = conclave("render", "-", "--strict", input=fill_template(text, make_secret(value))).stdout.decode()
    assert run_shell("sh", parse(result), tmp_path) == value


def test_refusal_of_an_assignment_prints_a_spelling_for_toml(conclave, make_secret, tmp_path):
    spelling = 'key = "app {{secret:NAME|shell|json-unquoted}}"'
    done = conclave("render", "-", input=fill_template(f'key="app {PLACEHOLDER}"', make_secret("plain")), status=1)
    assert f"in TOML, write {spelling}" in done.stderr.decode()
    value = " ".join(VALUES)
    result = conclave("render", "-", "--strict", input=fill_template(spelling, make_secret(value))).stdout.decode()
    assert run_shell("sh", 'app() { printf %s "$1"; }; ' + json.loads(result.partition("=")[2]), tmp_path) == value


# A mistake, the spelling that --strict prints, and a script with that spelling in place of ADVICE.
ADVICE = [
    ('app "a VALUE b"', '"a "VALUE" b"', "app ADVICE"),
    ("app 'a VALUE b'", "'a 'VALUE' b'", "app ADVICE"),
    ('ssh host "app VALUE"', "|shell|shell", 'remote() { sh -c "$*"; }; remote "app "{{secret:NAMEADVICE}}'),
    ('app "${B:-VALUE}"', 'A=VALUE; app "${B:-$A}"', "ADVICE"),
    ('sh -c "app VALUE"', "sh -c 'app \"$1\"' sh VALUE", "ADVICE"),
    ("eval app VALUE", "A=VALUE; eval 'app \"$A\"'", "ADVICE"),
    ("trap 'app 'VALUE EXIT", "A=VALUE; trap 'app \"$A\"' EXIT", "(ADVICE)"),
    ("sh <<EOF\napp VALUE\nEOF", "<<'EOF'", "sh ADVICE\napp VALUE\nEOF"),
    ("cat <<EOF\nVALUE\nEOF", "A=VALUE above it and write ${A}", "A=VALUE\ncat <<EOF\n${A}\nEOF"),
    ("a=`app VALUE`", "$(...)", 'a=$(app VALUE); app "$a"'),
    ("app $VALUE", "\\$", "app ADVICEVALUE"),
    ("[[ VALUE -eq 1 ]]", "[ VALUE -eq 1 ]", "ADVICE 2>/dev/null || app VALUE"),
]


def test_each_refusal_prints_a_spelling_that_keeps_any_value(conclave, make_secret, tmp_path):
    def render(texts: list[str], value: str, status: int) -> subprocess.CompletedProcess:
        template = "".join(f"{text}\n" for text in texts).replace("VALUE", PLACEHOLDER)
        return conclave("render", "-", "--strict", input=fill_template(template, make_secret(value)), status=status)

    for mistake, spelling, _ in ADVICE:
        assert spelling.replace("VALUE", PLACEHOLDER) in render([mistake], MARKER, 1).stderr.decode()

    value = " ".join(VALUES).replace("EOF", "")
    script = render([text.replace("ADVICE", spelling) for _, spelling, text in ADVICE], value, 0).stdout
    (tmp_path / "app").write_text('#!/bin/sh\nprintf %s, "$@"\n')
    (tmp_path / "app").chmod(0o700)
    for shell in SHELLS:
        assert run_shell(shell, 'PATH="$PWD:$PATH"\n' + script.decode(), tmp_path).count(value) == len(ADVICE)


def test_refused_value_keeps_the_file_in_every_command(start_agent, conclave, node, sm, make_secret, tmp_path):
    name = make_secret("first")
    template, result = tmp_path / "template", tmp_path / "result"
    template.write_bytes(fill_template('{"password": "{{secret:NAME}}"}', name))
    option = f"--template={template}={result}"
    agent = start_agent(node.client_environment(), option)
    wait_for(result.exists, 20, "the file")

    sm.put_secret_value(SecretId=name, SecretString=MARKER + '"')
    for words in (["render", template], ["render", template, "-o", result], ["agent", "--once", option]):
        assert b"would break the JSON string" in conclave(*words, status=1).stderr
    wait_for(lambda: "would break the JSON string" in agent.log.read_text(), 20, "the refusal in the log")
    assert result.read_text() == '{"password": "first"}'

    assert "up to date again" not in agent.log.read_text()
    conclave("secret", "rollback", name)
    wait_for(lambda: "up to date again" in agent.log.read_text(), 20, "the recovery in the log")

    sm.put_secret_value(SecretId=name, SecretString="third")
    wait_for(lambda: "third" in result.read_text(), 20, "the next value")
    log = agent.log.read_text()
    assert "keeping the old one" in log and MARKER not in log
