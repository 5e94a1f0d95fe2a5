"""A standby with a client that signs for the primary, and the commands that could refuse it."""

from __future__ import annotations

import json
import shlex
import subprocess

from support.denials import EVERYTHING
from support.failover_calls import create, error_of, wait_for_replicas
from support.findings import findings_with_code
from support.identities import client_with_credentials
from support.node import executable
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME
from support.standby import signing_for
from support.standby_access import create_user
from support.waiting import wait_for

FINDING = "failover-calls-refused"
PLAN = "Clients would be refused:"
WRONG_REGION = "InvalidSignatureException"
LEAVE = ("accounts", "leave")


class Scene:
    """A primary with a rule for `app/`, and the user `shop`, which always signs for the primary's region."""

    def __init__(self, regions):
        self.regions = regions
        self.home, self.away = regions.home, regions.away
        self.shop = create_user(regions, "shop", EVERYTHING)
        regions.region_command(self.home, "standby", "add", AWAY, "--prefix", "app/")
        create(self.home, "app/db")
        wait_for_replicas(self.away, "app/db")
        wait_for(lambda: regions.region_json(self.away, "standby", "list")["rules"], ARRIVES_SECONDS, "the rule")

    def read(self, node=None, name="app/db", user=None):
        """Returns the error of a read through the name, which points at `node` or the standby."""
        return error_of(signing_for(HOME, node or self.away), "GetSecretValue", {"SecretId": name}, user or self.shop)

    def create(self, name, node=None):
        client = client_with_credentials(signing_for(HOME, node or self.away), self.shop, "secretsmanager")
        client.create_secret(Name=name, SecretString="1")

    def replace_home(self):
        """Starts an empty cluster for the lost primary's region, and returns the command that pairs with it."""
        self.home = self.regions.add_cluster(HOME)
        token = self.regions.directory / "new-token"
        token.touch(0o600)
        token.write_text(self.regions.region_command(self.home, "token", "create"))
        return ("add", HOME, "--endpoint", self.home.options[-1], "--token-file", token)

    def follow_findings(self, **read):
        """Runs the advice of each finding until the read works, and returns the commands."""
        commands = []
        while self.read(**read):
            assert len(commands) < 4, commands
            (finding,) = findings_with_code(self.away, FINDING)
            words = shlex.split(finding["advice"][finding["advice"].rindex("conclave ") :])[1:]
            consent = ["--accept-data-loss"] if {"promote", "replace"} & set(words) else []
            done = conclave(*(self.home.data if word == "ITS_DIRECTORY" else word for word in words), *consent)
            assert done.returncode == 0, done.stderr
            commands.append(" ".join(words[1 : words.index("--data-dir")]))
            wait_for(
                lambda: [each["advice"] for each in findings_with_code(self.away, FINDING)] != [finding["advice"]],  # noqa: B023
                ARRIVES_SECONDS,
                "the next step",
            )
        assert not findings_with_code(self.away, FINDING)
        return commands


def region(node, *arguments, program=None):
    command = [program or executable(), "region", *map(str, arguments), "--data-dir", str(node.data)]
    return subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=90)


def asks(node, *arguments):
    """Returns the plan of a command that refuses to run unconfirmed."""
    done = region(node, *arguments)
    assert done.returncode == 1 and "add --yes" in done.stderr, done.stdout + done.stderr
    return done.stdout


def would_ask(node, *arguments):
    done = region(node, *arguments, "--dry-run", "--format", "json")
    assert done.returncode == 0, done.stderr
    return bool(json.loads(done.stdout)["stand_ins"])
