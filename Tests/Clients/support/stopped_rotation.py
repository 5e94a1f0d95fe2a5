"""A real login whose rotation a test stops at any step, and every way to edit that login."""

from __future__ import annotations

import json
import shlex
from urllib.parse import urlsplit

from support.database_program import next_login, run_program
from support.databases import Database, Login
from support.findings import status
from support.functions import STEPS, Invocation, call, command, register, rotation
from support.node import new_name
from support.runner import running_runner
from support.secret_cli import SecretCLI
from support.waiting import wait_for

WAYS_TO_WRITE = ("whole", "member", "editor", "rollback", "put", "update", "labels")
# How a secret holds its login. `uri` is a JSON login with a URL among its members.
SHAPES = ("json", "uri", "url", "members", "password")
# The end of the variable's name for each member of a JSON login.
VARIABLES = {
    "engine": "CONNECTION",
    "host": "HOST",
    "port": "PORT",
    "dbname": "DATABASE",
    "username": "USERNAME",
    "password": "PASSWORD",
}


def url_of(login):
    scheme = {"redis": "rediss", "valkey": "valkeys"}.get(login["engine"], login["engine"])
    return (
        f"{scheme}://{login['username']}:{login['password']}@{login['host']}:{login['port']}/{login.get('dbname', '')}"
    )


class RotatedLogin:
    """A new user of a `Database` or a Valkey `Server`, with its secret and a built-in function. Whatever the secret's
    `shape`, tests read and write the login as a JSON login.
    """

    def __init__(self, node, server, users="single", shape="json", **settings):
        self.node, self.server, self.users, self.shape = node, server, users, shape
        self.client = node.client()
        self.cli = SecretCLI(node.client_environment())
        is_sql = isinstance(server, Database)
        self.kind = server.kind if is_sql else "valkey"
        self.trust_file = (server if is_sql else server.servers).authority.file
        self.first = server.new_user().with_changes(**settings)
        prefix = "DB_" if is_sql else "REDIS_"
        self.variables = {member: prefix + end for member, end in VARIABLES.items() if member in self.first}
        self.name = self.folder = new_name("db")
        options = {}
        if users == "alternating" or not is_sql:
            keeper = self.client.create_secret(Name=new_name(), SecretString=json.dumps(server.administrator))
            if shape in ("json", "uri"):
                self.first["masterarn"] = keeper["Name"]
            else:
                options["AdminSecretId"] = keeper["Name"]
        if shape == "password":
            self.name = self.secret_of("password")
            for member in self.variables.keys() - {"password"}:
                self.client.create_secret(Name=self.secret_of(member), SecretString=str(self.first[member]))
        self.arn = self.client.create_secret(Name=self.name, SecretString=self.encode(self.first))["ARN"]
        variables = {}
        if shape != "json":
            plan = call(node, "PlanRotation", SecretId=self.name, **options)
            assert plan["Status"] == "ready", plan
            variables = plan["Function"]["Variables"]
        strategy = {"single": "-single-user", "alternating": "-alternating-users"}[users] if is_sql else ""
        self.function = register(node, f"conclave.{self.kind}{strategy}", variables=variables)

    @property
    def editable_members(self):
        """What `write` can change in this shape, without separating a `uri` from its login."""
        if self.shape in ("json", "uri"):
            return self.first.keys() - ({"username"} if self.shape == "uri" else set())
        return self.variables.keys()

    def secret_of(self, member):
        """A bare password has the other members in sibling secrets."""
        return f"{self.folder}/{self.variables[member]}" if self.shape == "password" else self.name

    def encode(self, login):
        if self.shape == "uri":
            uri = url_of(self.first.with_changes(username=login["username"], password=login["password"]))
            return json.dumps(login.with_changes(uri=uri))
        if self.shape == "members":
            return json.dumps({"APP_NAME": "shop"} | {name: str(login[key]) for key, name in self.variables.items()})
        if self.shape == "url":
            return url_of(login)
        return login["password"] if self.shape == "password" else json.dumps(login)

    def decode(self, text):
        if self.shape == "url":
            url = urlsplit(text)
            host, _, port = url.netloc.partition("@")[2].rpartition(":")
            return self.first.with_changes(
                username=url.username, password=url.password, host=host, port=port, dbname=url.path[1:] or None
            )
        if self.shape == "password":
            siblings = {key: self.value_of(self.secret_of(key)) for key in self.variables}
            return self.first.with_changes(**siblings | {"password": text})
        members = json.loads(text)
        if self.shape == "members":
            return self.first.with_changes(**{key: members[name] for key, name in self.variables.items()})
        return Login(members).with_changes(uri=None)

    def value_of(self, secret, stage="AWSCURRENT"):
        return self.client.get_secret_value(SecretId=secret, VersionStage=stage)["SecretString"]

    def runner(self):
        return running_runner(self.node, self.node.directory, "--trust-file", self.trust_file, uses_test_python=False)

    def read(self, stage="AWSCURRENT"):
        return self.decode(self.value_of(self.name, stage))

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
            turn = Invocation(self.node, self.function).perform_step(self.encode(pending))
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
        """Changes one member, even of the login. `rollback` undoes the last write."""
        name = self.secret_of(member)
        text = str(value) if self.shape == "password" else self.encode(self.read().with_changes(**{member: value}))
        secret = {"SecretId": name}
        if way == "whole" or (way == "member" and self.shape in ("url", "password")):
            self.cli("set", name, "--new-login", typed=text.encode())
        elif way == "member":
            typed = value if isinstance(value, str) else json.dumps(value)
            key = self.variables[member] if self.shape == "members" else member
            self.cli("set", f"{name}#{key}", "--force", "--new-login", typed=typed.encode())
        elif way == "editor":
            editing = self.cli.with_variables(EDITOR="sh -c 'printenv EDITED >\"$0\"'", EDITED=text)
            editing("edit", name, "--new-login")
        elif way == "rollback":
            self.cli("rollback", name, "--new-login")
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
