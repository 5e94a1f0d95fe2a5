"""`conclave secret export`, and reading its files back."""

from __future__ import annotations

import base64
import json
import os
import random
import re
import shutil
import stat
import string
import subprocess

import pytest
import yaml

from support.env_readers import READERS, output
from support.importer import import_file
from support.marks import LONG, long_cases
from support.node import executable, new_name
from support.operator import conclave
from support.programs import conda
from support.secret_cli import current_value, make_folder

pytestmark = pytest.mark.about("everyday", "import")

PIECES = [
    *"ab1 =#'\"`$\\\n\t!~;&|(){}é€😀\x01\x1b\x7f\x85\u2028\ufeff",
    *[
        "\r",
        "\0",
        "\\n",
        "${HOME}",
        "$HOME",
        "$(id)",
        " #",
        "\nB=1\n",
        "export ",
        "-----BEGIN KEY-----\n",
        '{"a": 1.0}',
    ],
]


def random_texts(seed, count):
    generator = random.Random(seed)
    return {f"V{n}": "".join(generator.choices(PIECES, k=generator.randint(1, 5))) for n in range(count)}


def exportable(cli, sm, values, *options):
    """Returns the `.env` file of the values that are not refused by name, and those values."""
    error = cli.refusal("export", make_folder(sm, {"all": values}) + "all", *options)
    refused = re.findall(r"^  '(\w+)' ", error, flags=re.M)
    kept = {name: text for name, text in values.items() if name not in refused}
    assert len(kept) > len(values) * 0.6
    return cli("export", make_folder(sm, {"kept": kept}) + "kept", *options), kept


@LONG
@pytest.mark.parametrize("seed", [1, *long_cases(2, 3, 4)])
def test_json_keeps_any_value(node, cli, sm, tmp_path, seed):
    generator = random.Random(seed)
    values = random_texts(seed, 25) | {f"sub/b.{n}": generator.randbytes(generator.randint(1, 40)) for n in range(5)}
    values |= {"binary-text": b"text", "marker": '{"conclave:base64":"eA=="}', "null": "null", "long": "\1" * 65_536}
    exported = cli("export", make_folder(sm, values), "--format", "json")
    done, stored = import_file(node, "json", tmp_path / "export.json", exported)
    assert done.returncode == 0 and stored == values


@LONG
def test_json_keeps_the_members_of_one_secret(node, cli, sm, name, tmp_path):
    text = '{"z":"","port":5432.10,"tls":{"on":true,"ca":null},"é":"\\n"}'
    sm.create_secret(Name=name, SecretString=text)
    cli("export", name, "--output", tmp_path / "out.json")
    copy = new_name()
    assert conclave("import", "json", tmp_path / "out.json", "--secret", copy, **cli.environment).returncode == 0
    assert current_value(sm, copy) == text


@pytest.mark.parametrize("seed", [1, *long_cases(2, 3, 4)])
def test_env_keeps_a_value_or_refuses_it_by_name(node, cli, sm, tmp_path, seed):
    exported, kept = exportable(cli, sm, random_texts(seed, 800) | {"EMPTY": ""})
    done, stored = import_file(node, "env", tmp_path / ".env", exported, "--secret", "copy")
    assert done.returncode == 0, done.stdout + done.stderr
    assert json.loads(stored["copy"]) == kept


@pytest.mark.parametrize("reader", ["shell", *long_cases("python-dotenv", "node", "compose")])
def test_other_programs_read_the_same_values_from_an_env_file(cli, sm, tmp_path, reader):
    exported, kept = exportable(cli, sm, random_texts(5, 1_500) | {"EMPTY": ""})
    (tmp_path / "export.env").write_bytes(exported)
    assert READERS[reader]([tmp_path / "export.env"]) == [kept]


def kustomize(files):
    kubectl = shutil.which("kubectl") or conda("kubernetes-client=1.34") / "bin" / "kubectl"
    (file,) = files
    generator = {"secretGenerator": [{"name": "app", "envs": [file.name]}]}
    (file.parent / "kustomization.yaml").write_text(json.dumps(generator))
    manifest = yaml.safe_load(output([kubectl, "kustomize", "."], file.parent))
    return [{name: base64.b64decode(text).decode() for name, text in manifest["data"].items()}]


@LONG
@pytest.mark.parametrize("dialect", [*READERS, pytest.param("raw", marks=pytest.mark.real)])
def test_each_program_reads_its_dialect(cli, sm, tmp_path, dialect):
    generator = random.Random(1)
    alphabet = string.ascii_letters + string.digits + string.punctuation
    passwords = {f"P{n}": "".join(generator.choices(alphabet, k=32)) for n in range(400)}
    exported, kept = exportable(cli, sm, random_texts(6, 1_200) | passwords | {"EMPTY": ""}, "--dialect", dialect)
    assert len(passwords.keys() - kept) <= (10 if dialect in ("node", "python-dotenv") else 0)
    (tmp_path / "export.env").write_bytes(exported)
    assert (READERS | {"raw": kustomize})[dialect]([tmp_path / "export.env"])[0] == kept


@LONG
def test_a_misleading_extension_needs_a_format(cli, sm, tmp_path):
    folder = make_folder(sm, {"A": " é\\x"})
    for file, advice in [("build.properties", "--format properties"), ("app.yaml", "conclave render")]:
        assert advice in cli.refusal("export", folder, "--output", tmp_path / file, status=64)
    assert not list(tmp_path.iterdir())
    cli("export", folder, "--output", tmp_path / "build.properties", "--format", "env")
    assert (tmp_path / "build.properties").read_text() == "A=' é\\x'\n"
    cli("export", folder, "--output", tmp_path / "kustomize.properties", "--dialect", "raw")
    cli("export", folder, "--output", tmp_path / "app.properties", "--format", "properties")
    assert (tmp_path / "app.properties").read_text().lower() == "a=\\ \\u00e9\\\\x\n"
    assert "needs --format env" in cli.refusal("export", folder, "--format", "json", "--dialect", "raw", status=64)


@LONG
@pytest.mark.parametrize("style", ["upper", "keep"])
def test_names_are_those_of_run(cli, sm, style):
    folder = make_folder(sm, {"api-key": "1", "db/password": "2", "2fa": "3"})
    lines = cli("export", folder, "--names", style, "--dialect", "raw").decode().splitlines()
    done = conclave("run", "--prefix", folder, "--names", style, "--", shutil.which("env"), **cli.environment)
    assert len(lines) == 3 and set(lines) <= set(done.stdout.splitlines())


@LONG
def test_every_variable_that_bash_cannot_set_is_refused(cli, sm, tmp_path):
    script = """for n in $(compgen -v); do [ "$(eval "$n=x"; echo "${!n}")" = x ] || echo $n; done"""
    names = set(output([shutil.which("bash"), "--norc", "-c", script], tmp_path).split())
    secret = make_folder(sm, {"app": dict.fromkeys(names, "x")}) + "app"
    assert "UID" in names and set(re.findall(r"^  '(\w+)' ", cli.refusal("export", secret), flags=re.M)) == names
    assert b"UID=" in cli("export", secret, "--dialect", "compose")


def test_env_refuses_binary_values_and_names_that_are_no_variables(cli, sm):
    error = cli.refusal("export", make_folder(sm, {"OK": "x", "KEY": b"x", "api-key": "x", "sub/A": "x", "1A": "x"}))
    assert re.findall(r"^  '(.+?)' ", error, flags=re.M) == ["1A", "KEY", "api-key", "sub/A"]


def test_env_refuses_variables_whose_values_bash_evaluates(cli, sm):
    names = ["HISTCMD", "MAILCHECK", "OPTIND", "RANDOM", "SRANDOM"]
    error = cli.refusal("export", make_folder(sm, {"app": dict.fromkeys([*names, "OK"], "a[$(id)]")}) + "app")
    assert re.findall(r"^  '(.+?)' ", error, flags=re.M) == names


@LONG
def test_export_warns_only_of_a_variable_that_steers_programs(node, cli, sm, tmp_path):
    folder = make_folder(sm, {"app": {"PORT": 1, "LD_PRELOAD": "x", "A": "ENC(x)", "B": "op://a/b"}})
    done = cli.attempt("export", folder + "app")
    assert done.stderr == b"Warning: LD_PRELOAD can steer a program that loads this file.\n"
    imported, stored = import_file(node, "env", tmp_path / ".env", done.stdout, "--allow-encrypted", "--force")
    assert imported.returncode == 0 and stored == {"PORT": "1", "LD_PRELOAD": "x", "A": "ENC(x)", "B": "op://a/b"}


def test_files_are_private_whatever_was_there_before(cli, sm, tmp_path):
    folder = make_folder(sm, {"A": "1"})
    old, redirected = tmp_path / "old.env", tmp_path / "redirected.env"
    for file in (old, redirected):
        file.write_text("before")
        file.chmod(0o666)
    with open(old) as opened_before:
        cli("export", folder, "--output", old)
        assert opened_before.read() == "before"
    with open(redirected, "w") as output:
        subprocess.run([executable(), "secret", "export", folder], env=cli.environment, stdout=output, check=True)
    for file in (old, redirected):
        assert (file.read_text(), stat.S_IMODE(file.stat().st_mode)) == ("A='1'\n", 0o600)
    os.mkfifo(tmp_path / "pipe")
    assert "named pipe" in cli.refusal("export", folder, "--output", tmp_path / "pipe")
    assert len(list(tmp_path.iterdir())) == 3


def test_a_terminal_gets_values_only_on_request(cli, sm, value):
    folder = make_folder(sm, {"A": value + "\x1b[2J"})
    with cli.on_terminal("export", folder) as session:
        assert session.end() == 1 and b"--show-values" in session.screen() and value.encode() not in session.screen()
    with cli.on_terminal("export", folder, "--show-values") as session:
        assert session.end() == 0 and value.encode() + b"\\u001b[2J" in session.screen()
