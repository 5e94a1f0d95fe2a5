"""Simulates machines with the Debian packages, using folders and loopback addresses, to test the operator's manual.

A page's commands run as printed, except that paths map into the machine's folder and host names map to loopback. `sudo`
only names the package's directory and key, and `systemctl` runs the commands of the real unit file. Tests/Deploy covers the real systemd.
"""

from __future__ import annotations

import json
import random
import re
import shlex
import shutil
import subprocess
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

from support.manual import Terminal, blocks, commands_of
from support.node import REPOSITORY, START_SECONDS, STOP_SECONDS
from support.transcripts import Step, check
from support.waiting import wait_for

MANUAL_SETUP = "docs/reference/manual-setup.md"
PRODUCTION = "docs/run/production.md"
DEPLOY = REPOSITORY / "Deploy"
REPORT_SECONDS = 90
SUDO = """#!/bin/bash
[[ $1 == -u ]] && shift 2
[[ "${*:1:5}" == "install -o root -g conclave" ]] && set -- install "${@:6}"
[[ $1 == conclave ]] && export CONCLAVE_DATA_DIR=/var/lib/conclave CONCLAVE_SEAL_KEY_FILE=/etc/conclave/seal.key
exec "$@"
"""


class Site:
    """Machines that share a network and /mnt/conclave. Machine N is `node-N.example.org`."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        # The manual uses fixed ports, so each site needs its own addresses.
        self.network = f"127.{random.randrange(1, 255)}.{random.randrange(256)}"
        self.shared = directory / "mnt"
        self.shared.mkdir(parents=True)
        self.machines: list[Machine] = []
        self.root_key: tuple[str, str] = ("", "")

    def machine(self, number: int) -> Machine:
        self.machines.append(Machine(self, number, self.directory / str(len(self.machines))))
        return self.machines[-1]

    def first_node(self, region: str = "us-east-1") -> Machine:
        node = self.machine(1).with_addresses()
        printed = node.run(blocks(MANUAL_SETUP, "1. Start three nodes")[1].replace("us-east-1", region))
        self.root_key = (
            re.search(r"access_key_id +(.+)", printed)[1],
            re.search(r"secret_access_key +(.+)", printed)[1],
        )
        return node.wait_until("ok")

    def add_node(self, number: int, member: Machine, is_degraded: bool = False) -> Machine:
        create_token, store_token, settings, start = blocks(MANUAL_SETUP, "Add a node")
        node = self.machine(number).with_addresses()
        node.run(store_token, typed=member.run(create_token))
        node.append("/etc/conclave/conclave.yaml", settings.replace("node-1", f"node-{member.number}"))
        node.run(start)
        return node if is_degraded else node.wait_until("ok").wait_until_healthy()

    def client(self, node: Machine, region: str = "us-east-1") -> Machine:
        """Returns a client machine with the root access key in its shell."""
        export, connect = blocks(MANUAL_SETUP, "3. Connect a client")
        client = self.machine(9)
        node.run(export)
        shutil.copy(node.home / "conclave-ca.pem", client.home)
        client.run_with_key(connect.replace("us-east-1", region), *self.root_key)
        return client

    def end(self) -> None:
        for machine in self.machines:
            machine.power_off()


class Machine:
    def __init__(self, site: Site, number: int, root: Path) -> None:
        self.site = site
        self.number = number
        self.root = root
        self.address = f"{site.network}.{number}"
        self.home = root / "home"
        self.terminal = Terminal(self.home, NO_PROXY="*")
        (self.terminal.programs / "sudo").write_text(self.local(SUDO))
        self.services: dict[str, subprocess.Popen] = {}
        # Create the folders and files that the packages install.
        for folder in ("/etc/conclave", "/etc/conclave-runner", "/var/lib/conclave", "/var/cache/conclave-runner"):
            self.path(folder).mkdir(mode=0o700, parents=True)
        self.append("/etc/conclave/conclave.yaml", (DEPLOY / "conclave.yaml").read_text())
        self.append("/etc/conclave-runner/runner.env", (DEPLOY / "runner.env").read_text())
        self.run("(umask 077; head -c 32 /dev/urandom >/etc/conclave/seal.key)")

    def local(self, text: str) -> str:
        """Rewrites text to use this machine's paths and the site's addresses."""
        text = re.sub(
            r"/(etc|var)/|/mnt/conclave(?![\w-])",
            lambda path: f"{self.root}{path[0]}" if path[1] else str(self.site.shared),
            text,
        )
        return re.sub(r"node-(\d)\.example\.org", rf"{self.site.network}.\1", text).replace("0.0.0.0", self.address)

    def path(self, name: str) -> Path:
        return Path(self.local(name))

    def append(self, file: str, lines: str) -> None:
        with self.path(file).open("a") as opened:
            opened.write(self.local(lines))

    def with_addresses(self) -> Machine:
        self.append(
            "/etc/conclave/conclave.yaml",
            blocks(MANUAL_SETUP, "1. Start three nodes")[0].replace("node-1", f"node-{self.number}"),
        )
        return self

    # -- running commands

    def run(self, block: str, typed: str = "", **words: str) -> str:
        """Runs the block and returns its output. `words` maps the block's placeholders to their values."""
        block = commands_of(block)
        for placeholder, word in words.items():
            block = re.sub(rf"\b{placeholder}\b", word, block)
        printed = ""
        for line in re.split(r"^(sudo systemctl .+)\n", block, flags=re.M):
            if line.startswith("sudo systemctl"):
                self._systemctl(*(word for word in line.split()[2:] if word != "--now"))
            elif line:
                printed += self.terminal.run(self.local(line), typed)
        return printed

    def attempt(self, block: str) -> subprocess.CompletedProcess:
        return self.terminal.attempt(self.local(commands_of(block)))

    def check(self, *steps: Step, **options: Any) -> None:
        """Runs steps of a transcript, and compares their output. The options are those of `transcripts.check`."""
        for step in steps:
            if step.command.startswith("sudo systemctl"):
                step.assert_matches(self.run(f"{step.command}\n"))
            else:
                check(self.terminal, step.rewritten(self.local), **options)

    def wait_for_report(self, step: Step, status: int = 0) -> None:
        """Repeats a command that only reports, until it shows the page's lines among any others."""
        self.check(step.with_extra_lines(), status=status, retry_seconds=REPORT_SECONDS)

    def run_with_key(self, block: str, key_id: str, secret: str) -> str:
        """Substitutes the access key for the block's "..." placeholders. Passes it through stdin, so that a failure
        never prints it.
        """
        block = block.replace("KEY_ID=...", "KEY_ID=$pasted_id").replace("ACCESS_KEY=...", "ACCESS_KEY=$pasted_secret")
        return self.run(f"read -r pasted_id pasted_secret\n{block}", typed=f"{key_id} {secret}\n")

    def confirm(self, command: str, answer: str) -> str:
        """Runs a command that prompts only on a terminal, and types `answer`."""
        return self.run(f"script --quiet --return --command {shlex.quote(command)} /dev/null", typed=answer + "\n")

    def run_json(self, command: str) -> dict:
        """Runs a `conclave` command and returns its JSON output regardless of exit status, or {} if there is none."""
        return json.loads(self.attempt(f"conclave {command} --data-dir /var/lib/conclave --format json").stdout or "{}")

    # -- services

    def _systemctl(self, verb: str, unit: str = "") -> None:
        assert verb in ("daemon-reload", "enable", "start", "stop", "restart"), verb
        if verb in ("stop", "restart") and (process := self.services.pop(unit, None)):
            process.terminate()
            process.wait(STOP_SECONDS)
        if verb in ("enable", "start", "restart") and unit not in self.services:
            self._start(unit)

    def _start(self, unit: str) -> None:
        text = (DEPLOY / "debian" / f"{unit}.service").read_text().replace("\\\n", " ").replace("$$", "$")
        service = dict(re.findall(r"^(\w+)=(.*)$", self.local(text), flags=re.M))
        credentials = self.root / "run" / unit
        credentials.mkdir(mode=0o700, parents=True, exist_ok=True)
        name, _, source = service["LoadCredential"].partition(":")
        shutil.copy(source, credentials / name)
        environment = self.terminal.environment | {"CREDENTIALS_DIRECTORY": str(credentials)}
        if "EnvironmentFile" in service:
            environment |= re.findall(r"^(\w+)=(.*)$", Path(service["EnvironmentFile"]).read_text(), flags=re.M)

        def command(line: str) -> list[str]:
            return ["bash", "-c", "exec " + line.replace("/usr/bin/", "")]

        with open(self.root / f"{unit}.log", "ab") as log:
            options = {"env": environment, "stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            if "ExecStartPre" in service:
                assert subprocess.run(command(service["ExecStartPre"]), timeout=60, **options).returncode == 0, (
                    self.log(unit)
                )
            self.services[unit] = subprocess.Popen(command(service["ExecStart"]), **options)

    def log(self, unit: str = "conclave") -> str:
        return (self.root / f"{unit}.log").read_text(errors="replace")[-3000:]

    def power_off(self) -> None:
        while self.services:
            _, process = self.services.popitem()
            process.kill()
            process.wait(STOP_SECONDS)

    def health(self) -> str | None:
        assert self.services["conclave"].poll() is None, self.log()
        try:
            answer = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                f"http://{self.address}:9100/health", timeout=10
            )
        except urllib.error.HTTPError as refusal:
            answer = refusal
        except OSError:
            return None
        with answer:
            return "ok" if answer.status == 200 else json.load(answer)["status"]

    def wait_until(self, health: str) -> Machine:
        wait_for(lambda: self.health() == health, START_SECONDS, f"node {self.number} to be {health}", every=0.05)
        return self

    def wait_until_succeeds(self, block: str) -> str:
        """Retries the block until it succeeds, since a test reaches the step sooner than a person would."""
        attempts: list[subprocess.CompletedProcess] = []

        def succeeds() -> bool:
            attempts.append(self.attempt(block))
            return attempts[-1].returncode == 0

        try:
            wait_for(succeeds, START_SECONDS, block, every=0.25)
        except AssertionError as error:
            # One line, since the summary of a run shows only the first.
            raise AssertionError(" ".join(f"{error}: {attempts[-1].stderr} {attempts[-1].stdout}".split())) from None
        return attempts[-1].stdout

    def wait_until_healthy(self) -> Machine:
        self.wait_until_succeeds("conclave cluster status --data-dir /var/lib/conclave")
        return self
