"""`conclave import` writes nothing from a file that it would misread, and the command that it suggests works."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from support.importer import import_file, stored_values
from support.marks import LONG, long_cases
from support.node import MARKER, Node, executable
from support.operator import conclave, refusal

pytestmark = pytest.mark.about("import")

NEEDS_JQ = pytest.mark.skipif(not shutil.which("jq"), reason="jq is missing: apt-get install jq")
VALUE = MARKER
SECRET = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}, "data": {"password": "aHVudGVyMg=="}}
SECRET_YAML = "apiVersion: v1\nkind: Secret\nmetadata:\n  name: db\nstringData:\n  file: |\n    A=b\n"
DOPPLER = {"A": {"computed": VALUE, "note": ""}}
LOGIN = {"id": "12345678-90", "name": "My bank", "notes": None, "login": {"password": VALUE}}
NOTE = {"id": "abcdefgh-90", "name": "My bank", "notes": VALUE}
PARAMETER = {"Name": "/app/a", "Type": "String", "Value": VALUE}
AWS_SECRET = {"ARN": "arn", "Name": "a", "SecretString": VALUE}
FIELD = {"id": "password", "type": "CONCEALED", "label": "password", "value": VALUE}

# The subcommand, the file's name and content, and what the suggested command stores.
CONVERTIBLE = {
    "escapes": ("env", "f", "db.password=hi\\!\napi.key=YWJjZA\\=\\=", {"db.password": "hi!", "api.key": "YWJjZA=="}),
    "hash": ("env", "f", "A=b\r\ndb.password=pa #1", {"A": "b", "db.password": "pa #1"}),
    "named properties": ("env", "a.properties", 'password="b"', {"password": '"b"'}),
    "kubectl": ("json", "f", SECRET, {"db/password": "hunter2"}),
    "manifest as yaml": ("yaml", "f", SECRET_YAML, {"db/file": "A=b\n"}),
    "manifest as env": ("env", "f", SECRET_YAML, {"db/file": "A=b\n"}),
    "doppler": ("json", "it's here", DOPPLER, {"A": VALUE}),
    "bitwarden": (
        "json",
        "f",
        {"encrypted": False, "folders": [], "items": [LOGIN, NOTE]},
        {
            "My-bank-12345678": f'{{"password":"{VALUE}","notes":null,"fields":null}}',
            "My-bank-abcdefgh": f'{{"notes":"{VALUE}","fields":null}}',
        },
    ),
    "bws": ("json", "f", {"projects": [], "secrets": [{"id": "1", "key": "A", "value": VALUE}]}, {"A": VALUE}),
    "parameters": ("json", "f", {"Parameters": [PARAMETER]}, {"app/a": VALUE}),
    "parameter": ("json", "f", {"Parameter": PARAMETER}, {"app/a": VALUE}),
    "secret": ("json", "f", AWS_SECRET, {"a": VALUE}),
    "secrets": ("json", "f", {"SecretValues": [AWS_SECRET], "Errors": []}, {"a": VALUE}),
    "infisical": ("json", "f", [{"key": "A", "value": VALUE, "type": "shared"}], {"A": VALUE}),
    "consul": (
        "json",
        "f",
        [{"key": key, "flags": 0, "value": value} for key, value in {"a/": "", "a/b": "czNjcmV0", "c": "/wA="}.items()],
        {"a/b": "s3cret", "c": b"\xff\0"},
    ),
    "vault data": ("json", "f", {"data": {"A": VALUE}, "metadata": {"created_time": "", "version": 1}}, {"A": VALUE}),
    "terraform": ("json", "f", {"a": {"sensitive": True, "type": "string", "value": VALUE}}, {"a": VALUE}),
    "1password item": (
        "json",
        "f",
        {"id": "1", "title": "My db", "vault": {}, "fields": [FIELD]},
        {"My-db": f'[{{"label":"password","value":"{VALUE}"}}]'},
    ),
    "csv": ("env", "f", '\ufeffurl,Name,Password\r\nu,a,"b,""c"""\r\n', {"a": 'b,"c"'}),
    "csv without a header": ("json", "a.csv", f"a;{VALUE}\n", {"a": VALUE}),
    "xml": ("properties", "f", '<properties>\n<entry key="a">b&amp;</entry></properties>', {"a": "b&"}),
    "json as env": ("env", "f", {"a": VALUE}, {"a": VALUE}),
    "json as properties": ("properties", "f", {"a": VALUE}, {"a": VALUE}),
    "yaml as json": ("json", "f", "a: no", {"a": "no"}),
    "yaml as properties": ("properties", "f", "db:\n  user: a", {"db": '{"user":"a"}'}),
    "env as properties": ("properties", "f", 'A="b"', {"A": "b"}),
    "env as yaml": ("yaml", "f", "export A=b", {"A": "b"}),
    "properties as json": ("json", "f", "a.b=c #d", {"a.b": "c #d"}),
    "1password reference": ("env", "f", "# c\nexport A=op://prod/db/password\nB=b", {"A": 'p "w" #1', "B": "b"}),
}
COMMON = ["escapes", "hash", "kubectl", "doppler", "bitwarden", "parameters", "1password reference"]
# Stands in for `op run --no-masking --env-file FILE -- COMMAND`.
OP = """op() { shift 5; A='p "w" #1' B=b "$@"; }"""


def as_text(content: object) -> str:
    return content if isinstance(content, str) else json.dumps(content, indent=2)


def run_suggestion(node: Node, message: str) -> dict[str, str | bytes]:
    """Runs the command at the end of a refusal, without its --dry-run, and returns what it stored."""
    match = re.search(r"; (?:run|convert it): (.* --prefix (\S+)) --dry-run$", message)
    assert match, message
    script = f'conclave() {{ "$0" "$@"; }}; {OP}; {match[1]}'
    environment = {**node.client_environment(), "PATH": os.environ["PATH"]}
    subprocess.run(["bash", "-c", script, executable()], env=environment, timeout=60)
    return stored_values(node, match[2])


@pytest.mark.parametrize("case", [*COMMON, *long_cases(*(case for case in CONVERTIBLE if case not in COMMON))])
def test_misread_file_is_refused_whole(node: Node, tmp_path: Path, case: str) -> None:
    kind, name, content, _ = CONVERTIBLE[case]
    done, stored = import_file(node, kind, tmp_path / name, as_text(content))
    assert "nothing is imported (--force" in refusal(done) and not stored


@LONG
@NEEDS_JQ
@pytest.mark.parametrize("case", CONVERTIBLE)
def test_suggested_command_stores_the_true_values(node: Node, tmp_path: Path, case: str) -> None:
    kind, name, content, expected = CONVERTIBLE[case]
    done, _ = import_file(node, kind, tmp_path / name, as_text(content))
    assert run_suggestion(node, refusal(done)) == expected


@LONG
@NEEDS_JQ
@pytest.mark.parametrize("content", ["key,value\na,1\na,2", [{"key": "a", "value": "1"}, {"key": "a", "value": "2"}]])
def test_conversion_does_not_choose_between_repeated_names(node: Node, tmp_path: Path, content: object) -> None:
    done, _ = import_file(node, "json", tmp_path / "file", as_text(content))
    assert run_suggestion(node, refusal(done)) == {}


@LONG
@pytest.mark.parametrize(
    "kind, content, advice",
    [
        ("json", {"encrypted": True, "salt": "a", "encKeyValidation_DO_NOT_EDIT": "b", "data": "c"}, "bw export"),
        ("json", {"Parameters": [{**PARAMETER, "Type": "SecureString"}]}, "import aws --parameters"),
        ("json", {"SecretList": [{"ARN": "arn", "Name": "a"}]}, "import aws"),
        ("json", {"request_id": "a", "lease_duration": 1, "data": {"a": VALUE}}, "import vault"),
        ("json", {"db": {"password": f"op://{VALUE}"}}, "op inject"),
        ("yaml", "Parameters:\n- {Name: a, Value: b}", "export it as JSON"),
        ("yaml", f"a: ref+vault://{VALUE}", "reference to Vault"),
        ("properties", f"a=b\nurl=jdbc:${{{VALUE}:c}}", "placeholder"),
        ("kubernetes", {**SECRET, "stringData": {"a": "${B}"}}, "placeholder"),
    ],
)
def test_file_without_values_is_refused_unless_forced(
    node: Node, tmp_path: Path, kind: str, content: object, advice: str
) -> None:
    done, stored = import_file(node, kind, tmp_path / "file", as_text(content))
    assert advice in refusal(done) and not stored
    done, stored = import_file(node, kind, tmp_path / "file", as_text(content), "--force")
    assert done.returncode == 0 and stored


@LONG
@NEEDS_JQ
@pytest.mark.parametrize("content", ["B=op://a/b/c", '{"B": "b"}'])
def test_conversion_keeps_the_secret_and_the_connection(node: Node, tmp_path: Path, content: str) -> None:
    done, _ = import_file(node, "env", tmp_path / "d.env", content, "--secret", "app", "--region", "us-east-1")
    assert re.search(r"import json \S+ --region us-east-1 ", refusal(done))
    stored = run_suggestion(node, refusal(done))
    assert {name: json.loads(value) for name, value in stored.items()} == {"app": {"B": "b"}}


def test_file_named_env_is_not_taken_for_properties(node: Node, tmp_path: Path) -> None:
    done, stored = import_file(node, "env", tmp_path / "h.env", "log-level=debug #x\na.b=c\\!")
    assert (done.returncode, stored) == (0, {"log-level": "debug", "a.b": "c\\!"})


def test_run_advice_says_that_the_stored_values_differ(node: Node, name: str, tmp_path: Path) -> None:
    file = tmp_path / "c.env"
    for content, differs in [("A=1", False), ("A=2", True)]:
        file.write_text(content)
        done = conclave("import", "env", file, "--secret", name, **node.client_environment())
        assert ("The stored values differ" in done.stderr) == differs


@LONG
def test_similar_files_still_import(node: Node, tmp_path: Path) -> None:
    file = tmp_path / "file"
    members = {"kind": "a", "apiVersion": "v2", "items": ["b"], "Parameters": ["c"], "d": DOPPLER["A"], "e": "${F}"}
    assert import_file(node, "json", file, json.dumps(members))[1].keys() == members.keys()
    done, stored = import_file(node, "env", file, "a.dir=C:\\temp\na.port=80 # http\nB=c #d\na.q='\\!'\nE=key,value")
    assert stored == {"a.dir": "C:\\temp", "a.port": "80", "B": "c", "a.q": "\\!", "E": "key,value"}
    assert done.returncode == 0
    assert import_file(node, "env", file, "a.b=c #d", "--dialect", "compose")[1] == {"a.b": "c"}
    assert import_file(node, "env", file, "A: b", "--dialect", "compose")[1] == {"A": "b"}
    assert import_file(node, "env", file, "a.b=c\\!", "--force")[1] == {"a.b": "c\\!"}
    assert import_file(node, "properties", file, "a: b #c")[1] == {"a": "b #c"}


def test_lines_of_yaml_in_an_env_file_name_the_subcommand(node: Node, tmp_path: Path) -> None:
    done, stored = import_file(node, "env", tmp_path / "file", f"a: {VALUE}")
    assert (done.returncode, stored) == (1, {}) and "conclave import yaml" in done.stdout
