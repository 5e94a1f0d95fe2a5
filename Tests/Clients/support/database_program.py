"""Invokes conclave-database the way the function runner does."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any

from support.databases import Database, Login
from support.node import MARKER, executable, new_value

SET = "The new password is set."
SET_ALREADY = "The new password is set already."
WORKS = "The new password works."
CHECKED = "Network: the server answers."


def program_output(text: str, **environment: str) -> dict:
    program = Path(executable()).with_name("conclave-database")
    done = subprocess.run([program], input=text, env=environment, capture_output=True, text=True, timeout=90)
    leaks_password = MARKER in done.stdout + done.stderr
    assert not leaks_password
    output = json.loads(done.stdout)
    assert (done.returncode, "FailedStage" in output["report"]) in ((0, False), (1, True)), output
    return output


def run_program(text: str, **environment: str) -> str:
    output = program_output(text, **environment)
    message = output["message"]
    assert ("FailedStage" not in output["report"]) == message.startswith(("The new password", "Network: ")), message
    return message


def invoke_action(
    database: Database,
    action: str,
    users: str,
    current: Login,
    pending: Login | None = None,
    trust: Path | None = None,
    **more: Any,
) -> str:
    request = {
        "engine": database.kind,
        "users": users,
        "action": action,
        "current": current,
        "pending": pending or current,
    }
    return run_program(
        json.dumps({**request, "administrator": database.administrator, **more}),
        SSL_CERT_FILE=str(trust or database.authority.file),
    )


def without_notes(message: str) -> str:
    return message.partition(" Note: ")[0]


def next_login(login: Login, users: str, ending: str = "") -> Login:
    user = login["username"]
    other = user.removesuffix("_clone") if user.endswith("_clone") else f"{user}_clone"
    return login.with_changes(username=user if users == "single" else other, password=new_value(ending))


def rotate(database: Database, users: str, current: Login, note: str = "", **more: Any) -> Login:
    """Runs a check and a rotation, and asserts that both succeed and mention `note`. Returns the new login."""
    pending = next_login(current, users)
    for action, beginning in (("check", CHECKED), ("set", SET)):
        message = invoke_action(database, action, users, current, pending if action == "set" else None, **more)
        assert message.startswith(beginning) and note in message, message
    assert invoke_action(database, "test", users, current, pending, **more) == WORKS
    return pending


def assert_fails(database: Database, users: str, current: Login, words: str, **more: Any) -> None:
    """Asserts that a check and a rotation both fail with `words` in their message, and that the current login still
    works.
    """
    for action in ("check", "set"):
        message = invoke_action(
            database, action, users, current, next_login(current, users) if action == "set" else None, **more
        )
        assert not message.startswith((CHECKED, SET)) and words in message, message
    assert invoke_action(database, "test", "single", current) == WORKS
