"""Draws everyday commands around rotating logins, overrides no refusal, and lets the real client of each stored value
judge: it must still log in to its database, as its user. So must each program that runs under `conclave run`.

`CONCLAVE_SEEDS=100..140` runs other seeds. A failure prints the commands of its seed.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from support.functions import rotation
from support.grants import Person, put_grant
from support.held_logins import MODES, Program
from support.login_scene import FINDING_SECONDS, SETTLE_SECONDS, Application, Scene
from support.login_site import Site, running_site
from support.marks import long_cases
from support.node import Node, new_name, new_value
from support.sign_in import ScriptedProvider
from support.stored_logins import SETTING, SHAPES, Engine, logins_in
from support.waiting import wait_for

pytestmark = [pytest.mark.about("rotation", "runner", "everyday", "import", "exposure"), pytest.mark.timeout(900)]

STEP_COUNT = 30
WEIGHTS = {
    "set_setting": 3,
    "edit_setting": 2,
    "edit_password": 1,
    "set_earlier_value": 2,
    "paste_value": 2,
    "paste_value_raw": 1,
    "import_first_file": 2,
    "copy_secret": 3,
    "copy_folder": 1,
    "roll_back": 5,
    "delete": 3,
    "restore": 3,
    "undo": 2,
    "rotate": 8,
    "rotate_on_schedule": 2,
    "offboard": 2,
    "turn_off": 1,
    "turn_on": 2,
    "end_previous": 2,
    "start_program": 5,
    "stop_program": 3,
    "kill_leader": 0.7,
    "kill_runner": 0.3,
}


def seeds() -> list:
    first, _, last = os.environ.get("CONCLAVE_SEEDS", "1..2").partition("..")
    return long_cases(*range(int(first), int(last or first) + 1))


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory, provider: ScriptedProvider) -> Iterator[Site]:
    with running_site(tmp_path_factory.mktemp("logins"), provider) as started:
        yield started


class Walk(Scene):
    # ------------------------------------------------------------ the set-up

    def set_up(self) -> None:
        for project in ("shop", "jobs"):
            engine = self.rng.choice(self.site.engines)
            shape = self.rng.choice(list(SHAPES))
            for environment in ("prod", "dev"):
                self.add_application(f"{self.root}{environment}/{project}/", engine, shape)

    def add_application(self, folder: str, engine: Engine, shape: str) -> None:
        login = engine.new_login()
        lacks_database = engine.name == "postgres" and self.rng.random() < 0.2
        if lacks_database:
            login = engine.with_own_database(login)
        can_alternate = shape != "password" or engine.name == "redis"
        # A user of Redis may not change its own password.
        has_administrator = engine.name == "redis" or can_alternate and self.rng.random() < 0.6
        values = {folder + name: value for name, value in SHAPES[shape](engine, login).items()}
        application = Application(
            folder, engine, values, f"{self.root}dba/{engine.name}" if has_administrator else None
        )
        print(f"{folder}: {shape} on {engine.name}, administrator {application.administrator}")
        if application.administrator and application.administrator not in self.values():
            self.sm.create_secret(Name=application.administrator, SecretString=engine.url(engine.server.administrator))
        self.applications.append(application)
        assert self.import_first_file(application)
        self.judge()
        if self.rng.random() < 0.3:
            self.copy_secret(application)
            self.judge()
        if self.rng.random() < 0.5:
            self.start_program(application)

        def set_up_rotation() -> bool:
            administrator = ["--admin", application.administrator] if application.administrator else []
            is_done = self.attempt("secret", "rotate", application.owner, "--every", "30d", *administrator, "--yes")
            self.judge(after_rotation=True)
            return is_done

        if not set_up_rotation():
            is_held = any(each.folder == folder for each in self.programs) and not has_administrator
            assert self.copies() or lacks_database or is_held, "an ordinary set-up was refused"
            self.stop_programs(folder)
            self.delete_copies()
            if lacks_database:
                application.administrator = None
            assert set_up_rotation()

    # ------------------------------------------------------------ the steps

    def start_program(self, application: Application) -> None:
        """It reads all of the application's secrets, or all but the one that rotates."""
        names = list(application.first_values)
        if "DATABASE_URL" in str(names[1:]) or "DIRECT_URL" in str(names[1:]):
            names = names[self.rng.randrange(2) :]
        mode = self.rng.choice(list(MODES))
        if not set(names) & set(self.deleted):
            program = Program(self.node, self.site.engines, self.directory, application.folder, names, mode)
            self.programs.append(program)
            print(f"    {program.name}: {mode}, with {', '.join(names)}")
            program.start()

    def stop_program(self, application: Application) -> None:
        self.stop_programs(application.folder)

    def own_logins(self, application: Application) -> list[tuple[Engine, str]]:
        values = {name: value for name, value in self.values().items() if name in application.first_values}
        return list(logins_in(values, self.site.engines).values())

    def end_previous(self, application: Application) -> None:
        if application.owner in self.deleted or not self.is_rotating(application) or self.copies():
            return
        leaked = self.own_logins(application)
        if self.attempt_and_restart_holders("secret", "rotate", application.owner, "--end-previous"):
            assert not any(engine.reach(url) for engine, url in leaked), "the leaked login still works"

    def new_setting(self) -> str:
        return f"setting{self.rng.randrange(1, 10**6)}"

    def with_setting(self, application: Application) -> tuple[str, str] | None:
        values = self.values()
        names = [name for name in application.first_values if SETTING.search(values.get(name, ""))]
        return (name := self.rng.choice(names), values[name]) if names else None

    def set_setting(self, application: Application) -> None:
        if found := self.with_setting(application):
            name, value = found
            if name.endswith("/ENV"):
                assert self.write("secret", "set", f"{name}#MAIL_FROM", typed=self.new_setting())
            else:
                assert self.write("secret", "set", name, typed=SETTING.sub(self.new_setting(), value))

    def edit(self, name: str, old: str, new: str) -> bool:
        """The editor's arguments have no value, since a failing test prints them."""
        (self.directory / "script").write_text(f"s/{old}/{new}/g\n")
        editor = self.directory / "editor"
        editor.write_text(f'#!/bin/sh\ntext=$(sed -f {self.directory}/script "$1")\nprintf %s "$text" >"$1"\n')
        editor.chmod(0o700)
        return self.write("secret", "edit", name, EDITOR=str(editor))

    def edit_setting(self, application: Application) -> None:
        if found := self.with_setting(application):
            assert self.edit(found[0], "setting[0-9]*", self.new_setting())

    def edit_password(self, application: Application) -> None:
        urls = [url for place, url in self.urls.items() if place.partition("#")[0] == application.owner]
        if urls:
            self.edit(application.owner, urls[0].rpartition("@")[0].rpartition(":")[2], new_value())

    def set_earlier_value(self, application: Application) -> None:
        name, value = self.rng.choice(application.earlier_values)
        self.write("secret", "set", name, typed=value)

    def paste_value(self, application: Application) -> None:
        """Somebody debugs one environment with the other's login."""
        value = self.values().get(self.other(application).owner)
        if value and self.write("secret", "set", application.owner, typed=value):
            self.rotate(application)

    def paste_value_raw(self, application: Application) -> None:
        """AWS's clients can store anything. The rotation must then leave the other login alone, and say so."""
        values = self.values()
        own, foreign = values.get(application.owner), values.get(self.other(application).owner)
        if own and foreign and self.is_rotating(application):
            self.sm.put_secret_value(SecretId=application.owner, SecretString=foreign)
            assert not self.attempt("secret", "rotate", application.owner, "--yes"), "a pasted login was rotated"
            self.wait_for_finding(application.owner)
            self.sm.put_secret_value(SecretId=application.owner, SecretString=own)

    def import_first_file(self, application: Application) -> bool:
        lines = [
            f"{name.removeprefix(application.folder)}='{value}'\n" for name, value in application.first_values.items()
        ]
        return self.write("import", "env", "-", "--prefix", application.folder, "--overwrite", typed="".join(lines))

    def copy_secret(self, application: Application) -> None:
        folders = [application.folder, f"{application.folder}worker/", f"{self.root}prod/reports/"]
        if source := self.pick(application):
            self.write("secret", "copy", source, f"{self.rng.choice(folders)}COPY_{self.rng.randrange(3)}")

    def copy_folder(self, application: Application) -> None:
        target = self.rng.choice([self.other(application).folder, f"{self.root}dev/copy/"])
        self.write("secret", "copy", application.folder, target, "--overwrite")

    def roll_back(self, application: Application) -> None:
        if name := self.pick(application):
            versions = self.sm.list_secret_version_ids(SecretId=name, IncludeDeprecated=True)["Versions"]
            versions.sort(key=lambda version: version["CreatedDate"])
            target = ["--to", self.rng.choice(versions)["VersionId"]] if self.rng.random() < 0.7 else []
            self.write("secret", "rollback", name, *target)

    def delete(self, application: Application) -> None:
        names = [self.pick(application), application.administrator, *self.copies()[:2]]
        if name := self.rng.choice(names):
            self.attempt("secret", "delete", name)

    def restore(self, _: Application) -> None:
        if self.deleted:
            assert self.attempt("secret", "restore", self.rng.choice(self.deleted))

    def undo(self, application: Application) -> None:
        options = ("--since", self.rng.choice(self.moments), "--prefix", application.folder)
        self.attempt("operator", "undo", *options, "--yes", "--data-dir", self.node.data)

    def is_rotating(self, application: Application) -> bool:
        return self.sm.describe_secret(SecretId=application.owner).get("RotationEnabled", False)

    def rotate(self, application: Application, node: Node | None = None) -> bool:
        return self.attempt("secret", "rotate", application.owner, *["--yes"] * self.rng.randrange(2), node=node)

    def set_schedule(self, application: Application, rate: str) -> None:
        def is_set() -> bool:
            rules = {"ScheduleExpression": f"rate({rate})"}
            try:
                self.sm.rotate_secret(SecretId=application.owner, RotationRules=rules, RotateImmediately=False)
            except ClientError as error:
                # A rotation is under way.
                assert error.response["Error"]["Code"] == "InvalidRequestException", error
                return False
            return True

        wait_for(is_set, SETTLE_SECONDS, "the schedule to change", every=0.2)

    def rotate_on_schedule(self, application: Application) -> None:
        """The schedule rotates, unless a finding says why it waits."""
        if application.owner in self.deleted or not self.is_rotating(application):
            return

        def last_rotation() -> object:
            return self.sm.describe_secret(SecretId=application.owner).get("LastRotatedDate")

        before = last_rotation()
        self.set_schedule(application, "3 seconds")
        wait_for(
            lambda: last_rotation() != before or self.is_reported(application.owner),
            FINDING_SECONDS,
            "a rotation or a finding",
            every=0.5,
        )
        self.set_schedule(application, "30 days")

    def offboard(self, application: Application) -> None:
        team = new_name("team")
        put_grant(self.node, Team=team, Pattern=f"{application.folder}*")
        person = Person(self.node, self.site.provider, team)
        name = self.pick(application)
        known = logins_in(
            {name: person.sm.get_secret_value(SecretId=name)["SecretString"]} if name else {}, self.site.engines
        )
        could_rotate = application.owner not in self.deleted and self.is_rotating(application)
        self.attempt_and_restart_holders("access", "offboard", person.email, "--rotate")
        if could_rotate:
            assert not any(engine.reach(url) for engine, url in known.values()), "the leaver's login still works"

    def turn_off(self, application: Application) -> None:
        if application.owner not in self.deleted:
            self.sm.cancel_rotate_secret(SecretId=application.owner)

    def turn_on(self, application: Application) -> None:
        self.attempt("secret", "rotate", application.owner, "--every", "30d", "--yes")

    def interrupt_rotation(self, application: Application, node: Node, kill) -> None:
        """Calls `kill` once a rotation has got to a drawn step, or has ended."""
        if application.owner in self.deleted:
            return
        steps = ["createSecret", "setSecret", "testSecret", "finishSecret"][self.rng.randrange(4) :]
        with ThreadPoolExecutor(1) as pool:
            command = pool.submit(self.attempt, "secret", "rotate", application.owner, node=node)
            wait_for(
                lambda: command.done() or rotation(node, application.owner).get("Step") in steps,
                SETTLE_SECONDS,
                "a step of the rotation",
                every=0.005,
            )
            kill()
            command.result()

    def kill_leader(self, application: Application) -> None:
        leader, others = self.site.cluster.leader_and_others()

        def kill() -> None:
            leader.kill()
            wait_for(lambda: self.site.cluster.leader() is not leader, 60, "another leader", every=0.2)
            leader.start(same_port=True)
            self.site.cluster.wait_until_healthy()

        self.interrupt_rotation(application, others[0], kill)

    def kill_runner(self, application: Application) -> None:
        def kill() -> None:
            self.site.runner.kill()
            self.site.start_runner()

        self.interrupt_rotation(application, self.node, kill)

    # ------------------------------------------------------------ the walk

    def step(self) -> None:
        (name,) = self.rng.choices(list(WEIGHTS), list(WEIGHTS.values()))
        application = self.rng.choice(self.applications)
        print(f"{name} in {application.folder}")
        getattr(self, name)(application)
        rotates = name.startswith(("rotate", "kill", "offboard", "turn_on", "end_previous"))
        self.judge(after_rotation=rotates, may_end_copies=name == "offboard")

    def finish(self) -> None:
        """No walk may end in a state from which a rotation cannot go on, or in which a finding stays."""
        print("the end")
        self.stop_programs(self.root)
        for name in self.deleted:
            assert self.attempt("secret", "restore", name)
        self.delete_copies()
        self.judge()
        for application in self.applications:
            assert self.attempt("secret", "rotate", application.owner, "--every", "30d", "--yes")
        self.judge(after_rotation=True)
        wait_for(lambda: not self.is_reported(self.root), FINDING_SECONDS, "the findings to end", every=0.5)


@pytest.mark.parametrize("seed", seeds())
def test_no_everyday_command_ends_a_stored_login(site: Site, seed: int, tmp_path: Path) -> None:
    with closing(Walk(site, seed, tmp_path)) as walk:
        walk.set_up()
        for _ in range(STEP_COUNT):
            walk.step()
        walk.finish()
