"""No command that prints a value, a key or a token leaves a redirected file open to others."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest

from support.credential_commands import PRINTERS, WITHOUT_JSON
from support.marks import LONG
from support.node import executable, plain_environment

pytestmark = pytest.mark.about("entrypoint", "kernel")

as_root = pytest.mark.skipif(os.getuid() != 0, reason="needs a second user or group")
NOBODY = 65534


def shared_file(path: Path, mode: int = 0o644, group: int = -1) -> Path:
    path.write_text("")
    os.chown(path, -1, group)
    path.chmod(mode)
    return path


def redirected(file: Path, words: list, environment: dict, is_log: bool = False, **options):
    """Runs a command as `conclave ... >>file` does. A log takes standard error too."""
    with file.open("ab") as output:
        return subprocess.run(
            [executable(), *map(str, words)],
            env=plain_environment(**environment),
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output if is_log else subprocess.PIPE,
            timeout=60,
            check=False,
            **options,
        )


def mode_of(file: Path) -> int:
    return file.stat().st_mode & 0o7777


def test_no_credential_lands_in_a_file_that_others_can_read(own_node, tmp_path):
    for name in ("shop/db", "other"):
        own_node.client().create_secret(Name=name, SecretString=f"value-of-{name}")
    template = tmp_path / "template"
    template.write_text("{{ shop/db }}\n")
    client, local = own_node.client_environment(), {"CONCLAVE_DATA_DIR": str(own_node.data)}
    runs = [(path, flags) for path in PRINTERS for flags in ([], ["--format=json"])]
    for number, (path, flags) in enumerate(runs):
        if flags and path in WITHOUT_JSON:
            continue
        name = f"run-{number}"
        url_file = shared_file(tmp_path / f"{name}.url", 0o600)
        url_file.write_text(f"https://{own_node.host}/hook")
        webhook_file = tmp_path / f"{name}.yaml"
        webhook_file.write_text(f"name: {name}\nreceivers:\n  - {{name: {name}, kind: webhook}}\n")
        fields = {"template": template, "url_file": url_file, "webhook_file": webhook_file, "folder": tmp_path}
        arguments = [word.format(name=name, account=own_node.account, **fields) for word in PRINTERS[path].split()]
        file = shared_file(tmp_path / "output", 0o666)
        is_client = path.startswith(("secret", "render", "agent", "access"))
        done = redirected(file, [*path.split(), *arguments, *flags], client if is_client else local)
        assert done.returncode == (1 if path == "secret diff" else 0), (path, flags, done.stderr)
        assert file.stat().st_size > 0 and mode_of(file) == 0o600, (path, flags)


def test_output_without_a_credential_keeps_its_mode(node, secret, name, tmp_path):
    for words in (["secret", "history", name], ["secret", "diff", name, name]):
        file = shared_file(tmp_path / "output")
        assert redirected(file, words, node.client_environment()).returncode == 0
        assert mode_of(file) == 0o644


@as_root
def test_another_group_and_the_owner_keep_their_rights(node, secret, name, value, tmp_path):
    for environment, mode in (({}, 0o750), ({"SUDO_GID": str(NOBODY)}, 0o700)):
        file = shared_file(tmp_path / "output", 0o755, group=NOBODY)
        assert redirected(file, ["secret", "get", name], node.client_environment() | environment).returncode == 0
        assert (file.read_text(), mode_of(file)) == (value, mode)


@LONG
@as_root
@pytest.mark.parametrize(
    "mode, is_log, is_refused",
    [(0o644, False, True), (0o600, False, False), (0o660, False, False), (0o644, True, False)],
)
def test_a_file_of_another_owner_is_refused_only_if_everybody_reads_it(mode, is_log, is_refused):
    with tempfile.TemporaryDirectory() as directory:
        os.chown(directory, NOBODY, NOBODY)
        # The other user may not reach the build's folder.
        program = shutil.copy(executable(), directory)
        file, data = shared_file(Path(directory, "output"), mode, group=NOBODY), Path(directory, "data")
        words = ["operator", "init", "--region", "us-east-1", "--data-dir", data]
        done = redirected(file, words, {}, is_log, executable=program, user=NOBODY, group=NOBODY, extra_groups=[])
        assert done.returncode == int(is_refused) and mode_of(file) == mode, done.stderr
        assert ("secret_access_key" in file.read_text()) == (data / "keyring").exists() == (not is_refused)
        assert ("every user can read this log" in file.read_text()) == is_log
        assert not is_refused or b"chmod go= FILE" in done.stderr
