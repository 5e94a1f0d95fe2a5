"""A real login whose rotation a test stops at any step, and every way to edit that login."""

from __future__ import annotations

import json
import shlex

from support.database_program import next_login, run_program
from support.databases import Database, Login
from support.findings import status
from support.functions import STEPS, Invocation, command, register, rotation
from support.node import new_name
from support.runner import running_runner
from support.secret_cli import SecretCLI
from support.waiting import wait_for

WAYS_TO_WRITE = ("whole", "member", "editor", "rollback", "put", "update", "labels")


class RotatedLogin:
    """A new user of a `Database` or a Valkey `Server`, with its secret and a built-in function."""

    def __init__(self, node, server, users="single", **settings):
        self.node, self.server, self.users = node, server, users
        self.client = node.client()
        self.cli = SecretCLI(node.client_environment())
        self.name = new_name("db")
        is_sql = isinstance(server, Database)
        self.kind = server.kind if is_sql else "valkey"
        self.trust_file = (server if is_sql else server.servers).authority.file
        self.first = server.new_user().with_changes(**settings)
        if users == "alternating" or not is_sql:
            keeper = self.client.create_secret(Name=new_name(), SecretString=json.dumps(server.administrator))
            self.first["masterarn"] = keeper["Name"]
        self.arn = self.client.create_secret(Name=self.name, SecretString=json.dumps(self.first))["ARN"]
        strategy = {"single": "-single-user", "alternating": "-alternating-users"}[users] if is_sql else ""
        self.function = register(node, f"conclave.{self.kind}{strategy}")

    def runner(self):
        return running_runner(self.node, self.node.directory, "--trust-file", self.trust_file, uses_test_python=False)

    def read(self, stage="AWSCURRENT"):
        return Login(json.loads(self.client.get_secret_value(SecretId=self.name, VersionStage=stage)["SecretString"]))

    def state(self):
        return rotation(self.node, self.name)["State"]

    def wait_for_state(self, *states):
        wait_for(lambda: self.state() in states, 60, f"the rotation to be {states}", every=0.1)

    def rotate_until(self, step, working=None):
        """Acts as the runner for the steps before `step`. The password is set with the login `working`, as if the
        secret's settings had become wrong afterwards.
        """
        current = self.read()
        working = working or current
        pending = next_login(current, self.users)
        self.client.rotate_secret(SecretId=self.name, RotationLambdaARN=self.function)
        for name in STEPS[: STEPS.index(step)]:
            turn = Invocation(self.node, self.function).perform_step(json.dumps(pending))
            if name == "setSecret":
                request = {
                    "engine": self.kind,
                    "users": self.users,
                    "action": "set",
                    "current": working,
                    "pending": next_login(working, self.users).with_changes(password=pending["password"]),
                    "administrator": self.server.administrator,
                    "versions": [self.first],
                }
                assert "is set" in run_program(json.dumps(request), SSL_CERT_FILE=str(self.trust_file))
            turn.end()

    def write(self, way, member, value):
        """Changes one member. `put` is also what the console sends, and `rollback` undoes the last write."""
        text = json.dumps(self.read().with_changes(**{member: value}))
        secret = {"SecretId": self.name}
        if way == "whole":
            self.cli("set", self.name, typed=text.encode())
        elif way == "member":
            typed = value if isinstance(value, str) else json.dumps(value)
            self.cli("set", f"{self.name}#{member}", typed=typed.encode())
        elif way == "editor":
            self.cli.with_variables(EDITOR="sh -c 'printenv EDITED >\"$0\"'", EDITED=text)("edit", self.name)
        elif way == "rollback":
            self.cli("rollback", self.name)
        elif way == "put":
            self.client.put_secret_value(**secret, SecretString=text)
        elif way == "update":
            self.client.update_secret(**secret, SecretString=text)
        else:
            assert way == "labels"
            old = self.client.get_secret_value(**secret)["VersionId"]
            new = self.client.put_secret_value(**secret, SecretString=text, VersionStages=["draft"])["VersionId"]
            self.client.update_secret_version_stage(
                **secret, VersionStage="AWSCURRENT", MoveToVersionId=new, RemoveFromVersionId=old
            )

    def findings(self):
        return {found["code"]: found for found in status(self.node)["findings"] if found["subject"] == self.arn}

    def wait_for_finding(self, code):
        return wait_for(lambda: self.findings().get(code), 40, code, every=0.5)

    def follow(self, finding):
        """Runs the finding's advice, and waits for the rotation's end."""
        # An attempt that began before the correction may still fail.
        self.wait_for_state("failing", "idle", "paused")
        done = command(self.node, *shlex.split(finding["advice"])[1:])
        # The cluster's own retry may have left nothing to retry.
        assert done.returncode == 0 or self.state() == "idle", done.stderr
        self.wait_for_state("failing", "idle")
        assert rotation(self.node, self.name)["Events"][-1]["Kind"] == "succeeded", rotation(self.node, self.name)
