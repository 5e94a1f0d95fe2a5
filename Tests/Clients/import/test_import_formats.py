"""`conclave import` stores the true values of Kubernetes Secrets, YAML and Java properties."""

from __future__ import annotations

import base64
import json
import random
import shutil
import subprocess
from pathlib import Path

import pytest

from support.importer import import_file
from support.marks import LONG
from support.node import MARKER, Node
from support.operator import refusal

pytestmark = pytest.mark.about("import")

MANIFESTS = """\
# of the shop
apiVersion: v1
kind: Secret
metadata: {name: db, namespace: shop}
data:
  password: aHVudGVyMg==
  user: b2xk
  store.jks: |
    /u3+
    7QA=
stringData:
  user: Jürgen
  pin: 010
  start.sh: |
    echo ${HOME}
---
---
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {a: b}}
- {apiVersion: v1, kind: Secret, metadata: {name: chart}, type: helm.sh/release.v1, data: {release: YQ==}}
- {apiVersion: v1, kind: Secret, metadata: {name: api}, data: {key: YQ==}}
"""
YAML = """\
switch: no
pin: 010
number: 1e3
word: 'null'
base: &base {user: Jürgen, port: 5432, options: ~}
prod/db:
  <<: [*base, {user: other, host: db}]
  port: 1
pem: |
  one
  two
raw: !!binary /wA=
"""
PROPERTIES = r"""#Tue Dec 29 10:00:00 UTC 2026
! a comment does not continue \
db.password=hi\!
api.key=YWJjZA\=\=
hash=pa #1
  user : Jürgen
spaced "two" words
twice=first
twice=last
list=a,\
     #b\\
a\=b=\ \u00e4\uD83D\uDE00\n\;
"""
FILES = {
    "kubernetes": (
        MANIFESTS,
        {
            "db/password": "hunter2",
            "db/user": "Jürgen",
            "db/store.jks": b"\xfe\xed\xfe\xed\0",
            "db/pin": "010",
            "db/start.sh": "echo ${HOME}\n",
            "api/key": "a",
        },
    ),
    "yaml": (
        YAML,
        {
            "switch": "no",
            "pin": "010",
            "number": "1e3",
            "word": "null",
            "base": '{"user":"Jürgen","port":5432,"options":null}',
            "prod/db": '{"user":"Jürgen","options":null,"host":"db","port":1}',
            "pem": "one\ntwo\n",
            "raw": b"\xff\0",
        },
    ),
    "properties": (
        PROPERTIES,
        {
            "db.password": "hi!",
            "api.key": "YWJjZA==",
            "hash": "pa #1",
            "user": "Jürgen",
            "spaced": '"two" words',
            "twice": "last",
            "list": "a,#b\\",
            "a=b": " ä😀\n;",
        },
    ),
}


def secret(name: str, namespace: str = "shop", **fields: object) -> dict:
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": namespace}, **fields}


@pytest.mark.parametrize("kind", FILES)
def test_values_are_stored_as_their_format_defines(node: Node, tmp_path: Path, kind: str) -> None:
    text, expected = FILES[kind]
    done, stored = import_file(node, kind, tmp_path / "file", text)
    assert (done.returncode, stored) == (0, expected), done.stderr
    if kind == "kubernetes":
        assert "Skipped ConfigMap 'settings'" in done.stderr and "Skipped Secret 'chart'" in done.stderr


@LONG
@pytest.mark.parametrize("kind", FILES)
def test_resaved_files_give_the_same_result(node: Node, tmp_path: Path, kind: str) -> None:
    text, expected = FILES[kind]
    encodings = ["utf-8", "utf-8-sig", "utf-16"] + ["latin-1"] * (kind == "properties")
    for form in (text.rstrip("\n"), text.replace("\n", "\r\n"), text.replace("\n", "\r")):
        for encoding in encodings:
            done, stored = import_file(node, kind, tmp_path / "file", form.encode(encoding))
            assert (done.returncode, stored) == (0, expected), (encoding, done.stderr)
            assert "Warning" not in done.stderr


def test_namespaces_are_kept_apart(node: Node, tmp_path: Path) -> None:
    items = [secret("db", "dev", data={"a": "MQ=="}), secret("db", "prod", stringData={"a": "😀"})]
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
    done, stored = import_file(node, "kubernetes", tmp_path / "file", text)
    assert "--include-namespace" in refusal(done) and not stored
    _, stored = import_file(node, "kubernetes", tmp_path / "file", text, "--include-namespace")
    assert stored == {"dev/db/a": "1", "prod/db/a": "😀"}


def test_unreadable_values_are_refused_singly(node: Node, tmp_path: Path) -> None:
    text = json.dumps(secret("db", data={"plain": MARKER + "!", "good": "YQ=="}, stringData={"old": "ENC(AAAA)"}))
    done, stored = import_file(node, "kubernetes", tmp_path / "file", text)
    assert (done.returncode, stored) == (1, {"db/good": "a"})
    assert "plain: is not Base64" in done.stdout and "old: is still encrypted" in done.stdout
    done, stored = import_file(node, "properties", tmp_path / "file", f"a=b\n\n{MARKER}\nQWJjZGVmZ2hpag==\n", "--force")
    assert (done.returncode, stored) == (1, {"a": "b"}) and "line 3:" in done.stdout and "line 4:" in done.stdout


BOMB = "a0: &a0 [x, x]\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(40))
MERGE_BOMB = "a0: &a0 {x: y}\n" + "".join(f"a{n + 1}: &a{n + 1} {{<<: [*a{n}, *a{n}, *a{n}]}}\n" for n in range(25))
BAD_FILES = [
    ("yaml", BOMB, "with aliases expanded"),
    ("yaml", MERGE_BOMB, "with aliases expanded"),
    ("yaml", f"a: &a {'x' * 60_000}\nb: [{'*a,' * 600}]", "with aliases expanded"),
    ("yaml", f"a: b\nc: {{{MARKER}, {MARKER}}}", "line 2: a key appears twice"),
    ("yaml", f"a: b\nc: !{MARKER}", "tag (!) in line 2"),
    ("yaml", "a: !Join [b, c]", "line 1: a tag"),
    ("yaml", f"a: *{MARKER}", "line 1: found undefined alias"),
    ("yaml", "a: {{ .Values.b }}", "template"),
    ("yaml", "a: {<<: b}", "other than a mapping in line 1"),
    ("yaml", "a: {b: !!binary /w==}", "binary data in line 1"),
    ("yaml", "a: b\n---\na: c", "2 YAML documents"),
    ("yaml", "# nothing", "does not hold a YAML mapping"),
    ("yaml", "a: ENC[AES256_GCM,a]\nsops:\n  mac: ENC[AES256_GCM,b]", "yaml FILE | conclave import yaml -"),
    ("kubernetes", json.dumps([secret("a", data={"b": "YQ=="})] * 2), "'a' twice"),
    ("kubernetes", json.dumps(secret("", data={"b": "YQ=="})), "metadata.name"),
    ("kubernetes", json.dumps(secret("a", data=[MARKER])), "data is not a mapping"),
    ("kubernetes", MANIFESTS + "---\nkind: SealedSecret\n", "kubectl get secret NAME"),
    ("kubernetes", '{"apiVersion": "v1", "kind": "List", "items": []}', "has no Kubernetes Secret"),
    ("kubernetes", "a: b", "conclave import yaml"),
    ("properties", "a=b\nc=C:\\users", "\\u in line 2"),
    ("properties", "a=\\uD83D", "\\u in line 1"),
    ("properties", f"a=-----BEGIN KEY-----\n{MARKER}\n-----END KEY-----", "PEM text in line 1"),
    ("properties", "a=5 €".encode("cp1252"), "save it as UTF-8"),
]


@LONG
@pytest.mark.parametrize("kind, content, cause", BAD_FILES, ids=[f"{case[0]}: {case[2]}" for case in BAD_FILES])
def test_bad_file_is_refused_whole(node: Node, tmp_path: Path, kind: str, content: str | bytes, cause: str) -> None:
    done, stored = import_file(node, kind, tmp_path / "file", content)
    assert cause in refusal(done) and not stored


@LONG
@pytest.mark.skipif(not shutil.which("kubectl"), reason="kubectl is missing: apt-get install kubernetes-client")
@pytest.mark.parametrize("output", ["json", "yaml"])
def test_output_of_kubectl_is_read(node: Node, tmp_path: Path, output: str) -> None:
    (tmp_path / "raw").write_bytes(bytes(range(256)))
    command = ["kubectl", "create", "secret", "generic", "db", "--from-literal=no=a: b", "--from-file=raw"]
    manifest = subprocess.check_output(
        [*command, "--dry-run=client", "-o", output, "--kubeconfig=/dev/null"], cwd=tmp_path, timeout=60
    )
    _, stored = import_file(node, "kubernetes", tmp_path / "file", manifest)
    assert stored == {"db/no": "a: b", "db/raw": bytes(range(256))}


JAVA_READER = """
import java.nio.file.*;
import java.util.*;

class Read {
    public static void main(String[] arguments) throws Exception {
        var properties = new Properties();
        properties.load(Files.newBufferedReader(Path.of(arguments[0])));
        properties.store(Files.newOutputStream(Path.of(arguments[1])), null);
        var base64 = Base64.getEncoder();
        for (var name : properties.stringPropertyNames())
            System.out.println(base64.encodeToString((name + "\\0" + properties.get(name)).getBytes("UTF-8")));
    }
}
"""


@LONG
@pytest.mark.skipif(not shutil.which("javac"), reason="Java is missing: apt-get install default-jdk-headless")
def test_random_properties_agree_with_java(node: Node, tmp_path: Path) -> None:
    generator = random.Random(1)
    pieces = [*"ab=: \t\f#!\"'ä😀\n\r\\", "\\\\", "\\\n", "\\\r\n", "\\t", "\\u00E4 ", " \\ud83d\\ude00"]
    # The blank before the surrogate pair keeps an earlier backslash from escaping its first half.
    text = "".join(
        generator.choice(["", " ", "\\\n", "#", "\f"])
        + f"k{number}"
        + generator.choice(["=", ":", " ", " = ", "\t:", "\\\n  =", "\\==", "  "])
        + "".join(generator.choices(pieces, k=generator.randrange(8)))
        + generator.choice(["\n", "\r\n", "\r", "\n\n"])
        for number in range(600)
    )
    (tmp_path / "Read.java").write_text(JAVA_READER)
    done, stored = import_file(node, "properties", tmp_path / "file", text, "--force")
    assert done.stderr == ""
    lines = subprocess.check_output(["java", "Read.java", "file", "saved"], cwd=tmp_path, timeout=120).split()
    pairs = (base64.b64decode(line).decode().split("\0") for line in lines)
    expected = {name: value for name, value in pairs if value and name.isascii() and name.replace("=", "a").isalnum()}
    assert len(expected) > 300 and stored == expected
    assert (
        import_file(node, "properties", tmp_path / "file", (tmp_path / "saved").read_bytes(), "--force")[1] == expected
    )
