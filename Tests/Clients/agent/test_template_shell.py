"""A misplaced `|shell` refuses the values that a real shell would change, and prints a spelling that works."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from xml.etree import ElementTree

import pytest
import yaml

from support.marks import long_cases
from support.node import MARKER, new_name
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
    "double quotes": 'printf %s, "Bearer VALUE"',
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
    "assignment": 'a="x VALUE"; printf %s, "$a"',
    "single-quoted assignment": "A='x VALUE.'; printf %s, \"$A\"",
    "continued line": 'printf %s, \\\n  "a VALUE"',
    "string of several lines": 'printf %s, "a\nb: VALUE\nc"',
    "default": 'printf %s, "${unset:-VALUE}"',
    "substitution": 'printf %s, "$(printf %s, "a VALUE")"',
    "backticks": 'a=`printf %s, VALUE`; printf %s "$a"',
    "quotes in backticks": 'a=`printf %s, "a VALUE"`; printf %s "$a"',
    "part of a script": "bash -c 'printf %s, 'VALUE",
    "single-quoted script": "bash -c 'printf %s, VALUE.'",
    "quotes in a script": "bash -c \"printf %s, 'a VALUE.'\"",
    "script in a here-document": "sh <<EOF\nprintf %s, VALUE\nEOF",
    "quotes in a here-document": "bash <<'EOF'\nprintf %s, \"a\nVALUE\"\nEOF",
    "substitution in a here-document": "cat <<EOF\n$(printf %s, VALUE)\nEOF",
}


def quote(value: str) -> str:
    return "'" + value.replace("'", "'\\''") + "'"


def run_shell(shell: str, script: str, directory: Path) -> str:
    done = subprocess.run([shell], input=script, cwd=directory, capture_output=True, text=True, timeout=30)
    return done.stdout + done.stderr


@pytest.fixture(scope="module")
def secret_names(node) -> dict[str, str]:
    client = node.client()
    return {value: client.create_secret(Name=new_name(), SecretString=value)["Name"] for value in VALUES}


@pytest.fixture
def render_values(start_agent, node, secret_names, tmp_path):
    """Returns `render_values(*texts)`, which gives for each text its results by value, without the refused values.

    One agent renders them all, since `conclave render` stops at the first refusal.
    """

    def render(*texts: str) -> list[dict[str, str]]:
        outputs = {}
        for text in texts:
            for value, name in secret_names.items():
                path = outputs[text, value] = tmp_path / f"{len(outputs)}.out"
                path.with_suffix(".in").write_bytes(fill_template(text.replace("VALUE", PLACEHOLDER), name))
        options = [f"--template={path.with_suffix('.in')}={path}" for path in outputs.values()]
        agent = start_agent(node.client_environment(), *options)

        def is_done() -> bool:
            log = agent.log.read_text()
            return all(path.exists() or f"/{path.stem}.in': the value of" in log for path in outputs.values())

        wait_for(is_done, 60, "a file or a refusal for each template")
        assert agent.stop() == 0
        return [
            {value: outputs[text, value].read_text() for value in VALUES if outputs[text, value].exists()}
            for text in texts
        ]

    return render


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
    without_shebang, with_shebang = render_values(text, "#!/bin/sh\n" + text)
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
    unescaped, escaped = render_values(text, text.replace("VALUE", "{{secret:NAME|shell|json-unquoted}}"))
    assert list(unescaped) == [value for value in VALUES if not set(value) & set("'\"\\\n")]
    assert list(escaped) == VALUES
    for value, result in [*unescaped.items(), *escaped.items()]:
        assert run_shell("sh", parse(result)["run"], tmp_path) == value


@pytest.mark.parametrize(
    "text, parse",
    [
        (r"""sh -c 'printf %s "a '{{secret:NAME|shell|shell}}\"""" + "\n", str),
        (r'run: "printf %s \"a {{secret:NAME|shell|json-unquoted}}\""', lambda text: yaml.safe_load(text)["run"]),
        ('<a run="printf %s &quot;a {{secret:NAME|shell|xml}}&quot;"/>', lambda text: ElementTree.XML(text).get("run")),
    ],
    ids=["shell", "json-unquoted", "xml"],
)
def test_second_filter_keeps_the_check_of_the_inner_command(
    render_values, conclave, make_secret, tmp_path, text, parse
):
    results, direct = render_values(text, 'printf %s "a VALUE"')
    assert list(results) == list(direct)
    for value, result in results.items():
        assert run_shell("sh", parse(result), tmp_path) == "a " + quote(value)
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
def test_value_quoted_twice_for_a_script_gives_no_warning(conclave, make_secret, tmp_path, text, parse):
    value = " ".join(VALUES)
    result = conclave("render", "-", "--strict", input=fill_template(text, make_secret(value))).stdout.decode()
    assert run_shell("sh", parse(result), tmp_path) == value


def test_warning_for_an_assignment_prints_a_spelling_for_toml(conclave, make_secret, tmp_path):
    spelling = 'key = "app {{secret:NAME|shell|json-unquoted}}"'
    done = conclave("render", "-", input=fill_template(f'key="app {PLACEHOLDER}"', make_secret("plain")))
    assert f"in TOML, write {spelling}" in done.stderr.decode()
    value = " ".join(VALUES)
    result = conclave("render", "-", "--strict", input=fill_template(spelling, make_secret(value))).stdout.decode()
    assert run_shell("sh", 'app() { printf %s "$1"; }; ' + json.loads(result.partition("=")[2]), tmp_path) == value


# A mistake, the spelling that its warning prints, and a script with that spelling in place of ADVICE.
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


def test_each_warning_prints_a_spelling_that_keeps_any_value(conclave, make_secret, tmp_path):
    def render(texts: list[str], value: str, *options: str) -> subprocess.CompletedProcess:
        template = "".join(f"{text}\n" for text in texts).replace("VALUE", PLACEHOLDER)
        return conclave("render", "-", *options, input=fill_template(template, make_secret(value)))

    warnings = render([mistake for mistake, _, _ in ADVICE], MARKER).stderr.decode().splitlines()
    for warning, (_, spelling, _) in zip(warnings, ADVICE, strict=True):
        assert spelling.replace("VALUE", PLACEHOLDER) in warning and "a later value may be refused" in warning

    value = " ".join(VALUES).replace("EOF", "")
    script = render([text.replace("ADVICE", spelling) for _, spelling, text in ADVICE], value, "--strict").stdout
    (tmp_path / "app").write_text('#!/bin/sh\nprintf %s, "$@"\n')
    (tmp_path / "app").chmod(0o700)
    for shell in SHELLS:
        assert run_shell(shell, 'PATH="$PWD:$PATH"\n' + script.decode(), tmp_path).count(value) == len(ADVICE)


def test_refused_value_keeps_the_file_in_every_command(start_agent, conclave, node, sm, make_secret, tmp_path):
    name = make_secret("first")
    template, result = tmp_path / "template", tmp_path / "result"
    template.write_bytes(fill_template(f'echo "Bearer {PLACEHOLDER}"', name))
    option = f"--template={template}={result}"
    agent = start_agent(node.client_environment(), option)
    wait_for(result.exists, 20, "the file")

    sm.put_secret_value(SecretId=name, SecretString=MARKER + "$9fQ")
    for words in (["render", template], ["render", template, "-o", result], ["agent", "--once", option]):
        assert b"has shell syntax" in conclave(*words, status=1).stderr
    wait_for(lambda: "has shell syntax" in agent.log.read_text(), 20, "the refusal in the log")
    assert result.read_text() == "echo \"Bearer 'first'\""

    assert "up to date again" not in agent.log.read_text()
    conclave("secret", "rollback", name)
    wait_for(lambda: "up to date again" in agent.log.read_text(), 20, "the recovery in the log")

    sm.put_secret_value(SecretId=name, SecretString="third")
    wait_for(lambda: "third" in result.read_text(), 20, "the next value")
    log = agent.log.read_text()
    assert "a later value may be refused" in log and "cannot refresh the file" in log and MARKER not in log
