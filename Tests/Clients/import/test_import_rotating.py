"""An import does not replace a rotated password with the one from before the rotation."""

from __future__ import annotations

import json
import subprocess

import pytest

from support.functions import register
from support.marks import LONG
from support.node import executable
from support.secret_cli import SecretCLI, current_value, granted_user

pytestmark = pytest.mark.about("import", "rotation")

DATABASE = "conclave.postgresql-single-user"


@pytest.fixture
def rotating(node, sm):
    """Returns a function that creates a rotating secret with these values, the oldest first."""
    names = []

    def create(name, *values, handler=DATABASE):
        names.append(name)
        sm.create_secret(Name=name)
        sm.rotate_secret(
            SecretId=name,
            RotationLambdaARN=register(node, handler),
            RotationRules={"AutomaticallyAfterDays": 30},
            RotateImmediately=False,
        )
        for value in values:
            sm.put_secret_value(SecretId=name, SecretString=value if isinstance(value, str) else json.dumps(value))

    yield create
    for name in names:
        sm.cancel_rotate_secret(SecretId=name)


def import_text(environment, kind, text, *options):
    done = subprocess.run(
        [executable(), "import", kind, "-", *options], env=environment, input=text, capture_output=True, text=True
    )
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def test_old_file_leaves_the_rotating_secret_alone_and_imports_the_others(node, sm, name, rotating):
    rotating(f"{name}/DATABASE_URL", "postgres://app:rotated@db/shop")
    writer = SecretCLI(node.client_environment()).as_identity(granted_user(node, write=f"{name}/")).environment
    for level, options in (("info", []), ("debug", ["--overwrite"])):
        text = f"DATABASE_URL=postgres://app:first@db/shop\nLOG_LEVEL={level}\n"
        status, output = import_text(writer, "env", text, "--prefix", f"{name}/", *options)
        assert status == 1 and "DATABASE_URL: is rotating" in output and "--overwrite" not in output
        assert current_value(sm, f"{name}/LOG_LEVEL") == level
    assert current_value(sm, f"{name}/DATABASE_URL") == "postgres://app:rotated@db/shop"


@LONG
def test_rotating_environment_says_how_to_change_its_other_members(node, sm, name, rotating):
    rotating(name, {"DB_PASSWORD": "rotated", "LOG_LEVEL": "info"})
    text = "DB_PASSWORD=first\nLOG_LEVEL=debug\n"
    status, output = import_text(node.client_environment(), "env", text, "--secret", name, "--overwrite")
    assert status == 1 and f"conclave secret set {name}#MEMBER" in output
    assert json.loads(current_value(sm, name))["DB_PASSWORD"] == "rotated"


@LONG
@pytest.mark.parametrize("password, is_replaced", [("first", False), ("rotated", True), ("set by hand", True)])
def test_json_login_is_replaced_with_a_warning_unless_its_password_is_an_old_one(
    node, sm, name, rotating, password, is_replaced
):
    rotating(name, *({"host": "db", "password": old} for old in ("first", "second", "rotated")))
    text = json.dumps({name: {"host": "moved", "password": password}})
    status, output = import_text(node.client_environment(), "json", text, "--overwrite")
    assert (status == 0) == (f"Warning: {name} rotates" in output) == is_replaced
    assert ("moved" in current_value(sm, name)) == is_replaced


@LONG
def test_secret_of_another_function_is_replaced_with_a_warning(node, sm, name, rotating):
    rotating(f"{name}/KEY", "first", "rotated", handler="conclave.generated")
    status, output = import_text(node.client_environment(), "env", "KEY=first\n", "--prefix", f"{name}/", "--overwrite")
    assert status == 0 and "KEY rotates" in output and current_value(sm, f"{name}/KEY") == "first"
