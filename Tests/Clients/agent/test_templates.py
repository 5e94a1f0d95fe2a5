"""The placeholders of `conclave render`, its errors and its output files."""

from __future__ import annotations

import json
import os
import pty
import stat

import pytest

from support.marks import LONG
from support.node import MARKER
from support.templates import fill_template
from support.waiting import wait_for

pytestmark = pytest.mark.about("agent")


# ---------------------------------------------------------------- placeholders


def test_every_reference_form_resolves(conclave, sm, name):
    old = sm.create_secret(Name=name, SecretString='{"user": "old"}')
    sm.put_secret_value(SecretId=name, SecretString='{"user": "new", "port": 5432}')
    cases = {
        "secret:NAME#port": "5432",
        "secret:NAME#port|json": '"5432"',
        " secret: NAME#user ": "new",
        f"secret:{old['ARN']}#user": "new",
        f"secret:{old['ARN']}:user:AWSPREVIOUS:": "old",
        f"secret:NAME:user::{old['VersionId']}": "old",
        "resolve:secretsmanager:NAME": '{"user": "new", "port": 5432}',
        "resolve:secretsmanager:NAME:SecretString:user": "new",
        f"resolve:secretsmanager:{old['ARN']}:SecretString:user:AWSPREVIOUS": "old",
        f"resolve:secretsmanager:NAME:SecretString:user::{old['VersionId']}|shell": "'old'",
    }
    template = "\n".join("{{" + case + "}}" for case in cases)
    assert conclave("render", "-", input=fill_template(template, name)).stdout.decode().split("\n") == list(
        cases.values()
    )


def test_other_text_is_unchanged_except_for_a_byte_order_mark(conclave, make_secret):
    text = (
        '{"a":{"b":{{secret:NAME}}}}\r\n{{ .Values.x }} {{ secret }} {{{secret:NAME}}} '
        "{{\\secret:x}} \\{{secret:NAME}} ä {{\r\n"
    )
    expected = '{"a":{"b":7}}\r\n{{ .Values.x }} {{ secret }} {7} {{secret:x}} \\7 ä {{\r\n'.encode()
    name = make_secret("7")
    for encoding in ("utf-8", "utf-8-sig", "utf-16"):
        assert conclave("render", "-", input=text.replace("NAME", name).encode(encoding)).stdout == expected


MISTAKES = [
    ("{{secret:NAME\n}}", "x", "not closed"),
    ("{{secret:NAME} {{secret:NAME}}", "x", "not closed"),
    ("{{secret:NAME", "x", "not closed"),
    ("{{secret:}}", "x", "does not begin with the name"),
    ("{{secret:NAME|html}}", "x", "no filter 'html'"),
    ("{{Secrets:NAME}}", "x", "begins with neither"),
    ("{{resolve:other:NAME}}", "x", "begins with neither"),
    ("{{resolve:secretsmanager:NAME:user}}", "x", "needs ':SecretString'"),
    ("'{{secret:NAME|shell}}'", "x", "adds the quotes itself"),
    ("A={{secret:NAME|shell}}\r\n", "x", "CRLF"),
    ('URL="postgres://app:{{secret:NAME|shell}}@db"', "a$(echo RAN)b", "could run the value"),
    ("export A='a {{secret:NAME|shell}}'", MARKER + ";echo RAN", "has shell syntax"),
    ('  readonly url="a {{secret:NAME|shell}}"', MARKER + "$(echo RAN)", "may reach the program"),
    ('A="a {{secret:NAME|json-unquoted}}"', MARKER + "$(echo RAN)", "use |shell instead, outside"),
    ('A="a"{{secret:NAME|json-unquoted}}', MARKER + ";echo RAN", "use |shell instead"),
    ("password: {{ secret NAME#password }}", "x", "put a backslash after the {{"),
    ('{{ with secret "NAME" }}{{ end }}', "x", "reference of Vault"),
    ("{{secret:NAME#a\u200bb}}", {"ab": MARKER}, "invisible character U+200B"),
    ("url: postgres://app:{{secret:NAME|yaml}}@db", "x", "longer value; use |json-unquoted"),
    ("url: postgres://app:{{secret:NAME}}@db", MARKER + "@", "would break the URL; add |url"),
    ('password: "{{secret:NAME}}"', MARKER + '"', "would break the string; add |json-unquoted"),
    ("export A={{secret:NAME}}", MARKER + " b", "would break the shell command; add |shell"),
    ("{{- secret:NAME -}}", "x", "resembles a placeholder"),
    ("# A={{secret:NAME|shell}}", MARKER + "\necho RAN", "end the comment"),
    ("""curl -d '{"a": {{secret:NAME|json}}}'""", MARKER + "'", "quotes around the JSON"),
    ("<a>{{secret:NAME|xml}}</a>", MARKER + "\x1b", "XML cannot hold"),
    ("<a>{{secret:NAME|xml}}</a>", MARKER + "\uffff", "XML cannot hold"),
    ("{{secret:NAME/missing}}", "x", "ResourceNotFoundException"),
    ("{{secret:NAME#a}}", MARKER, "not JSON"),
    ("{{secret:NAME#a}}", [MARKER], "not an object"),
    ("{{secret:NAME#a}}", {MARKER: MARKER}, "no member 'a'"),
    ("{{secret:NAME}}", MARKER.encode() + b"\0", "NUL"),
    ("{{secret:NAME|shell}}", MARKER.encode() + b"\0", "NUL"),
    ("{{secret:NAME|json}}", MARKER.encode() + b"\xff", "not UTF-8"),
    ("{{secret:NAME}}", MARKER.encode() + b"\xff", "not UTF-8"),
]


@LONG
@pytest.mark.parametrize("text, value, cause", MISTAKES, ids=[cause for _, _, cause in MISTAKES])
def test_template_error_names_its_line_and_writes_nothing(conclave, make_secret, text, value, cause):
    message = conclave(
        "render", "-", input=fill_template(f"first\n{text}", make_secret(value)), status=1
    ).stderr.decode()
    assert "line 2 of" in message and cause in message


@pytest.mark.real
def test_output_is_limited_to_16_mib(conclave, make_secret):
    assert (
        b"larger than 16 MiB"
        in conclave(
            "render", "-", input=fill_template("{{secret:NAME|base64}}" * 300, make_secret(bytes(60_000))), status=1
        ).stderr
    )


def test_a_mistyped_name_gets_a_suggestion(conclave, make_secret):
    name = make_secret("x")
    assert (
        f"Did you mean '{name}'"
        in conclave("render", "-", input=fill_template("{{secret:NAMEx}}", name), status=1).stderr.decode()
    )


def test_all_members_come_from_the_same_secret_version(conclave, fake_cluster, pod):
    arn = "arn:aws:secretsmanager:eu-test-1:123456789012:secret:db-AbCdEf"
    for number, id in enumerate(["db", arn]):
        fake_cluster.values[id, "AWSCURRENT"] = {
            "ARN": arn,
            "VersionId": str(number),
            "SecretString": json.dumps({"a": number, "b": number}),
        }
    template = fill_template("{{secret:db#a}} {{secret:db:b:AWSCURRENT:}} {{secret:NAME#b}}", arn)
    assert (
        conclave("render", "-", input=template, **pod, AWS_ACCESS_KEY_ID="", AWS_SECRET_ACCESS_KEY="").stdout
        == b"0 0 0"
    )
    assert fake_cluster.reads == ["db", arn]


# ---------------------------------------------------------------- output


def test_output_file_is_private_and_unchanged_after_a_failure(conclave, secret, value, tmp_path):
    (tmp_path / "t").write_bytes(fill_template("{{secret:NAME}}\n", secret["Name"]))
    out = tmp_path / "out"
    assert not conclave("render", "t", "-o", "out").stdout
    assert out.read_text() == f"{value}\n" and stat.S_IMODE(out.stat().st_mode) == 0o400
    used = [{"name": secret["Name"], "arn": secret["ARN"], "version_id": secret["VersionId"]}]
    assert json.loads(conclave("render", "t", "-o", "out", "--mode", "0440", "--format", "json").stdout) == {
        "path": "out",
        "secrets": used,
    }
    assert stat.S_IMODE(out.stat().st_mode) == 0o440
    assert json.loads(conclave("render", "t", "--format", "json").stdout) == {"text": f"{value}\n", "secrets": used}

    assert b"are the same file" in conclave("render", "t", "-o", "./t", status=1).stderr
    conclave(
        "render",
        "-",
        "-o",
        "out",
        input=fill_template("{{secret:NAME}} {{secret:NAME/missing}}", secret["Name"]),
        status=1,
    )
    assert out.read_text() == f"{value}\n" and sorted(path.name for path in tmp_path.iterdir()) == ["out", "t"]


@pytest.mark.parametrize("text", [b"", b"\xef\xbb\xbf\r\n", bytes(8)])
def test_empty_template_does_not_replace_a_file(conclave, tmp_path, text):
    (tmp_path / "out").write_text("good")
    (tmp_path / "t").write_bytes(text)
    for words in (["render", "-", "-o", "out"], ["agent", "--once", "--template", "t=out"]):
        assert (b"has zero bytes" if 0 in text else b"is empty") in conclave(*words, input=text, status=1).stderr
    assert (tmp_path / "out").read_text() == "good"


@pytest.mark.parametrize("text", [b"", b"\n"])
def test_empty_template_that_erases_nothing_renders(conclave, tmp_path, text):
    (tmp_path / "t").write_bytes(text)
    for words in (["render", "t"], ["render", "t", "-o", "out"], ["agent", "--once", "--template", "t=out"]):
        assert b"is empty" not in conclave(*words).stderr
    assert b"is empty" in conclave("render", "-", input=text, status=1).stderr
    assert (tmp_path / "out").read_bytes() == text


@pytest.mark.parametrize(
    "text, advice",
    [
        ("postgres://app:{{secret:NAME}}@db", "|url"),
        ('{"password": "{{secret:NAME}}"}', "|json-unquoted"),
        ("password: {{secret:NAME}}", "|yaml"),
        ('sh -c "echo {{secret:NAME|shell}}"', 'pass it as "$1"'),
        ("\n", "is empty"),
    ],
    ids=["url", "json", "unknown", "shell", "empty"],
)
def test_strict_refuses_a_template_that_another_value_would_break(conclave, make_secret, tmp_path, text, advice):
    (tmp_path / "t").write_bytes(fill_template(text, make_secret("plain")))
    (tmp_path / "out").write_text("good")
    assert not conclave("render", "t").stderr
    for options in ([], ["-o", "out"]):
        message = conclave("render", "t", "--strict", *options, status=1).stderr.decode()
        assert advice in message and "nothing was written" in message
    assert (tmp_path / "out").read_text() == "good"


def test_control_characters_are_escaped_on_a_terminal(conclave, make_secret):
    controller, terminal = pty.openpty()
    try:
        conclave("render", "-", input=fill_template("{{secret:NAME}}", make_secret("\x1b[2J")), stdout=terminal)
        shown = bytearray()
        wait_for(lambda: shown.extend(os.read(controller, 100)) or shown.endswith(b"J"), 10, "the output")
        assert shown == b"\\u001b[2J"
    finally:
        os.close(controller)
        os.close(terminal)
