"""An import does not replace a rotated password with the one from before the rotation."""

from __future__ import annotations

import json
import subprocess

import pytest

from support.functions import register
from support.marks import LONG
from support.node import executable
from support.owned_logins import OwnedLogin
from support.secret_cli import SecretCLI, current_value, granted_user

pytestmark = pytest.mark.about("import", "rotation")


def import_text(environment, kind, text, *options):
    done = subprocess.run(
        [executable(), "import", kind, "-", *options], env=environment, input=text, capture_output=True, text=True
    )
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def test_old_file_leaves_the_rotating_secret_alone_and_imports_the_others(node, sm):
    owned = OwnedLogin(node, "url")
    writer = SecretCLI(node.client_environment()).as_identity(granted_user(node, write=owned.folder)).environment
    for level, options in (("info", []), ("debug", ["--overwrite"])):
        text = f"DB={owned.text(**owned.first)}\nLOG_LEVEL={level}\n"
        status, output = import_text(writer, "env", text, "--prefix", owned.folder, *options)
        assert status == 1 and "DB: is kept" in output and "--overwrite" not in output
        assert current_value(sm, f"{owned.folder}LOG_LEVEL") == level
    assert owned.value() == owned.text()


@LONG
def test_rotating_environment_gets_the_other_members_of_an_old_file(node):
    owned = OwnedLogin(node, "members")
    members = json.loads(owned.text(password=owned.first["password"], setting="second"))
    text = "".join(f"{name}={value}\n" for name, value in members.items())

    def import_file(*options):
        return import_text(node.client_environment(), "env", text, "--secret", owned.name, *options)

    status, output = import_file()
    assert status == 1 and "--overwrite replaces it, but keeps its rotating login" in output
    for options, setting in ((["--dry-run"], "first"), ([], "second")):
        status, output = import_file("--overwrite", *options)
        assert status == 0 and "not copied: its login" in output
        assert json.loads(owned.value()) == json.loads(owned.text(setting=setting))


@LONG
def test_secret_of_another_function_is_replaced_only_with_new_login(node, sm, name):
    key = f"{name}/KEY"
    sm.create_secret(Name=key, SecretString="rotated")
    sm.rotate_secret(SecretId=key, RotationLambdaARN=register(node), RotateImmediately=False)
    for options, expected in (([], (1, "rotated")), (["--new-login"], (0, "first"))):
        status, _ = import_text(
            node.client_environment(), "env", "KEY=first\n", "--prefix", f"{name}/", "--overwrite", *options
        )
        assert (status, current_value(sm, key)) == expected
    sm.cancel_rotate_secret(SecretId=key)
