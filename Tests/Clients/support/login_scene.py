"""Applications with rotating logins: runs commands on them, and judges whether every stored login still works."""

from __future__ import annotations

import json
import random
import subprocess
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from support.findings import warnings
from support.functions import raw_call, rotation
from support.grants import GrantedUser
from support.held_logins import Program
from support.login_site import Site
from support.node import Node, executable, new_name
from support.stored_logins import Engine, logins_in
from support.undo import moment
from support.waiting import wait_for

# A step of a killed runner is repeated only after the function's timeout.
SETTLE_SECONDS = 180
FINDING_SECONDS = 60


@dataclass
class Application:
    """One environment, with a database user of its own."""

    folder: str
    engine: Engine
    # Its secrets as they were imported, by full name. The first one rotates.
    first_values: dict[str, str]
    administrator: str | None
    earlier_values: list[tuple[str, str]] = field(default_factory=list)

    @property
    def owner(self) -> str:
        return next(iter(self.first_values))


class Scene:
    def __init__(self, site: Site, seed: int, directory: Path) -> None:
        self.site = site
        self.rng = random.Random(seed)
        self.directory = directory
        self.node: Node = site.cluster.nodes[0]
        self.sm = site.cluster.client()
        self.root = new_name("walk")[:14] + "/"
        self.writer = GrantedUser(self.node, f"{self.root}prod/*", f"{self.root}dev/*", right="write")
        self.applications: list[Application] = []
        self.deleted: list[str] = []
        self.moments: list[str] = []
        # What each place logged in to: for good in an application's own secrets, and since it was written in a copy.
        self.reached: dict[str, tuple[str, str] | None] = {}
        self.urls: dict[str, str] = {}
        self.programs: list[Program] = []

    # ------------------------------------------------------------ commands

    def attempt(self, *words: object, typed: str = "", node: Node | None = None, **variables: str) -> bool:
        """Runs a command, and returns whether it succeeded."""
        done = subprocess.run(
            [executable(), *map(str, words)],
            env=(node or self.node).client_environment() | variables,
            input=typed,
            capture_output=True,
            text=True,
            timeout=SETTLE_SECONDS * 2,
        )
        print(f"    conclave {' '.join(map(str, words))}: {done.returncode}")
        if done.returncode:
            print("        " + (done.stdout + done.stderr).strip()[-700:].replace("\n", "\n        "))
        assert done.returncode in (0, 1, 2), "the command was misspelled, or has crashed"
        return done.returncode == 0

    def write(self, *words: object, typed: str = "", **variables: str) -> bool:
        """Like `attempt`, half of the time with only a grant to write the applications' folders."""
        caller = self.writer.variables if self.rng.random() < 0.5 else {}
        return self.attempt(*words, typed=typed, **caller, **variables)

    def attempt_and_restart_holders(self, *words: object) -> bool:
        """Like `attempt`, and restarts each program that a finding names meanwhile."""
        with ThreadPoolExecutor(1) as pool:
            command = pool.submit(self.attempt, *words)
            while not wait([command], timeout=2).done:
                findings = json.dumps(warnings(self.node))
                for program in [each for each in self.programs if each.name in findings]:
                    program.judge()
                    program.make_way()
            return command.result()

    def values(self) -> dict[str, str]:
        pages = self.sm.get_paginator("list_secrets").paginate(Filters=[{"Key": "name", "Values": [self.root]}])
        names = sorted(secret["Name"] for page in pages for secret in page["SecretList"])
        return {name: self.sm.get_secret_value(SecretId=name)["SecretString"] for name in names}

    def pick(self, application: Application) -> str | None:
        """Draws one of the application's own secrets that is not deleted, mostly the one that rotates."""
        names = [name for name in [application.owner, *application.first_values] if name not in self.deleted]
        return self.rng.choice(names) if names else None

    def other(self, application: Application) -> Application:
        """The same application's other environment."""
        return self.applications[self.applications.index(application) ^ 1]

    def copies(self) -> list[str]:
        own = {name for each in self.applications for name in [*each.first_values, each.administrator]}
        return [name for name in self.values() if name not in own]

    def delete_copies(self) -> None:
        for name in self.copies():
            self.sm.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)

    def stop_programs(self, prefix: str) -> None:
        for program in [each for each in self.programs if each.folder.startswith(prefix)]:
            self.programs.remove(program)
            program.stop()

    # ------------------------------------------------------------ the judge

    def is_reported(self, name: str) -> bool:
        return any(name in json.dumps(finding) for finding in warnings(self.node))

    def wait_for_finding(self, name: str) -> None:
        wait_for(lambda: self.is_reported(name), FINDING_SECONDS, f"a finding that names {name}", every=0.5)

    def settle(self, values: dict[str, str]) -> None:
        def is_idle(name: str) -> bool:
            report = rotation(self.site.cluster, name)
            if report.get("Failures"):
                # This is refused if the rotation has ended meanwhile.
                raw_call(self.site.cluster, "RetryRotation", SecretId=name)
            return "Step" not in report

        for application in self.applications:
            if application.owner in values:
                wait_for(lambda name=application.owner: is_idle(name), SETTLE_SECONDS, "the rotation to end", every=0.2)

    def judge(self, after_rotation: bool = False, may_end_copies: bool = False) -> None:
        """A copy starts anew when it is written. Only an offboarding may end its login, and a finding must then name it."""
        self.settle(self.values())
        values = self.values()
        own = {name for application in self.applications for name in application.first_values}
        logins = logins_in({name: value for name, value in values.items() if "/dba/" not in name}, self.site.engines)
        faults = []
        for place, (engine, url) in logins.items():
            name = place.partition("#")[0]
            reached = engine.reach(url)
            is_rewritten = self.urls.get(place) != url and not after_rotation
            if name in own:
                assert self.reached.setdefault(place, reached), f"{place} has never logged in"
            elif is_rewritten or not self.reached.get(place):
                self.reached[place] = reached
            elif may_end_copies and not reached:
                self.wait_for_finding(name)
                self.reached[place] = None
            if reached != self.reached[place]:
                faults.append(f"{place} reached {self.reached[place]}, and now {reached}")
        if faults:
            pytest.fail("\n".join(faults))
        for program in self.programs:
            program.judge()
        self.urls = {place: url for place, (_, url) in logins.items()}

        pages = self.sm.get_paginator("list_secrets").paginate(
            Filters=[{"Key": "name", "Values": [self.root]}], IncludePlannedDeletion=True
        )
        self.deleted = sorted(row["Name"] for page in pages for row in page["SecretList"] if "DeletedDate" in row)
        for application in self.applications:
            new = [(name, values[name]) for name in application.first_values if name in values]
            application.earlier_values += [item for item in new if item not in application.earlier_values]
        self.moments.append(moment())

    def close(self) -> None:
        print(*(finding for finding in warnings(self.node) if self.root in json.dumps(finding)), sep="\n")
        self.stop_programs(self.root)
        for name in self.values():
            self.sm.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
