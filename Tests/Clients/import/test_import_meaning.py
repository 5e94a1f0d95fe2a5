"""`conclave import` stores what a file means, and refuses what it may have misread. ImportTests has the single rules."""

from __future__ import annotations

import json
import resource
import subprocess
from pathlib import Path

import pytest

from support.importer import import_file
from support.marks import LONG
from support.node import MARKER, Node, executable
from support.operator import refusal

pytestmark = pytest.mark.about("import")

# The text, the members of the secret, and the name that is skipped.
FILES = {
    "yaml": (
        f"user: Jürgen\nport: 5432\ndb:\n  ssl: false\n  pin: 010\n  url: ${{URL}}\n  schlüssel: '#{MARKER}'\n",
        {"user": "Jürgen", "port": 5432, "db": {"ssl": False, "pin": "010", "schlüssel": f"#{MARKER}"}},
        "db.url",
    ),
    "properties": (
        "a.users[0].name=Jürgen\n%prod.pw=x\nurl=${URL:default}\nempty=\n#---\n%prod.pw=y\n",
        {"a.users[0].name": "Jürgen", "%prod.pw": "y", "empty": ""},
        "url",
    ),
    "kubernetes": (
        "kind: Secret\nmetadata: {name: db}\ndata: {a: YQ==, empty: ''}\nstringData:\n  url: <path:a/b#c>\n",
        {"a": "a", "empty": ""},
        "url",
    ),
    "env": ("A=a\nURL='{{secret:db#p}}'\n", {"A": "a"}, "URL"),
    "json": ('{"a": 1,\n"url": "ref+gcpsecrets://a/b"}\n', {"a": 1}, "url"),
}


def check_import(node: Node, file: Path, kind: str, content: str | bytes) -> None:
    _, members, skipped = FILES[kind]
    done, stored = import_file(node, kind, file, content, "--secret", "app", "--skip-placeholders")
    assert done.returncode == 0 and f"{skipped} because of a placeholder" in done.stderr, done.stderr
    assert {name: json.loads(value) for name, value in stored.items()} == {"app": members}


@pytest.mark.parametrize("kind", FILES)
def test_every_format_gives_one_secret_without_placeholders(node: Node, tmp_path: Path, kind: str) -> None:
    done, stored = import_file(node, kind, tmp_path / "file", FILES[kind][0])
    assert "--skip-placeholders" in refusal(done) and not stored
    check_import(node, tmp_path / "file", kind, FILES[kind][0])


@LONG
@pytest.mark.parametrize("kind", FILES)
def test_resaved_files_give_the_same_secret(node: Node, tmp_path: Path, kind: str) -> None:
    text = FILES[kind][0]
    for form in (text.rstrip("\n"), text + "\n\n", text.replace("\n", "\r\n"), text.replace("\n", "\r")):
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            check_import(node, tmp_path / "file", kind, form.encode(encoding))


@LONG
@pytest.mark.parametrize(
    "kind, text, message",
    [
        ("properties", "pw=prod\n#---\nspring.config.activate.on-profile=test\npw=test", "pw (lines 1 and 4)"),
        ("yaml", f"db:\n  password: &{MARKER}", "line 2: YAML reads"),
        ("yaml", f"db:\n  password: #{MARKER}", "line 2: YAML reads"),
        ("yaml", "db:\n  password: '{{ vault_db_password }}'", "placeholder in 'db.password'"),
        ("yaml", "encryptionsalt: v1:a\nconfig:\n  pw:\n    secure: v1:b:c", "Pulumi"),
        ("yaml", f"db:\n\u00a0 password: {MARKER}", "line 2: a no-break space"),
    ],
    ids=["profiles", "anchor", "comment", "placeholder", "ciphertext", "no-break space"],
)
def test_doubtful_value_is_refused(node: Node, tmp_path: Path, kind: str, text: str, message: str) -> None:
    done, stored = import_file(node, kind, tmp_path / "file", text)
    assert message in done.stderr and (done.returncode, stored) == (1, {})


COSTLY_FILES = {
    "bytes of tags": ("yaml", f"%TAG !e! {'x' * 100_000}\n---\na: [{'!e!a b,' * 20_000}]"),
    "%TAG directives": ("yaml", "".join(f"%TAG !t{number}! x\n" for number in range(50_000)) + "---\na: b"),
    "no Kubernetes Secret": ("kubernetes", json.dumps({"kind": "x" * 100_000 + "List", "items": [{}] * 20_000})),
}


@LONG
@pytest.mark.parametrize("cause", COSTLY_FILES)
def test_small_file_takes_little_memory_and_time(node: Node, cause: str) -> None:
    def set_limits() -> None:
        resource.setrlimit(resource.RLIMIT_DATA, (512 << 20, 512 << 20))
        resource.setrlimit(resource.RLIMIT_CPU, (5, 5))

    kind, text = COSTLY_FILES[cause]
    done = subprocess.run(
        [executable(), "import", kind, "-", "--dry-run"],
        input=text,
        env=node.client_environment(),
        preexec_fn=set_limits,
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert cause in refusal(done)
