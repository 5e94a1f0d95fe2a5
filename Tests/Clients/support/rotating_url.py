"""An application's URL that rotates on a real database."""

from __future__ import annotations

import json
from urllib.parse import urlsplit

from support.databases import Database, Login
from support.findings import SECONDS, findings_with_code, warnings
from support.node import Node, new_name
from support.secret_cli import SecretCLI, current_value, make_folder
from support.waiting import wait_for


def url_of(login: Login) -> str:
    return "{engine}://{username}:{password}@{host}:{port}/shop".format(**login)


class Application:
    """A URL that logs in to a real database."""

    def __init__(self, node: Node, database: Database) -> None:
        self.node, self.database, self.sm = node, database, node.client()
        self.cli = SecretCLI(node.client_environment())
        self.first = database.new_user()
        self.folder = make_folder(self.sm, {"URL": url_of(self.first)})
        self.name = self.folder + "URL"

    def set_up(self, *options: str, alternates: bool = False) -> None:
        if alternates:
            options += ("--admin", make_folder(self.sm, {"dba": url_of(self.database.administrator)}) + "dba")
        self.cli("rotate", self.name, "--every", "30d", "--yes", *options)

    def copy(self) -> str:
        target = new_name() + "/URL"
        self.cli("copy", self.name, target)
        return target

    def works(self, name: str) -> bool:
        parts = urlsplit(current_value(self.sm, name))
        return self.database.accepts(self.first.with_changes(username=parts.username, password=parts.password))

    def schedule(self, rate: str) -> None:
        rules = {"ScheduleExpression": f"rate({rate})"}
        self.sm.rotate_secret(SecretId=self.name, RotationRules=rules, RotateImmediately=False)

    def last_rotation(self) -> object:
        return self.sm.describe_secret(SecretId=self.name)["LastRotatedDate"]

    def wait_for_finding(self, code: str, *phrases: str) -> dict:
        def found() -> list[dict]:
            texts = ((finding, json.dumps(finding)) for finding in findings_with_code(self.node, code))
            return [finding for finding, text in texts if all(phrase in text for phrase in (self.name, *phrases))]

        return wait_for(found, SECONDS, f"{code} with {phrases}", every=0.3)[0]

    def wait_for_no_finding(self) -> None:
        wait_for(lambda: self.name not in json.dumps(warnings(self.node)), SECONDS, "the findings to end", every=0.3)
