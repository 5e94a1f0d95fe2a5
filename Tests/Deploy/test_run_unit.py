"""The rotation guide's unit under systemd, with a socket, readiness and a watchdog added."""

from __future__ import annotations

import re
import shutil
import socket
from collections.abc import Iterator
from pathlib import Path
from typing import Callable

import pytest

from installation import START_SECONDS, blocks, output_of
from machine import Machine, run
from support.functions import command
from support.node import Node, executable
from support.waiting import wait_for

pytestmark = pytest.mark.about("launcher")

# Answers each connection with its secret. It is silent for longer than the watchdog allows while it stops.
SERVER = r"""
use IO::Select; use IO::Socket; $| = 1;
my $systemd = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Peer => $ENV{NOTIFY_SOCKET}) or die;
$ENV{LISTEN_PID} == $$ && $ENV{WATCHDOG_PID} == $$ or die;
my ($listener, $signals) = (IO::Socket::INET->new_from_fd(3, "r+"), 0);
$SIG{TERM} = sub { $signals++ };
$systemd->send("READY=1");
until ($signals) {
    $systemd->send("WATCHDOG=1");
    $listener->accept->print($ENV{KEY}) if IO::Select->new($listener)->can_read(0.2);
}
$systemd->send("STOPPING=1\nSTATUS=stopping");
sleep 1 for 1 .. 5;
open my $file, ">>", "/srv/shop/signals"; print $file "$signals\n";
"""


@pytest.fixture
def machine(make_machine: Callable[[], Machine]) -> Machine:
    made = make_machine()
    shutil.copy(executable(), made.root / "usr/bin/conclave")
    for library in re.findall(r"=> (/\S+)", run("ldd", executable()).stdout):
        if not (copy := made.root / library[1:]).exists():
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(library, copy)
    made.boot()
    return made


@pytest.fixture
def node(machine: Machine, tmp_path: Path) -> Iterator[Node]:
    """A node on the machine's network, which the test joins too."""
    with machine.network():
        made = Node(tmp_path / "node")
        try:
            made.init()
            yield made.start()
        finally:
            made.end()


def test_unit_outlasts_an_outage_and_a_restart(machine: Machine, node: Node) -> None:
    def show(name: str) -> str:
        return output_of(machine, "systemctl", "show", f"--property={name}", "--value", "shop")

    def answer() -> bytes:
        with socket.create_connection(("127.0.0.1", 8000), START_SECONDS) as connection:
            return connection.recv(100)

    node.client().create_secret(Name="prod/shop/KEY", SecretString="one")
    created = command(node, "access", "key", "create", "shop", "--read", "prod/shop/*")
    (token,) = re.findall(r"conclave-app-v1\.\S+", created.stdout)
    (unit,) = blocks("Start the application", "docs/use/rotation-guide.md")
    unit = unit.replace("python3 shop.py", "perl shop.pl") + "Type=notify\nWatchdogSec=3\nKillMode=control-group\n"
    machine.append("/etc/systemd/system/shop.service", unit)
    machine.append("/etc/systemd/system/shop.socket", "[Socket]\nListenStream=127.0.0.1:8000\n")
    machine.append("/etc/shop.env", f"CONCLAVE_APP_TOKEN={token}\n")
    machine.append("/srv/shop/.conclave.yaml", "environments:\n  prod:\n    folders: [prod/shop/]\n")
    machine.append("/srv/shop/shop.pl", SERVER)
    machine.run("sh", "-ec", "useradd --system shop; chown -R shop /srv/shop")

    node.stop()
    machine.run("systemctl", "start", "--no-block", "shop.socket", "shop")
    wait_for(lambda: int(show("NRestarts")) > 5, 120, "more starts than systemd's default limit", every=1)
    assert "no answer from" in output_of(machine, "journalctl", "--unit=shop")
    node.start(same_port=True)
    assert answer() == b"one"
    wait_for(lambda: show("ActiveState") == "active", START_SECONDS, "readiness", every=0.2)

    main = show("MainPID")
    node.client().put_secret_value(SecretId="prod/shop/KEY", SecretString="two")
    wait_for(lambda: show("StatusText") == "stopping", START_SECONDS, "the restart", every=0.2)
    assert (answer(), show("ActiveState"), show("MainPID")) == (b"two", "active", main)
    machine.run("systemctl", "stop", "shop")
    assert (show("Result"), (machine.root / "srv/shop/signals").read_text()) == ("success", "1\n1\n")
