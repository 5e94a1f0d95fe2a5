"""Logins that a built-in function owns, without a database: the test acts as the runner."""

from __future__ import annotations

import json
from typing import Any

from support.functions import STEPS, Invocation, call, register
from support.node import new_name, new_value

FIRST = {"host": "db.example.org", "user": "app", "setting": "first"}
URL = "postgres://{user}:{password}@{host}:5432/shop?application_name={setting}"
# The value of each shape, as a template. A bare password has no room for a setting.
SHAPES = {
    "url": URL,
    "json": json.dumps(
        {"engine": "postgres", "host": "{host}", "username": "{user}", "password": "{password}", "team": "{setting}"}
    ),
    "members": json.dumps(
        {"PGHOST": "{host}", "PGUSER": "{user}", "PGPASSWORD": "{password}", "PGDATABASE": "shop", "MAIL": "{setting}"}
    ),
    "urls": json.dumps({"DATABASE_URL": URL, "DIRECT_URL": URL, "MAIL": "{setting}"}),
    "password": "{password}",
}


class OwnedLogin:
    """A secret that has rotated once. `first` is the login from before that."""

    def __init__(self, node: Any, shape: str, folder: str | None = None, follower: str | None = None) -> None:
        self.node, self.sm, self.shape = node, node.client(), shape
        self.folder = folder or new_name() + "/"
        self.name = self.folder + ("PGPASSWORD" if shape == "password" else "DB")
        self.follower = follower and self.folder + follower
        self.first = self.login = FIRST | {"password": new_value()}
        if shape == "password":
            for name, value in {"PGHOST": FIRST["host"], "PGUSER": FIRST["user"], "PGDATABASE": "shop"}.items():
                self.sm.create_secret(Name=self.folder + name, SecretString=value)
        if self.follower:
            self.sm.create_secret(Name=self.follower, SecretString=self.text())
        self.first_version = self.sm.create_secret(Name=self.name, SecretString=self.text())["VersionId"]
        plan = call(node, "PlanRotation", SecretId=self.name)
        self.variables = plan["Function"].get("Variables")
        self.function = register(node, "conclave.postgresql-single-user", variables=self.variables)
        self.rotate()

    def text(self, **changes: str) -> str:
        text = SHAPES[self.shape]
        for part, value in (self.login | changes).items():
            text = text.replace(f"{{{part}}}", value)
        return text

    def value(self, name: str | None = None) -> str:
        return self.sm.get_secret_value(SecretId=name or self.name)["SecretString"]

    def rotate(self, **changes: str) -> None:
        """`changes` are the settings that have been written since the last rotation, or the new password."""
        self.login = self.login | {"password": new_value()} | changes
        self.sm.rotate_secret(SecretId=self.name, RotationLambdaARN=self.function)
        step = None
        while step != STEPS[-1]:
            turn = Invocation(self.node, self.function)
            step = turn.event["Step"]
            if self.follower and step == STEPS[-1]:
                self.sm.put_secret_value(SecretId=self.follower, SecretString=self.text())
            turn.perform_step(self.text()).end()
