"""Without a filter, a value in a known format reads back or is refused. Real parsers are the judges."""

from __future__ import annotations

import json
import random
import string
import subprocess
from urllib.parse import parse_qs, quote, unquote, urlsplit
from xml.etree import ElementTree

import pytest
import yaml

from support.marks import long_cases
from support.node import MARKER
from support.parameters import new_path, put
from support.templates import fill_template

pytestmark = pytest.mark.about("agent")

HARMLESS = ["s3cret", "a-b_c.d", "a=b,c!", "ä€"]
FRAGMENTS = [*string.punctuation, *" \t\n\rab1", "$a", "%41", "\\n", "\nEOF", "$(echo RAN)"]
RANDOM = ["".join(random.Random(seed).choices(FRAGMENTS, k=1 + seed % 4)) for seed in range(25)]
EDGES = ['p@ss/w"rd#1', "a$", "a\\", "~", "#a", "*", "EOF", "{a,b}", "a:b", "a+b", "a b", "it's"]
VALUES = list(dict.fromkeys([*HARMLESS, *EDGES, *RANDOM]))


@pytest.fixture(scope="module")
def values():
    return VALUES


def login(text):
    url = urlsplit(text)
    assert (url.hostname, url.path) == ("db", "/shop")
    return unquote(url.username), unquote(url.password)


def last_segment(text):
    url = urlsplit(text)
    assert url.query == "b=1"
    return unquote(url.path.removeprefix("/a/"))


def parameter(text):
    query = parse_qs(urlsplit(text).query, keep_blank_values=True)
    assert query.pop("b") == ["1"]
    ((value,),) = query.values()
    return value


def shell(script):
    """Returns the one argument that the script passes to `printf '<%s>'`, if sh and Bash agree."""
    (printed,) = {subprocess.run([name], input=script.encode(), capture_output=True).stdout for name in ("sh", "bash")}
    assert printed.startswith(b"<x><") and printed.endswith(b">")
    return printed[4:-1].decode()


SCRIPT = "#!/bin/sh\nprint() { printf '<%s>' x \"$@\"; }\n"
# A template, how a program reads the value from the result, and the filter that a refusal names.
PLACES = {
    "JSON string": ('{\r\n "a": ["VALUE"]\r\n}\r\n', lambda text: json.loads(text)["a"][0], "|json-unquoted"),
    "URL's password": ("postgres://app:VALUE@db/shop", lambda text: login(text)[1], "|url"),
    "shell word": (SCRIPT + "print VALUE\n", shell, "|shell"),
}
RARE_PLACES = {
    "URL's user": ("postgres://VALUE:pw@db/shop", lambda text: login(text)[0], "|url"),
    "URL's path": ("https://h/a/VALUE?b=1", last_segment, "|url"),
    "URL's query": ("https://h/?a=VALUE&b=1", parameter, "|url"),
    "URL in JSON": ('{"a": "x://app:VALUE@db/shop"}', lambda text: login(json.loads(text)["a"])[1], "|url"),
    "URL in a script": (SCRIPT + 'print "x://app:VALUE@db/shop"', lambda text: login(shell(text))[1], "|url"),
    "YAML string": ('a: "VALUE"\n', lambda text: yaml.safe_load(text)["a"], "|json-unquoted"),
    "assignment": (SCRIPT + 'A=VALUE\nprint "$A"', shell, "|shell"),
    "export": ("export A=VALUE\nprintf '<%s>' x \"$A\"", shell, "|shell"),
    "double quotes": (SCRIPT + 'print "VALUE"', shell, None),
    "single quotes": (SCRIPT + "print 'VALUE'", shell, None),
    "before text": (SCRIPT + 'print "VALUEz"', lambda text: shell(text).removesuffix("z"), None),
    "after a backslash": (SCRIPT + 'print "a\\VALUE."', lambda text: shell(text).removeprefix("a\\")[:-1], None),
    "default": (SCRIPT + 'A=${unset:-VALUE}\nprint "$A"', shell, "|shell"),
    "substitution": (SCRIPT + 'printf %s "$(print VALUE)"', shell, "|shell"),
    "backticks": (SCRIPT + 'A=`print "VALUE"`; printf %s "$A"', shell, None),
    "eval": (SCRIPT + "eval \"print 'VALUE'\"", shell, None),
    "here-document": (SCRIPT + "printf '<x><'; cat <<EOF\nVALUE\nEOF\nprintf '>'", lambda t: shell(t)[:-1], None),
    "script in a here-document": (SCRIPT + "sh <<'EOF'\nprintf '<%s>' x VALUE\nEOF\n", shell, None),
    "JSON in a script": (SCRIPT + """print '{"a": "VALUE"}'""", lambda text: json.loads(shell(text))["a"], None),
}


@pytest.mark.parametrize("place", [*PLACES, *long_cases(*RARE_PLACES)])
def test_value_reads_back_or_is_refused_and_its_filter_takes_every_value(render_values, tmp_path, monkeypatch, place):
    monkeypatch.chdir(tmp_path)
    text, read, filters = (PLACES | RARE_PLACES)[place]
    texts = [text, text.replace("VALUE", f"{{{{secret:NAME{filters}}}}}")] if filters else [text]
    unfiltered, *filtered = render_values(*texts)
    assert set(HARMLESS) <= set(unfiltered) < set(VALUES)
    assert all(list(results) == VALUES for results in filtered)
    for results in (unfiltered, *filtered):
        assert {value: read(result) for value, result in results.items()} == {value: value for value in results}


def yaml_text(text):
    """The value of the key `a`. Only the template's author knows whether a number or a boolean is meant as one."""
    document = yaml.load(text, yaml.BaseLoader)
    assert document.pop("b") == "1"
    return document.pop("a")


def yaml_item(text):
    (item,) = yaml_text(text)
    return item


def property_value(text):
    """Without a backslash, a property is the rest of its line."""
    first, last = text.replace("\r", "\n").split("\n", 1)
    assert last.strip() == "b=1" and "\\" not in first
    return first.removeprefix("a=").lstrip(" \t")


# The result's extension, a template, and how a program reads the value from the result.
NAMED_PLACES = {
    "YAML value": (".yaml", "a: VALUE\nb: 1\n", yaml_text),
    "part of a YAML value": (".yml", "a: x VALUE y\r\nb: 1\r\n", lambda text: yaml_text(text)[2:-2]),
    "YAML list": (".yaml", "a:\n- VALUE # one\nb: 1\n", yaml_item),
    "YAML list in brackets": (".yaml", "a: [VALUE]\nb: 1\n", yaml_item),
    "YAML in single quotes": (".yaml", "a: 'VALUE'\nb: 1\n", yaml_text),
    "YAML block": (".yaml", "a: |-\n  x=VALUE\nb: 1\n", lambda text: yaml_text(text)[2:]),
    "property": (".properties", "a=VALUE\nb=1\n", property_value),
    "XML text": (".xml", "<a><b>VALUE</b></a>", lambda text: ElementTree.fromstring(text).findtext("b")),
}


@pytest.mark.parametrize("place", long_cases(*NAMED_PLACES))
def test_value_reads_back_or_is_refused_in_the_format_of_the_files_name(render_values, place):
    extension, text, read = NAMED_PLACES[place]
    (results,) = render_values(text, extension=extension)
    assert set(HARMLESS) - {"a=b,c!"} <= set(results) < set(VALUES)

    def lines(value):
        return value.rstrip("\r\n").replace("\r", "\n")

    assert {value: lines(read(result)) for value, result in results.items()} == {
        value: lines(value) for value in results
    }


def test_yaml_takes_ordinary_values_and_its_refusals_lead_to_the_value(conclave, make_secret, tmp_path):
    pem = "-----BEGIN KEY-----\nabc\n-----END KEY-----\n"
    plain = {"port": 5432, "hosts": ["a", "b"], "url": "postgres://a:b@c/d?e=f#g", "odd": 'p@ss/w"rd#1'}
    name = make_secret(plain | {"pem": pem, "entries": "x: 1\ny: 2", "cut": "ab #cd"})
    template = tmp_path / "app.yaml.tpl"

    def render(text, **expected):
        template.write_bytes(fill_template(text, name))
        return conclave("render", template, **expected)

    text = "".join(f"{key}: {{{{secret:NAME#{key}}}}}\n" for key in plain) + "{{secret:NAME#entries}}\n"
    assert yaml.safe_load(render(text).stdout) == plain | {"x": 1, "y": 2}
    assert b"add |yaml" in render("a: {{secret:NAME#cut}}", status=1).stderr
    assert b"|yaml}}" in render("a: |\n  {{secret:NAME#pem}}\n", status=1).stderr
    text = "a: {{secret:NAME#cut|yaml}}\nb: {{secret:NAME#pem|yaml}}"
    assert yaml.safe_load(render(text).stdout) == {"a": "ab #cd", "b": pem}


def test_value_without_quotes_in_json_must_be_json(conclave, make_secret):
    name = make_secret({"port": 5432, "hosts": ["a"], "word": MARKER, "two": '1, "admin": true', "empty": ""})
    template = '{"a": {{secret:NAME#port}}, "b": {{secret:NAME#hosts}}}'
    assert json.loads(conclave("render", "-", input=fill_template(template, name)).stdout) == {"a": 5432, "b": ["a"]}
    for member in ("word", "two", "empty", "word|base64"):
        template = fill_template(f'// settings\n{{"a": {{{{secret:NAME#{member}}}}}}}', name)
        message = conclave("render", "-", input=template, status=1).stderr
        assert b"line 2 of" in message and b"add |json" in message


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_parameter_is_judged_in_a_template_from_windows(conclave, node, encoding):
    name = f"{new_path()}/password"
    put(node.client(service="ssm"), name, Value=MARKER + "\\")
    template = '{\r\n\t"a": "{{ssm:NAME}}"\r\n}\r\n'.replace("NAME", name)
    assert b"line 2 of" in conclave("render", "-", input=template.encode(encoding), status=1).stderr
    done = conclave("render", "-", "--strict", input=template.replace("}}", "|json-unquoted}}").encode(encoding))
    assert json.loads(done.stdout) == {"a": MARKER + "\\"}


def test_empty_value_is_refused_where_a_command_would_lose_an_argument(conclave, make_secret):
    name = make_secret({"a": ""})
    conclave("render", "-", input=fill_template(SCRIPT + "A={{secret:NAME#a}}", name))
    done = conclave("render", "-", input=fill_template(SCRIPT + "print {{secret:NAME#a}} b", name), status=1)
    assert b"add |shell" in done.stderr


def test_raw_inserts_a_value_that_is_stored_escaped(conclave, make_secret):
    name = make_secret(quote("p@ss/word", safe=""))
    text = "postgres://app:{{secret:NAME}}@db/shop"
    assert b"add |raw" in conclave("render", "-", input=fill_template(text, name), status=1).stderr
    done = conclave("render", "-", "--strict", input=fill_template(text.replace("NAME", "NAME|raw"), name))
    assert login(done.stdout.decode()) == ("app", "p@ss/word")


ORDINARY = [
    ("https://VALUE/api", "example.org:8443"),
    ("https://hooks.example.org/services/VALUE", "T0/B0/xyz"),
    ("https://VALUE@example.org", "user:token"),
    ("https://example.org/data?VALUE", "sv=1&sig=a%2Bb"),
    ("Endpoint=sb://example.org/;SharedAccessKey=VALUE", "a+b/c="),
    ("http://[VALUE]:80", "::1"),
    ("PASSWORD=VALUE\r\n", "it's $a #b"),
    ("[db]\r\npassword = VALUE\r\n", 'a"b\\'),
    ("[VALUE]", "section"),
    ("password: VALUE", 'p@ss/w"rd#1'),
    ('password: "VALUE"', "it's $a"),
    ("#!/bin/sh\napp 'VALUE'", '$a "b"\n'),
    ("#!/bin/sh\nVALUE\n", "export A=1 B=2"),
    ("#!/bin/sh\ncat <<'EOF'\nVALUE\nEOF\n", "-----BEGIN KEY-----\n$a b\n-----END KEY-----"),
    ("#!/usr/bin/env python3\nprint('VALUE')", "$a b"),
]


def test_ordinary_template_without_a_filter_renders_silently(conclave, make_secret):
    name = make_secret({str(index): value for index, (_, value) in enumerate(ORDINARY)})
    for index, (text, value) in enumerate(ORDINARY):
        done = conclave("render", "-", input=text.replace("VALUE", f"{{{{secret:{name}#{index}}}}}").encode())
        assert (done.stdout.decode(), done.stderr) == (text.replace("VALUE", value), b"")
