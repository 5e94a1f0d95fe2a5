"""`conclave import` detects encrypted, empty and malformed files, and reports the cause."""

from __future__ import annotations

import base64
import json
import subprocess
from pathlib import Path

import pytest

from support.importer import run_import
from support.marks import LONG
from support.node import MARKER, Node, executable, new_name, new_value
from support.operator import conclave, refusal
from support.programs import conda

pytestmark = pytest.mark.about("import")

SOPS = "ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]"
ENCRYPTED = [
    ("sops", f"A={SOPS}\nB_unencrypted=b\nsops_mac={SOPS}\nsops_version=3.9.0\n".encode()),
    ("sops", json.dumps({"a": SOPS, "sops": {"mac": SOPS}}).encode("utf-16")),
    ("sops", f"a: {SOPS}\nsops:\n    mac: {SOPS}\n".encode()),
    ("sops", f"[app]\na = {SOPS}\n[sops]\nmac     = {SOPS}\n".encode()),
    ("Ansible Vault", b"$ANSIBLE_VAULT;1.1;AES256\n3031323334\n"),
    ("age", b"age-encryption.org/v1\n-> X25519 AAAA\n\xff\xfe"),
    ("age", b"-----BEGIN AGE ENCRYPTED FILE-----\nAAAA\n-----END AGE ENCRYPTED FILE-----\n"),
    ("PGP", b"\xef\xbb\xbf-----BEGIN PGP MESSAGE-----\r\n\r\nAAAA\r\n-----END PGP MESSAGE-----\r\n"),
    ("PGP", b"\x85\x01\x0c\x03\xff"),
    ("git-crypt", b"\0GITCRYPT\0" + bytes(range(32))),
    ("OpenSSL", b"Salted__\xff\xfe"),
    ("OpenSSL or transcrypt", base64.b64encode(b"Salted__" + bytes(24))),
    ("dotenv-vault", b'#/-------------------.env.vault---------------------/\nDOTENV_VAULT_PRODUCTION="AAAA"\n'),
    ("Laravel", base64.b64encode(b'{"iv":"AAAA","value":"AAAA"}')),
]


def error_for(node: Node, kind: str, file: Path, content: bytes) -> str:
    file.write_bytes(content)
    return refusal(conclave("import", kind, file, "--prefix", new_name(), **node.client_environment()))


def import_from_stdin(node: Node, content: bytes, *arguments: str) -> subprocess.CompletedProcess:
    return subprocess.run(
        [executable(), "import", *arguments, "-"],
        env=node.client_environment(),
        input=content,
        capture_output=True,
        timeout=60,
    )


@LONG
@pytest.mark.parametrize("kind", ["env", "json"])
def test_encrypted_file_is_refused_and_its_tool_is_named(node: Node, tmp_path: Path, kind: str) -> None:
    for tool, content in ENCRYPTED:
        assert f"is still encrypted, by {tool};" in error_for(node, kind, tmp_path / "secrets", content)


def test_error_for_a_sops_file_suggests_the_full_pipeline(node: Node, tmp_path: Path) -> None:
    env, as_json = (error_for(node, kind, tmp_path / "secrets", ENCRYPTED[0][1]) for kind in ("env", "json"))
    assert "'sops decrypt --output-type dotenv FILE | conclave import env - --dialect sops'" in env
    assert "'sops decrypt --output-type json FILE | conclave import json -'" in as_json


def test_encrypted_value_is_refused_unless_allowed(node: Node, tmp_path: Path, name: str) -> None:
    values = {
        "sops": SOPS, "dotenvx": "encrypted:BAAA+/==", "EJSON": "EJ[1:AAAA:AAAA:AAAA]", "hiera-eyaml": "ENC[PKCS7,AAAA]", "Jasypt": "ENC(AAAA)",
        "Spring": "{cipher}00ff", "Vault": "vault:v1:AAAA", "Ansible": "$ANSIBLE_VAULT;1.1;AES256\n3031",
    }  # fmt: skip
    (tmp_path / "env").write_text("".join(f"{tool}='{value}'\n" for tool, value in values.items()) + "plain=ENCORE\n")
    (tmp_path / "json").write_text(json.dumps({**values, "sops": {"nested": [SOPS]}, "plain": "ENCORE"}))
    for kind in ("env", "json"):
        prefix = f"{name}/{kind}/"
        status, secrets = run_import(node, kind, tmp_path / kind, "--prefix", prefix, "--force")
        assert status == 1 and secrets[prefix + "plain"] == "created"
        assert all(secrets[prefix + tool].startswith(f"refused is still encrypted, by {tool}") for tool in values), (
            secrets
        )
        assert run_import(node, kind, tmp_path / kind, "--prefix", prefix, "--allow-encrypted")[0] == 0
        assert node.client().get_secret_value(SecretId=prefix + "dotenvx")["SecretString"] == values["dotenvx"]


@pytest.mark.parametrize("dialect", ["compose", "shell", "python-dotenv"])
def test_reference_to_an_encrypted_value_is_refused_unless_allowed(
    node: Node, tmp_path: Path, name: str, dialect: str
) -> None:
    (tmp_path / "env").write_text("PW=encrypted:BDAA\nURL=postgres://u:${PW}@h\nDSN=url:${URL}\n")
    command = ["env", tmp_path / "env", "--dialect", dialect, "--prefix", name + "/"]
    _, secrets = run_import(node, *command)
    assert [error_for.split()[0] for error_for in secrets.values()] == [
        "refused"
    ] * 3 and "still encrypted, by dotenvx" in secrets[name + "/URL"]
    assert run_import(node, *command, "--allow-encrypted")[0] == 0
    assert node.client().get_secret_value(SecretId=name + "/DSN")["SecretString"] == "url:postgres://u:encrypted:BDAA@h"


@pytest.mark.parametrize("kind", ["env", "json"])
def test_empty_standard_input_fails_the_import(node: Node, kind: str) -> None:
    for content in (b"", b"\n", b"\xef\xbb\xbf\r\n"):
        done = import_from_stdin(node, content, kind)
        assert done.returncode == 1 and b"standard input is empty" in done.stderr


def test_non_text_file_is_refused_with_the_cause(node: Node, tmp_path: Path) -> None:
    assert "UTF-32" in error_for(node, "env", tmp_path / "file", "A=b\n".encode("utf-32"))
    assert "without a byte order mark" in error_for(node, "env", tmp_path / "file", "A=ü\n".encode("utf-16-le"))
    assert "env -0" in error_for(node, "env", tmp_path / "file", b"A=b\0C=d\0")


def test_javascript_only_json_syntax_is_refused_with_the_cause(node: Node, tmp_path: Path) -> None:
    for text, cause in [
        ('{\n// old\n"a": "b"}', "line 2: a comment"), ('{"a": "b" /* c */}', "line 1: a comment"), ('{"a": "b"}\n# c', "line 2: a comment"),
        ('{\n"a": "b",\n}', "line 2: a comma before the closing bracket"), ('{"a": [1,]}', "a comma before"), ("{'a': 'b'}", "a single quote"),
    ]:  # fmt: skip
        assert cause in error_for(node, "json", tmp_path / "file", text.encode())


def test_json_numbers_are_stored_as_written(node: Node, name: str) -> None:
    numbers = {"a": "-0", "b": '{"c":[-0.0,1E+1000]}', "d": "1234567890" * 10}
    assert (
        import_from_stdin(
            node, ("{" + ",".join(f'"{name}/{key}": {text}' for key, text in numbers.items()) + "}").encode(), "json"
        ).returncode
        == 0
    )
    assert {key: node.client().get_secret_value(SecretId=f"{name}/{key}")["SecretString"] for key in numbers} == numbers


@pytest.mark.real
def test_real_sops_and_age_files_are_refused_until_decrypted(node: Node, tmp_path: Path, name: str) -> None:
    tools = conda("go-sops=3.13.1") / "bin", conda("age") / "bin"
    environment = {
        "PATH": ":".join(map(str, tools)),
        "HOME": str(tmp_path),
        "SOPS_DISABLE_VERSION_CHECK": "1",
        "SOPS_AGE_KEY_FILE": str(tmp_path / "key"),
    }

    def run(*command: str) -> bytes:
        return subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, check=True, timeout=60
        ).stdout

    run("age-keygen", "--output", "key")
    recipient = run("age-keygen", "-y", "key").decode().strip()
    values = {
        "A": new_value(" #1"),
        "B": '"q"',
        "C": "two\nlines\r\nmore",
        "D": " ${A} $(b) `c` \\t ",
        "E": "{",
        "F": "'",
        "G_unencrypted": "ü==",
    }
    (tmp_path / "plain.json").write_text(json.dumps(values))
    (tmp_path / "plain.ini").write_text("[app]\na = b\n")
    (tmp_path / "plain.bin").write_text("A=b\n")
    encrypt = ("sops", "encrypt", "--age", recipient)
    forms = {form: run(*encrypt, "--output-type", form, "plain.json") for form in ("dotenv", "json", "yaml")}
    for kind in ("env", "json"):
        for content in [*forms.values(), run(*encrypt, "plain.ini"), run(*encrypt, "plain.bin")]:
            assert "still encrypted, by sops" in error_for(node, kind, tmp_path / "file", content)
        for armor in ([], ["--armor"]):
            assert "still encrypted, by age" in error_for(
                node, kind, tmp_path / "file", run("age", "--recipient", recipient, *armor, "plain.json")
            )

    (tmp_path / "secrets.env").write_bytes(forms["dotenv"])
    for form, arguments in (("dotenv", ["env", "--dialect", "sops"]), ("json", ["json"])):
        done = import_from_stdin(
            node,
            run("sops", "decrypt", "--output-type", form, "secrets.env"),
            *arguments,
            "--prefix",
            f"{name}/{form}/",
        )
        assert done.returncode == 0 and MARKER.encode() not in done.stdout, done.stdout
        assert {
            key: node.client().get_secret_value(SecretId=f"{name}/{form}/{key}")["SecretString"] for key in values
        } == values
