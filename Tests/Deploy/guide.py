"""Follows the production guide as printed, on five machines with the packages, systemd and HAProxy.

Only the balancer's address and the identity provider's URL are replaced.
"""

from __future__ import annotations

import re
import shutil
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Callable

from installation import PRODUCTION, blocks, output_of
from lan import LAN, isolated_lan
from machine import Machine, run
from support import transcripts
from support.notifications import Receiver, running_receiver
from support.sign_in import ScriptedProvider
from support.waiting import wait_for

NODES = [f"node-{number}.example.org" for number in (1, 2, 3)]
RUNNER = "runner.example.org"
BALANCER = "secrets.example.org"
PACKAGES = {
    **dict.fromkeys(NODES, "./conclave_*.deb"),
    RUNNER: "./conclave_*.deb ./conclave-runner_*.deb",
    BALANCER: "haproxy",
}
SETTLE_SECONDS = 120
# The parts of setup's output that depend on the machine, or on what the cluster has done before.
SETUP_VARIABLES = (
    r"^\[\d+/\d+\]",
    r"(?<=audit-keep-bytes: )\d+|\d+ [GM]iB",
    r"(?<=proxy-protocol-from: ).*",
    r"(?<=^Node )\d+",
    r"(?<=conclave-runner-)\w+",
    r"\d+ secrets?\b|\d+ later log entr\w+",
)


@dataclass
class Site:
    lan: LAN
    provider: ScriptedProvider
    receiver: Receiver
    # Returns an empty machine for a host, on which apt needs no mirror.
    empty_machine: Callable[[str], Machine]
    # The directory that the nodes mount at /mnt/conclave.
    share: Path
    cleanup: ExitStack
    machines: dict[str, Machine] = field(default_factory=dict)
    # The commands and edited files of `enter` and `edit`.
    command_count: int = 0
    # What each command of the last `enter` has printed.
    outputs: list[str] = field(default_factory=list)

    def add_machine(self, host: str, packages: Path) -> None:
        """Boots an empty machine, with the packages in /root. It takes the place of any earlier one."""
        if host in self.machines:
            self.machines[host].end()
        machine = self.machines[host] = self.empty_machine(host)
        for package in packages.glob("*.deb"):
            shutil.copy(package, machine.root / "root")
        if host in NODES:
            # A mount that exists before the boot lets the machine start while the share hangs.
            mount_point = machine.root / "mnt/conclave"
            mount_point.mkdir()
            run("mount", "--bind", self.share, mount_point)
            self.cleanup.callback(run, "umount", "--lazy", "--no-canonicalize", mount_point)
            # These stand for public CAs.
            for server in (self.provider, self.receiver):
                machine.append("/etc/ssl/certs/ca-certificates.crt", server.ca_file.read_text())
        self.lan.boot(machine, host)

    def reboot(self, host: str) -> None:
        self.machines[host].end()
        self.lan.boot(self.machines[host], host)

    def shell(self, host: str, script: str, typed: str = "", check: bool = True) -> str:
        return self.machines[host].run("bash", "-ec", f"cd /root\n{script}", typed=typed, check=check).stdout

    def enter(self, host: str, block: str, *answers: str, check: bool = True) -> str:
        """Runs and counts the block's commands. Each gets its answer on standard input. Returns the last output."""
        block = block.replace("10.0.0.9", self.lan.addresses[BALANCER])
        self.outputs = []
        for command, answer in zip(block.replace("\\\n", "").splitlines(), answers, strict=True):
            assert not re.search(r"[;&|`]|\$\(", command), f"several commands would count as one: {command}"
            self.command_count += 1
            self.outputs.append(self.shell(host, command, answer + "\n", check))
        return self.outputs[-1]

    def edit(self, host: str, file: str, text: str) -> None:
        self.command_count += 1
        self.machines[host].append(file, text)

    def confirm(self, host: str, command: str, answer: str) -> str:
        """Runs a command that asks only on a terminal, and types `answer`."""
        return transcripts.with_typed_word(self.shell(host, transcripts.on_terminal(command), answer + "\n"))

    def wait_for_output(self, host: str, script: str, pattern: str) -> str:
        """Repeats the script until its output matches, and returns that."""
        outputs = [""]

        def matches() -> bool:
            outputs.append(self.shell(host, script, check=False))
            return re.search(pattern, outputs[-1]) is not None

        try:
            wait_for(matches, SETTLE_SECONDS, pattern, every=1)
        except AssertionError as error:
            raise AssertionError(f"{host}: no '{pattern}' in the output of {script}\n{outputs[-1]}") from error
        return outputs[-1]

    def wait_until_green(self, host: str = NODES[0]) -> str:
        (status,) = steps("6. Check the cluster")
        return self.wait_for_output(host, status, r"^[^\n]*Nothing is wrong")


@contextmanager
def empty_site(make_machine: Callable[..., Machine], packages: Path, share: Path, folder: Path) -> Iterator[Site]:
    """What the guide's table asks for. The packages' dependencies are downloaded, but not installed."""
    templates = {names: make_machine() for names in set(PACKAGES.values())}
    for names, machine in templates.items():
        for package in packages.glob("*.deb"):
            shutil.copy(package, machine.root / "root")
        machine.run("sh", "-ec", f"cd /root; apt-get install --yes --download-only {names}; rm *.deb")
    templates[PACKAGES[NODES[0]]].run("apt-get", "install", "--yes", "ca-certificates")
    with (
        isolated_lan(list(PACKAGES)) as lan,
        ScriptedProvider(folder, address=lan.own_address) as provider,
        running_receiver(folder / "receiver", address=lan.own_address) as receiver,
        ExitStack() as cleanup,
    ):
        site = Site(lan, provider, receiver, lambda host: make_machine(templates[PACKAGES[host]].root), share, cleanup)
        for host in PACKAGES:
            site.add_machine(host, packages)
        try:
            yield site
        finally:
            for machine in site.machines.values():
                print(
                    output_of(machine, "journalctl", "--unit=conclave*", "--unit=haproxy", "--lines=15", "--output=cat")
                )
                machine.end()


def steps(heading: str, page: str = PRODUCTION) -> list[str]:
    return blocks(heading, page)


def assert_printed(section: str, outputs: list[str]) -> None:
    """Compares the outputs with a section's transcript. A machine may add warnings and steps."""
    for step, output in zip(transcripts.steps(section), outputs, strict=True):
        step.varying(*SETUP_VARIABLES).with_extra_lines().assert_matches(output)


def token_in(output: str) -> str:
    return re.search(r"conclave-setup-v1\.\S+", output)[0]


def join(site: Site, host: str, token: str, page: str = PRODUCTION) -> str:
    (block,) = steps("2. Join the other nodes", page)
    return site.enter(host, block.replace(NODES[1], host), "y", token)


def follow_numbered_steps(site: Site, page: str = PRODUCTION) -> str:
    """Returns what `setup` printed on the first node."""

    def compare(anchor: str) -> None:
        if page == PRODUCTION:
            assert_printed(f"{page}#{anchor}", site.outputs)

    (create,) = steps("1. Create the cluster", page)
    created = output = site.enter(NODES[0], create, "y", "")
    compare("1-create-the-cluster")
    output = join(site, NODES[1], token_in(output), page)
    compare("2-join-the-other-nodes")
    output = join(site, NODES[2], token_in(output), page)

    install, settings, restart = steps("3. Add a load balancer", page)
    site.enter(BALANCER, install, "y")
    site.edit(BALANCER, "/etc/haproxy/haproxy.cfg", settings)
    site.enter(BALANCER, restart, "")

    (start,) = steps("4. Start a runner", page)
    site.enter(RUNNER, start, "y", token_in(output))
    compare("4-start-a-runner")

    file, store, apply = steps("5. Apply the configuration", page)
    site.edit(NODES[0], "/root/cluster.yaml", file.replace("https://login.example.org", site.provider.url))
    site.enter(NODES[0], store, site.provider.client_secret, f"https://{site.receiver.host}{site.receiver.path}")
    site.enter(NODES[0], apply, "")

    (status,) = steps("6. Check the cluster", page)
    site.enter(NODES[0], status, "", check=False)
    return created
