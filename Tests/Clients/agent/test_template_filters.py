"""The filters of templates, and the positions in which they are safe. A real parser checks each output."""

from __future__ import annotations

import base64
import json
import random
import shutil
import subprocess
from typing import Callable
from urllib.parse import parse_qs, unquote, unquote_to_bytes, urlsplit
from xml.etree import ElementTree

import pytest
import yaml

from support.marks import LONG, long_cases
from support.node import MARKER
from support.templates import Run, fill_template

pytestmark = pytest.mark.about("agent")


TRICKY_VALUES = [
    "",
    " ",
    " a  b ",
    "'",
    "''",
    '"',
    "\\",
    "a\\",
    "\\n",
    "a\nb\n",
    "\r\n",
    "\t",
    "$(echo x) `echo y` $HOME ${a} !! * ~ ; & | > #",
    "no",
    "null",
    "~",
    "0123",
    "1e3",
    "1:30",
    "2001-01-01",
    "- a",
    "a: b",
    "a #b",
    "&a *a !a %a @a",
    "\n---\n...\n",
    "[a]",
    "{a}",
    "<<",
    "a@b:c/d?e=f&g#h%41+ ",
    "{{secret:other}}",
    "{{resolve:secretsmanager:other}}",
    "ä€😀e\u0301",
    "'\u0301\"\u0301",
    "\x85 \xa0\u2028 \u2029\ufeff\ufffe\uffff\U0010ffff",
    "".join(map(chr, range(1, 0x100))),
    "word " * 400,
]
FRAGMENTS = [*"'\"\\`$(){}[]<>&;#!=:,-*| \t\n\raä😀", "$(echo RAN)", "]]>", "-->", "&amp;", "\\u0041", "\nEOF\n"]
RANDOM_VALUES = ["".join(random.Random(seed).choices(FRAGMENTS, k=1 + seed % 8)) for seed in range(40)]
# ---------------------------------------------------------------- filters


@pytest.fixture
def apply_filters(conclave: Run, make_secret: Callable) -> Callable[[str, list[str]], list[str]]:
    """Returns `apply_filters(filters, values)`, which renders a placeholder with those filters for each value."""

    def filtered(filters: str, values: list[str]) -> list[str]:
        name = make_secret({str(place): value for place, value in enumerate(values)})
        template = "\n#next\n".join(f"{{{{secret:{name}#{place}{filters}}}}}" for place in range(len(values)))
        return conclave("render", "-", input=template.encode()).stdout.decode().split("\n#next\n")

    return filtered


def test_unfiltered_values_are_unchanged_even_if_they_look_like_placeholders(apply_filters):
    assert apply_filters("", TRICKY_VALUES) == TRICKY_VALUES


def test_json_filter_round_trips(apply_filters):
    values = [*TRICKY_VALUES, "a\0b"]
    assert json.loads(f"[{','.join(apply_filters('|json', values))}]") == values


def test_json_unquoted_filter_round_trips_inside_double_quotes(apply_filters):
    values = [*TRICKY_VALUES, "a\0b"]
    text = "[" + ",".join(f'"<{one}>"' for one in apply_filters("|json-unquoted|raw", values)) + "]"
    assert json.loads(text) == yaml.safe_load(text) == [f"<{value}>" for value in values]


@pytest.mark.parametrize(
    "loader", [yaml.SafeLoader, getattr(yaml, "CSafeLoader", yaml.SafeLoader)], ids=["python", "libyaml"]
)
def test_yaml_filter_round_trips(apply_filters, loader):
    values = [*TRICKY_VALUES, "a\0b"]
    text = "".join(f"- block: {one} # comment\n  flow: [{one}, x]\n" for one in apply_filters("|yaml", values))
    assert yaml.load(text.encode(), loader) == [{"block": value, "flow": [value, "x"]} for value in values]


def test_url_filter_round_trips(apply_filters):
    values = [*TRICKY_VALUES, "a\0b"]
    for value, one in zip(values, apply_filters("|url", values), strict=True):
        url = urlsplit(f"postgres://app:{one}@db:5432/{one}?password={one}&ssl=1")
        assert (url.username, unquote(url.password), url.hostname, url.port, unquote(url.path)) == (
            "app",
            value,
            "db",
            5432,
            f"/{value}",
        )
        assert parse_qs(url.query, keep_blank_values=True) == {"password": [value], "ssl": ["1"]}


@pytest.mark.parametrize("shell", ["bash", "sh"])
def test_shell_filter_round_trips(apply_filters, shell, tmp_path):
    script = "".join(
        f"value={one}\nprintf '%s\\0' \"$value\" {one}\n" for one in apply_filters("|shell", TRICKY_VALUES)
    )
    printed = subprocess.run([shell], input=script.encode(), cwd=tmp_path, capture_output=True, check=True).stdout
    assert printed.decode().split("\0")[:-1] == [value for value in TRICKY_VALUES for _ in range(2)]


def test_base64_and_chained_filters_round_trip(apply_filters):
    assert [
        base64.b64decode(one, validate=True).decode() for one in apply_filters("|base64", TRICKY_VALUES)
    ] == TRICKY_VALUES
    assert [
        base64.b64decode(json.loads(one)).decode() for one in apply_filters(" | base64 | json ", TRICKY_VALUES)
    ] == TRICKY_VALUES


def test_base64_and_url_filters_accept_binary_values(conclave, make_secret):
    value = bytes(range(256))
    first, second = conclave(
        "render", "-", input=fill_template("{{secret:NAME|base64}} {{secret:NAME|url}}", make_secret(value))
    ).stdout.split()
    assert base64.b64decode(first) == unquote_to_bytes(second) == value


# ---------------------------------------------------------------- positions


@pytest.fixture
def render_each(conclave: Run, make_secret: Callable) -> Callable[[str, str, list[str]], bytes]:
    """Returns `render_each(text, filter, values)`, which renders the text once for each value, in place of VALUE."""

    def render(text: str, filter: str, values: list[str]) -> bytes:
        name = make_secret({str(place): value for place, value in enumerate(values)})
        copies = (text.replace("VALUE", f"{{{{secret:{name}#{place}|{filter}}}}}") for place in range(len(values)))
        done = conclave("render", "-", input="".join(copies).encode())
        assert not done.stderr
        return done.stdout

    return render


# Each script sets `v` to the value between angle brackets.
SHELL_POSITIONS = [
    r"v=\<VALUE\>",
    'v="<"VALUE">"',
    "v='<'VALUE'>'",
    "# it's a comment\nv=\\<VALUE'>' # \"",
    r""": "it's" 'a "b' \" \' a#b $# ${#v} $((1 << 2)) "$(echo ")")" `echo a`; v=\<VALUE\>""",
    ": 'a\nb' \\\n c; v=\\<VALUE\\>",
    """v="$(printf '<%s>' VALUE)" """,
    """v="$(case a in a) printf '<%s>' VALUE;; esac)" """,
    r"v=\<${unset:-VALUE}\>",
    ": <<EOF <<-'END'\nit's\nEOF\n\t\"\n\tEND\nv=\\<VALUE\\>",
    r"f() { v=\<VALUE\>; }; f",
]


@pytest.mark.parametrize("shell", ["sh", *long_cases("bash")])
def test_shell_reads_the_value_in_every_accepted_position(render_each, shell, tmp_path):
    text = "".join(f"{position}\nprintf '%s\\0' \"$v\"\n" for position in SHELL_POSITIONS)
    # A value without line breaks may also be in a comment, and in a script for another shell.
    one_line = f"# VALUE\n{shell} <<'EOF'\nprintf '<%s>\\0' VALUE\nEOF\n"
    for script, values, count in [
        (text, RANDOM_VALUES, len(SHELL_POSITIONS)),
        (one_line, [value for value in RANDOM_VALUES if "\n" not in value], 1),
    ]:
        done = subprocess.run([shell], input=render_each(script, "shell", values), cwd=tmp_path, capture_output=True)
        assert done.stderr == b""
        assert done.stdout.decode().split("\0")[:-1] == [f"<{value}>" for value in values for _ in range(count)]


YAML_POSITIONS = """\
---
# it's: VALUE
plain: it's "a
next:
  VALUE
quoted: "a
  b: 'c"
list:
- VALUE # comment
- - !!str &anchor VALUE
- VALUE: 1
flow: {a: VALUE, "b":VALUE, c: [
  VALUE, VALUE]}
text: |
  "it's [
file: |
  a: VALUE
last: VALUE
"""


@LONG
@pytest.mark.parametrize("filter, line_end", [("yaml", "\n"), ("yaml", "\r\n"), ("json", "\n")])
def test_yaml_reads_the_value_in_every_accepted_position(render_each, filter, line_end):
    text = render_each(YAML_POSITIONS.replace("\n", line_end), filter, RANDOM_VALUES)
    for value, document in zip(RANDOM_VALUES, yaml.safe_load_all(text), strict=True):
        assert document["next"] == document["last"] == yaml.safe_load(document["file"])["a"] == value
        assert document["list"] == [value, [value], {value: 1}]
        assert document["flow"] == {"a": value, "b": value, "c": [value, value]}


@LONG
def test_json_reads_the_value_in_every_accepted_position(render_each):
    text = '{"it\'s \\"": VALUE,"b":[VALUE,\n VALUE], "c": {VALUE:VALUE}, "d":\nVALUE\n},'
    assert json.loads(b"[" + render_each(text, "json", RANDOM_VALUES) + b"0]")[:-1] == [
        {"it's \"": value, "b": [value, value], "c": {value: value}, "d": value} for value in RANDOM_VALUES
    ]


def test_xml_reads_the_value_in_every_accepted_position(render_each):
    values = RANDOM_VALUES + [value for value in TRICKY_VALUES if "\x01" not in value and "\uffff" not in value]
    text = """<p a="(VALUE)" b='>VALUE'><!-- it's VALUE--><![CDATA[<"]]>VALUE)</p>"""
    declaration = b'<?xml version="1.0" encoding="ISO-8859-1"?>'
    root = ElementTree.fromstring(declaration + b"<all>" + render_each(text, "xml", values) + b"</all>")
    assert [(p.get("a"), p.get("b"), p.text) for p in root] == [
        (f"({value})", f">{value}", f'<"{value})') for value in values
    ]


PROPERTIES_READER = """
import static java.nio.charset.StandardCharsets.UTF_8;

public class Read {
    public static void main(String[] arguments) throws Exception {
        new java.util.Properties() {
            @Override public Object put(Object key, Object value) {
                for (Object text : new Object[] {key, value})
                    System.out.println(java.util.Base64.getEncoder().encodeToString(text.toString().getBytes(UTF_8)));
                return null;
            }
        }.load(System.in);
    }
}
"""


@pytest.mark.real
@pytest.mark.skipif(not shutil.which("javac"), reason="needs a JDK: apt install default-jdk-headless")
def test_java_reads_the_value_in_every_accepted_position(render_each, tmp_path):
    values = [*RANDOM_VALUES, *TRICKY_VALUES, "a\0b"]
    text = render_each("# VALUE\na=VALUE\r\nb : x\\\\VALUE.\nc \\\n  VALUE\nVALUE=d\n", "properties", values)
    (tmp_path / "Read.java").write_text(PROPERTIES_READER)
    printed = subprocess.run(["java", tmp_path / "Read.java"], input=text, capture_output=True, check=True).stdout
    assert [base64.b64decode(line).decode() for line in printed.splitlines()] == [
        part for value in values for part in ("a", value, "b", f"x\\{value}.", "c", value, value, "d")
    ]


def test_properties_filter_writes_ascii(apply_filters):
    assert apply_filters("|properties", [" a=b:#!\\\nä😀"]) == [r"\ a\=b\:\#\!\\\n\u00e4\ud83d\ude00"]


# The template, its filter, and a value for which the result is right.
OTHER_GRAMMARS = {
    "erlang": ("{default_pass, <<VALUE>>}", "json", "it s"),
    "kafka": ("sasl.jaas.config: a.B required username=VALUE password=VALUE;", "json", "it s"),
    "strongswan": (": PSK VALUE", "json", "it s"),
    "pgbouncer": ("users: |\n  VALUE VALUE", "json", "it s"),
    "python": ("KEY = bVALUE", "json", "it s"),
    "php": ('define("A", "x".VALUE);', "json", "it s"),
    "lua": ('pw = "x"..VALUE', "json", "it s"),
    "r": ("pw<-VALUE", "json", "it s"),
    "triple quotes": ("a = '''{\"a\": VALUE}'''", "json", "it's"),
    "clojure": ("(def a '{:a VALUE})", "json", "it's"),
    "toml in yaml": ("file: |\n  password = VALUE", "yaml", "it s"),
    "command in yaml": ('command: "app VALUE"', "shell", "a$(b)`"),
    "ssh": ('#!/bin/sh\nssh host "app VALUE"', "shell", "it s;"),
    "script as a value": ("#!/bin/sh\nsh -c VALUE", "shell", "a; $(b)"),
    "here-document": ("#!/bin/sh\ncat <<EOF\nA=VALUE\nEOF\n", "shell", "it s"),
    "quoted here-document": ("#!/bin/sh\nsh <<'EOF'\nA=VALUE\nEOF\n", "shell", "a\n$(b)"),
    "nomad": ('a = VALUE\n{{ env "PORT" }} {{ .VERSION }}', "json", "it s"),
}


@pytest.mark.parametrize("case", OTHER_GRAMMARS)
def test_right_template_renders_whatever_its_grammar(conclave, make_secret, case):
    text, filter, value = OTHER_GRAMMARS[case]
    template = text.replace("VALUE", f"{{{{secret:{make_secret(value)}|{filter}}}}}")
    quoted = f"'{value}'" if filter == "shell" else json.dumps(value)
    done = conclave("render", "-", input=template.encode())
    assert (done.stdout.decode(), done.stderr) == (text.replace("VALUE", quoted), b"")


@pytest.mark.parametrize(
    "text, value",
    [
        ('ssh host "a VALUE"', '";b;"'),
        ("echo 'a VALUE'", "|b"),
        ("A='aVALUE'", " b"),
        ("A=$VALUE", "\\';b #"),
        ("cat <<EOF\nVALUE\nEOF", "\nEO\\\nF\nb"),
        ("cat <<-EOF\nVALUE\nEOF", "\n\tEOF\nb"),
        ("cat <<'EOF'\nurl='a VALUE'\nEOF", "\nEOF\nb"),
        ("echo `a VALUE`", "`"),
        ("echo $((VALUE))", "$(b)"),
        ("cat <<EOF\nVALUE\nEOF", "`b`"),
        ("cat <<'EOF'\nVALUE\nEOF", "\nEOF\nb"),
        ("cat <<-'EOF'\nVALUE\nEOF", "\n\tEOF\nb"),
    ],
)
def test_value_that_a_script_would_run_is_refused(conclave, make_secret, text, value):
    template = "#!/usr/bin/env bash\n" + text.replace("VALUE", "{{secret:NAME|shell}}")
    done = conclave("render", "-", input=fill_template(template, make_secret(MARKER + value)), status=1)
    assert b": the value of " in done.stderr
