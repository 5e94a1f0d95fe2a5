"""Runs the steps of a personal login's rotation with conclave-database alone, without a cluster."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path
from typing import Any

from support.databases import Database, Login
from support.node import MARKER, executable, new_name, new_value
from support.personal_logins import new_user_name

SET = "The new password is set, and the user's sessions are ended."


class PersonalLogin:
    def __init__(self, database: Database, user: str | None = None, role: str = "readers") -> None:
        self.database = database
        self.login = database.login(user or new_user_name())
        self.user = self.login["username"]
        # The program's last output, which has more than the message.
        self.result: dict = {}
        self.members = {"owner": f"123456789012:{new_name('db/')}", "role": role}

    def invoke(self, action: str, pending: Login | None = None, **members: Any) -> str:
        request = {"engine": self.database.kind, "users": "personal", "action": action, **self.members}
        request |= {"administrator": self.database.administrator, "current": {}, "pending": pending or self.login}
        done = subprocess.run(
            [Path(executable()).with_name("conclave-database")],
            input=json.dumps(request | members),
            env={"SSL_CERT_FILE": str(self.database.authority.file)},
            capture_output=True,
            text=True,
            timeout=90,
        )
        leaks_password = MARKER in done.stdout + done.stderr
        assert not leaks_password
        self.result = json.loads(done.stdout)
        message = self.result["message"]
        assert (done.returncode == 0) == message.startswith(("The new password", "The user", "Network: ")), message
        return message

    def rotate(self) -> PersonalLogin:
        self.login = self.login.with_changes(password=new_value())
        assert self.invoke("check").startswith("Network: ")
        assert self.invoke("set").startswith(SET)
        assert self.invoke("test") == "The new password works."
        assert self.database.accepts(self.login)
        return self

    @property
    def remaining_sessions(self) -> str | None:
        """Why sessions may remain after testSecret. None only if that step has proven that none does."""
        assert ("remainingSessions" in self.result) != (self.result.get("code") == "NoSessionsLeft"), self.result
        return self.result.get("remainingSessions")


def advised_statements(message: str) -> list[str]:
    """Returns the SQL that a message asks a superuser to run."""
    match = re.search("As a superuser, run: (.*); Then ", message)
    assert match, message
    return match[1].split("; ")
